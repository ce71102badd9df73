import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32 } from 'node:zlib';
import * as fc from 'fast-check';
import { readAndRelease } from '../../io/disk-steps.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField } from '../../records/batch.ts';
import { buildEmptyBatch } from '../../records/builder.ts';
import type { PartitionLog } from '../partition-log.ts';
import { BatchScanner } from '../segment/batch-scanner.ts';
import { assertEmptyBatchesSkipped, batchLayout } from '../testing/empty-batches.ts';
import { LogHarness } from '../testing/log-harness.ts';
import type { ReadOptions } from './read-types.ts';

const SEGMENT = '/data/t-0/00000000000000000000.log';

/** Appends batches of two offsets each, as a follower would. */
function fill(harness: LogHarness, layout: readonly boolean[]): Buffer[] {
  const batches = layout.map((isEmpty, i) =>
    isEmpty
      ? buildEmptyBatch(2 * i, 2 * i + 2, 0, harness.compute)
      : harness.batch(2, { baseOffset: 2 * i, partitionLeaderEpoch: 0 }),
  );
  for (const batch of batches) harness.produce(harness.log(), batch, { origin: 'replica' });
  return batches;
}

function read(log: PartitionLog, offset: number, options: Partial<ReadOptions> = {}): Buffer {
  const { range } = log.read(offset, {
    maxBytes: 1 << 20,
    upperBoundOffset: log.logEndOffset,
    minOneBatch: true,
    checkOffsets: 'untrusted',
    skipsEmptyBatches: true,
    endsAtEmptyRun: true,
    ...options,
  });
  return readAndRelease(range ?? assert.fail('no records')) ?? assert.fail();
}

test('consumers skip runs of empty batches, before and after a follower has read all of them', async () => {
  const property = fc.property(batchLayout, fc.constantFrom(200, 5_000, 1 << 20), (layout, segmentBytes) => {
    const harness = new LogHarness({ config: { segmentBytes } }).open();
    const batches = fill(harness, layout);
    const log = harness.log();
    assertEmptyBatchesSkipped(batches, (offset, limits) => read(log, offset, limits));
    const copied = log.segments.map(({ baseOffset }) =>
      read(log, baseOffset, { skipsEmptyBatches: false, endsAtEmptyRun: false }),
    );
    assert.deepEqual(Buffer.concat(copied), Buffer.concat(batches));
    assertEmptyBatchesSkipped(batches, (offset, limits) => read(log, offset, limits));
    assert.equal(log.hasFoundLoss, false);
  });
  await fc.assert(property, { numRuns: 30, seed: 1 });
});

test('a stored log with many runs of empty batches is not scanned again for each run', (t) => {
  const runCount = 500;
  const harness = new LogHarness().open();
  const batches = fill(harness, Array.from({ length: runCount }, () => [false, true, true]).flat());
  harness.close();
  const log = harness.open().log();
  const next = t.mock.method(BatchScanner.prototype, 'next');
  for (let i = 0; i < batches.length; i += 3)
    assert.deepEqual(read(log, 2 * i), Buffer.concat(batches.slice(i, i + 2)));
  // A lookup scans the batches since the last index entry.
  assert.ok(next.mock.callCount() < 100 * runCount, `${next.mock.callCount()} headers were read`);
});

test('an empty batch with a corrupt offset does not make a consumer skip the records after it', () => {
  const harness = new LogHarness().open();
  fill(harness, [true, true, false, false]);
  const file = harness.disk.open(SEGMENT, 'read-write');
  // Moves the second batch from offset 2 to offset 4.
  file.write(BATCH_HEADER_BYTES + 7, Buffer.of(4));
  file.close();
  assert.equal(read(harness.log(), 0).readBigInt64BE(), 0n);
});

test('a legacy message that is as long as an empty batch is not skipped', () => {
  const harness = new LogHarness({ config: { segmentBytes: 200 } }).open();
  harness.produce(harness.log(), harness.batchOf(190));
  harness.produce(harness.log(), harness.batchOf(190));
  harness.close();
  // Magic 0: after the CRC come the magic, the attributes, a null key and the value.
  const message = Buffer.alloc(BATCH_HEADER_BYTES);
  message.writeInt32BE(message.length - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
  message.writeInt32BE(-1, 18);
  message.writeInt32BE(message.length - 26, 22);
  message.writeUInt32BE(crc32(message.subarray(BatchField.magic)), BATCH_OVERHEAD_BYTES);
  const file = harness.disk.open(SEGMENT, 'read-write');
  file.write(0, message);
  file.truncate(message.length);
  file.close();
  harness.removeEvidence();
  assert.deepEqual(read(harness.open().log(), 0), message);
});
