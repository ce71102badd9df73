// Runs each log operation on realistic batches from 100 bytes to 1 MB, with sizes just below, at and just
// above the size of every read buffer.
import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { BATCH_SIZE_THRESHOLDS } from '../../../sim/core/batch-sizes.ts';
import { Random } from '../../base/random.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../records/batch.ts';
import { DEFAULT_CLEANER_SETTINGS } from '../cleaner/log-cleaner.ts';
import { LogHarness, NONE, type ReadRecord, readAll, readBatches } from '../testing/log-harness.ts';
import type { LogConfig } from '../log-config.ts';
import type { PartitionLog } from '../partition-log.ts';

const MAX_BATCH_BYTES = BATCH_SIZE_THRESHOLDS.at(-1) as number;
const PRODUCER = 5;

/** Sizes at which a batch, or the header after it, ends at or near a buffer limit. */
const SIZES = [100, ...BATCH_SIZE_THRESHOLDS.flatMap(sizesAround)].filter((size) => size <= MAX_BATCH_BYTES);

function sizesAround(limit: number): number[] {
  return [
    limit - BATCH_HEADER_BYTES,
    limit - BATCH_HEADER_BYTES + 1,
    // 26 bytes is the smallest entry of any magic, an empty legacy message.
    limit - 26,
    limit - 1,
    limit,
    limit + 1,
  ];
}

interface WrittenLog {
  readonly harness: LogHarness;
  readonly sizes: readonly number[];
  /** The timestamp of each batch. Every batch has one record. */
  readonly timestamps: readonly number[];
  readonly records: readonly ReadRecord[];
}

/** Writes one batch of each size in seeded random order. Every third batch starts a new leader epoch. */
function write(seed: number, config: Partial<LogConfig> = {}): WrittenLog {
  const random = new Random(seed, 21);
  const harness = new LogHarness({ seed, config }).open();
  const log = harness.log();
  const sizes = shuffled(random, SIZES);
  const startMs = harness.clock.wallMs() - 10_000;
  const timestamps = sizes.map((_, i) => startMs + 10 * i + random.below(25));
  sizes.forEach((sizeBytes, i) => {
    const producer = { producerId: PRODUCER, producerEpoch: 0, baseSequence: i };
    const batch = harness.batchOf(sizeBytes, { ...producer, timestampMs: timestamps[i] as number });
    harness.produce(log, batch, { leaderEpoch: Math.floor(i / 3) });
  });
  const records = readAll(log);
  assert.equal(records.length, sizes.length);
  return { harness, sizes, timestamps, records };
}

function shuffled<T>(random: Random, items: readonly T[]): T[] {
  const remaining = [...items];
  return items.map(() => remaining.splice(random.below(remaining.length), 1)[0] as T);
}

/** Reads from every offset with byte limits below, at and above the batch size. */
function checkReads(log: PartitionLog, { sizes, records }: WrittenLog): void {
  const end = log.logEndOffset;
  for (let offset = 0; offset < end; offset++) {
    const sizeBytes = sizes[offset] as number;
    for (const maxBytes of [1, sizeBytes - 1, sizeBytes, sizeBytes + 1, 1_100_000]) {
      const [first] = readBatches(log, offset, { maxBytes, upperBoundOffset: end, minOneBatch: true });
      const view = new BatchView().moveTo(first as Buffer, 0);
      assert.deepEqual(
        [view.baseOffset, view.sizeBytes],
        [offset, sizeBytes],
        `maxBytes ${maxBytes} at offset ${offset}`,
      );
    }
  }
  assert.deepEqual(readAll(log), records);
}

function checkTimestampLookups(log: PartitionLog, harness: LogHarness, timestamps: readonly number[]): void {
  const find = (lookup: (done: Parameters<PartitionLog['offsetForMaxTimestamp']>[0]) => void): number => {
    let found: number | null = null;
    lookup((errorCode, result) => {
      assert.equal(errorCode, NONE);
      found = result?.offset ?? -1;
    });
    assert.ok(harness.clock.runUntilTrue(() => found !== null));
    return found ?? -1;
  };
  for (const time of timestamps) {
    const expected = timestamps.findIndex((other) => other >= time);
    assert.equal(
      find((done) => log.offsetForTimestamp(time, done)),
      expected,
    );
  }
  const latest = timestamps.indexOf(Math.max(...timestamps));
  assert.equal(
    find((done) => log.offsetForMaxTimestamp(done)),
    latest,
  );
}

/** Checks that the last batch is detected as a duplicate and that the next sequence is accepted. */
function checkProducer(log: PartitionLog, harness: LogHarness): void {
  const end = log.logEndOffset;
  const send = (baseSequence: number): number => {
    const batch = harness.batch(1, { producerId: PRODUCER, producerEpoch: 0, baseSequence });
    return harness.produce(log, batch, { leaderEpoch: 99 }).baseOffset;
  };
  assert.equal(send(end - 1), end - 1);
  assert.equal(send(end), end);
}

/** Segment sizes that fit all batches, a few batches, and a single large batch. */
const SEGMENT_BYTES = [2 ** 30, 3_000_000, MAX_BATCH_BYTES];

suite('batches with sizes around the read buffer limits', () => {
  for (const [seed, segmentBytes] of SEGMENT_BYTES.entries()) {
    const config = { segmentBytes, indexIntervalBytes: [4_096, 0, 100_000][seed] as number };

    test(`can be read by offset and found by timestamp, with ${segmentBytes}-byte segments`, () => {
      const written = write(seed, config);
      checkReads(written.harness.log(), written);
      checkTimestampLookups(written.harness.log(), written.harness, written.timestamps);
      written.harness.close();
      const log = written.harness.open().log();
      checkTimestampLookups(log, written.harness, written.timestamps);
      checkReads(log, written);
      checkProducer(log, written.harness);
    });

    test(`survive a process crash with or without the auxiliary files, with ${segmentBytes}-byte segments`, () => {
      const written = write(seed, config);
      const { harness } = written;
      // 'none' matches no file, so the first round removes nothing.
      for (const suffix of ['none', '.index', '.timeindex', '.snapshot', 'leader-epoch-checkpoint']) {
        harness.crash('process');
        for (const { name } of harness.disk.list('/data/t-0'))
          if (name.endsWith(suffix)) harness.disk.remove(`/data/t-0/${name}`);
        const log = harness.open().log();
        assert.deepEqual(readAll(log), written.records, `without ${suffix}`);
        log.checkInvariants();
      }
      checkTimestampLookups(harness.log(), harness, written.timestamps);
      checkProducer(harness.log(), harness);
    });

    test(`are truncated at the requested offset, with ${segmentBytes}-byte segments`, () => {
      const { harness, records } = write(seed, config);
      for (let end = records.length - 1; end > 0; end -= 5) {
        const log = harness.log();
        let isTruncated = false;
        log.truncateTo(end, (error) => {
          assert.equal(error, null);
          isTruncated = true;
        });
        assert.ok(harness.clock.runUntilTrue(() => isTruncated));
        assert.deepEqual(readAll(log), records.slice(0, end));
        assert.equal([...log.producers()][0]?.lastSequence, end - 1);
        if (end % 2 === 0) continue;
        harness.crash('process');
        assert.deepEqual(readAll(harness.open().log()), records.slice(0, end));
      }
    });
  }

  for (const ioBufferBytes of [10_000, 65_536 * 2, 524_288 * 2]) {
    test(`are compacted to the latest value per key, with a ${ioBufferBytes}-byte buffer`, () => {
      const harness = new LogHarness({
        config: { cleanupPolicy: ['compact'], segmentBytes: 2_500_000, minCleanableDirtyRatio: 0 },
      });
      harness.managerOptions = {
        cleaner: { ...DEFAULT_CLEANER_SETTINGS, threads: 1, backoffMs: 10, ioBufferBytes },
      };
      const log = harness.open().log();
      const last = new Map<string, number>();
      for (const [i, sizeBytes] of shuffled(new Random(ioBufferBytes), SIZES).entries()) {
        const key = `k${i % 10}`;
        last.set(key, harness.produce(log, harness.batchOf(sizeBytes, { key })).baseOffset);
      }
      const before = new Map(readAll(log).map((record) => [record.offset, record.value]));
      harness.flush(log);
      log.highWatermark = log.logEndOffset;
      const { baseOffset: activeBaseOffset } = log.segments.at(-1) as { baseOffset: number };
      assert.ok(
        harness.clock.runUntilTrue(() => log.offsets.cleaned >= activeBaseOffset),
        'the log is cleaned',
      );
      for (let round = 0; round < 2; round++) {
        const found = readAll(harness.log());
        for (const { offset, value } of found) assert.equal(value, before.get(offset));
        const offsets = new Set(found.map(({ offset }) => offset));
        for (const [key, offset] of last) assert.ok(offsets.has(offset), `${key} at ${offset}`);
        assert.ok(found.length < SIZES.length, 'older values are removed');
        harness.crash('process');
        harness.open();
      }
    });
  }
});
