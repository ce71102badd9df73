import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionKey } from './partition-key.ts';

test("a partition key uses Kafka's notation", () => {
  assert.equal(partitionKey('orders', 3), 'orders-3');
});

test('a negative partition does not collide with a topic whose name ends in a hyphen', () => {
  assert.notEqual(partitionKey('a-', 1), partitionKey('a', -1));
});
