import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AbandonedReads } from './abandoned-reads.ts';

test('a fetch at an abandoned offset is verified at most once per abandonment', () => {
  const reads = new AbandonedReads();
  assert.equal(reads.isTakenUp(0), false);
  for (let offset = 0; offset < 10; offset++) reads.left(offset);
  reads.left(9);
  reads.left(9);
  assert.equal(reads.isTakenUp(0), false, 'only the most recent offsets are tracked');
  assert.deepEqual([reads.isTakenUp(9), reads.isTakenUp(9)], [true, false]);
  assert.equal(reads.isTakenUp(2), true);
});

test('verification backs off exponentially if a consumer keeps refetching the same records', () => {
  const reads = new AbandonedReads();
  let checks = 0;
  for (let i = 0; i < 1000; i++) {
    reads.left(5);
    if (reads.isTakenUp(5)) checks++;
  }
  assert.equal(checks, 10);
});
