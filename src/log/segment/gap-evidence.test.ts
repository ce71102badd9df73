import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { errorName } from '../../base/errors.ts';
import { assignOffsetAndEpoch, BatchField } from '../../records/batch.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { Follower } from '../../replication/follower.ts';
import { confirmedBatches } from '../append/confirmed-batches.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../cleaner/log-cleaner.ts';
import { offsetFileName } from '../directory/file-names.ts';
import { LogHarness, readAll } from '../testing/log-harness.ts';
import { GAP_EVIDENCE_FILE } from './gap-evidence.ts';
import { GAP_MARKER_FILE } from './gap-marker.ts';
import { HeaderEvidence } from './header-evidence.ts';

expectErrors('log.records_missing_in_segment', 'log.records_missing_between_segments');

/** A power of two, so that one flipped length bit skips exactly one batch. */
const BATCH_BYTES = 256;
const EVIDENCE = `/data/t-0/${GAP_EVIDENCE_FILE}`;
const pathOf = (baseOffset: number, suffix = '.log'): string =>
  `/data/t-0/${offsetFileName(baseOffset, suffix)}`;

/** Sixteen flushed single-record batches, in segments of four. */
function filledLog(policy: 'delete' | 'compact' = 'delete'): LogHarness {
  const harness = new LogHarness({
    config: { segmentBytes: 4 * BATCH_BYTES, cleanupPolicy: [policy] },
  });
  harness.managerOptions = { cleaner: DEFAULT_CLEANER_SETTINGS };
  const log = harness.open().log();
  for (let i = 0; i < 16; i++) harness.produce(log, harness.batchOf(BATCH_BYTES, { key: `k${i}` }));
  log.highWatermark = 16;
  harness.flush(log);
  return harness;
}

function edit({ disk }: LogHarness, path: string, change: (bytes: Buffer) => Buffer): void {
  disk.replaceFile(path, change(Buffer.from(disk.readFile(path))), assert.ifError);
}

function flip(harness: LogHarness, path: string, position: number, mask: number): void {
  edit(harness, path, (bytes) => bytes.fill(bytes.readUInt8(position) ^ mask, position, position + 1));
}

function removeSegment({ disk }: LogHarness, baseOffset: number): void {
  for (const { name } of disk.list('/data/t-0'))
    if (name.startsWith(offsetFileName(baseOffset, '.'))) disk.remove(`/data/t-0/${name}`);
}

function readError(harness: LogHarness, offset: number): string {
  const { range, errorCode } = harness
    .log()
    .read(offset, { maxBytes: 1, upperBoundOffset: 99, minOneBatch: true });
  range?.release();
  return errorName(errorCode);
}

function wait(harness: LogHarness, start: (done: () => void) => void): void {
  let isDone = false;
  start(() => void (isDone = true));
  assert.ok(harness.clock.runUntilTrue(() => isDone));
}

for (const policy of ['delete', 'compact'] as const) {
  for (const [field, position, mask, offset] of [
    ['length', BatchField.batchLength, 1, 5],
    ['length that ends at another batch', BatchField.batchLength + 2, 1, 6],
    ['magic', BatchField.magic, 4, 5],
    ['base offset', BatchField.baseOffset + 7, 2, 5],
  ] as const)
    test(`a corrupt ${field} fails the read, cleanup.policy=${policy}`, () => {
      const harness = filledLog(policy);
      // Let the cleaner run, which makes inner gaps legal.
      harness.clock.runFor(60_000);
      assert.equal(harness.log().offsets.cleaned > 0, policy === 'compact');
      harness.close();
      flip(harness, pathOf(4), BATCH_BYTES + position, mask);
      assert.equal(readError(harness.open(), offset), 'CORRUPT_MESSAGE');
      assert.equal(readAll(harness.log(), 8).length, 8);
    });

  for (const baseOffset of [0, 4])
    test(`the loss of segment ${baseOffset} is found at every startup, cleanup.policy=${policy}`, () => {
      const harness = filledLog(policy);
      harness.close();
      removeSegment(harness, baseOffset);
      for (const crash of ['process', 'power', 'process'] as const) {
        assert.equal(harness.open().log().corruption.takeMissingOffset(), baseOffset);
        assert.equal(readError(harness, baseOffset), 'CORRUPT_MESSAGE');
        harness.crash(crash);
      }
    });
}

test('a tail that was lost with its indexes fails timestamp lookups and is not compacted away', () => {
  expectErrors('cleaner.uncleanable');
  const harness = filledLog('compact');
  harness.clock.runFor(10);
  const laterMs = harness.clock.wallMs();
  harness.produce(harness.log(), harness.batch(1));
  harness.close();
  edit(harness, pathOf(12), (bytes) => bytes.subarray(0, BATCH_BYTES));
  harness.disk.remove(pathOf(12, '.timeindex'));
  harness.open().clock.runFor(60_000);
  assert.equal(readError(harness, 13), 'CORRUPT_MESSAGE');
  let error = '';
  harness.log().offsetForTimestamp(laterMs, (code) => void (error = errorName(code)));
  harness.clock.runFor(100);
  assert.equal(error, 'KAFKA_STORAGE_ERROR');
});

test('a compacted log ends at a tail that a power loss took, even below the high watermark', () => {
  expectErrors('log.records_missing_at_end');
  const harness = filledLog('compact');
  harness.close();
  harness.open().crash('power');
  edit(harness, '/data/recovery-point-offset-checkpoint', () => Buffer.from('0\n1\nt 0 9\n'));
  edit(harness, pathOf(8), (bytes) => bytes.subarray(0, 2 * BATCH_BYTES));
  assert.equal(harness.open().log().logEndOffset, 10);
});

test('a compacted segment that is cut within a batch is reported after a power loss, and the rest is kept', () => {
  const harness = filledLog('compact');
  harness.clock.runFor(60_000);
  harness.crash('power');
  edit(harness, pathOf(4), (bytes) => bytes.subarray(0, BATCH_BYTES + 30));
  harness.disk.replaceFile('/data/recovery-point-offset-checkpoint', Buffer.from('0\n0\n'), assert.ifError);
  const log = harness.open().log();
  assert.equal(log.logEndOffset, 16);
  assert.equal(log.corruption.takeMissingOffset(), 5);
  assert.equal(readError(harness, 5), 'CORRUPT_MESSAGE');
});

test('first segments that are lost above the recovery point are reported, and the rest is kept', () => {
  const harness = filledLog();
  harness.crash('power');
  for (const baseOffset of [0, 4]) removeSegment(harness, baseOffset);
  for (let i = 0; i < 2; i++) {
    const log = harness.open().log();
    assert.deepEqual([log.logStartOffset, log.corruption.takeMissingOffset(), log.logEndOffset], [0, 0, 16]);
    harness.flush(log);
    harness.crash('power');
  }
});

test('a first segment that is lost before the first gap evidence is written is reported', () => {
  const harness = filledLog();
  harness.crash('power');
  removeSegment(harness, 0);
  for (const path of [EVIDENCE, `/data/t-0/${GAP_MARKER_FILE}`]) harness.disk.remove(path);
  const headers = HeaderEvidence.load(
    harness.disk,
    '/data/t-0',
    harness.disk.list('/data/t-0').map(({ name }) => name),
  );
  headers.hasGapEvidence = false;
  headers.save(harness.disk, { path: '/data/t-0' });
  const log = harness.open().log();
  assert.deepEqual([log.logStartOffset, log.corruption.takeMissingOffset(), log.logEndOffset], [0, 0, 16]);
});

test('gaps are adopted once if all evidence files are removed', () => {
  const harness = filledLog();
  harness.close();
  removeSegment(harness, 4);
  harness.removeEvidence();
  assert.equal(readAll(harness.open().log()).length, 12);
  harness.crash('power');
  removeSegment(harness, 8);
  assert.equal(harness.open().log().corruption.takeMissingOffset(), 8);
  assert.equal(readError(harness, 4), 'CORRUPT_MESSAGE');
});

for (const state of ['missing', 'missing with its marker', 'corrupt'])
  for (const baseOffset of [0, 4, null])
    test(`a log whose evidence is ${state} reports the loss of ${baseOffset ?? 'nothing'}`, () => {
      const harness = filledLog();
      harness.close();
      if (baseOffset !== null) removeSegment(harness, baseOffset);
      if (state === 'corrupt') flip(harness, EVIDENCE, 20, 1);
      else harness.disk.remove(EVIDENCE);
      if (state === 'missing with its marker') harness.disk.remove(`/data/t-0/${GAP_MARKER_FILE}`);
      for (const crash of ['power', 'process', 'power'] as const) {
        assert.equal(harness.open().log().corruption.takeMissingOffset(), baseOffset);
        harness.crash(crash);
      }
    });

for (const isDiskFull of [false, true])
  test(`a deletion that loading completes is not a loss after another crash, full disk: ${isDiskFull}`, () => {
    const harness = filledLog();
    const failWrites = (): (() => void) =>
      harness.disk.faults.add({ operation: 'rename', pathPrefix: EVIDENCE, code: 'ENOSPC' });
    // The first crash comes after the checkpoint of the log start offset, but before the evidence is written.
    harness.crash('process');
    harness.disk.replaceFile(
      '/data/log-start-offset-checkpoint',
      Buffer.from('0\n1\nt 0 8\n'),
      assert.ifError,
    );
    if (isDiskFull) failWrites();
    harness.open();
    failWrites();
    wait(harness, (done) => harness.log().saveLogStart(done));
    harness.crash('process');
    const log = harness.open().log();
    assert.deepEqual([log.logStartOffset, log.corruption.takeMissingOffset()], [8, null]);
  });

test('segments that retention deleted are not lost after a crash', () => {
  const harness = filledLog();
  harness.log().advanceLogStart(8);
  harness.clock.runFor(120_000);
  harness.crash('power');
  const log = harness.open().log();
  assert.deepEqual([log.logStartOffset, log.corruption.takeMissingOffset()], [8, null]);
});

test('a segment that was deleted to free a full disk is not lost after a crash', () => {
  const harness = filledLog();
  const heal = harness.disk.faults.add({ pathPrefix: '/data/log-start', code: 'ENOSPC' });
  harness.disk.faults.add({ operation: 'rename', pathPrefix: EVIDENCE, code: 'ENOSPC' });
  harness.log().advanceLogStart(4);
  assert.ok(harness.clock.runUntilTrue(() => !harness.disk.exists(pathOf(0))));
  assert.equal(harness.disk.exists(EVIDENCE), false);
  harness.crash('process');
  heal();
  const log = harness.open().log();
  assert.deepEqual([log.logStartOffset, log.corruption.takeMissingOffset()], [4, null]);
});

test('a lost log end is known until it is accepted', () => {
  expectErrors('log.records_missing_at_end');
  const harness = filledLog();
  harness.close();
  removeSegment(harness, 12);
  harness.open().close();
  assert.equal(harness.open().log().corruption.hasLostRecords, true);
  harness.log().corruption.acceptLogEnd();
  harness.close();
  assert.equal(harness.open().log().corruption.hasLostRecords, false);
});

test('a truncation into a legal gap is not a lost log end after a restart', () => {
  const harness = filledLog('compact');
  const batch = harness.batchOf(BATCH_BYTES, { key: 'k' });
  assignOffsetAndEpoch(batch, 0, 30, 0);
  harness.produce(harness.log(), batch, { origin: 'replica' });
  wait(harness, (done) => harness.log().truncateTo(20, done));
  harness.close();
  assert.equal(harness.open().log().corruption.hasLostRecords, false);
});

test('a truncation behind a corrupt header keeps the later batches and does not excuse the gap', () => {
  const harness = filledLog();
  harness.close();
  flip(harness, pathOf(4), BATCH_BYTES + BatchField.batchLength, 1);
  wait(harness.open(), (done) => harness.log().truncateTo(7, done));
  assert.equal(harness.disk.readFile(pathOf(4)).length, 3 * BATCH_BYTES);
  assert.equal(readError(harness, 5), 'CORRUPT_MESSAGE');
});

test('a repair restores the aborted transactions of a lost segment', () => {
  const harness = filledLog();
  const producer = { producerId: 7, producerEpoch: 0 };
  const records = [{ type: 'ABORT', coordinatorEpoch: 0 }] as const;
  const marker = buildControlBatch(
    { ...producer, records, timestampMs: harness.clock.wallMs() },
    harness.compute,
  );
  harness.produce(
    harness.log(),
    harness.batchOf(1000, { ...producer, baseSequence: 0, transactional: true }),
  );
  harness.produce(harness.log(), marker, { origin: 'coordinator' });
  harness.produce(harness.log(), harness.batchOf(1000));
  harness.close();
  const [batches, txnIndex] = [
    harness.disk.readFile(pathOf(17)),
    harness.disk.readFile(pathOf(17, '.txnindex')),
  ];
  removeSegment(harness, 17);
  const repair = harness.open().log().corruption.repairFrom(0, new Map());
  wait(harness, (done) => repair.advance(done));
  wait(harness, (done) => repair.applyLeaderBatches(batches, done));
  assert.deepEqual(harness.disk.readFile(pathOf(17, '.txnindex')), txnIndex);
});

test('a follower copies a gap only at its fetch offset, or between ordered batches of a compacted log', () => {
  const harness = new LogHarness().open();
  const response = (...offsets: number[]): Buffer => {
    const bytes = Buffer.concat(offsets.map(() => harness.batchOf(BATCH_BYTES)));
    for (const [i, offset] of offsets.entries()) assignOffsetAndEpoch(bytes, i * BATCH_BYTES, offset, 0);
    return bytes;
  };
  assert.equal(confirmedBatches(response(0, 5, 6, 70), true).length, 3 * BATCH_BYTES);
  assert.equal(confirmedBatches(response(0, 65, 2), true).length, BATCH_BYTES);
  const follower = new Follower(harness.log(), { leaderId: 2, leaderEpoch: 0, beganInSync: true });
  const endOffsets = [response(0, 1, 5, 6), response(5), response(5, 6)].map((records) => {
    const fetched = { records, highWatermark: 0, logStartOffset: 0, divergingEpoch: null };
    wait(harness, (done) => follower.processResponse(fetched, harness.clock.wallMs(), done));
    return follower.fetchOffset;
  });
  assert.deepEqual(endOffsets, [2, 2, 7]);
});

test('recovery reports a batch whose leader epoch differs from that of both its neighbors', () => {
  const harness = filledLog();
  harness.crash('process');
  flip(harness, pathOf(12), BATCH_BYTES + BatchField.partitionLeaderEpoch + 2, 1);
  const log = harness.open().log();
  assert.deepEqual([log.logEndOffset, log.corruption.takeMissingOffset()], [16, 13]);
});

test("a follower refetches a last batch whose leader epoch is above the leader's", () => {
  const harness = filledLog();
  harness.crash('process');
  flip(harness, pathOf(12), 3 * BATCH_BYTES + BatchField.partitionLeaderEpoch + 2, 1);
  const follower = new Follower(harness.open().log(), { leaderId: 2, leaderEpoch: 1, beganInSync: false });
  wait(harness, (done) =>
    follower.handleOffsetOutOfRange({ startOffset: 0, startEpoch: -1, endOffset: 20 }, done),
  );
  assert.deepEqual(follower.position, { fetchOffset: 15, lastFetchedEpoch: 0, logStartOffset: 0 });
});
