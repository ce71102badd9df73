import assert from 'node:assert/strict';
import { test } from 'node:test';
import { median } from './harness.ts';

test('the median of an even number of rounds is the mean of the middle two', () => {
  assert.deepEqual([[], [7], [10, 2], [10, 1, 2], [10, 1, 4, 2]].map(median), [Number.NaN, 7, 6, 2, 3]);
});
