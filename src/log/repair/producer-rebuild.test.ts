import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../cleaner/log-cleaner.ts';
import { offsetFileName } from '../directory/file-names.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { repairWith } from '../testing/run-repair.ts';

expectErrors('log.records_missing_between_segments', 'log.transactional_batch_corrupt');

const PRODUCER = { producerId: 7, producerEpoch: 0 };
const pathOf = (baseOffset: number, suffix = '.log'): string =>
  `/data/t-0/${offsetFileName(baseOffset, suffix)}`;

/** Offset 1 is a transactional record and offset 2 its marker. By default, each batch has its own segment. */
function logWithTransaction(type: 'COMMIT' | 'ABORT', segmentBytes = 1024): LogHarness {
  const harness = new LogHarness({ config: { segmentBytes } });
  const log = harness.open().log();
  const marker = markerOf(harness, type);
  harness.produce(log, harness.batchOf(1000));
  harness.produce(log, harness.batchOf(1000, { ...PRODUCER, baseSequence: 0, transactional: true }));
  harness.produce(log, marker, { origin: 'coordinator' });
  harness.produce(log, harness.batchOf(1000));
  log.highWatermark = 4;
  harness.close();
  return harness;
}

/** Removes a segment and the snapshots that reflect it. Returns its batches. */
function loseSegment({ disk }: LogHarness, baseOffset: number): Buffer {
  const batches = disk.readFile(pathOf(baseOffset));
  for (const { name } of disk.list('/data/t-0')) {
    const offset = Number.parseInt(name, 10);
    if (name.endsWith('.snapshot') ? offset >= baseOffset : offset === baseOffset)
      disk.remove(`/data/t-0/${name}`);
  }
  return batches;
}

/** The first offsets of the aborted transactions for a READ_COMMITTED fetch, or null if it fails. */
function abortedAt(harness: LogHarness, offset: number): number[] | null {
  const { range } = harness.log().read(offset, { maxBytes: 1, upperBoundOffset: 4, minOneBatch: true });
  assert.ok(range !== null);
  const aborted = harness.log().abortedTransactions(offset, range, 4);
  range.release();
  return Array.isArray(aborted) ? aborted.map(({ firstOffset }) => firstOffset) : null;
}

test('a restored marker ends its transaction, also in the snapshots', () => {
  const harness = logWithTransaction('COMMIT');
  const batches = loseSegment(harness, 2);
  harness.open().close();
  repairWith(harness.open(), batches);
  assert.equal(harness.log().lastStableOffset, 4);
  harness.close();
  assert.equal(harness.open().log().lastStableOffset, 4);
});

test('the retry of a restored batch is a duplicate', () => {
  const harness = new LogHarness({ config: { segmentBytes: 1024 } }).open();
  const batch = harness.batchOf(1000, { ...PRODUCER, baseSequence: 0 });
  for (const bytes of [harness.batchOf(1000), batch, harness.batchOf(1000)])
    harness.produce(harness.log(), bytes);
  harness.close();
  const batches = loseSegment(harness, 1);
  repairWith(harness.open(), batches);
  harness.produce(harness.log(), batch);
  assert.equal(harness.log().logEndOffset, 3);
});

test('an aborted batch that recovery skipped as corrupt is still aborted after its repair', () => {
  const harness = logWithTransaction('ABORT', 1 << 20);
  harness.flush(harness.open().log());
  harness.crash('process');
  const batches = Buffer.from(harness.disk.readFile(pathOf(0)));
  harness.disk.replaceFile(pathOf(0), Buffer.from(batches).fill(0xff, 1500, 1510), assert.ifError);
  repairWith(harness.open(), batches.subarray(1000));
  assert.deepEqual(abortedAt(harness, 1), [1]);
  harness.crash('power');
  assert.deepEqual(abortedAt(harness.open(), 1), [1]);
});

test('a transaction whose marker may be lost cannot be read as committed until it is repaired', () => {
  const harness = logWithTransaction('ABORT');
  const batches = harness.disk.readFile(pathOf(2));
  for (const suffix of ['.log', '.txnindex']) harness.disk.remove(pathOf(2, suffix));
  const fetchAll = (): unknown[] => [0, 1, 3].map((offset) => abortedAt(harness, offset));
  repairWith(harness.open(), null);
  assert.equal(harness.log().lastStableOffset, 4);
  assert.deepEqual(fetchAll(), [[], null, []]);
  harness.close();
  harness.open();
  assert.deepEqual(fetchAll(), [[], null, []]);
  repairWith(harness, batches);
  assert.deepEqual(fetchAll(), [[], [1], []]);
});

function markerOf(harness: LogHarness, type: 'COMMIT' | 'ABORT'): Buffer {
  const records = [{ type, coordinatorEpoch: 0 }];
  return buildControlBatch({ ...PRODUCER, records, timestampMs: harness.clock.wallMs() }, harness.compute);
}

/** Replicates a compacted log with one character per offset: plain, transactional, abort, commit or a gap. */
function compactedLog(layout: string): LogHarness {
  const harness = new LogHarness({ config: { segmentBytes: 1024, cleanupPolicy: ['compact'] } }).open();
  for (const [offset, kind] of layout.split('').entries()) {
    if (kind === '.') continue;
    const producer = kind === 't' ? { ...PRODUCER, baseSequence: offset, transactional: true } : {};
    const batch = 'ac'.includes(kind)
      ? markerOf(harness, kind === 'a' ? 'ABORT' : 'COMMIT')
      : harness.batchOf(1000, { ...producer, key: 'k' });
    assignOffsetAndEpoch(batch, 0, offset, 0);
    harness.produce(harness.log(), batch, { origin: 'replica' });
    harness.clock.runFor(1000);
  }
  harness.log().highWatermark = layout.length;
  harness.close();
  return harness;
}

test('a marker that is restored to a compacted segment ends its transaction', () => {
  const harness = compactedLog('pta.ap');
  const batches = loseSegment(harness, 2);
  repairWith(harness.open(), batches);
  assert.equal(harness.log().lastStableOffset, 6);
  assert.deepEqual(abortedAt(harness, 1), [1]);
});

test('a repair does not reopen a transaction whose marker the leader has compacted away', () => {
  const harness = compactedLog('ptcp');
  harness.disk.remove(pathOf(2));
  repairWith(harness.open(), harness.disk.readFile(pathOf(3)));
  assert.equal(harness.log().lastStableOffset, 4);
});

test('a record whose marker is lost does not supersede a committed record', () => {
  const harness = compactedLog('ptap');
  for (const suffix of ['.log', '.txnindex']) harness.disk.remove(pathOf(2, suffix));
  harness.clock.runFor(600_000);
  // The lag keeps the cleaner away from the replacement of the lost segment.
  harness.config = { ...harness.config, minCompactionLagMs: 300_000 };
  harness.managerOptions = { cleaner: DEFAULT_CLEANER_SETTINGS };
  harness.open().clock.runFor(60_000);
  assert.equal(readAll(harness.log(), 0, 1)[0]?.offset, 0);
});

test('a transaction index that was rebuilt from a corrupt marker does not prove a commit', () => {
  const harness = logWithTransaction('ABORT');
  const batches = Buffer.from(harness.disk.readFile(pathOf(2)));
  harness.disk.replaceFile(pathOf(2), Buffer.from(batches).fill(0xff, 66, 70), assert.ifError);
  harness.disk.remove(pathOf(2, '.txnindex'));
  assert.equal(abortedAt(harness.open(), 1), null);
  assert.equal(harness.log().corruption.takeMissingOffset(), 2);
  harness.close();
  assert.equal(abortedAt(harness.open(), 1), null);
  repairWith(harness, batches);
  assert.deepEqual(abortedAt(harness, 1), [1]);
});

test('a repair reuses the entry of an unchanged producer, and restores its earlier batches', () => {
  const harness = new LogHarness({ config: { segmentBytes: 1024 } }).open();
  const sent = [0, 1, 2].map((baseSequence) => harness.batchOf(1000, { ...PRODUCER, baseSequence }));
  for (const batch of sent) harness.produce(harness.log(), batch);
  harness.close();
  const batches = loseSegment(harness, 1);
  const log = harness.open().log();
  const entry = log.producer(PRODUCER.producerId);
  repairWith(harness, batches);
  assert.equal(log.producer(PRODUCER.producerId), entry);
  assert.equal(harness.produce(log, sent[1] as Buffer).baseOffset, 1);
});
