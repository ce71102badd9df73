import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { Random } from '../../../base/random.ts';
import type { MetadataImage } from '../../../metadata/metadata-image.ts';
import { metadataOf } from '../consumer-metadata.test.ts';
import { GroupBench } from '../group-harness.test.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { TopicPartitions } from './partitions.ts';
import { groupHash, subscriptionHash } from './topic-hash.ts';

const TOPICS = 2000;
const MEMBERS = 100;

interface Member {
  epoch: number;
  owned: readonly TopicPartitions[];
}

/** Sends a heartbeat, as a full request if `subscription` is given. A rejected member resets to epoch 0. */
function beat(bench: GroupBench, memberId: string, member: Member, subscription: object = {}): void {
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
  const caller = { clientId: 'c', clientHost: 'h', mayDescribe: (topics: readonly string[]) => topics };
  bench.write(
    (shard) => shard.consumerHeartbeat(caller, request),
    (errorCode, answer) => {
      if (errorCode !== ErrorCode.NONE) Object.assign(member, { epoch: 0, owned: [] });
      else {
        member.epoch = answer?.memberEpoch ?? 0;
        member.owned = answer?.assignment?.topicPartitions ?? member.owned;
      }
    },
  );
}

function groupOf(bench: GroupBench): ConsumerGroup {
  const group = bench.shard.coordinator.state.groups.get('g');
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
  const bench = new GroupBench();
  const names = Array.from({ length: TOPICS }, (_, i) => `t${i}`);
  bench.metadata = metadataOf(Object.fromEntries(names.map((name) => [name, 1])));
  const members = Array.from({ length: MEMBERS }, (): Member => ({ epoch: 0, owned: [] }));
  members.forEach((member, i) =>
    beat(bench, `m${i}`, member, { subscribedTopicNames: [], subscribedTopicRegex: 't.*' }),
  );
  bench.advance(1000);
  const lookups = countLookups(bench.metadata);
  for (let round = 0; round < 5; round++) {
    members.forEach((member, i) => beat(bench, `m${i}`, member));
    bench.advance(1000);
  }
  assert.equal(groupOf(bench).state, 'Stable');
  assert.equal(
    members.reduce((sum, { owned }) => sum + owned.length, 0),
    TOPICS,
  );
  // The assignment and the group hash scan all topics a few times; heartbeats never do.
  assert.ok(lookups() < 10 * TOPICS, `${lookups()} topics were looked up by ${5 * MEMBERS} heartbeats`);
});

test('the cached group hash stays correct as subscriptions change', () => {
  const random = new Random(3);
  const bench = new GroupBench();
  bench.metadata = metadataOf({ a: 1, b: 2, c: 3, d: 4 });
  const members = Array.from({ length: 4 }, (): Member => ({ epoch: 0, owned: [] }));
  const seen = new Set<bigint>();
  for (let step = 0; step < 400; step++) {
    const at = random.below(members.length);
    const subscribedTopicNames = ['a', 'b', 'c', 'd', 'nowhere'].filter(() => random.chance(0.4));
    const subscribedTopicRegex = random.chance(0.3) ? '[ab]' : '';
    beat(bench, `m${at}`, members[at] as Member, { subscribedTopicNames, subscribedTopicRegex });
    if (random.chance(0.1)) bench.metadata = metadataOf({ a: 1 + random.below(3), b: 2, c: 3 });
    bench.advance(random.below(20_000));
    const { data } = groupOf(bench);
    const hash = subscriptionHash(bench.metadata, data.subscribedTopics.keys());
    assert.equal(groupHash(bench.metadata, data), hash, `step ${step}`);
    seen.add(hash);
  }
  assert.ok(seen.size > 10);
});
