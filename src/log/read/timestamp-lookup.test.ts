import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../base/errors.ts';
import { Random } from '../../base/random.ts';
import { buildCompressedBatch } from '../../records/builder.ts';
import { LogHarness } from '../testing/log-harness.ts';
import type { TimestampAndOffset } from './read-types.ts';
import type { PartitionLog } from '../partition-log.ts';
import type { LookupCallback } from './timestamp-lookup.ts';
import { rounds } from '../../../test/harness/rounds.ts';

function find(log: PartitionLog, timestampMs: number): TimestampAndOffset | null {
  let result: TimestampAndOffset | null | undefined;
  log.offsetForTimestamp(timestampMs, (errorCode, found) => {
    assert.equal(errorName(errorCode), 'NONE');
    result = found;
  });
  assert.ok(result !== undefined);
  return result;
}

function findMax(log: PartitionLog): TimestampAndOffset | null {
  let result: TimestampAndOffset | null | undefined;
  log.offsetForMaxTimestamp((errorCode, found) => {
    assert.equal(errorName(errorCode), 'NONE');
    result = found;
  });
  assert.ok(result !== undefined);
  return result;
}

test('timestamp lookups match a linear scan, even if timestamps are out of order', () => {
  for (let seed = 0; seed < rounds(40); seed++) {
    const random = new Random(seed, 3);
    const harness = new LogHarness({
      seed,
      config: { segmentBytes: 1500, indexIntervalBytes: random.pick([0, 200, 1000]) },
    }).open();
    const log = harness.log();
    const base = harness.clock.wallMs() - 10_000;
    const disorder = random.pick([0, 10, 500]);
    const all: TimestampAndOffset[] = [];
    for (let i = 0; i < 60; i++) {
      const records = harness.records(1 + random.below(4), random.below(40)).map((record) => ({
        ...record,
        timestampMs: random.chance(0.1) ? -1 : base + i * 20 + random.below(disorder + 1),
      }));
      buildCompressedBatch(
        { records },
        { codec: random.pick([0, 0, 1]), level: null },
        harness.compute,
        (_e, batch) => {
          assert.ok(batch);
          const { baseOffset } = harness.produce(log, batch, { leaderEpoch: Math.floor(i / 10) });
          for (const [j, record] of records.entries()) {
            all.push({
              offset: baseOffset + j,
              timestampMs: record.timestampMs,
              leaderEpoch: Math.floor(i / 10),
            });
          }
        },
      );
    }
    if (random.chance(0.5)) log.advanceLogStart(random.below(all.length));
    if (random.chance(0.5)) {
      harness.close();
      harness.open();
    }
    const currentLog = harness.log();
    const visible = all.filter((record) => record.offset >= currentLog.logStartOffset);
    for (let round = 0; round < 40; round++) {
      const target = base - 50 + random.below(2000);
      assert.deepEqual(
        find(currentLog, target),
        visible.find((r) => r.timestampMs >= target) ?? null,
        `seed ${seed}, ${target}`,
      );
    }
    assert.equal(find(currentLog, base + 1_000_000), null);
    const max = Math.max(...visible.map((record) => record.timestampMs));
    const expected = visible.find((record) => record.timestampMs === max);
    // A segment's max timestamp also covers its records below the log start offset, so the result may differ
    // once the log start has moved.
    if (currentLog.logStartOffset === 0) assert.deepEqual(findMax(currentLog), expected);
  }
});

test('a lookup reads uncached data on a worker thread, even across many segments', () => {
  const harness = new LogHarness({ config: { segmentBytes: 100 } }).open();
  const log = harness.log();
  const first = harness.clock.wallMs();
  while (log.segmentCount < 200) {
    harness.produce(log, harness.batch(1));
    harness.clock.runFor(1);
  }
  const last = log.logEndOffset - 1;
  harness.close();
  harness.open();
  const { disk, clock } = harness;
  for (const lookup of [
    (done: LookupCallback) => harness.log().offsetForTimestamp(first + last, done),
    (done: LookupCallback) => harness.log().offsetForMaxTimestamp(done),
  ]) {
    disk.evict();
    // -1 while the lookup is pending, -2 if it finds nothing.
    let offset = -1;
    lookup((_code, found) => {
      offset = found?.offset ?? -2;
    });
    assert.ok(clock.runUntilTrue(() => offset !== -1));
    assert.equal(offset, last);
  }
  assert.equal(disk.blockingReads, 0);
});

test('on a LogAppendTime topic, every record has the timestamp of its batch', () => {
  const harness = new LogHarness({ config: { messageTimestampType: 'LogAppendTime' } }).open();
  const log = harness.log();
  const first = harness.clock.wallMs();
  harness.produce(log, harness.batch(3));
  harness.clock.runFor(100);
  harness.produce(log, harness.batch(3));
  assert.deepEqual(find(log, first), { offset: 0, timestampMs: first, leaderEpoch: 0 });
  assert.deepEqual(find(log, first + 1), { offset: 3, timestampMs: first + 100, leaderEpoch: 0 });
  assert.deepEqual(findMax(log), { offset: 3, timestampMs: first + 100, leaderEpoch: 0 });
});

test('lookups in an empty log find nothing', () => {
  const log = new LogHarness().open().log();
  assert.equal(find(log, 0), null);
  assert.equal(findMax(log), null);
});

test('a lookup resumes after a batch is decompressed on a worker thread', () => {
  const harness = new LogHarness().open();
  const log = harness.log();
  harness.produce(log, harness.compressedBatch(2));
  harness.clock.runFor(50);
  harness.produce(log, harness.compressedBatch(2));
  harness.compute.paused = true;
  let found: TimestampAndOffset | null | undefined;
  log.offsetForTimestamp(harness.clock.wallMs(), (_code, result) => {
    found = result;
  });
  assert.equal(found, undefined);
  harness.compute.runPending();
  assert.equal((found as TimestampAndOffset | undefined)?.offset, 2);
});

test('the max timestamp is that of a remaining record, wherever the log starts', () => {
  for (let seed = 0; seed < 10; seed++) {
    const harness = new LogHarness({ seed, config: { segmentBytes: 600 } }).open();
    const log = harness.log();
    const records = harness
      .records(36)
      .map((record) => ({ ...record, timestampMs: harness.random.below(50) }));
    for (let i = 0; i < records.length; i += 3) harness.produce(log, harness.batch(records.slice(i, i + 3)));
    log.highWatermark = log.logEndOffset;
    const timestamps = records.map(({ timestampMs }) => timestampMs);
    for (let start = 0; start <= records.length; start++) {
      log.advanceLogStart(start);
      assert.equal(
        findMax(log)?.offset ?? -1,
        timestamps.indexOf(Math.max(...timestamps.slice(start)), start),
      );
    }
  }
});

test('the max timestamp ignores a batch that compaction has emptied', () => {
  const harness = new LogHarness({ config: { cleanupPolicy: ['compact'] } });
  const sizes = { dedupeBufferBytes: 1 << 16, ioBufferBytes: 1 << 16, maxBytesPerSecond: 1e12 };
  harness.managerOptions = { cleaner: { threads: 1, loadFactor: 0.9, backoffMs: 60_000, ...sizes } };
  const log = harness.open().log();
  const nowMs = harness.clock.wallMs();
  // The cleaner keeps the header of a producer's last batch.
  harness.produce(log, harness.batchOf(100, { key: 'k', producerId: 1, producerEpoch: 0, baseSequence: 0 }));
  harness.produce(log, harness.batchOf(100, { key: 'k', timestampMs: nowMs - 5 }));
  log.highWatermark = log.logEndOffset;
  harness.manager?.cleaner?.cleanNow([log], assert.ifError);
  harness.clock.runFor(1000);
  assert.deepEqual(findMax(log), { offset: 1, timestampMs: nowMs - 5, leaderEpoch: 0 });
});
