import assert from 'node:assert/strict';
import { test } from 'node:test';
import { codecOf } from '../../../protocol/codec.ts';
import { ConsumerProtocolSubscription } from '../../../protocol/messages/consumer-protocol-subscription.ts';
import { SubscribedTopics } from './subscribed-topics.ts';

const MEMBERS = 300;
const TOPICS = Array.from({ length: 2000 }, (_, i) => `orders.region-${i}`);

function subscription(topics: readonly string[], userData: Buffer | null = null, version = 0): Buffer {
  const body = { topics: [...topics], userData, ownedPartitions: [], generationId: 7, rackId: 'r' };
  const bytes = codecOf(ConsumerProtocolSubscription, version).encode(body, 2);
  bytes.writeInt16BE(version, 0);
  return bytes;
}

function countSteps(subscribed: SubscribedTopics): number {
  let steps = 1;
  while (!subscribed.advance()) steps++;
  return steps;
}

test('a large group with identical subscriptions is parsed in two steps', () => {
  const metadata = Array.from({ length: MEMBERS }, (_, i) =>
    subscription(TOPICS, Buffer.from(`owned by ${i}`), i % 4),
  );
  const subscribed = new SubscribedTopics(metadata);
  assert.equal(countSteps(subscribed), 2);
  assert.deepEqual([...(subscribed.topics ?? [])], TOPICS);
});

test('large distinct subscriptions are parsed incrementally, or immediately on demand', () => {
  const lists = Array.from({ length: MEMBERS }, (_, i) => [...TOPICS.slice(i), `own-${i}`]);
  const metadata = lists.map((topics) => subscription(topics));
  const subscribed = new SubscribedTopics(metadata);
  assert.ok(countSteps(subscribed) > MEMBERS / 2);
  assert.deepEqual(subscribed.topics, new Set(lists.flat()));
  const onDemand = new SubscribedTopics(metadata);
  assert.equal(onDemand.advance(), false);
  assert.deepEqual(onDemand.topics, new Set(lists.flat()));
  assert.equal(onDemand.advance(), true);
});

test('a topic list is not confused with another that is its prefix', () => {
  const metadata = [['a', 'b'], ['a'], ['a', 'b', 'c'], []].map((topics) => subscription(topics));
  assert.deepEqual(new SubscribedTopics(metadata).topics, new Set(['a', 'b', 'c']));
  assert.deepEqual(new SubscribedTopics([]).topics, new Set());
});

test("the topics are unknown if any member's metadata is malformed", () => {
  const valid = subscription(['a', 'b'], Buffer.from('user data'));
  for (const length of [0, 1, 2, 5, 9, valid.length - 10, valid.length - 1]) {
    assert.equal(
      new SubscribedTopics([valid, valid.subarray(0, length)]).topics,
      null,
      `truncated at ${length}`,
    );
    assert.equal(
      new SubscribedTopics([valid.subarray(0, length), valid]).topics,
      null,
      `truncated at ${length}`,
    );
  }
});
