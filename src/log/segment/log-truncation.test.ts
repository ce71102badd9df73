import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SSD_LATENCY } from '../../../sim/virtual/disk.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';
import { errorName } from '../../base/errors.ts';
import { runSteps } from '../../base/steps.ts';
import type { DiskError } from '../../io/disk.ts';
import { CleaningStats } from '../cleaner/cleaning-stats.ts';
import { IoThrottle } from '../cleaner/io-throttle.ts';
import { LogHarness, readAll, readBatches } from '../testing/log-harness.ts';
import type { PartitionLog } from '../partition-log.ts';

const CONFIG = { segmentBytes: 900, indexIntervalBytes: 200 };

function truncateLog(
  harness: LogHarness,
  log: PartitionLog,
  offset: number,
  fully = false,
): DiskError | null {
  let result: DiskError | null | undefined;
  const done = (error: DiskError | null): void => {
    result = error;
  };
  if (fully) log.truncateFullyAndStartAt(offset, done);
  else log.truncateTo(offset, done);
  assert.ok(harness.clock.runUntilTrue(() => result !== undefined));
  log.checkInvariants();
  return result ?? null;
}

function snapshots(harness: LogHarness): number[] {
  return harness.disk
    .list('/data/t-0')
    .filter((entry) => entry.name.endsWith('.snapshot'))
    .map((entry) => Number(entry.name.slice(0, 20)));
}

test('truncation removes the segments, snapshots and leader epochs above the offset', () => {
  const harness = new LogHarness({ config: CONFIG }).open();
  const log = harness.log();
  for (let i = 0; i < 32; i++) harness.produce(log, harness.batch(2), { leaderEpoch: Math.floor(i / 8) });
  const before = readAll(log);
  assert.ok(snapshots(harness).some((offset) => offset > 20));
  assert.equal(truncateLog(harness, log, 20), null);
  assert.deepEqual(readAll(log), before.slice(0, 20));
  assert.ok(snapshots(harness).every((offset) => offset <= 20));
  assert.deepEqual([log.logEndOffset, log.latestEpoch], [20, 1]);
  assert.deepEqual(log.endOffsetForEpoch(1), { epoch: 1, endOffset: 20 });
  assert.equal(log.endOffsetForEpoch(2), null);
  harness.produce(log, harness.batch(3), { leaderEpoch: 9 });
  assert.deepEqual(log.endOffsetForEpoch(1), { epoch: 1, endOffset: 20 });
  harness.close();
  harness.open();
  assert.equal(harness.log().logEndOffset, 23);
  assert.deepEqual(readAll(harness.log()).slice(0, 20), before.slice(0, 20));
});

test('truncating at or above the log end removes no records, and truncating inside a batch removes the whole batch', () => {
  const harness = new LogHarness({ config: CONFIG }).open();
  const log = harness.log();
  for (let i = 0; i < 4; i++) harness.produce(log, harness.batch(3));
  assert.equal(truncateLog(harness, log, 12), null);
  assert.equal(truncateLog(harness, log, 99), null);
  assert.equal(log.logEndOffset, 12);
  assert.equal(truncateLog(harness, log, 10), null);
  assert.equal(log.logEndOffset, 10);
  // The batch with offsets 9 to 11 is gone, but the log ends at the requested offset, leaving a gap at 9.
  assert.equal(readAll(log).length, 9);
  assert.equal(harness.produce(log, harness.batch(1)).baseOffset, 10);
  assert.equal(readAll(log).length, 10);
});

test('reads after a truncation do not use stale cached batch positions', () => {
  const harness = new LogHarness({ config: { ...CONFIG, segmentBytes: 1 << 20 } }).open();
  const log = harness.log();
  const produce = (records: number, valueBytes: number) =>
    harness.produce(log, harness.batch(harness.records(records, valueBytes)));
  // The batches are large enough for their positions to be cached.
  for (let i = 0; i < 40; i++) produce(10, 600);
  const before = readAll(log, 0, 400, 15_000);
  assert.equal(truncateLog(harness, log, 100), null);
  for (let i = 0; i < 43; i++) produce(7, 900);
  const after = readAll(log, 0, 401, 15_000);
  assert.deepEqual(after.slice(0, 100), before.slice(0, 100));
  for (let from = 100; from < 400; from += 10)
    assert.deepEqual(readAll(log, from, 401, 15_000), after.slice(from), `from offset ${from}`);
});

test('truncation discards producer state above the offset and keeps the state below it', () => {
  for (const restart of [false, true]) {
    const harness = new LogHarness({ config: CONFIG }).open();
    const log = harness.log();
    const batches = Array.from({ length: 12 }, (_, i) =>
      harness.batch(2, { producerId: 5, producerEpoch: 0, baseSequence: 2 * i }),
    );
    for (const batch of batches) harness.produce(log, batch);
    assert.equal(truncateLog(harness, log, 18), null);
    if (restart) {
      harness.crash('process');
      harness.open();
    }
    const currentLog = harness.log();
    const retry = harness.produce(currentLog, batches[8] as Buffer);
    assert.deepEqual([retry.duplicate, retry.baseOffset], [true, 16]);
    assert.equal(
      errorName(harness.append(currentLog, batches[10] as Buffer).errorCode),
      'OUT_OF_ORDER_SEQUENCE_NUMBER',
    );
    const next = harness.produce(currentLog, batches[9] as Buffer);
    assert.deepEqual([next.duplicate, next.baseOffset], [false, 18]);
  }
});

test('a fully truncated log starts at the given offset, whether lower or higher', () => {
  for (const start of [4, 500]) {
    const harness = new LogHarness({ config: CONFIG }).open();
    const log = harness.log();
    for (let i = 0; i < 20; i++) harness.produce(log, harness.batch(2), { leaderEpoch: 2 });
    harness.flush(log);
    assert.equal(truncateLog(harness, log, start, true), null);
    assert.deepEqual([log.logStartOffset, log.logEndOffset, log.flushedEndOffset], [start, start, start]);
    assert.equal(log.latestEpoch, -1);
    assert.equal(harness.produce(log, harness.batch(2), { leaderEpoch: 3 }).baseOffset, start);
    harness.close();
    harness.open();
    assert.deepEqual([harness.log().logStartOffset, harness.log().logEndOffset], [start, start + 2]);
  }
});

test('truncation waits for in-flight appends, and later appends follow it', () => {
  const harness = new LogHarness({ disk: { latency: { ...SSD_LATENCY, inlineAppends: 0 } } }).open();
  const log = harness.log();
  const events: string[] = [];
  log.append(harness.request(harness.batch(4)), (outcome) => events.push(`first at ${outcome.baseOffset}`));
  log.truncateTo(2, () => events.push(`truncated to ${log.logEndOffset}`));
  harness.clock.runFor(100);
  log.append(harness.request(harness.batch(1)), (outcome) => events.push(`second at ${outcome.baseOffset}`));
  harness.clock.runFor(100);
  assert.deepEqual(events, ['first at 0', 'truncated to 2', 'second at 2']);
});

test('checkpoints are lowered before the log is truncated', () => {
  const harness = new LogHarness({ config: CONFIG }).open();
  for (let i = 0; i < 20; i++) harness.produce(harness.log(), harness.batch(2));
  harness.log().highWatermark = 40;
  harness.close();
  harness.open();
  const log = harness.log();
  const recoveryPoint = (): string =>
    harness.disk.readFile('/data/recovery-point-offset-checkpoint').toString();
  assert.equal(recoveryPoint(), '0\n1\nt 0 40\n');
  const file = log.segments[0]?.file ?? assert.fail();
  const truncate = file.truncate.bind(file);
  file.truncate = (sizeBytes) => {
    assert.equal(recoveryPoint(), '0\n1\nt 0 6\n');
    assert.equal(harness.disk.readFile('/data/replication-offset-checkpoint').toString(), '0\n1\nt 0 6\n');
    truncate(sizeBytes);
  };
  assert.equal(truncateLog(harness, log, 6), null);
  assert.equal(log.logEndOffset, 6);
});

test('truncation fails without effect if the checkpoints cannot be lowered', () => {
  const harness = new LogHarness({ config: CONFIG }).open();
  for (let i = 0; i < 5; i++) harness.produce(harness.log(), harness.batch(2));
  harness.close();
  harness.open();
  const log = harness.log();
  const clearFault = harness.disk.faults.add({
    operation: 'append',
    pathPrefix: '/data/recovery',
    code: 'ENOSPC',
  });
  assert.equal(truncateLog(harness, log, 4)?.code, 'ENOSPC');
  assert.equal(log.logEndOffset, 10);
  harness.produce(log, harness.batch(1));
  clearFault();
  assert.equal(truncateLog(harness, log, 4), null);
  assert.equal(log.logEndOffset, 4);
});

test('a truncation that fails halfway takes the log offline, and a restart recovers a valid log', () => {
  expectErrors('log.offline');
  const harness = new LogHarness({ config: CONFIG }).open();
  const log = harness.log();
  for (let i = 0; i < 32; i++) harness.produce(log, harness.batch(2));
  const before = readAll(log);
  harness.disk.faults.add({ operation: 'remove', pathPrefix: log.segments[1]?.file.path ?? '', times: 1 });
  assert.equal(truncateLog(harness, log, 4)?.code, 'EIO');
  assert.equal(log.offline, true);
  harness.crash('process');
  harness.open();
  const reopened = harness.log();
  assert.deepEqual(readAll(reopened), before.slice(0, reopened.logEndOffset));
  reopened.checkInvariants();
});

test('truncation rebuilds the state of many producers incrementally, and concurrent appends wait for it', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  const batches = Array.from({ length: 6_000 }, (_, producerId) =>
    harness.batch(harness.records(1, 100), { producerId, producerEpoch: 0, baseSequence: 0 }),
  );
  // `harness.produce` would check the state of every producer after each batch.
  for (const batch of batches)
    log.append(harness.request(Buffer.from(batch)), ({ errorCode }) =>
      assert.equal(errorName(errorCode), 'NONE'),
    );
  assert.ok(harness.clock.runUntilTrue(() => log.logEndOffset === batches.length));
  const events: string[] = [];
  const before = harness.clock.eventsRun;
  log.truncateTo(5_000, (error) => events.push(`truncated: ${error}, ${log.producerCount} producers`));
  log.append(harness.request(Buffer.from(batches[5_500] as Buffer)), ({ errorCode, baseOffset }) =>
    events.push(`appended: ${errorName(errorCode)} at ${baseOffset}`),
  );
  log.applyRetention(harness.clock.wallMs());
  log.checkInvariants();
  assert.ok(harness.clock.runUntilTrue(() => events.length === 2));
  assert.ok(
    harness.clock.eventsRun - before >= 10,
    `${harness.clock.eventsRun - before} event loop iterations`,
  );
  assert.deepEqual(events, ['appended: NONE at 5000', 'truncated: null, 5001 producers']);
  log.checkInvariants();
});

/** Opens a checkpointed log whose start offset is `offsetInSegment` past the base of its second segment. */
function openLogWithDeletedRecords(harness: LogHarness, offsetInSegment: number): PartitionLog {
  const log = harness.open().log();
  for (let i = 0; i < 40; i++) harness.produce(log, harness.batch(2));
  log.highWatermark = 80;
  log.advanceLogStart((log.segments[1] ?? assert.fail()).baseOffset + offsetInSegment);
  harness.waitUntilIdle(log);
  harness.close();
  return harness.open().log();
}

test('a crash at any point of a full truncation is not reported as missing records', () => {
  // A start offset that equals a segment's base offset has no checkpoint entry.
  for (const offsetInSegment of [0, 1])
    for (let operations = 0, isComplete = false; !isComplete; operations++) {
      const harness = new LogHarness({ config: CONFIG });
      const before = readAll(openLogWithDeletedRecords(harness, offsetInSegment));

      const killed = new Error('killed');
      let remaining = operations;
      harness.disk.throwOnFault = (_, path) => {
        if (path.startsWith('/data/t-0') && remaining-- === 0) throw killed;
      };
      try {
        isComplete = truncateLog(harness, harness.log(), 500, true) === null;
      } catch (error) {
        if (error !== killed) throw error;
      }
      remaining = -1;
      harness.crash('process');
      const log = harness.open().log();
      const records = readAll(log);
      assert.deepEqual(records, before.slice(0, records.length), `after ${operations} operations`);
      if (isComplete) assert.deepEqual([log.logStartOffset, operations > 5], [500, true]);
    }
});

for (const isFlushed of [false, true])
  test(`a power loss ${isFlushed ? 'after' : 'during'} a full truncation brings back no deleted records`, () => {
    for (let seed = 0; seed < 20; seed++) {
      const harness = new LogHarness({ seed, config: CONFIG, disk: { latency: SSD_LATENCY } });
      const log = openLogWithDeletedRecords(harness, 1);
      const minStartOffset = isFlushed ? 500 : log.logStartOffset;
      const flushDirectory = harness.disk.flushDirectory.bind(harness.disk);
      harness.disk.flushDirectory = (path, done) => {
        if (isFlushed || path !== log.path) flushDirectory(path, done);
      };
      log.truncateFullyAndStartAt(500, (error) => assert.equal(error, null));
      // Every checkpoint is written within this time.
      harness.clock.runFor(70_000);
      assert.equal(log.logStartOffset, 500);
      harness.crash('power');
      harness.disk.flushDirectory = flushDirectory;
      assert.ok(harness.open().log().logStartOffset >= minStartOffset, `seed ${seed}`);
    }
  });

/** Starts a truncation that leaves 2,999 producers, and runs it until it has released the old state. */
function startRebuild(): { harness: LogHarness; log: PartitionLog } {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } }).open();
  const log = harness.log();
  for (let producerId = 0; producerId < 3000; producerId++) {
    if (producerId === 200) runSteps(harness.clock, log.sealActive(), assert.ifError);
    log.append(
      harness.request(
        harness.batch(harness.records(1, 100), { producerId, producerEpoch: 0, baseSequence: 0 }),
      ),
      () => {},
    );
    harness.waitUntilIdle(log);
  }
  log.highWatermark = 2500;
  log.truncateTo(2999, () => {});
  harness.clock.runUntilTrue(() => log.producerCount <= 1000 || log.producerCount === 2999);
  assert.equal(log.producerCount, 1000);
  return { harness, log };
}

test('truncation releases a large producer state before rebuilding it', () => {
  const { harness, log } = startRebuild();
  assert.ok(harness.clock.runUntilTrue(() => log.producerCount === 2999));
});

test('a roll waits for the rebuilt producer state', () => {
  const { harness, log } = startRebuild();
  runSteps(harness.clock, log.sealActive(), assert.ifError);
  harness.clock.runFor(1000);
  log.highWatermark = 2999;
  harness.close();
  assert.equal(harness.open().log().producerCount, 2999);
});

test('a close that waits for a failing rebuild does not snapshot the released state', () => {
  expectErrors('log.offline');
  const { harness, log } = startRebuild();
  log.close(() => {});
  harness.disk.faults.add({ operation: 'read', times: 1 });
  harness.clock.runFor(1000);
  assert.deepEqual(snapshots(harness), [200]);
});

test('compaction during a rebuild keeps the last batch of every producer', () => {
  const { harness, log } = startRebuild();
  const { clock } = harness;
  const context = {
    mapBytes: 1 << 16,
    loadFactor: 0.9,
    bufferBytes: 1 << 20,
    maxBlockBytes: 1 << 20,
    throttle: new IoThrottle(clock, 1e12),
    stats: new CleaningStats(clock.monotonicMs()),
    isStopped: () => false,
  };
  runSteps(clock, log.clean(log.cleaningRange(clock.wallMs()), context), () => {});
  clock.runFor(1000);
  assert.equal(
    readBatches(log, 0, { maxBytes: 1 << 20, upperBoundOffset: 2999, minOneBatch: true }).length,
    200,
  );
});

test('a power loss after a truncation brings back no truncated records', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const harness = new LogHarness({ seed, config: { segmentBytes: 200 } }).open();
    const log = harness.log();
    for (let i = 0; i < 3; i++) harness.produce(log, harness.batchOf(100));
    harness.flush(log);
    let isDone = false;
    log.truncateTo(1, () => void (isDone = true));
    assert.ok(harness.clock.runUntilTrue(() => isDone));
    harness.crash('power');
    assert.ok(!harness.disk.exists('/data/t-0/00000000000000000002.log'));
    assert.equal(harness.open().log().logEndOffset, 1);
  }
});

test('a truncation without free file descriptors completes only once it is durable', () => {
  const harness = new LogHarness({ config: CONFIG }).open();
  const log = harness.log();
  for (let i = 0; i < 3; i++) harness.produce(log, harness.batchOf(800));
  harness.flush(log);
  const clearFault = harness.disk.faults.add({
    operation: 'flushDirectory',
    pathPrefix: log.path,
    code: 'EMFILE',
  });
  const results: unknown[] = [];
  log.truncateTo(1, (error) => void results.push(error));
  harness.clock.runFor(5000);
  assert.equal(results.length, 0);
  clearFault();
  harness.clock.runFor(2000);
  assert.deepEqual(results, [null]);
  harness.crash('power');
  assert.equal(harness.open().log().logEndOffset, 1);
});

test('a truncation fails if its log goes offline meanwhile', () => {
  expectErrors('log.offline');
  const harness = new LogHarness({ config: CONFIG }).open();
  const log = harness.log();
  for (let i = 0; i < 3; i++) harness.produce(log, harness.batchOf(800));
  log.flush(() => log.takeOffline(new Error('injected')));
  const codes: unknown[] = [];
  log.truncateTo(1, (error) => void codes.push(error?.code));
  harness.clock.runFor(1000);
  assert.deepEqual(codes, ['EIO']);
});
