import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchPlaces, type PlacedSegment } from './batch-places.ts';

const segment = (): PlacedSegment => ({ placesId: 0 });

test('a batch is found only by its base offset', () => {
  const places = new BatchPlaces();
  const one = segment();
  assert.equal(places.find(one, 0), -1);
  places.note(one, 15, 16_384, 20_000);
  const row = places.find(one, 15);
  assert.deepEqual([places.positionAt(row), places.sizeAt(row)], [16_384, 20_000]);
  for (const offset of [0, 14, 16, 15 + 2 ** 32]) assert.equal(places.find(one, offset), -1);
});

test('offsets that differ only above 32 bits do not collide', () => {
  const places = new BatchPlaces();
  const one = segment();
  places.note(one, 2 ** 40 + 7, 1, 5000);
  assert.equal(places.find(one, 7), -1);
  assert.equal(places.positionAt(places.find(one, 2 ** 40 + 7)), 1);
});

test("entries are per segment, and resetting a segment's cache ID invalidates them", () => {
  const places = new BatchPlaces();
  const one = segment();
  const other = segment();
  places.note(one, 0, 100, 5000);
  places.note(other, 0, 200, 5000);
  assert.equal(places.positionAt(places.find(other, 0)), 200);
  one.placesId = 0;
  assert.equal(places.find(one, 0), -1);
  places.note(one, 5, 300, 5000);
  assert.equal(places.find(one, 0), -1);
});

test('a cached read length applies to one byte limit and is cleared when the entry is replaced', () => {
  const places = new BatchPlaces();
  const one = segment();
  places.appended(one, 0, 0, 5000);
  const row = places.find(one, 0);
  assert.equal(places.lengthWithin(row, 65_536), 0);
  places.noteLength(row, 65_536, 60_000);
  assert.equal(places.lengthWithin(row, 65_536), 60_000);
  assert.equal(places.lengthWithin(row, 65_537), 0);
  places.note(one, 0, 0, 5000);
  assert.equal(places.lengthWithin(places.find(one, 0), 65_536), 0);
});

test('the trailing zeros flag applies to one read length', () => {
  const places = new BatchPlaces();
  const one = segment();
  places.note(one, 0, 0, 5000);
  const row = places.find(one, 0);
  assert.equal(places.hasZerosBehind(row, 5000), null);
  places.noteZeros(row, 5000, true);
  assert.equal(places.hasZerosBehind(row, 5000), true);
  assert.equal(places.hasZerosBehind(row, 6000), null);
  places.noteZeros(row, 6000, false);
  assert.equal(places.hasZerosBehind(row, 6000), false);
});

test('small appended batches are not cached', () => {
  const places = new BatchPlaces();
  const one = segment();
  places.appended(one, 0, 0, 100);
  assert.equal(places.find(one, 0), -1);
});
