import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { parseOffsetCheckpoint } from '../directory/checkpoint-file.ts';
import { RECOVERY_POINT_FILE } from '../directory/file-names.ts';
import { LogHarness } from '../testing/log-harness.ts';

test('a checkpoint rewrite at startup lists every log', (t) => {
  expectErrors('log.records_missing_at_end');
  const harness = new LogHarness().open();
  const partitions = [0, 1, 2];
  for (const partition of partitions) harness.produce(harness.log('t', partition), harness.batch(1));
  harness.close();
  // The checkpoints are now ahead of these logs.
  for (const partition of [0, 1]) harness.disk.remove(`/data/t-${partition}/00000000000000000000.log`);
  const replaceFile = t.mock.method(harness.disk, 'replaceFile');
  harness.open();
  harness.clock.runFor(1000);
  const written = replaceFile.mock.calls
    .filter(({ arguments: [path] }) => path === `/data/${RECOVERY_POINT_FILE}`)
    .map(({ arguments: [, content] }) => parseOffsetCheckpoint(content.toString()))
    .map((entries) => entries.map(({ partition }) => partition).sort((a, b) => a - b));
  assert.deepEqual(written, [partitions]);
});
