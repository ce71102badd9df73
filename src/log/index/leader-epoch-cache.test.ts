import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { LeaderEpochCache } from './leader-epoch-cache.ts';

const entries = (cache: LeaderEpochCache): number[][] => cache.entries.map((e) => [e.epoch, e.startOffset]);

function cacheOf(...pairs: [number, number][]): LeaderEpochCache {
  return new LeaderEpochCache(pairs.map(([epoch, startOffset]) => ({ epoch, startOffset })));
}

test('an epoch ends where the next one starts, and the latest epoch ends at the log end offset', () => {
  const cache = cacheOf([2, 0], [4, 10], [7, 25]);
  assert.deepEqual(cache.endOffsetFor(2, 40), { epoch: 2, endOffset: 10 });
  assert.deepEqual(cache.endOffsetFor(3, 40), { epoch: 2, endOffset: 10 });
  assert.deepEqual(cache.endOffsetFor(6, 40), { epoch: 4, endOffset: 25 });
  assert.deepEqual(cache.endOffsetFor(7, 40), { epoch: 7, endOffset: 40 });
  assert.equal(cache.endOffsetFor(8, 40), null);
  assert.deepEqual(cache.endOffsetFor(1, 40), { epoch: 1, endOffset: 0 });
  assert.equal(cache.endOffsetFor(-1, 40), null);
  assert.equal(cacheOf().endOffsetFor(0, 40), null);
});

test('an offset belongs to the last epoch that starts at or below it', () => {
  const cache = cacheOf([2, 5], [4, 10]);
  assert.deepEqual(
    [4, 5, 9, 10, 99].map((offset) => cache.epochOf(offset)),
    [-1, 2, 2, 4, 4],
  );
});

test('an epoch without records is replaced by the next one', () => {
  const cache = cacheOf([2, 0]);
  cache.assign(3, 10);
  cache.assign(4, 10);
  assert.deepEqual(entries(cache), [
    [2, 0],
    [4, 10],
  ]);
  // Neither the current epoch nor an undefined one adds an entry.
  cache.assign(4, 12);
  cache.assign(-1, 50);
  assert.deepEqual(entries(cache), [
    [2, 0],
    [4, 10],
  ]);
});

test('records of an older epoch replace an epoch in which this broker led without writing', () => {
  const cache = cacheOf([1, 0]);
  cache.assign(0, 0);
  assert.deepEqual(entries(cache), [[0, 0]]);
  cache.assign(3, 20);
  cache.assign(0, 20);
  assert.deepEqual(entries(cache), [[0, 0]], 'the older epoch continues and keeps its start offset');
  cache.assign(2, 30);
  assert.deepEqual(entries(cache), [
    [0, 0],
    [2, 30],
  ]);
});

test('truncating from either end keeps the epochs of the remaining records', () => {
  const cache = cacheOf([2, 0], [4, 10], [7, 25]);
  cache.truncateFromEnd(26);
  assert.equal(cache.latestEpoch, 7);
  cache.truncateFromEnd(25);
  assert.deepEqual(entries(cache), [
    [2, 0],
    [4, 10],
  ]);
  cache.truncateFromStart(0);
  assert.equal(cache.epochOf(0), 2);
  cache.truncateFromStart(12);
  assert.deepEqual(entries(cache), [[4, 12]]);
  cache.truncateFromStart(3);
  cache.truncateFromEnd(12);
  assert.deepEqual(entries(cache), []);
  assert.equal(cache.latestEpoch, -1);
});

test('every offset maps to the epoch it was written in, for any sequence of appends and truncations', async () => {
  const step = fc.tuple(fc.nat(2), fc.nat(3), fc.nat(20));
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
      const cache = new LeaderEpochCache();
      let log: number[] = [];
      let epoch = 0;
      for (const [epochIncrement, records, truncationRoll] of steps) {
        if (truncationRoll === 0) {
          log = log.slice(0, Math.floor(log.length / 2));
          cache.truncateFromEnd(log.length);
        }
        epoch += epochIncrement;
        if (epochIncrement > 0 || log.length === 0) cache.assign(epoch, log.length);
        for (let i = 0; i < records; i++) {
          if (epoch > cache.latestEpoch) cache.assign(epoch, log.length);
          log.push(epoch);
        }
        cache.checkInvariants();
      }
      for (const [offset, written] of log.entries()) assert.equal(cache.epochOf(offset), written);
    }),
  );
});

test('recovery keeps checkpointed epoch starts within a compacted gap if they are consistent with the batches', () => {
  const recovered = (...checkpointed: [number, number][]): number[][] => {
    const cache = cacheOf([2, 0]);
    // Recovery finds the first batch of epoch 5 at offset 40, after a gap that starts at offset 10.
    cache.recover(5, 40, 10, cacheOf(...checkpointed));
    return entries(cache).slice(1);
  };
  assert.deepEqual(recovered([2, 0], [5, 25]), [[5, 25]]);
  assert.deepEqual(recovered([2, 0], [3, 10], [4, 25], [5, 40], [6, 41]), [
    [3, 10],
    [4, 25],
    [5, 40],
  ]);
  const fromBatch = [[5, 40]];
  assert.deepEqual(recovered(), fromBatch);
  assert.deepEqual(recovered([2, 0], [5, 41]), fromBatch);
  assert.deepEqual(recovered([2, 0], [4, 25]), fromBatch);
  assert.deepEqual(recovered([2, 0], [4, 25], [6, 30]), fromBatch);
  assert.deepEqual(recovered([2, 0], [5, 9]), fromBatch);
  assert.deepEqual(recovered([1, 25], [5, 40]), fromBatch);
});

test('a checkpoint with more epochs than a call can have arguments loads', () => {
  const checkpoint = Array.from({ length: 200_000 }, (_, epoch) => ({ epoch, startOffset: epoch }));
  assert.equal(new LeaderEpochCache(checkpoint).entries.length, 200_000);
});
