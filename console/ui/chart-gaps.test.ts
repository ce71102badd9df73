import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withGaps } from './chart-gaps.ts';

test('a chart does not connect samples across a time when none were taken', () => {
  const indexes = (...seconds: number[]): (number | null)[] =>
    withGaps(seconds.map((each) => each * 1_000)).map(({ index }) => index);
  assert.deepEqual(indexes(), []);
  assert.deepEqual(indexes(0, 300), [0, null, 1]);
  assert.deepEqual(indexes(0, 3, 6, 16, 60, 63), [0, 1, 2, 3, null, 4, 5]);
  assert.deepEqual(indexes(0, 32, 64, 96, 400), [0, 1, 2, 3, null, 4]);
});
