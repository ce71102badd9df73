import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ProcessUsage } from '../process-usage.ts';
import { runWithFewDescriptors } from '../testing/descriptor-limit.ts';

const LINUX_ONLY = { skip: process.platform !== 'linux' && 'requires /proc' };

test('a process without free descriptors reports the usage that it can measure', LINUX_ONLY, () => {
  const script = `
    import { writeSync } from 'node:fs';
    import { sampleProcessUsage } from ${JSON.stringify(import.meta.resolve('./process-usage.ts'))};
    const before = await new Promise(sampleProcessUsage);
    exhaustDescriptors();
    writeSync(1, JSON.stringify([before, await new Promise(sampleProcessUsage)]));`;
  const [before, after] = JSON.parse(runWithFewDescriptors(script)) as ProcessUsage[];
  assert.ok(Number(before?.residentBytes) > 0);
  assert.equal(after?.residentBytes, null);
  assert.ok(after.heapUsedBytes > 0);
});
