import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metadataOf } from '../testing/metadata-fixtures.ts';
import { subscriptionHash, topicHash } from './topic-hash.ts';

// The expected hash depends on this topic id.
const ID = 'hyx1S0pWQpK2oXX6MGwWxA';

test("a topic hash matches Apache Kafka's, with racks sorted", () => {
  const image = metadataOf({ orders: { id: ID, partitions: 2, racks: ['rack-b', 'a'] } });
  const topic = image.topics.byName('orders');
  assert.ok(topic !== undefined);
  assert.equal(topicHash(image, topic), 15_829_839_085_273_149_036n);
});

test('the subscription hash ignores unknown topics and the order of names', () => {
  const image = metadataOf({ a: 1, b: 2 });
  assert.equal(subscriptionHash(image, []), 0n);
  assert.equal(subscriptionHash(image, ['nowhere']), 0n);
  assert.equal(subscriptionHash(image, ['b', 'a']), subscriptionHash(image, ['a', 'nowhere', 'b']));
  assert.notEqual(subscriptionHash(image, ['a']), subscriptionHash(image, ['b']));
  assert.notEqual(subscriptionHash(image, ['a']), subscriptionHash(metadataOf({ a: 2 }), ['a']));
});
