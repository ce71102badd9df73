import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { assignOffsetAndEpoch, BATCH_HEADER_BYTES, BatchField } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';

expectErrors('log.transactional_batch_corrupt');

const STEM = '/data/t-0/00000000000000000000';
const PRODUCER = { producerId: 7, producerEpoch: 0 };
const MARKER_TYPE_POSITION = BATCH_HEADER_BYTES + 8;

type Shutdown = 'clean shutdown' | 'crash';
type Flip = readonly [position: number, mask: number];

/** Flushes the batches, stops the log and corrupts the second batch. Returns the intact segment. */
function writeCorruptLog(harness: LogHarness, batches: Buffer[], shutdown: Shutdown, flip: Flip): Buffer {
  for (const batch of batches) harness.produce(harness.log(), batch, { origin: 'coordinator' });
  harness.close();
  if (shutdown === 'crash') {
    harness.flush(harness.open().log());
    harness.crash('process');
  }
  const intact = Buffer.from(harness.disk.readFile(`${STEM}.log`));
  const bytes = Buffer.from(intact);
  const position = (batches[0] as Buffer).length + flip[0];
  bytes.writeUInt8(bytes.readUInt8(position) ^ flip[1], position);
  harness.disk.replaceFile(`${STEM}.log`, bytes, assert.ifError);
  return intact;
}

function transactions(harness: LogHarness, types: readonly ('COMMIT' | 'ABORT')[]): Buffer[] {
  const timestampMs = harness.clock.wallMs();
  return types.flatMap((type, baseSequence) => [
    harness.batch(1, { ...PRODUCER, baseSequence, transactional: true }),
    buildControlBatch(
      { ...PRODUCER, timestampMs, records: [{ type, coordinatorEpoch: 0 }] },
      harness.compute,
    ),
  ]);
}

/** What a READ_COMMITTED fetch reports for the transaction that starts at `offset`, or null if it fails. */
function firstOutcome(harness: LogHarness, offset = 0): string | null {
  const { range } = harness
    .log()
    .read(offset, { maxBytes: 1, upperBoundOffset: offset + 1, minOneBatch: true });
  assert.ok(range !== null);
  const aborted = harness.log().abortedTransactions(offset, range, offset + 1);
  range.release();
  if (!Array.isArray(aborted)) return null;
  return aborted.some(({ firstOffset }) => firstOffset === offset) ? 'ABORT' : 'COMMIT';
}

for (const shutdown of ['clean shutdown', 'crash'] as const) {
  test(`a corrupt idempotent batch is reported after a ${shutdown}, and makes no new batch a duplicate`, () => {
    const { baseSequence, producerId, producerEpoch } = BatchField;
    const flips: Flip[] = [
      [baseSequence + 3, 0x02],
      [producerId, 0x80],
      [producerEpoch + 1, 0x01],
    ];
    for (const flip of flips) {
      const harness = new LogHarness().open();
      const batchAt = (sequence: number) => harness.batch(1, { ...PRODUCER, baseSequence: sequence });
      const intact = writeCorruptLog(harness, [0, 1, 2].map(batchAt), shutdown, flip);
      const log = harness.open().log();
      assert.equal(harness.produce(log, batchAt(3)).baseOffset, 3);
      assert.equal(log.corruption.takeMissingOffset(), 1);
      repairWith(harness, intact);
      assert.equal(harness.produce(log, batchAt(1)).baseOffset, 1);
    }
  });

  test(`the retry of a batch with corrupt records is a duplicate after a ${shutdown}`, () => {
    const harness = new LogHarness().open();
    const batchAt = (baseSequence: number) => harness.batch(1, { ...PRODUCER, baseSequence });
    writeCorruptLog(harness, [0, 1].map(batchAt), shutdown, [BATCH_HEADER_BYTES + 10, 0x01]);
    harness.disk.remove('/data/t-0/00000000000000000002.snapshot');
    const log = harness.open().log();
    assert.equal(harness.produce(log, batchAt(1)).baseOffset, 1);
    assert.equal(log.corruption.takeMissingOffset(), 1);
  });

  test(`a corrupt marker without an index leaves its transaction undecided after a ${shutdown}`, () => {
    expectErrors('log.records_missing_between_segments', 'log.records_missing_in_segment');
    const flips: Flip[] = [
      [MARKER_TYPE_POSITION, 0x01],
      [BatchField.producerId + 7, 0x01],
      [BatchField.attributes + 1, 0x30],
      [BatchField.magic, 0x02],
    ];
    for (const type of ['ABORT', 'COMMIT'] as const)
      for (const flip of flips) {
        const harness = new LogHarness().open();
        const batches = transactions(harness, [type, type === 'ABORT' ? 'COMMIT' : 'ABORT']);
        const intact = writeCorruptLog(harness, batches, shutdown, flip);
        harness.disk.remove(`${STEM}.txnindex`);
        assert.equal(firstOutcome(harness.open()), null);
        assert.equal(harness.log().corruption.takeMissingOffset(), 1);
        harness.close();
        assert.equal(firstOutcome(harness.open()), null);
        repairWith(harness, intact);
        assert.equal(firstOutcome(harness), type);
      }
  });

  test(`a corrupt abort marker does not expose its transaction after a ${shutdown}`, () => {
    const harness = new LogHarness().open();
    writeCorruptLog(harness, transactions(harness, ['ABORT', 'COMMIT']), shutdown, [MARKER_TYPE_POSITION, 1]);
    // Crash recovery rebuilds the index of the active segment.
    assert.equal(firstOutcome(harness.open()), shutdown === 'crash' ? null : 'ABORT');
    assert.equal(harness.log().corruption.takeMissingOffset(), 1);
  });
}

test('a corrupt batch that begins an aborted transaction is not served as committed', () => {
  for (const isLastBatch of [false, true]) {
    const harness = new LogHarness().open();
    const [data, marker] = transactions(harness, ['ABORT']) as [Buffer, Buffer];
    const batches = [harness.batch(1), data, ...(isLastBatch ? [] : [marker])];
    const intact = writeCorruptLog(harness, batches, 'crash', [BATCH_HEADER_BYTES + 10, 0x01]);
    assert.equal(firstOutcome(harness.open(), 1), null);
    harness.close();
    assert.equal(firstOutcome(harness.open(), 1), null, `last batch: ${isLastBatch}`);
    repairWith(harness, intact);
    if (isLastBatch) harness.produce(harness.log(), marker, { origin: 'coordinator' });
    assert.equal(firstOutcome(harness, 1), 'ABORT');
  }
});

test('a corrupt data batch with the size of a marker leaves other transactions readable', () => {
  const harness = new LogHarness().open();
  const [data, marker] = transactions(harness, ['COMMIT']) as [Buffer, Buffer];
  const other = harness.batchOf(marker.length, { producerId: 8, producerEpoch: 0, baseSequence: 0 });
  writeCorruptLog(harness, [data, other, marker], 'crash', [BATCH_HEADER_BYTES + 10, 0x01]);
  assert.equal(firstOutcome(harness.open()), 'COMMIT');
});

test('a rebuilt transaction index covers the indexed batches after one whose length is too short', () => {
  const harness = new LogHarness({ config: { indexIntervalBytes: 150 } }).open();
  const batches = [...[0, 1, 2].map(() => harness.batchOf(100)), ...transactions(harness, ['ABORT'])];
  writeCorruptLog(harness, batches, 'clean shutdown', [BatchField.batchLength + 3, 0x08]);
  harness.disk.remove(`${STEM}.txnindex`);
  assert.equal(firstOutcome(harness.open(), 3), 'ABORT');
});

test('the repair of a lost commit marker in a compacted log restores its outcome and its epoch', () => {
  expectErrors('log.records_missing_between_segments');
  for (const hasEvidence of [true, false]) {
    const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
    const batches = transactions(harness, ['COMMIT', 'ABORT']);
    for (const [i, batch] of batches.entries()) {
      assignOffsetAndEpoch(batch, 0, i < 3 ? i : 5, Math.min(i, 1));
      harness.produce(harness.log(), batch, { origin: 'replica', leaderEpoch: 1 });
    }
    harness.log().highWatermark = 6;
    harness.crash('process');
    const position = (batches[0] as Buffer).length + MARKER_TYPE_POSITION;
    harness.disk.replaceFile(
      `${STEM}.log`,
      Buffer.concat(batches).fill(9, position, position + 1),
      assert.ifError,
    );
    if (!hasEvidence) harness.removeEvidence();
    const log = harness.open().log();
    if (hasEvidence) assert.equal(log.epochOfOffset(1), 1);
    repairWith(harness, Buffer.concat(batches));
    assert.deepEqual(
      [firstOutcome(harness), firstOutcome(harness, 2), log.epochOfOffset(1)],
      ['COMMIT', 'ABORT', 1],
    );
  }
});

test('an abort marker that is lost with the end of the log does not abort the records that replace it', () => {
  expectErrors('log.records_missing_at_end');
  for (const shutdown of ['clean shutdown', 'crash'] as const)
    for (const isClean of [true, false]) {
      const harness = new LogHarness().open();
      const [data, marker] = transactions(harness, ['ABORT']) as [Buffer, Buffer];
      const first = harness.batch(1);
      for (const batch of [first, data, marker])
        harness.produce(harness.log(), batch, { origin: 'coordinator' });
      harness.close();
      if (shutdown === 'crash') harness.disk.remove('/data/.kafka_cleanshutdown');
      harness.disk.replaceFile(
        `${STEM}.log`,
        harness.disk.readFile(`${STEM}.log`).subarray(0, first.length),
        assert.ifError,
      );
      const log = harness.open().log();
      for (const batch of transactions(harness, ['COMMIT']))
        harness.produce(log, batch, { origin: 'coordinator' });
      assert.equal(firstOutcome(harness, 1), 'COMMIT', shutdown);
      if (isClean) harness.close();
      else harness.crash('process');
      assert.equal(firstOutcome(harness.open(), 1), 'COMMIT', shutdown);
    }
});

test('recovery ignores the index entries that a truncation and a flush leave in the files', () => {
  for (const crash of ['process', 'power'] as const) {
    const harness = new LogHarness({ config: { indexIntervalBytes: 0 } }).open();
    for (const batch of [harness.batch(1), ...transactions(harness, ['ABORT', 'ABORT'])])
      harness.produce(harness.log(), batch, { origin: 'coordinator' });
    harness.close();
    const log = harness.open().log();
    log.truncateTo(1, assert.ifError);
    harness.waitUntilIdle(log);
    for (const batch of transactions(harness, ['COMMIT']))
      harness.produce(log, batch, { origin: 'coordinator' });
    harness.flush(log);
    harness.crash(crash);
    assert.equal(firstOutcome(harness.open(), 1), 'COMMIT', crash);
    harness.close();
    assert.equal(firstOutcome(harness.open(), 1), 'COMMIT', crash);
    assert.deepEqual([harness.log().logEndOffset, harness.log().segments[0]?.offsetIndex.count], [3, 2]);
  }
});
