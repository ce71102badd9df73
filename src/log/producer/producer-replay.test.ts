import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { BatchField } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LogHarness } from '../testing/log-harness.ts';

expectErrors('log.records_missing_in_segment');

const STEM = '/data/t-0/00000000000000000000';
const PRODUCER = { producerId: 7, producerEpoch: 0 };
const BASE_OFFSET_FLIPS = [
  [0, 0x80],
  [0, 0x01],
  [7, 0x01],
  [7, 0x02],
  [7, 0x40],
] as const;

function idempotentBatch(harness: LogHarness, baseSequence: number): Buffer {
  return harness.batchOf(5000, { producerId: 8, producerEpoch: 0, baseSequence });
}

/** Offsets 0 to 2 are an aborted transaction, and 3 to 6 are idempotent. The batch at `offset` is corrupt. */
function closedLog(offset: number, field: number, mask: number): LogHarness {
  const harness = new LogHarness().open();
  const { disk, clock, compute } = harness;
  const records = [{ type: 'ABORT', coordinatorEpoch: 0 } as const];
  const batches = [
    ...[0, 1].map((baseSequence) => harness.batch(1, { ...PRODUCER, baseSequence, transactional: true })),
    buildControlBatch({ ...PRODUCER, timestampMs: clock.wallMs(), records }, compute),
    ...[0, 1, 2, 3].map((sequence) => idempotentBatch(harness, sequence)),
  ];
  for (const [i, batch] of batches.entries())
    harness.produce(harness.log(), batch, i === 2 ? { origin: 'coordinator' } : {});
  // A high watermark below the snapshot makes the next load replay the segment.
  harness.log().highWatermark = 5;
  harness.close();
  const bytes = Buffer.from(disk.readFile(`${STEM}.log`));
  const position = Buffer.concat(batches.slice(0, offset)).length + field;
  bytes.writeUInt8(bytes.readUInt8(position) ^ mask, position);
  disk.replaceFile(`${STEM}.log`, bytes, assert.ifError);
  return harness;
}

function assertState(harness: LogHarness, lastSequence: number): void {
  const log = harness.log();
  log.checkInvariants();
  assert.equal(log.lastStableOffset, 5);
  const { duplicate, baseOffset } = harness.produce(log, idempotentBatch(harness, lastSequence));
  assert.deepEqual([duplicate, baseOffset], [true, 3 + lastSequence]);
}

test('a corrupt base offset is reported, and changes no producer state in a load or truncation', () => {
  for (const offset of [0, 1, 2, 3, 4])
    for (const [field, mask] of BASE_OFFSET_FLIPS) {
      const harness = closedLog(offset, field, mask).open();
      assertState(harness, 3);
      assert.equal(harness.log().corruption.takeMissingOffset(), offset);
      harness.log().truncateTo(6, assert.ifError);
      harness.clock.runFor(100);
      assertState(harness, 2);
    }
});

test('a corrupt base offset does not change a rebuilt transaction index', () => {
  for (const offset of [0, 1, 2])
    for (const [field, mask] of BASE_OFFSET_FLIPS) {
      const harness = closedLog(offset, field, mask);
      const index = Buffer.from(harness.disk.readFile(`${STEM}.txnindex`));
      harness.disk.remove(`${STEM}.txnindex`);
      harness.open().log();
      assert.deepEqual(harness.disk.readFile(`${STEM}.txnindex`), index);
    }
});

test('a later snapshot replaces a replay that meets a corrupt batch', () => {
  const { batchLength, magic, lastOffsetDelta, producerId } = BatchField;
  for (const offset of [0, 1, 2])
    for (const field of [batchLength, batchLength + 3, magic, lastOffsetDelta + 3, producerId + 7]) {
      const harness = closedLog(offset, field, 0x02).open();
      assertState(harness, 3);
      assert.equal(harness.log().corruption.takeMissingOffset(), offset);
    }
});

test('a snapshot from before the first segment does not reopen a finished transaction', () => {
  const harness = new LogHarness({ config: { segmentBytes: 100 } }).open();
  const { disk, clock, compute } = harness;
  const snapshotAt = (offset: number) => `${STEM.slice(0, -1)}${offset}.snapshot`;
  const records = [{ type: 'COMMIT', coordinatorEpoch: 0 } as const];
  const marker = buildControlBatch({ ...PRODUCER, timestampMs: clock.wallMs(), records }, compute);
  const log = harness.log();
  harness.produce(log, harness.batch(1, { ...PRODUCER, baseSequence: 0, transactional: true }));
  harness.produce(log, marker, { origin: 'coordinator' });
  harness.produce(log, harness.batch(1));
  harness.waitUntilIdle(log);
  const stale = Buffer.from(disk.readFile(snapshotAt(1)));
  log.advanceLogStart(2);
  clock.runFor(1000);
  harness.crash('process');
  // As after a crash between the checkpoint of the log start offset and the snapshot of the last roll.
  disk.remove(snapshotAt(2));
  disk.replaceFile(snapshotAt(1), stale, assert.ifError);
  clock.runFor(100);
  const { logStartOffset, logEndOffset, openTransactionCount } = harness.open().log();
  assert.deepEqual([logStartOffset, logEndOffset, openTransactionCount], [2, 3, 0]);
});
