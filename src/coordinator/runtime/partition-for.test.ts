import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FixedPartitionCount, partitionFor } from './partition-for.ts';

test('keys map to the same partitions as in Kafka', () => {
  assert.equal(partitionFor('', 50), 0);
  assert.equal(partitionFor('readers', 50), 28);
  // This key hashes to `Integer.MIN_VALUE`.
  assert.equal(partitionFor('polygenelubricants', 50), 0);
});

test('the partition count ignores added partitions but resets when the topic is recreated', () => {
  const count = new FixedPartitionCount();
  assert.equal(count.of(undefined), 0);
  assert.equal(count.of({ id: 'a', partitionCount: 50 }), 50);
  assert.equal(count.of({ id: 'a', partitionCount: 60 }), 50);
  assert.equal(count.of(undefined), 0);
  assert.equal(count.of({ id: 'b', partitionCount: 10 }), 10);
  assert.equal(new FixedPartitionCount().of({ id: 'a', partitionCount: 60 }), 60);
});
