import assert from 'node:assert/strict';
import { suite, test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../records/batch.ts';
import { LogHarness, readBatches } from '../testing/log-harness.ts';
import { newScanner } from '../log-resources.ts';
import type { PartitionLog } from '../partition-log.ts';
import { expectErrors } from '../../../test/harness/error-guard.ts';

/** Lists the partition's files, with their offsets shortened to three digits. */
function fileNames(harness: LogHarness): string[] {
  return harness.disk.list('/data/t-0').map((entry) => entry.name.replace(/^0{17}/, ''));
}

function produceAt(harness: LogHarness, log: PartitionLog, timestampMs: number): void {
  harness.produce(log, harness.batch([{ key: Buffer.from('k'), value: Buffer.from('v'), timestampMs }]));
}

suite('rolling', () => {
  test('a segment rolls when the next batch would not fit, but always takes at least one batch', () => {
    const harness = new LogHarness({ config: { segmentBytes: 400 } }).open();
    const log = harness.log();
    const sizes: number[] = [];
    for (let i = 0; i < 6; i++) {
      const batch = harness.batch(harness.records(1, 100 + 20 * i));
      sizes.push(batch.length);
      harness.produce(log, batch);
    }
    let filled = 0;
    let expected = 1;
    for (const size of sizes) {
      if (filled > 0 && filled + size > 400) {
        expected++;
        filled = 0;
      }
      filled += size;
    }
    assert.equal(log.segmentCount, expected);
    assert.ok(log.segments.every((segment) => segment.sizeBytes <= 400));
  });

  test('a segment rolls when its record timestamps span more than segment.ms, regardless of the clock', () => {
    const harness = new LogHarness({ config: { segmentMs: 1000 } }).open();
    const log = harness.log();
    const now = harness.clock.wallMs();
    produceAt(harness, log, now - 5000);
    produceAt(harness, log, now - 4000);
    assert.equal(log.segmentCount, 1);
    produceAt(harness, log, now - 3999);
    assert.equal(log.segmentCount, 2);
    harness.clock.runFor(10_000);
    produceAt(harness, log, now - 3500);
    assert.equal(log.segmentCount, 2);
  });

  test('a segment of a compacted topic rolls within max.compaction.lag.ms', () => {
    const lag = { segmentMs: 10_000, maxCompactionLagMs: 1000 };
    for (const [config, expected] of [
      [{ ...lag, cleanupPolicy: ['compact'] }, 3],
      [{ ...lag, cleanupPolicy: ['delete', 'compact'] }, 3],
      [{ ...lag, cleanupPolicy: ['delete'] }, 1],
      [{ ...lag, cleanupPolicy: ['compact'], maxCompactionLagMs: 2 ** 63 }, 1],
      [{ ...lag, cleanupPolicy: ['compact'], segmentMs: 500 }, 5],
    ] as const) {
      const harness = new LogHarness({
        config: { ...config, cleanupPolicy: [...config.cleanupPolicy] },
      }).open();
      const log = harness.log();
      const now = harness.clock.wallMs();
      for (const elapsedMs of [0, 600, 1200, 1900, 2500]) produceAt(harness, log, now + elapsedMs);
      assert.equal(log.segmentCount, expected, JSON.stringify(config));
    }
  });

  test('jitter larger than the roll interval does not cause a roll on every batch', () => {
    const harness = new LogHarness({
      config: {
        segmentMs: 1_000_000,
        segmentJitterMs: 1_000_000,
        maxCompactionLagMs: 1000,
        cleanupPolicy: ['compact'],
      },
    }).open();
    const counts = Array.from({ length: 40 }, (_, i) => {
      const log = harness.log(`t${i}`);
      const now = harness.clock.wallMs();
      for (let elapsedMs = 0; elapsedMs < 2000; elapsedMs += 20) produceAt(harness, log, now + elapsedMs);
      return log.segmentCount;
    });
    assert.ok(Math.min(...counts) >= 2);
    const mean = counts.reduce((sum, count) => sum + count, 0) / counts.length;
    assert.ok(mean < 20, `${mean} segments for 100 batches`);
  });

  test('the wall clock determines the segment age if records have no timestamps', () => {
    const harness = new LogHarness({ config: { segmentMs: 1000 } }).open();
    const log = harness.log();
    produceAt(harness, log, -1);
    harness.clock.runFor(1000);
    produceAt(harness, log, -1);
    assert.equal(log.segmentCount, 1);
    harness.clock.runFor(1);
    produceAt(harness, log, -1);
    assert.equal(log.segmentCount, 2);
  });

  test('each segment gets its own roll jitter', () => {
    const harness = new LogHarness({
      config: { segmentBytes: 200, segmentMs: 10_000, segmentJitterMs: 9000 },
    }).open();
    const log = harness.log();
    for (let i = 0; i < 8; i++) harness.produce(log, harness.batch(harness.records(1, 90)));
    const jitters = log.segments.map((segment) => segment.rollJitterMs);
    assert.ok(new Set(jitters).size > 4);
    assert.ok(jitters.every((jitter) => jitter >= 0 && jitter < 9000));
  });

  test('jitter also applies to the first segment of a log and to segments loaded at startup', () => {
    const harness = new LogHarness({ config: { segmentMs: 10_000, segmentJitterMs: 9000 } }).open();
    const topics = ['a', 'b', 'c', 'd', 'e'];
    const jitters = () =>
      new Set(topics.map((topic) => harness.log(topic).segments.at(-1)?.rollJitterMs)).size;
    assert.ok(jitters() > 2, 'the logs do not all roll at the same time');
    harness.close();
    harness.open();
    assert.ok(jitters() > 2);
    harness.close();
  });

  test('a segment rolls when an index is full', () => {
    const harness = new LogHarness({ config: { indexIntervalBytes: 0, indexSizeMaxBytes: 48 } }).open();
    const log = harness.log();
    // The offset index holds 6 entries. The time index holds 4, one of which is reserved for the final entry.
    for (let i = 0; i < 12; i++) {
      harness.clock.runFor(1);
      harness.produce(log, harness.batch(1));
    }
    assert.deepEqual(
      log.segments.map((segment) => segment.baseOffset),
      [0, 4, 8],
    );
    // With a constant timestamp the time index stops growing, so the offset index fills first.
    const same = harness.log('same-time');
    for (let i = 0; i < 12; i++) harness.produce(same, harness.batch(1));
    assert.deepEqual(
      same.segments.map((segment) => segment.baseOffset),
      [0, 7],
    );
  });

  test('a segment rolls when a relative offset would overflow 32 bits', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    harness.produce(log, harness.batch(1, { partitionLeaderEpoch: 0 }), { origin: 'replica' });
    const maxRelativeOffset = 0x7fffffff;
    for (const baseOffset of [maxRelativeOffset, maxRelativeOffset + 1, 3 * maxRelativeOffset]) {
      harness.produce(log, harness.batch(1, { baseOffset, partitionLeaderEpoch: 0 }), { origin: 'replica' });
    }
    assert.deepEqual(
      log.segments.map((segment) => segment.baseOffset),
      [0, maxRelativeOffset + 1, 3 * maxRelativeOffset],
    );
  });

  test('a roll writes a final time index entry and a producer snapshot at the new base offset', () => {
    const harness = new LogHarness({ config: { segmentBytes: 1000, indexIntervalBytes: 200 } }).open();
    const log = harness.log();
    while (log.segmentCount < 2) {
      harness.clock.runFor(5);
      harness.produce(
        log,
        harness.batch(2, { producerId: 7, producerEpoch: 0, baseSequence: log.logEndOffset }),
      );
    }
    const base = log.segments[1]?.baseOffset ?? 0;
    assert.ok(fileNames(harness).includes(`${String(base).padStart(3, '0')}.snapshot`));
    const [sealed] = log.segments;
    assert.ok(sealed);
    const timeIndex = harness.disk.readFile('/data/t-0/00000000000000000000.timeindex');
    // A time index entry is an int64 timestamp followed by an int32 relative offset.
    const last = timeIndex.length - 12;
    assert.equal(Number(timeIndex.readBigInt64BE(last)), sealed.maxTimestampMs);
    assert.equal(timeIndex.readInt32BE(last + 8), base - 1);
  });

  test('index entries are added by the same rules as in Kafka', () => {
    const harness = new LogHarness({ config: { segmentBytes: 1 << 20, indexIntervalBytes: 300 } }).open();
    const log = harness.log();
    const expectedOffsets: number[][] = [];
    const expectedTimes: number[][] = [];
    let position = 0;
    let bytesSinceEntry = 0;
    let max = { timestamp: -1, offset: 0 };
    for (let i = 0; i < 60; i++) {
      harness.clock.runFor(harness.random.below(3));
      const batch = harness.batch(harness.records(1 + (i % 3), harness.random.below(80)));
      const { endOffset } = harness.produce(log, batch);
      if (harness.clock.wallMs() > max.timestamp)
        max = { timestamp: harness.clock.wallMs(), offset: endOffset - 1 };
      if (bytesSinceEntry > 300) {
        expectedOffsets.push([endOffset - 1, position]);
        if (max.timestamp > (expectedTimes.at(-1)?.[0] ?? -1))
          expectedTimes.push([max.timestamp, max.offset]);
        bytesSinceEntry = 0;
      }
      position += batch.length;
      bytesSinceEntry += batch.length;
    }
    const { offsetIndex, timeIndex } = log.segments[0] ?? assert.fail();
    assert.ok(expectedOffsets.length > 10);
    assert.deepEqual(
      expectedOffsets.map((_, i) => [offsetIndex.offsetAt(i), offsetIndex.positionAt(i)]),
      expectedOffsets,
    );
    assert.deepEqual(
      expectedTimes.map((_, i) => [timeIndex.timestampAt(i), timeIndex.offsetAt(i)]),
      expectedTimes,
    );
    assert.deepEqual([offsetIndex.count, timeIndex.count], [expectedOffsets.length, expectedTimes.length]);
  });

  test('a roll that fails for lack of space changes nothing and can be retried', () => {
    expectErrors('log.append_failed');
    const harness = new LogHarness({ config: { segmentBytes: 300 } }).open();
    const log = harness.log();
    harness.produce(log, harness.batch(harness.records(1, 200)));
    for (const times of [1, 2, 3]) {
      const clearFault = harness.disk.faults.add({ operation: 'open', code: 'ENOSPC', times });
      assert.equal(
        harness.append(log, harness.batch(harness.records(1, 200))).errorCode,
        ErrorCode.KAFKA_STORAGE_ERROR,
      );
      clearFault();
      assert.equal(log.segmentCount, 1);
    }
    assert.equal(fileNames(harness).filter((name) => name.endsWith('.log')).length, 1);
    harness.produce(log, harness.batch(harness.records(1, 200)));
    assert.equal(log.segmentCount, 2);
  });

  test('if a roll finds that the log directory was removed, the directory goes offline and the append fails', () => {
    expectErrors('log_dir.failed', 'log.append_failed');
    const harness = new LogHarness({ config: { segmentBytes: 300 } }).open();
    const log = harness.log();
    harness.produce(log, harness.batch(harness.records(1, 200)));
    harness.disk.removeTree('/data');
    assert.equal(
      harness.append(log, harness.batch(harness.records(1, 200))).errorCode,
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    assert.equal(log.directory.offline, true);
    assert.equal(harness.append(log, harness.batch(1)).errorCode, ErrorCode.KAFKA_STORAGE_ERROR);
  });
});

suite('reading', () => {
  test('a read never exceeds the upper bound, and exceeds maxBytes only if minOneBatch requires it', () => {
    const harness = new LogHarness({ config: { segmentBytes: 1 << 20, indexIntervalBytes: 500 } }).open();
    const log = harness.log();
    const sizes: number[] = [];
    for (let i = 0; i < 200; i++) {
      const batch = harness.batch(harness.records(1, harness.random.below(100)));
      sizes.push(batch.length);
      harness.produce(log, batch);
    }
    for (let round = 0; round < 300; round++) {
      const from = harness.random.below(200);
      const bound = harness.random.between(from, 200);
      const maxBytes = harness.random.between(1, 3000);
      const read = log.read(from, { maxBytes, upperBoundOffset: bound, minOneBatch: false });
      const available = sizes.slice(from, bound).reduce((sum, size) => sum + size, 0);
      const first = sizes[from] as number;
      if (bound === from || first > maxBytes) {
        assert.equal(read.range, null);
        const forced = log.read(from, { maxBytes, upperBoundOffset: bound, minOneBatch: true });
        assert.equal(forced.lengthBytes, bound === from ? 0 : first);
        forced.range?.release();
        continue;
      }
      assert.ok(read.lengthBytes <= Math.min(maxBytes, available));
      assert.ok(read.lengthBytes >= first);
      if (available <= maxBytes) assert.equal(read.lengthBytes, available);
      const head = Buffer.alloc(BATCH_HEADER_BYTES);
      read.range?.read(head, 0, 0, BATCH_HEADER_BYTES);
      assert.equal(new BatchView().moveTo(head, 0).baseOffset, from);
      read.range?.release();
    }
  });

  test('every offset is found among mixed batch sizes, and locating a large batch takes at most one file read', () => {
    const harness = new LogHarness({ config: { segmentBytes: 1 << 20 } }).open();
    const log = harness.log();
    const starts: number[] = [];
    for (let i = 0; i < 60; i++) {
      starts.push(log.logEndOffset);
      const large = i % 3 > 0;
      harness.produce(log, harness.batch(harness.records(1 + (i % 4), large ? 10_000 : 50)));
    }
    const options = { maxBytes: 1, upperBoundOffset: log.logEndOffset, minOneBatch: true };
    for (let offset = 0; offset < log.logEndOffset; offset++) {
      const batch = readBatches(log, offset, options)[0];
      assert.ok(batch !== undefined);
      assert.equal(
        new BatchView().moveTo(batch, 0).baseOffset,
        starts.findLast((start) => start <= offset),
      );
    }
    const offset = starts[20] as number;
    assert.equal(countFileReads(log, offset), 0);
    harness.close();
    harness.open();
    // After a restart, the first fetch reads the file to locate the batch, and the second to check for
    // trailing zeros. Both results are cached.
    const reopened = harness.log();
    assert.deepEqual(
      [countFileReads(reopened, offset), countFileReads(reopened, offset), countFileReads(reopened, offset)],
      [1, 1, 0],
    );
  });

  /** Counts the file reads needed to read the batch at `offset`. */
  function countFileReads(log: PartitionLog, offset: number): number {
    const file = log.segments[0]?.file ?? assert.fail();
    let reads = 0;
    const read = file.read.bind(file);
    file.read = (...args) => {
      reads++;
      return read(...args);
    };
    const options = { maxBytes: 1, upperBoundOffset: log.logEndOffset, minOneBatch: true };
    log.read(offset, options).range?.release();
    file.read = read;
    return reads;
  }

  test('a range reports trailing zeros only if the file has them', () => {
    const harness = new LogHarness({ config: { segmentBytes: 1 << 20 } }).open();
    const log = harness.log();
    for (let i = 0; i < 30; i++) harness.produce(log, harness.batch(harness.records(1 + (i % 3), 5000)));
    const file = log.segments[0]?.file ?? assert.fail();
    const seen = new Set<number>();
    for (const maxBytes of [1, 5200, 12_000, 40_000, 1 << 20]) {
      for (let round = 0; round < 3; round++) {
        for (let offset = 0; offset < log.logEndOffset; offset++) {
          const { range } = log.read(offset, {
            maxBytes,
            upperBoundOffset: log.logEndOffset,
            minOneBatch: true,
          });
          const trailer = Buffer.alloc(range?.trailingZeroBytes ?? 0, 1);
          const end = (range?.position ?? 0) + (range?.lengthBytes ?? 0);
          assert.equal(file.read(end, trailer, 0, trailer.length), trailer.length);
          assert.ok(trailer.every((byte) => byte === 0));
          seen.add(trailer.length);
          range?.release();
        }
      }
    }
    assert.deepEqual(seen, new Set([0, 3]));
  });

  test('a read at the tail of the log does not read the file', () => {
    expectErrors('log.read_failed');
    const harness = new LogHarness().open();
    const log = harness.log();
    for (let i = 0; i < 50; i++) harness.produce(log, harness.batch(2));
    harness.disk.faults.add({ operation: 'read' });
    for (let lag = 1; lag <= 16; lag++) {
      for (const bound of [100, 100 - 2 * (lag - 1)]) {
        const read = log.read(100 - 2 * lag, {
          maxBytes: 1 << 20,
          upperBoundOffset: bound,
          minOneBatch: true,
        });
        assert.equal(read.errorCode, ErrorCode.NONE);
        assert.ok(read.lengthBytes > 0);
        read.range?.release();
      }
    }
    assert.equal(
      log.read(10, { maxBytes: 1, upperBoundOffset: 100, minOneBatch: true }).errorCode,
      ErrorCode.KAFKA_STORAGE_ERROR,
    );
    harness.disk.faults.clear();
    assert.equal(readBatches(log, 11, { maxBytes: 1, upperBoundOffset: 100, minOneBatch: true }).length, 1);
  });

  test('offsets outside the log are out of range, but the log end offset is valid', () => {
    const harness = new LogHarness().open();
    const log = harness.log();
    harness.produce(log, harness.batch(4));
    log.advanceLogStart(2);
    const read = (offset: number): number =>
      log.read(offset, { maxBytes: 100, upperBoundOffset: 100, minOneBatch: false }).errorCode;
    assert.deepEqual(
      [read(1), read(4), read(5)],
      [ErrorCode.OFFSET_OUT_OF_RANGE, ErrorCode.NONE, ErrorCode.OFFSET_OUT_OF_RANGE],
    );
  });

  test('a lease outlives the deletion of its segment and its log', () => {
    const harness = new LogHarness({ config: { segmentBytes: 300, fileDeleteDelayMs: 10 } }).open();
    const log = harness.log();
    for (let i = 0; i < 4; i++) harness.produce(log, harness.batch(harness.records(1, 200)));
    const read = log.read(0, { maxBytes: 1000, upperBoundOffset: 4, minOneBatch: true });
    const before = Buffer.alloc(read.lengthBytes);
    read.range?.read(before, 0, 0, before.length);
    log.advanceLogStart(3);
    const deleted = () => fileNames(harness).filter((name) => name.endsWith('.log.deleted')).length;
    assert.equal(deleted(), 0, 'segments are not deleted until the log start offset is checkpointed');
    assert.ok(harness.clock.runUntilTrue(() => deleted() === 3));
    harness.clock.runFor(20);
    assert.equal(fileNames(harness).filter((name) => /^\d.*\.deleted$/.test(name)).length, 0);
    harness.manager?.delete('t', 0);
    harness.clock.runFor(20);
    const after = Buffer.alloc(read.lengthBytes);
    read.range?.read(after, 0, 0, after.length);
    assert.deepEqual(after, before);
    read.range?.release();
  });
});

suite('max timestamp of a loaded segment', () => {
  /**
   * Reloads a segment whose first record is the newest, keeps `entries` time index entries, and verifies its
   * max timestamp.
   */
  function loadAndVerify(entries: number) {
    const harness = new LogHarness().open();
    const newest = harness.clock.wallMs();
    produceAt(harness, harness.log(), newest);
    const older = { key: null, value: Buffer.alloc(10_000), timestampMs: newest - 1000 };
    for (let i = 0; i < 100; i++) harness.produce(harness.log(), harness.batch([older]));
    harness.close();
    harness.open();
    const segment = harness.log().segments[0];
    assert.ok(segment);
    assert.equal(segment.timeIndex.count, 1);
    segment.timeIndex.table.truncate(entries);
    segment.restore(segment.sizeBytes);
    let steps = 1;
    const log = {
      scanner: newScanner(),
      compute: harness.compute,
      localStartOffset: 0,
      reportCorruption: () => assert.fail(),
    };
    while (!segment.verifyMaxTimestamp(log)) steps++;
    assert.ok(steps > 3, `the scan should be incremental, but took ${steps} steps`);
    assert.deepEqual([segment.maxTimestampMs, segment.offsetOfMaxTimestamp], [newest, 0]);
    return segment;
  }

  test('matches the time index if no later batch is newer', () => {
    assert.equal(loadAndVerify(1).hasCorruptIndex, false);
  });

  test('is found by scanning if the time index is empty', () => {
    loadAndVerify(0);
  });
});
