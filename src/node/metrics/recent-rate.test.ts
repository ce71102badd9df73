import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentRate } from './recent-rate.ts';

test('the rate covers the time since startup, and later at least the last 30 s', () => {
  const rate = new RecentRate();
  assert.equal(rate.update(0, 0), 0);
  assert.equal(rate.update(10_000, 20_000), 2);
  assert.equal(rate.update(40_000, 20_000), 0);
  assert.equal(rate.update(100_000, 80_000), 1);
  assert.equal(rate.update(100_000, 80_000), 1, 'a second scraper gets the same rate');
});
