import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../../base/errors.ts';
import { metadataOf } from '../../testing/metadata-fixtures.ts';
import { GroupHarness, TEST_CONFIG } from '../../testing/group-harness.ts';
import { ConsumerGroup } from '../consumer-group.ts';
import { LEAVE_GROUP_EPOCH, LEAVE_GROUP_STATIC_EPOCH } from '../../modern/member-epochs.ts';
import type { TopicPartitions } from '../../modern/partitions.ts';

const PARTITIONS = 12;
/** With one work unit per step, an assignment takes a few dozen steps. */
const STEPS = 60;

/** Members whose heartbeats the test drives explicitly. A rejected member resets to epoch 0. */
class Members {
  readonly harness: GroupHarness;
  readonly #members = new Map<
    string,
    { epoch: number; owned: TopicPartitions[]; instanceId: string | null }
  >();

  constructor() {
    this.harness = new GroupHarness({ consumer: { ...TEST_CONFIG.consumer, assignmentStepSize: 1 } });
    this.harness.metadata = metadataOf({ t: PARTITIONS });
  }

  heartbeat(memberId: string, options: { instanceId?: string; memberEpoch?: number } = {}): void {
    let member = this.#members.get(memberId);
    if (member === undefined) {
      member = { epoch: 0, owned: [], instanceId: options.instanceId ?? null };
      this.#members.set(memberId, member);
    }
    const state = member;
    const memberEpoch = options.memberEpoch ?? state.epoch;
    const isJoining = memberEpoch === 0;
    const request = {
      groupId: 'g',
      memberId,
      memberEpoch,
      instanceId: state.instanceId,
      rackId: null,
      rebalanceTimeoutMs: isJoining ? 60_000 : -1,
      subscribedTopicNames: isJoining ? ['t'] : null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: isJoining
        ? []
        : state.owned.map((topic) => ({ ...topic, partitions: [...topic.partitions] })),
    };
    const clientInfo = {
      clientId: 'c',
      clientHost: 'h',
      filterAuthorizedTopics: (topics: readonly string[]) => topics,
    };
    this.harness.write(
      (shard) => shard.consumerHeartbeat(clientInfo, request),
      (errorCode, response) => {
        if (memberEpoch < 0) this.#members.delete(memberId);
        else if (errorCode !== ErrorCode.NONE || response === null)
          Object.assign(state, { epoch: 0, owned: [] });
        else {
          state.epoch = response.memberEpoch;
          if (response.assignment) state.owned = [...response.assignment.topicPartitions];
        }
      },
    );
  }

  /**
   * Sends heartbeats until the group is stable and balanced. The harness checks the invariants after every
   * tick.
   */
  settle(): void {
    for (let round = 0; round < 40; round++) {
      for (const memberId of this.#members.keys()) this.heartbeat(memberId);
      this.runTicks(STEPS);
      const group = this.harness.shard.coordinator.state.groups.get('g');
      if (!(group instanceof ConsumerGroup) || group.state !== 'Stable') continue;
      if (group.members.size !== this.#members.size) continue;
      const loads = [...group.members.values()].map(({ assigned }) =>
        [...assigned.values()].reduce((sum, partitions) => sum + partitions.length, 0),
      );
      assert.deepEqual(new Set(loads), new Set([PARTITIONS / loads.length]), `loads ${loads.join()}`);
      return;
    }
    assert.fail('the group did not stabilize');
  }

  runTicks(count: number): void {
    for (let i = 0; i < count; i++) this.harness.advance(1);
  }
}

/**
 * Creates two members with six partitions each, and a third that has just joined and triggered an assignment.
 */
function groupWithJoiningMember(): Members {
  const members = new Members();
  members.heartbeat('a', { instanceId: 'i' });
  members.settle();
  members.heartbeat('b');
  members.settle();
  members.heartbeat('c');
  return members;
}

test('a static member can be replaced at any step of an assignment', () => {
  for (let step = 0; step < STEPS; step++) {
    const members = groupWithJoiningMember();
    members.runTicks(step);
    members.heartbeat('a', { memberEpoch: LEAVE_GROUP_STATIC_EPOCH });
    members.heartbeat('a2', { instanceId: 'i' });
    members.runTicks(STEPS);
    members.settle();
  }
});

test('the group recovers from a write failure at any step of an assignment', () => {
  for (let step = 0; step < STEPS; step++) {
    const members = groupWithJoiningMember();
    members.runTicks(step);
    members.harness.appendMode = 'fail';
    members.runTicks(1);
    members.harness.appendMode = 'commit';
    members.runTicks(STEPS);
    members.settle();
  }
});

test('no assignment is written for a group state that was rolled back', () => {
  for (let step = 0; step < STEPS; step++) {
    const members = groupWithJoiningMember();
    members.settle();
    // The join of d is rolled back, and then e joins with the same group epoch.
    members.harness.appendMode = 'hold';
    members.heartbeat('d');
    members.runTicks(step);
    members.harness.appendMode = 'fail';
    members.harness.settle();
    members.harness.appendMode = 'commit';
    members.heartbeat('e');
    members.runTicks(STEPS);
    members.heartbeat('d', { memberEpoch: LEAVE_GROUP_EPOCH });
    members.settle();
  }
});

test("a recreated group does not inherit the deleted group's in-progress assignment", () => {
  for (let step = 0; step < STEPS; step++) {
    const members = new Members();
    members.heartbeat('a');
    members.settle();
    members.heartbeat('b');
    members.runTicks(step);
    for (const memberId of ['a', 'b']) members.heartbeat(memberId, { memberEpoch: LEAVE_GROUP_EPOCH });
    members.harness.write(
      (shard) => shard.delete(['g']),
      (errorCode, progress) =>
        assert.deepEqual([errorCode, progress?.results[0]?.errorCode], [ErrorCode.NONE, ErrorCode.NONE]),
    );
    members.heartbeat('c');
    const group = members.harness.shard.coordinator.state.groups.get('g');
    assert.ok(group instanceof ConsumerGroup);
    assert.equal(group.assignmentEpoch, 1, 'the first member must be assigned immediately');
    members.heartbeat('d');
    members.settle();
  }
});
