import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatRatio } from './ratios.ts';

test('a small ratio is not rounded to zero', () => {
  assert.equal(formatRatio({ median: 0.004, min: 0, max: 0.006 }), '<0.01× (0.00 to 0.01)');
});
