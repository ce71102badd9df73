import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ErrorCode } from '../../base/errors.ts';
import { assertEmptyBatchesSkipped, batchLayout } from '../../log/testing/empty-batches.ts';
import type { PartitionLog } from '../../log/partition-log.ts';
import { BATCH_HEADER_BYTES, BATCH_OVERHEAD_BYTES, BatchField } from '../../records/batch.ts';
import { buildEmptyBatch } from '../../records/builder.ts';
import { NO_WAITER } from './remote-segments.ts';
import { assertBytes, CACHE_DIR, drain, ReaderHarness } from './testing/reader-harness.ts';

const ONE_BATCH = { maxBytes: 1, minOneBatch: true, upperBoundOffset: Infinity, isReadCommitted: false };

test('concurrent readers share one download of every byte', () => {
  const harness = new ReaderHarness();
  const expected = harness.fill(3, 50);
  const other = harness.startConsumer(0);
  assertBytes(harness.consume(), expected);
  assertBytes(Buffer.concat(other.parts), expected);
  assert.ok(harness.counters.fetchBytes < 1.01 * expected.length);
});

test('a read honors its limits, and downloads only the chunks near its offset', () => {
  const harness = new ReaderHarness();
  const { length } = harness.fill(1, 400);
  const offsets = (query: object) =>
    harness
      .read(501, query)
      ?.headers(Infinity)
      .map(({ baseOffset }) => baseOffset);
  assert.deepEqual(offsets({ maxBytes: 1 }), [500]);
  assert.deepEqual(offsets({ maxBytes: 1000 }), [500, 502]);
  assert.deepEqual(offsets({ upperBoundOffset: 503 }), [500]);
  assert.equal(offsets({ maxBytes: 1, minOneBatch: false }), undefined);
  assert.ok(harness.counters.fetchBytes < length / 10);
});

test('read-ahead crosses segments, so a slow store rarely stalls a consumer', () => {
  const harness = new ReaderHarness();
  harness.fill(20, 36);
  harness.store.faults.latencyMs = [15, 15];
  harness.consume();
  assert.equal(harness.store.requestCounts.download, 80);
  assert.ok(harness.reader.cacheStatus.misses < 8);
});

for (const cacheBytes of [1, 12_000])
  test(`many readers make progress with a cache of ${cacheBytes} bytes and little index memory`, () => {
    const settings = { 'remote.log.reader.threads': '2', 'remote.log.reader.max.pending.tasks': '2' };
    const harness = new ReaderHarness({ cacheBytes, memoryBytes: 16_000, settings });
    const expected = harness.fill(4, 30);
    const consumers = Array.from({ length: 12 }, (_, i) => harness.startConsumer(20 * i));
    const isDone = (): boolean => {
      const { usedBytes, activeDownloads } = harness.reader.cacheStatus;
      assert.ok(usedBytes <= Math.max(cacheBytes, 8192) && activeDownloads <= 4);
      return consumers.every((consumer) => consumer.isDone);
    };
    assert.ok(harness.clock.runUntilTrue(isDone));
    for (const [i, { parts }] of consumers.entries())
      assertBytes(Buffer.concat(parts), expected.subarray((i * expected.length) / 12));
    assert.ok(harness.disk.list(CACHE_DIR).length <= 4);
  });

test('a leased chunk is evicted only after its lease has been released or has stalled', () => {
  const harness = new ReaderHarness({ cacheBytes: 1 });
  const expected = harness.fill(2, 2);
  const { range } = harness.read(0) ?? assert.fail();
  const blocked = harness.startConsumer(4);
  harness.clock.runFor(10_000);
  assert.equal(blocked.parts.length, 0);
  assertBytes(drain(range), expected.subarray(0, expected.length / 2));
  assert.ok(harness.clock.runUntilTrue(() => blocked.isDone, 1000));
  const stalled = harness.read(0);
  harness.consume(4);
  assert.equal(stalled?.range.revoked, true);
});

test('a read waits for a missing segment, and stops where a segment leaves the lineage', () => {
  const harness = new ReaderHarness();
  const batches = [0, 2].map((offset) => harness.batch(offset));
  harness.upload([...batches, harness.batch(4)]);
  harness.state.epochOfOffset = (offset) => (offset < 4 ? 0 : 1);
  harness.state.endOffsetForEpoch = (epoch) => ({ epoch, endOffset: epoch === 0 ? 4 : Infinity });
  const consumer = harness.startConsumer(0);
  assert.equal(harness.find(40), 'OFFSET_NOT_AVAILABLE');
  assert.equal(harness.find('max'), 'OFFSET_NOT_AVAILABLE');
  assertBytes(Buffer.concat(consumer.parts), Buffer.concat(batches));
  assert.equal(consumer.isDone, false);
  assert.equal(harness.reader.problemOf(harness.log)?.kind, 'missing');
});

test('aborted transactions are found in later segments, even if these leave the local log meanwhile', () => {
  const harness = new ReaderHarness();
  const abort = (firstOffset: number, lastOffset: number) => ({
    producerId: firstOffset,
    firstOffset,
    lastOffset,
    lastStableOffset: firstOffset,
  });
  const [remote, moving, local] = [abort(0, 9), abort(2, 11), abort(4, 20)];
  harness.upload(
    [0, 2, 4].map((offset) => harness.batch(offset, { transactional: true, producerId: offset })),
  );
  harness.upload([harness.batch(6)]);
  harness.upload([harness.batch(8)], { aborted: [remote] });
  harness.localAborts.push(moving, local);
  harness.read(0);
  harness.store.faults.corruptionRate = 0.4;
  harness.clock.defer(() =>
    harness.upload([harness.batch(10)], { aborted: harness.localAborts.splice(0, 1) }),
  );
  assert.deepEqual(harness.read(0, { isReadCommitted: true })?.aborted, [remote, moving, local]);
  assert.deepEqual(harness.read(0, { isReadCommitted: true, maxBytes: 1 })?.aborted, [remote]);
});

test('a stable offset beyond its marker, as Kafka followers write it, hides no aborted transaction', () => {
  const harness = new ReaderHarness();
  const aborted = [0, 2].map((firstOffset) => ({
    producerId: 1,
    firstOffset,
    lastOffset: firstOffset + 1,
    lastStableOffset: 4,
  }));
  const batches = [0, 2].map((offset) => harness.batch(offset, { transactional: true, producerId: 1 }));
  harness.upload(batches, { aborted });
  assert.deepEqual(harness.read(0, { isReadCommitted: true })?.aborted, aborted);
});

test('timestamp lookups find the first matching record above the log start offset', () => {
  const harness = new ReaderHarness();
  harness.fill(3, 40);
  assert.equal(harness.find(1000, { estimatesRemote: true }), 159);
  assert.equal(harness.counters.fetchRequests, 0);
  for (let offset = 0; offset < 240; offset += 7) assert.equal(harness.find(10 * offset + 1), offset + 1);
  assert.equal(harness.find(2391), null);
  assert.equal(harness.find('max'), 239);
  harness.upload(
    [9000, 100, 5000, 5000].map((timestampMs, i) => harness.batch(240 + 2 * i, { timestampMs })),
  );
  assert.equal(harness.find('max'), 241);
  harness.state.logStartOffset = 243;
  assert.deepEqual([harness.find(0), harness.find('max'), harness.find(6000)], [243, 245, null]);
});

test('a timestamp lookup returns to the remote tier if local retention overtakes it', () => {
  const harness = new ReaderHarness();
  harness.state.offsetForTimestamp = (_timestampMs, done) => {
    harness.fill(1, 2);
    done(ErrorCode.NONE, { offset: 4, timestampMs: 40, leaderEpoch: 0 });
  };
  assert.equal(harness.find(10), 1);
});

test('an unavailable store is retried with a backoff, and fails lookups with retriable errors', () => {
  const harness = new ReaderHarness();
  harness.fill(1, 2);
  harness.store.faults.isDown = true;
  assert.equal(harness.find(0), 'OFFSET_NOT_AVAILABLE');
  harness.clock.runFor(100_000);
  assert.ok(harness.counters.fetchErrors < 8);
  Object.assign(harness.store.faults, { isDown: false, isFrozen: true });
  assert.equal(harness.find(0, { timeoutMs: 5000 }), 'REQUEST_TIMED_OUT');
  harness.store.faults.clear();
  assert.equal(harness.find(0), 0);
});

test('the fetch quota limits downloads, including read-ahead', () => {
  const harness = new ReaderHarness({
    settings: { 'remote.log.manager.fetch.max.bytes.per.second': '20000' },
  });
  harness.fill(1, 400);
  harness.startConsumer(0);
  harness.clock.runFor(5000);
  assert.ok(Math.abs(harness.counters.fetchBytes - 100_000) < 10_000);
});

test('the cache makes room on a volume that is smaller than its limit', () => {
  const harness = new ReaderHarness();
  const expected = harness.fill(20, 8);
  harness.disk.capacityBytes = 10_000;
  assertBytes(harness.consume(), expected);
  assert.ok(harness.counters.fetchErrors > 0);
});

test('the cache is created on first use, and only its own files are discarded', () => {
  const harness = new ReaderHarness({ cacheBytes: null });
  const { disk, clock } = harness;
  const names = (): string[] => disk.list(CACHE_DIR).map(({ name }) => name);
  disk.capacityBytes = 100 << 20;
  assert.equal(harness.reader.cacheStatus.maxBytes, 10 << 20);
  assert.equal(disk.exists('/cache'), false);
  harness.fill(3, 2);
  harness.consume();
  disk.open(`${CACHE_DIR}/other.chunk`, 'create').close();
  assert.equal(names().length, 4);
  harness.reader = harness.createReader();
  assert.deepEqual(names(), ['other.chunk']);
  harness.startConsumer(0);
  assert.ok(clock.runUntilTrue(() => names().length > 2));
  harness.reader.close();
  clock.runFor(1000);
  assert.deepEqual(names(), ['other.chunk']);
});

test('a layout is downloaded once, even if its chunk has to wait for the queue', () => {
  const getCounts = [16_000, 1 << 24].map((memoryBytes) => {
    const settings = { 'remote.log.reader.max.pending.tasks': '2' };
    const harness = new ReaderHarness({ cacheBytes: 1, memoryBytes, settings });
    harness.fill(12, 1);
    harness.read(0);
    for (let i = 0; i < 120; i++) {
      harness.reader.read(harness.log, { ...ONE_BATCH, fetchOffset: 2 * (i % 12) }, NO_WAITER);
      harness.clock.runFor(100);
    }
    return harness.store.requestCounts.get;
  });
  assert.equal(getCounts[0], getCounts[1]);
});

test('unread responses cannot hold the whole cache, and the oldest stay readable', () => {
  const harness = new ReaderHarness({ cacheBytes: 32_000 });
  harness.fill(9, 8);
  const unread = Array.from({ length: 8 }, (_, i) => harness.read(16 * i));
  const consumer = harness.startConsumer(128);
  assert.ok(harness.clock.runUntilTrue(() => consumer.isDone, 5000));
  assert.equal(
    unread.findIndex((records) => records?.range.revoked),
    7,
  );
});

test('a slow consumer of more partitions than the cache has chunks downloads its data about once', () => {
  const harness = new ReaderHarness();
  const { length } = harness.fill(100, 8);
  const cursors = Array.from({ length: 100 }, (_, i) => ({
    log: Object.create(harness.log) as PartitionLog,
    fetchOffset: 16 * i,
    upperBoundOffset: 16 * (i + 1),
  }));
  for (let round = 0; round < 16; round++) {
    for (const cursor of cursors) {
      const read = harness.reader.read(cursor.log, { ...ONE_BATCH, ...cursor }, NO_WAITER);
      if (read === null || typeof read === 'string') continue;
      read.range.release();
      cursor.fetchOffset += 2;
    }
    harness.clock.runFor(6000);
  }
  assert.ok(cursors.every(({ fetchOffset, upperBoundOffset }) => fetchOffset === upperBoundOffset));
  assert.ok(harness.counters.fetchBytes < 1.5 * length);
});

test('an empty last batch is skipped if data follows, even with room for only one chunk', () => {
  const harness = new ReaderHarness({ cacheBytes: 1 });
  for (const offset of [0, 4]) {
    const empty = harness.batch(offset + 2).subarray(0, BATCH_HEADER_BYTES);
    empty.writeInt32BE(BATCH_HEADER_BYTES - BATCH_OVERHEAD_BYTES, BatchField.batchLength);
    empty.writeInt32BE(0, BatchField.recordCount);
    empty.writeUInt32BE(harness.compute.crc32c(empty, BatchField.attributes, empty.length), BatchField.crc);
    harness.upload([harness.batch(offset), empty]);
  }
  harness.upload([], { endOffset: 10 });
  const baseOffsets = [2, 6].map((offset) => {
    const { range } =
      harness.read(offset, { skipsEmptyBatches: true, upperBoundOffset: 10 }) ?? assert.fail();
    return drain(range).readBigInt64BE();
  });
  assert.deepEqual(baseOffsets, [4n, 6n]);
});

test('runs of empty batches are skipped across chunks and segments, with room for only one chunk', async () => {
  const property = fc.property(batchLayout, fc.integer({ min: 1, max: 120 }), (layout, segmentBatches) => {
    const harness = new ReaderHarness({ cacheBytes: 1 });
    const batches = layout.map((isEmpty, i) =>
      isEmpty ? buildEmptyBatch(2 * i, 2 * i + 2, 0, harness.compute) : harness.batch(2 * i),
    );
    for (let i = 0; i < batches.length; i += segmentBatches)
      harness.upload(batches.slice(i, i + segmentBatches));
    assertEmptyBatchesSkipped(batches, (offset, limits) => {
      const { range } =
        harness.read(offset, { ...limits, skipsEmptyBatches: true, endsAtEmptyRun: true }) ?? assert.fail();
      return drain(range);
    });
  });
  await fc.assert(property, { numRuns: 30, seed: 1 });
});

test('the search for aborted transactions survives evictions of its chunk', () => {
  const harness = new ReaderHarness({ settings: { 'remote.log.reader.threads': '1' } });
  harness.upload([harness.batch(0, { transactional: true, producerId: 1 })]);
  for (let offset = 2; offset < 30; offset += 2) {
    const aborted = [{ producerId: 2, firstOffset: offset, lastOffset: offset + 1, lastStableOffset: 0 }];
    harness.upload([harness.batch(offset)], { aborted });
  }
  harness.store.faults.latencyMs = [50, 50];
  let isDone = false;
  harness.startRead(0, { isReadCommitted: true }, () => {
    isDone = true;
  });
  for (let i = 0; i < 30; i++) {
    harness.clock.runFor(700);
    for (const segment of harness.remote.finished) harness.reader.evict(segment);
  }
  assert.ok(isDone);
});

test('the chunk that a timestamp lookup has found stays cached for the fetch', () => {
  const harness = new ReaderHarness({ cacheBytes: 12_000 });
  harness.fill(6, 8);
  assert.equal(harness.find(20), 2);
  harness.consume(16);
  harness.store.faults.isDown = true;
  assert.notEqual(harness.read(2), null);
});

test('a small cache downloads compressed frames less than twice on average', () => {
  const harness = new ReaderHarness({ cacheBytes: 1 << 20 });
  const keys = harness.upload(
    Array.from({ length: 250 }, (_, i) => harness.batch(2 * i, { valueBytes: 1500 })),
  );
  const plain = harness.object(keys.log);
  harness.compress(keys, 64 << 10);
  assertBytes(harness.consume(), plain);
  assert.ok(harness.counters.fetchBytes < 2 * harness.object(keys.log).length);
});

test('read_committed visits the later segments without aborts only once', () => {
  const harness = new ReaderHarness();
  for (let i = 0; i < 10; i++) harness.upload([harness.batch(2 * i, { transactional: true, producerId: 1 })]);
  for (let i = 10; i < 10_000; i++)
    harness.register({ endOffset: 2 * i + 2, sizeBytes: 1000, mayHaveAbortedTransactions: false });
  let visits = 0;
  harness.state.epochOfOffset = () => {
    visits++;
    return 0;
  };
  for (let i = 0; i < 10; i++) drain(harness.read(2 * i, { isReadCommitted: true })?.range ?? assert.fail());
  assert.ok(visits < 20_000, `${visits} visits`);
});
