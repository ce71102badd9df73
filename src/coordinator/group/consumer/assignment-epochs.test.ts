import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { codecOf } from '../../../protocol/codec.ts';
import { ConsumerProtocolSubscription } from '../../../protocol/messages/consumer-protocol-subscription.ts';
import { brokerConfigWith, GroupHarness, TEST_CONFIG } from '../testing/group-harness.ts';
import { metadataOf, topicIdOf } from '../testing/metadata-fixtures.ts';

const CLIENT = {
  clientId: 'c',
  clientHost: 'h',
  filterAuthorizedTopics: (topics: readonly string[]) => topics,
};

/** Group `g` of static members, which subscribe to the two partitions of `t`. */
class Group {
  readonly harness: GroupHarness;
  readonly members = new Map<string, { epoch: number; owned: readonly number[] }>();

  constructor(assignmentIntervalMs = 0) {
    const broker = brokerConfigWith({ 'group.consumer.assignment.interval.ms': assignmentIntervalMs });
    this.harness = new GroupHarness({
      broker,
      consumer: { ...TEST_CONFIG.consumer, downgradeEnabled: false },
    });
    this.harness.metadata = metadataOf({ t: 2, other: 1 });
  }

  /** The instance id is the first letter of the member id. Returns the member's partitions. */
  heartbeat(memberId: string, leaveEpoch?: number): readonly number[] {
    const member = this.members.get(memberId) ?? { epoch: 0, owned: [] };
    const request = {
      groupId: 'g',
      memberId,
      memberEpoch: leaveEpoch ?? member.epoch,
      instanceId: memberId.charAt(0),
      rackId: null,
      rebalanceTimeoutMs: 60_000,
      subscribedTopicNames: ['t'],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: member.epoch === 0 ? [] : [{ topicId: topicIdOf('t'), partitions: [...member.owned] }],
    };
    this.harness.write(
      (shard) => shard.consumerHeartbeat(CLIENT, request),
      (errorCode, response) => {
        assert.equal(errorCode, ErrorCode.NONE);
        member.epoch = response?.memberEpoch ?? 0;
        member.owned =
          response?.assignment?.topicPartitions.flatMap(({ partitions }) => partitions) ?? member.owned;
      },
    );
    this.members.set(memberId, member);
    return member.owned;
  }

  /** Sends the JoinGroup and SyncGroup of the classic member `z`. Returns its generation and the error. */
  joinClassic(): { generationId: number; errorCode: number } {
    const subscription = codecOf(ConsumerProtocolSubscription, 0).encode({ topics: ['t'], userData: null });
    const protocols = [{ name: 'range', metadata: Buffer.concat([Buffer.alloc(2), subscription]) }];
    const member = { groupId: 'g', memberId: 'z', groupInstanceId: null, protocolType: 'consumer' };
    const join = { ...member, sessionTimeoutMs: 45_000, rebalanceTimeoutMs: 60_000, protocols, reason: null };
    const result = { generationId: -1, errorCode: -1 };
    this.harness.write(
      (shard) =>
        shard.join(
          { ...CLIENT, apiVersion: 9 },
          join,
          ({ generationId }) => (result.generationId = generationId ?? -1),
        ),
      () => {},
    );
    const sync = { ...member, generationId: result.generationId, protocolName: 'range', assignments: [] };
    this.harness.write(
      (shard) => shard.sync(sync, ({ errorCode }) => (result.errorCode = errorCode)),
      () => {},
    );
    return result;
  }

  heartbeatClassic(generationId: number): number {
    let result: number = ErrorCode.REQUEST_TIMED_OUT;
    this.harness.write(
      (shard) => shard.heartbeat({ groupId: 'g', memberId: 'z', groupInstanceId: null, generationId }),
      (errorCode, response) => (result = response?.errorCode ?? errorCode),
    );
    return result;
  }

  commit(memberId: string, epoch: number, indexes: readonly number[], name = 't'): boolean {
    const offset = { committedOffset: 1, committedLeaderEpoch: -1, committedMetadata: '' };
    const topics = [
      {
        name,
        topicId: ZERO_UUID,
        partitions: indexes.map((partitionIndex) => ({ partitionIndex, ...offset })),
      },
    ];
    const request = {
      groupId: 'g',
      memberId,
      generationIdOrMemberEpoch: epoch,
      groupInstanceId: null,
      retentionTimeMs: -1,
      topics,
    };
    let result: ErrorCode = ErrorCode.REQUEST_TIMED_OUT;
    this.harness.write(
      (shard) => shard.commitOffsets(request, 9),
      (errorCode) => (result = errorCode),
    );
    assert.ok(new Set<ErrorCode>([ErrorCode.NONE, ErrorCode.STALE_MEMBER_EPOCH]).has(result));
    return (result as ErrorCode) === ErrorCode.NONE;
  }
}

test('a commit with an older epoch is accepted only for partitions that the member has owned since', () => {
  const group = new Group();
  for (const memberId of ['a', 'b', 'a', 'a']) group.heartbeat(memberId);
  const [kept, moved] = [group.heartbeat('a'), group.heartbeat('b')];
  assert.ok(group.commit('a', 1, kept));
  assert.ok(!group.commit('a', 1, [...kept, ...moved]));
  assert.ok(!group.commit('a', 1, [0], 'other'));
  assert.ok(!group.commit('b', 1, moved));
  group.heartbeat('b', -1);
  assert.deepEqual(group.heartbeat('a'), [0, 1]);
  group.harness.restart();
  const accepted = (partitions: readonly number[]): number[] =>
    [0, 1, 2, 3, 4].filter((epoch) => group.commit('a', epoch, partitions));
  assert.deepEqual([accepted(kept), accepted(moved)], [[1, 2, 3], [3]]);
});

test('a partition that is revoked and immediately returned counts as newly assigned', () => {
  const group = new Group();
  for (const memberId of ['a', 'b']) group.heartbeat(memberId);
  const kept = group.heartbeat('a');
  group.heartbeat('b', -1);
  assert.deepEqual(group.heartbeat('a'), [0, 1]);
  assert.ok(group.commit('a', 1, kept));
  assert.ok(!group.commit('a', 1, [0, 1]));
});

test('the successor of a static member owns its partitions from epoch 0', () => {
  const group = new Group();
  group.heartbeat('a1');
  group.heartbeat('a1', -2);
  assert.deepEqual(group.heartbeat('a2'), [0, 1]);
  assert.ok(group.commit('a2', 0, [0, 1]));
});

test('assignments are an interval apart, except for the first one of an empty group', () => {
  const group = new Group(1_000);
  assert.equal(group.heartbeat('a').length, 2);
  assert.deepEqual(group.heartbeat('b'), []);
  group.harness.advance(999);
  group.harness.restart();
  assert.equal(group.heartbeat('a').length, 2);
  group.harness.advance(1);
  assert.equal(group.heartbeat('a').length, 1);
  for (const memberId of ['a', 'b']) group.heartbeat(memberId, -1);
  assert.equal(group.heartbeat('c').length, 2);
});

test('an assignment timestamp far in the future does not block assignments', () => {
  const group = new Group(1_000);
  group.heartbeat('a');
  group.harness.wallOffsetMs -= 60_000;
  group.heartbeat('b');
  assert.equal(group.heartbeat('a').length, 1);
});

test('a classic member is told to rejoin only once the assignment interval has passed', () => {
  const group = new Group(1_000);
  group.heartbeat('a');
  assert.deepEqual(group.joinClassic(), { generationId: 1, errorCode: ErrorCode.NONE });
  assert.equal(group.heartbeatClassic(1), ErrorCode.NONE);
  group.harness.advance(1_000);
  assert.equal(group.heartbeatClassic(1), ErrorCode.NONE);
  group.heartbeat('a');
  assert.equal(group.heartbeatClassic(1), ErrorCode.REBALANCE_IN_PROGRESS);
  assert.deepEqual(group.joinClassic(), { generationId: 2, errorCode: ErrorCode.NONE });
  // No other member heartbeats any more, so a JoinGroup has to start the assignment.
  group.heartbeat('a', -1);
  group.joinClassic();
  assert.equal(group.heartbeatClassic(2), ErrorCode.NONE);
  group.harness.advance(1_000);
  assert.equal(group.heartbeatClassic(2), ErrorCode.REBALANCE_IN_PROGRESS);
  assert.deepEqual(group.joinClassic(), { generationId: 3, errorCode: ErrorCode.NONE });
});

test('the first assignment of 100,000 partitions fits in one batch', () => {
  const group = new Group();
  group.harness.metadata = metadataOf({ t: 100_000 });
  assert.equal(group.heartbeat('a').length, 100_000);
});
