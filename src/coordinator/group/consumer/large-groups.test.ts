import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { Random } from '../../../base/random.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { metadataOf } from '../testing/metadata-fixtures.ts';
import { GroupHarness } from '../testing/group-harness.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { TopicPartitions } from '../modern/partitions.ts';
import { groupHash, subscriptionHash } from '../modern/topic-hash.ts';

const TOPICS = 2000;
const MEMBERS = 100;

interface Member {
  epoch: number;
  owned: readonly TopicPartitions[];
}

/** Sends a heartbeat, as a full request if `subscription` is given. A rejected member resets to epoch 0. */
function heartbeat(harness: GroupHarness, memberId: string, member: Member, subscription: object = {}): void {
  const isFull = Object.keys(subscription).length > 0;
  const request = {
    groupId: 'g',
    memberId,
    memberEpoch: member.epoch,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: isFull ? 60_000 : -1,
    subscribedTopicNames: null,
    subscribedTopicRegex: null,
    serverAssignor: null,
    topicPartitions: member.owned.map(({ topicId, partitions }) => ({
      topicId,
      partitions: [...partitions],
    })),
    ...subscription,
  };
  const clientInfo = {
    clientId: 'c',
    clientHost: 'h',
    filterAuthorizedTopics: (topics: readonly string[]) => topics,
  };
  harness.write(
    (shard) => shard.consumerHeartbeat(clientInfo, request),
    (errorCode, response) => {
      if (errorCode !== ErrorCode.NONE) Object.assign(member, { epoch: 0, owned: [] });
      else {
        member.epoch = response?.memberEpoch ?? 0;
        member.owned = response?.assignment?.topicPartitions ?? member.owned;
      }
    },
  );
}

function groupOf(harness: GroupHarness): ConsumerGroup {
  const group = harness.shard.coordinator.state.groups.get('g');
  assert.ok(group instanceof ConsumerGroup);
  return group;
}

/** Instruments the image to count topic lookups by name. */
function countLookups({ topics }: MetadataImage): () => number {
  const byName = topics.byName.bind(topics);
  let count = 0;
  topics.byName = (name) => {
    count++;
    return byName(name);
  };
  return () => count;
}

test('heartbeats do not scan all topics when a regex matches many of them', () => {
  const harness = new GroupHarness();
  const names = Array.from({ length: TOPICS }, (_, i) => `t${i}`);
  harness.metadata = metadataOf(Object.fromEntries(names.map((name) => [name, 1])));
  const members = Array.from({ length: MEMBERS }, (): Member => ({ epoch: 0, owned: [] }));
  members.forEach((member, i) =>
    heartbeat(harness, `m${i}`, member, { subscribedTopicNames: [], subscribedTopicRegex: 't.*' }),
  );
  harness.advance(1000);
  const lookups = countLookups(harness.metadata);
  for (let round = 0; round < 5; round++) {
    members.forEach((member, i) => heartbeat(harness, `m${i}`, member));
    harness.advance(1000);
  }
  assert.equal(groupOf(harness).state, 'Stable');
  assert.equal(
    members.reduce((sum, { owned }) => sum + owned.length, 0),
    TOPICS,
  );
  // The assignment and the group hash scan all topics a few times; heartbeats never do.
  assert.ok(lookups() < 10 * TOPICS, `${lookups()} topics were looked up by ${5 * MEMBERS} heartbeats`);
});

test('the cached group hash stays correct as subscriptions change', () => {
  const random = new Random(3);
  const harness = new GroupHarness();
  harness.metadata = metadataOf({ a: 1, b: 2, c: 3, d: 4 });
  const members = Array.from({ length: 4 }, (): Member => ({ epoch: 0, owned: [] }));
  const seen = new Set<bigint>();
  for (let step = 0; step < 400; step++) {
    const index = random.below(members.length);
    const subscribedTopicNames = ['a', 'b', 'c', 'd', 'nowhere'].filter(() => random.chance(0.4));
    const subscribedTopicRegex = random.chance(0.3) ? '[ab]' : '';
    heartbeat(harness, `m${index}`, members[index] as Member, { subscribedTopicNames, subscribedTopicRegex });
    if (random.chance(0.1)) harness.metadata = metadataOf({ a: 1 + random.below(3), b: 2, c: 3 });
    harness.advance(random.below(20_000));
    const { data } = groupOf(harness);
    const hash = subscriptionHash(harness.metadata, data.subscribedTopics.keys());
    assert.equal(groupHash(harness.metadata, data), hash, `step ${step}`);
    seen.add(hash);
  }
  assert.ok(seen.size > 10);
});
