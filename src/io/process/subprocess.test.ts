import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../test/harness/temporary.ts';
import { Subprocess } from './subprocess.ts';

test("a child keeps its own heap limit, however NODE_OPTIONS spells the parent's percentage", async (t) => {
  const directory = temporaryDirectory('subprocess');
  const inherited = process.env.NODE_OPTIONS;
  t.after(() => {
    if (inherited === undefined) delete process.env.NODE_OPTIONS;
    else process.env.NODE_OPTIONS = inherited;
    directory.remove();
  });
  const script = join(directory.path, 'report.cjs');
  writeFileSync(
    script,
    "process.send(require('node:v8').getHeapStatistics().heap_size_limit, () => process.exit());",
  );
  for (const option of ['--max-old-space-size-percentage 90', '"--max_old_space_size_percentage=90"']) {
    process.env.NODE_OPTIONS = option;
    const limits: number[] = [];
    const onMessage = (bytes: number) => void limits.push(bytes);
    const { description } = await new Subprocess({
      role: 'worker',
      script,
      maxHeapBytes: 64 << 20,
      onMessage,
    }).exited;
    assert.ok((limits[0] ?? Number.NaN) < 100 << 20, `${option}: ${limits[0] ?? description}`);
  }
});
