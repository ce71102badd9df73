import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchPositionCache, type CachedSegment } from './batch-position-cache.ts';

const createSegment = (): CachedSegment => ({ positionCacheId: 0 });

test('a batch is found only by its base offset', () => {
  const cache = new BatchPositionCache();
  const segment = createSegment();
  assert.equal(cache.find(segment, 0), -1);
  cache.put(segment, 15, 16_384, 20_000);
  const row = cache.find(segment, 15);
  assert.deepEqual([cache.positionAt(row), cache.sizeAt(row)], [16_384, 20_000]);
  for (const offset of [0, 14, 16, 15 + 2 ** 32]) assert.equal(cache.find(segment, offset), -1);
});

test('offsets that differ only above the low 32 bits are not confused', () => {
  const cache = new BatchPositionCache();
  const segment = createSegment();
  cache.put(segment, 2 ** 40 + 7, 1, 5000);
  assert.equal(cache.find(segment, 7), -1);
  assert.equal(cache.positionAt(cache.find(segment, 2 ** 40 + 7)), 1);
});

test("entries are per segment, and resetting a segment's cache ID invalidates them", () => {
  const cache = new BatchPositionCache();
  const segment = createSegment();
  const other = createSegment();
  cache.put(segment, 0, 100, 5000);
  cache.put(other, 0, 200, 5000);
  assert.equal(cache.positionAt(cache.find(other, 0)), 200);
  segment.positionCacheId = 0;
  assert.equal(cache.find(segment, 0), -1);
  cache.put(segment, 5, 300, 5000);
  assert.equal(cache.find(segment, 0), -1);
});

test('a cached read length applies to one byte limit and is cleared when the entry is replaced', () => {
  const cache = new BatchPositionCache();
  const segment = createSegment();
  cache.onAppended(segment, 0, 0, 5000);
  const row = cache.find(segment, 0);
  assert.equal(cache.readLength(row, 65_536), 0);
  cache.putReadLength(row, 65_536, 60_000);
  assert.equal(cache.readLength(row, 65_536), 60_000);
  assert.equal(cache.readLength(row, 65_537), 0);
  cache.put(segment, 0, 0, 5000);
  assert.equal(cache.readLength(cache.find(segment, 0), 65_536), 0);
});

test('the trailing zeros flag applies to a single read length', () => {
  const cache = new BatchPositionCache();
  const segment = createSegment();
  cache.put(segment, 0, 0, 5000);
  const row = cache.find(segment, 0);
  assert.equal(cache.hasTrailingZeros(row, 5000), null);
  cache.putTrailingZeros(row, 5000, true);
  assert.equal(cache.hasTrailingZeros(row, 5000), true);
  assert.equal(cache.hasTrailingZeros(row, 6000), null);
  cache.putTrailingZeros(row, 6000, false);
  assert.equal(cache.hasTrailingZeros(row, 6000), false);
});

test('small appended batches are not cached', () => {
  const cache = new BatchPositionCache();
  const segment = createSegment();
  cache.onAppended(segment, 0, 0, 100);
  assert.equal(cache.find(segment, 0), -1);
});
