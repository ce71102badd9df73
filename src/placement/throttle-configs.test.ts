import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatThrottledReplicas } from './throttle-configs.ts';

test('lists the throttled replicas, or uses * if the list would exceed the config length limit', () => {
  const move = (partition: number, to: readonly number[]) => ({
    topic: 'orders',
    partition,
    from: [1, 2],
    to,
  });
  const twoMoves = [move(0, [3]), move(12, [3, 4])];
  assert.equal(formatThrottledReplicas(twoMoves, 'from'), '0:1,0:2,12:1,12:2');
  assert.equal(formatThrottledReplicas(twoMoves, 'to'), '0:3,12:3,12:4');
  // 4,095 entries of 8 characters including the comma, plus a final entry of 7 or 8 characters.
  const manyMoves = Array.from({ length: 4095 }, (_, i) => move(1000 + i, [10]));
  const longest = formatThrottledReplicas([...manyMoves, move(1, [12345])], 'to');
  assert.equal(longest.length, 32_767);
  assert.equal(formatThrottledReplicas([...manyMoves, move(1, [123456])], 'to'), '*');
});
