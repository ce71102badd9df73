import assert from 'node:assert/strict';
import test from 'node:test';
import { isStable } from './warm-up.ts';

function rounds(costs: readonly number[], hotSpotShare = 0, v8Share = 0) {
  return costs.map((cost) => ({ cost, hotSpotShare, v8Share }));
}

test('a server is warm after two consecutive rounds that bring no improvement', () => {
  assert.equal(isStable(rounds([50, 50])), false);
  assert.equal(isStable(rounds([90, 50, 50])), false);
  assert.equal(isStable(rounds([90, 50, 52, 45])), false);
  assert.equal(isStable(rounds([90, 50, 52, 49])), true);
});

test('a server whose cost has leveled off is not warm while it is still compiling', () => {
  assert.equal(isStable(rounds([50, 50, 50], 0.3)), false);
  assert.equal(isStable(rounds([50, 50, 50], 0, 0.3)), false);
  assert.equal(isStable([...rounds([50, 50], 0.3), ...rounds([50], 0.01)]), false);
  assert.equal(isStable([...rounds([50], 0.3), ...rounds([50, 50], 0.01)]), true);
});
