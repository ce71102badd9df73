/** `RemoteReader` with objects that are missing, truncated, or corrupt in transit or at rest. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runSteps } from '../../base/steps.ts';
import { TXN_ENTRY_BYTES } from '../../log/index/transaction-index.ts';
import { BatchField } from '../../records/batch.ts';
import { legacyMessage } from '../../records/testing/legacy-message.ts';
import { LOOKAHEAD_BYTES } from './chunk-verifier.ts';
import { assertBytes, ReaderHarness } from './testing/reader-harness.ts';

function flip(bytes: Buffer, position: number, mask = 1): void {
  bytes.writeUInt8(bytes.readUInt8(position) ^ mask, position);
}

test('gaps, empty segments, legacy entries, large batches and empty indexes survive a corrupting store', () => {
  const harness = new ReaderHarness();
  const legacy = Array.from({ length: 400 }, (_, i) => legacyMessage(i < 200 ? 0 : 1, 2 * i));
  const sparse = Array.from({ length: 200 }, (_, i) => harness.batch(1000 + 5 * i, { valueBytes: 0 }));
  const large = [10, 9000, 10, 3000, 3000].map((valueBytes, i) =>
    harness.batch(4000 + 2 * i, { valueBytes }),
  );
  harness.upload(legacy);
  harness.upload(sparse, { endOffset: 3000 });
  harness.upload([], { endOffset: 4000 });
  harness.upload(large, { endOffset: 5000, hasIndex: false });
  for (let round = 0; round < 6; round++) {
    assertBytes(harness.consume(), Buffer.concat([...legacy, ...sparse, ...large]));
    assert.equal(harness.counters.fetchErrors > 0, round > 0);
    for (const segment of harness.remote.finished) harness.reader.evict(segment);
    Object.assign(harness.store.faults, { corruptionRate: 0.3, errorRate: 0.05 });
  }
});

test('a download with a changed offset, length, epoch or magic is never served', () => {
  for (const offsets of [[0, 2, 4], [1, 5, 9], [1]]) {
    const harness = new ReaderHarness();
    const batches = offsets.map((offset) => harness.batch(offset, { valueBytes: 0 }));
    const stored = harness.object(harness.upload(batches).log);
    for (let position = 0; position < stored.length; position++) {
      if (position % (stored.length / offsets.length) > BatchField.crc) continue;
      flip(stored, position);
      const { fetchBytes } = harness.counters;
      const consumer = harness.startConsumer(0);
      harness.clock.runUntilTrue(() => harness.counters.fetchBytes > fetchBytes);
      flip(stored, position);
      harness.clock.runUntilTrue(() => consumer.isDone);
      assertBytes(
        Buffer.concat(consumer.parts),
        Buffer.concat(batches),
        `byte ${position} of ${offsets.join()}`,
      );
      harness.reader.evict(harness.remote.finished[0] ?? assert.fail());
    }
  }
});

test('a consumer stops at a batch that is corrupt in the store, and later chunks stay readable', () => {
  for (const [position, mask] of [
    [7, 1],
    [7, 8],
    [100, 1],
  ] as const) {
    const harness = new ReaderHarness();
    const batches = Array.from({ length: 40 }, (_, i) => harness.batch(2 * i));
    const prefix = Buffer.concat(batches.slice(0, 12));
    const stored = harness.object(harness.upload(batches).log);
    flip(stored, prefix.length + position, mask);
    const consumer = harness.startConsumer(0);
    harness.clock.runFor(5000);
    assertBytes(Buffer.concat(consumer.parts), prefix);
    assertBytes(harness.consume(60), Buffer.concat(batches.slice(30)));
    assert.match(harness.reader.problemOf(harness.log)?.message ?? '', /invalid batch at position/);
    flip(stored, prefix.length + position, mask);
    assert.ok(harness.clock.runUntilTrue(() => consumer.isDone));
    assert.equal(harness.reader.problemOf(harness.log), null);
  }
});

test('a consumer reads all complete batches of a truncated object', () => {
  for (const partialBytes of [0, 1, 12, 100]) {
    const harness = new ReaderHarness();
    // An offset gap can only be confirmed by the 12 bytes that follow the batch.
    const stride = partialBytes < 12 ? 2 : 5;
    const batches = Array.from({ length: 40 }, (_, i) => harness.batch(stride * i));
    const prefix = Buffer.concat(batches.slice(0, 13));
    const key = harness.upload(batches).log;
    const stored = harness.object(key);
    harness.store.objects.set(key, stored.subarray(0, prefix.length + partialBytes));
    const consumer = harness.startConsumer(0);
    harness.clock.runFor(10_000);
    assertBytes(Buffer.concat(consumer.parts), prefix);
    assert.match(harness.reader.problemOf(harness.log)?.message ?? '', /is shorter than/);
    harness.store.objects.set(key, stored);
    assert.ok(harness.clock.runUntilTrue(() => consumer.isDone));
    assertBytes(Buffer.concat(consumer.parts), stored);
  }
});

test('a seek finds the last batch of a truncated object at the start of a chunk', () => {
  const harness = new ReaderHarness();
  const batches = Array.from({ length: 40 }, (_, i) => harness.batch(2 * i));
  const key = harness.upload(batches).log;
  // The third chunk starts with batch 18.
  harness.store.objects.set(key, Buffer.concat(batches.slice(0, 19)));
  const consumer = harness.startConsumer(37);
  harness.clock.runFor(10_000);
  assertBytes(Buffer.concat(consumer.parts), batches[18] ?? assert.fail());
});

test('a truncated object is read up to a batch that ends just behind its chunk', () => {
  const harness = new ReaderHarness();
  const batches = [0, 2, 4].map((offset) => harness.batch(offset, { valueBytes: 2010 }));
  const first = batches[0] ?? assert.fail();
  assert.ok(first.length > 4096 && first.length < 4096 + LOOKAHEAD_BYTES);
  harness.store.objects.set(harness.upload(batches, { hasIndex: false }).log, first);
  const consumer = harness.startConsumer(0);
  harness.clock.runFor(10_000);
  assertBytes(Buffer.concat(consumer.parts), first);
});

test('the last batch of a truncated object is not served with a corrupt base offset', () => {
  for (const partialBytes of [0, 11, 12]) {
    const harness = new ReaderHarness();
    const batches = Array.from({ length: 40 }, (_, i) => harness.batch(2 * i));
    const intact = Buffer.concat(batches.slice(0, 12));
    const key = harness.upload(batches).log;
    const lengthBytes = Buffer.concat(batches.slice(0, 13)).length + partialBytes;
    harness.store.objects.set(key, harness.object(key).subarray(0, lengthBytes));
    flip(harness.object(key), intact.length + 7, 4);
    const consumer = harness.startConsumer(0);
    harness.clock.runFor(10_000);
    assertBytes(Buffer.concat(consumer.parts), intact);
  }
});

test('readCopy reports each corrupt download once', () => {
  const harness = new ReaderHarness();
  const { clock, reader, log } = harness;
  flip(harness.object(harness.upload([harness.batch(0)]).log), 100, 1);
  const copy = () =>
    harness.wait((done) => runSteps(clock, reader.readCopy(log, 0), (_, result) => done(result)));
  for (let i = 0; i < 3; i++, clock.runFor(3000)) assert.deepEqual([copy(), copy()], ['corrupt', 'failing']);
});

test('readCopy does not report corruption if two downloads differ', () => {
  const harness = new ReaderHarness();
  const { clock, reader, log, counters } = harness;
  // The gap makes the reader compare two downloads.
  const stored = harness.object(harness.upload([harness.batch(0), harness.batch(8), harness.batch(16)]).log);
  const outcomes: unknown[] = [];
  runSteps(clock, reader.readCopy(log, 0), (_, outcome) => outcomes.push(outcome));
  clock.runUntilTrue(() => counters.fetchBytes > 0);
  flip(stored, stored.length / 3 + 7);
  clock.runUntilTrue(() => outcomes.length > 0);
  assert.deepEqual(outcomes, ['failing']);
  assert.match(reader.problemOf(log)?.message ?? '', /^Two downloads/);
});

for (const [title, valueBytes, isTruncated, positions] of [
  ['of a truncated object', 200, true, [100, 101]],
  ['of a truncated object with different batch lengths', 200, true, [10, 11]],
  ['far into a large batch', 100_000, false, [150_000, 150_001]],
] as const)
  test(`readCopy does not report corruption if downloads ${title} differ`, () => {
    const harness = new ReaderHarness({ cacheBytes: 64 << 20 });
    const { clock, reader, log, counters } = harness;
    const [first, second] = [0, 2].map((offset) => harness.batch(offset, { valueBytes })) as [Buffer, Buffer];
    const key = harness.upload([first, second, harness.batch(4, { valueBytes })]).log;
    if (isTruncated) harness.store.objects.set(key, Buffer.concat([first, second.subarray(0, 20)]));
    const outcomes: unknown[] = [];
    runSteps(clock, reader.readCopy(log, 0), (_, outcome) => outcomes.push(outcome));
    for (const position of positions) {
      const { fetchBytes } = counters;
      flip(harness.object(key), position, 2);
      clock.runUntilTrue(() => counters.fetchBytes > fetchBytes || outcomes.length > 0);
      flip(harness.object(key), position, 2);
    }
    clock.runUntilTrue(() => outcomes.length > 0);
    assert.deepEqual(outcomes, ['failing']);
    assert.match(reader.problemOf(log)?.message ?? '', /^Two downloads/);
  });

test('readCopy does not report corruption if the length of a batch grows between downloads', () => {
  const harness = new ReaderHarness();
  const { clock, reader, log, counters } = harness;
  const batches = [0, 2, 4].map((offset) => harness.batch(offset, { valueBytes: 3000 }));
  const stored = harness.object(harness.upload(batches, { hasIndex: false }).log);
  const outcomes: unknown[] = [];
  runSteps(clock, reader.readCopy(log, 0), (_, outcome) => outcomes.push(outcome));
  clock.runUntilTrue(() => counters.fetchBytes > 0);
  stored.writeInt32BE(9000, BatchField.batchLength);
  clock.runUntilTrue(() => outcomes.length > 0);
  assert.deepEqual(outcomes, ['failing']);
  assert.match(reader.problemOf(log)?.message ?? '', /^Two downloads/);
});

for (const damage of ['truncated', 'missing'])
  test(`a segment whose offset and time indexes are ${damage} stays readable`, () => {
    const harness = new ReaderHarness();
    const batches = Array.from({ length: 40 }, (_, i) => harness.batch(2 * i));
    const { indexes } = harness.upload(batches);
    if (damage === 'missing') harness.store.objects.delete(indexes);
    else harness.store.objects.set(indexes, harness.object(indexes).subarray(0, 100));
    assertBytes(harness.consume(60), Buffer.concat(batches.slice(30)));
    assert.equal(harness.find(600), 60);
  });

test('a restored offset index leads a waiting consumer past a corrupt chunk', () => {
  const harness = new ReaderHarness();
  const batches = Array.from({ length: 40 }, (_, i) => harness.batch(2 * i));
  const keys = harness.upload(batches);
  const indexes = harness.object(keys.indexes);
  flip(harness.object(keys.log), 100);
  harness.store.objects.delete(keys.indexes);
  const consumer = harness.startConsumer(60);
  harness.clock.runFor(10_000);
  assert.deepEqual(consumer.parts, []);
  harness.store.objects.set(keys.indexes, indexes);
  harness.clock.runFor(10_000);
  assertBytes(Buffer.concat(consumer.parts), Buffer.concat(batches.slice(30)));
});

test('an offset index that is corrupt in the store skips no record', () => {
  for (const [position, mask] of [
    [3, 4],
    [3, 8],
    [7, 1],
  ] as const) {
    const harness = new ReaderHarness();
    const batches = Array.from({ length: 40 }, (_, i) => harness.batch(2 * i));
    // The third chunk starts with batch 18.
    flip(harness.object(harness.upload(batches).indexes), 18 * 8 + position, mask);
    for (const first of [17, 20]) {
      assertBytes(harness.consume(2 * first), Buffer.concat(batches.slice(first)));
      harness.reader.evict(harness.remote.finished[0] ?? assert.fail());
    }
  }
});

test('read_committed waits while a manifest hides aborted transactions, and other reads continue', () => {
  const noIndex = [/(?<="transaction":)\{.*?\}/, 'null'] as const;
  for (const [pattern, text, problem, indexesBytes] of [
    [...noIndex, /omits the end/, Infinity],
    [/(?<="size":)68/, '34', /omits the end/, Infinity],
    [/(?<="transaction":\{"position":)\d+,"size":68/, '74,"size":34', /not contiguous/, Infinity],
    [...noIndex, /indexes is shorter than/, 1],
    [...noIndex, /indexes does not exist/, null],
    [...noIndex, /does not match its checksum/, -2 * TXN_ENTRY_BYTES],
  ] as const) {
    const harness = new ReaderHarness();
    const { objects } = harness.store;
    const batches = [0, 2].map((offset) => harness.batch(offset, { transactional: true, producerId: 1 }));
    const aborted = [0, 2].map((firstOffset) => ({
      producerId: 1,
      firstOffset,
      lastOffset: firstOffset + 1,
      lastStableOffset: firstOffset + 2,
    }));
    const keys = harness.upload(batches, { aborted });
    const [manifest, indexes] = [harness.object(keys.manifest), harness.object(keys.indexes)];
    objects.set(keys.manifest, Buffer.from(String(manifest).replace(pattern, text)));
    if (indexesBytes === null) objects.delete(keys.indexes);
    else objects.set(keys.indexes, indexes.subarray(0, indexesBytes));
    assertBytes(harness.consume(0), Buffer.concat(batches));
    const served: unknown[] = [];
    harness.startRead(0, { isReadCommitted: true }, (records) => served.push(records?.aborted));
    harness.clock.runFor(10_000);
    assert.deepEqual(served, []);
    assert.match(harness.reader.problemOf(harness.log)?.message ?? '', problem);
    objects.set(keys.manifest, manifest).set(keys.indexes, indexes);
    harness.clock.runFor(10_000);
    assert.deepEqual(served, [aborted]);
  }
});

test('read_committed waits while any byte of a transaction index is corrupt', () => {
  for (let distance = 1; distance <= TXN_ENTRY_BYTES; distance++) {
    const harness = new ReaderHarness();
    const aborted = [{ producerId: 1, firstOffset: 0, lastOffset: 1, lastStableOffset: 2 }];
    const keys = harness.upload([harness.batch(0, { transactional: true, producerId: 1 })], { aborted });
    const indexes = harness.object(keys.indexes);
    flip(indexes, indexes.length - distance);
    const served: unknown[] = [];
    harness.startRead(0, { isReadCommitted: true }, (records) => served.push(records?.aborted));
    harness.clock.runFor(3000);
    assert.deepEqual(served, []);
    assert.match(harness.reader.problemOf(harness.log)?.message ?? '', /does not match its checksum/);
    flip(indexes, indexes.length - distance);
    harness.clock.runFor(10_000);
    assert.deepEqual(served, [aborted]);
  }
});

for (const change of ['restored', 'truncated'])
  test(`an indexes object that is ${change} during the check of its length hides no aborted transaction`, () => {
    for (let requestCount = 1; requestCount <= 10; requestCount++) {
      const harness = new ReaderHarness();
      const { store, clock } = harness;
      const aborted = [{ producerId: 1, firstOffset: 0, lastOffset: 1, lastStableOffset: 2 }];
      const keys = harness.upload([harness.batch(0, { transactional: true, producerId: 1 })], { aborted });
      const indexes = harness.object(keys.indexes);
      const manifest = String(harness.object(keys.manifest)).replace(/(?<="transaction":)\{.*?\}/, 'null');
      store.objects.set(keys.manifest, Buffer.from(manifest));
      if (change === 'restored') store.objects.delete(keys.indexes);
      harness.startRead(0, { isReadCommitted: true }, () =>
        assert.fail(`served after ${requestCount} requests`),
      );
      assert.ok(clock.runUntilTrue(() => store.requestCounts.get >= requestCount));
      store.objects.set(keys.indexes, change === 'restored' ? indexes : indexes.subarray(0, 1));
      clock.runFor(10_000);
      assert.match(
        harness.reader.problemOf(harness.log)?.message ?? '',
        change === 'restored' ? /omits the end/ : /is shorter than/,
      );
    }
  });

test('a corrupt batch length in the store is retried with a backoff, and stays reported', () => {
  const harness = new ReaderHarness();
  const batches = Array.from({ length: 400 }, (_, i) => harness.batch(2 * i, { valueBytes: 200 }));
  const stored = harness.object(harness.upload(batches).log);
  flip(stored, Buffer.concat(batches.slice(0, 12)).length + BatchField.batchLength + 1, 2);
  harness.startConsumer(0);
  harness.clock.runFor(60_000);
  const { sinceMs } = harness.reader.problemOf(harness.log) ?? assert.fail();
  assert.ok(harness.clock.wallMs() - sinceMs > 59_000);
  assert.ok(harness.store.requestCounts.download < 100);
});

test('retries of a corrupt compressed frame do not download the offset index again', () => {
  const harness = new ReaderHarness();
  const keys = harness.upload(Array.from({ length: 40 }, (_, i) => harness.batch(2 * i)));
  harness.compress(keys, 256);
  harness.object(keys.log).fill(0, 0, 4);
  harness.startConsumer(0);
  harness.clock.runFor(3000);
  harness.store.faults.isDown = true;
  harness.store.faults.affects = ({ key }) => key === keys.indexes;
  harness.clock.runFor(10_000);
  assert.match(harness.reader.problemOf(harness.log)?.message ?? '', /^Compressed chunk 0 .* is corrupt/);
});
