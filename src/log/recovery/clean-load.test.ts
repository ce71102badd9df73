import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { offsetFileName } from '../directory/file-names.ts';
import { LogHarness } from '../testing/log-harness.ts';

test('rebuilding the indexes of a flushed segment keeps the leader epochs of later segments', () => {
  const epochs = [0, 0, 1, 1, 3, 3, 4];
  const harness = new LogHarness({ config: { segmentBytes: 200 } }).open();
  for (const [offset, epoch] of epochs.entries()) {
    const batch = harness.batchOf(100);
    assignOffsetAndEpoch(batch, 0, offset, epoch);
    harness.produce(harness.log(), batch, { origin: 'replica', leaderEpoch: epoch });
  }
  harness.close();
  harness.disk.remove(`/data/t-0/${offsetFileName(0, '.timeindex')}`);
  const log = harness.open().log();
  assert.deepEqual(
    epochs.map((_, offset) => log.epochOfOffset(offset)),
    epochs,
  );
});

test('a corrupt last offset delta does not move the log end after a clean shutdown', () => {
  expectErrors('log.records_missing_at_end');
  const harness = new LogHarness().open();
  for (let i = 0; i < 3; i++) harness.produce(harness.log(), harness.batchOf(100));
  harness.close();
  const file = harness.disk.open(`/data/t-0/${offsetFileName(0, '.log')}`, 'read-write');
  file.write(200 + BatchField.lastOffsetDelta + 2, Buffer.of(1));
  file.close();
  const log = harness.open().log();
  assert.deepEqual([log.logEndOffset, log.corruption.hasLostRecords], [2, true]);
});
