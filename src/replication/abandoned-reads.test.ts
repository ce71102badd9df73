import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AbandonedReads } from './abandoned-reads.ts';

test('a fetch at an abandoned offset is verified at most once per abandonment', () => {
  const reads = new AbandonedReads();
  assert.equal(reads.shouldVerify(0), false);
  for (let offset = 0; offset < 10; offset++) reads.record(offset);
  reads.record(9);
  reads.record(9);
  assert.equal(reads.shouldVerify(0), false, 'only the most recent offsets are tracked');
  assert.deepEqual([reads.shouldVerify(9), reads.shouldVerify(9)], [true, false]);
  assert.equal(reads.shouldVerify(2), true);
});

test('verification backs off exponentially if a consumer keeps refetching the same records', () => {
  const reads = new AbandonedReads();
  let checks = 0;
  for (let i = 0; i < 1000; i++) {
    reads.record(5);
    if (reads.shouldVerify(5)) checks++;
  }
  assert.equal(checks, 10);
});
