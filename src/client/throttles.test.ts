import assert from 'node:assert/strict';
import { test } from 'node:test';
import { throttledList } from './throttles.ts';

test('lists the throttled replicas, or uses * if the list would exceed the config length limit', () => {
  const copy = (partition: number, to: readonly number[]) => ({
    topic: 'orders',
    partition,
    from: [1, 2],
    to,
  });
  const two = [copy(0, [3]), copy(12, [3, 4])];
  assert.equal(throttledList(two, 'from'), '0:1,0:2,12:1,12:2');
  assert.equal(throttledList(two, 'to'), '0:3,12:3,12:4');
  // 4,095 entries of 8 characters including the comma, plus a final entry of 7 or 8 characters.
  const many = Array.from({ length: 4095 }, (_, i) => copy(1000 + i, [10]));
  const longest = throttledList([...many, copy(1, [12345])], 'to');
  assert.equal(longest.length, 32_767);
  assert.equal(throttledList([...many, copy(1, [123456])], 'to'), '*');
});
