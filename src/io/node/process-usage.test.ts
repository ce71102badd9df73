import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import type { ProcessUsage } from '../process-usage.ts';

const LINUX_ONLY = { skip: process.platform !== 'linux' && 'requires /proc' };

test('a process without free descriptors reports the usage that it can measure', LINUX_ONLY, () => {
  const script = `
    import { openSync, writeSync } from 'node:fs';
    import { sampleProcessUsage } from ${JSON.stringify(import.meta.resolve('./process-usage.ts'))};
    const before = await new Promise(sampleProcessUsage);
    try {
      for (;;) openSync('/dev/null');
    } catch {
      writeSync(1, JSON.stringify([before, await new Promise(sampleProcessUsage)]));
    }`;
  const args = ['-c', 'ulimit -n 64 && exec "$0" --input-type=module -e "$1"', process.execPath, script];
  const [before, after] = JSON.parse(execFileSync('sh', args, { encoding: 'utf8' })) as ProcessUsage[];
  assert.ok(Number(before?.residentBytes) > 0);
  assert.equal(after?.residentBytes, null);
  assert.ok(after.heapUsedBytes > 0);
});
