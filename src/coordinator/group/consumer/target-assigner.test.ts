import assert from 'node:assert/strict';
import { test } from 'node:test';
import { metadataOf } from '../consumer-metadata.test.ts';
import { GroupBench, TEST_CONFIG } from '../group-harness.test.ts';
import { ConsumerGroup } from './consumer-group.ts';
import type { TopicPartitions } from './partitions.ts';

const PARTITIONS = 12;
/** With one work unit per step, an assignment takes a few dozen steps. */
const STEPS = 60;

/** Members whose heartbeats the test drives explicitly. A rejected member resets to epoch 0. */
class Members {
  readonly bench: GroupBench;
  readonly #members = new Map<
    string,
    { epoch: number; owned: TopicPartitions[]; instanceId: string | null }
  >();

  constructor() {
    this.bench = new GroupBench({ consumer: { ...TEST_CONFIG.consumer, assignmentWork: 1 } });
    this.bench.metadata = metadataOf({ t: PARTITIONS });
  }

  beat(memberId: string, said: { instanceId?: string; memberEpoch?: number } = {}): void {
    let member = this.#members.get(memberId);
    if (member === undefined) {
      member = { epoch: 0, owned: [], instanceId: said.instanceId ?? null };
      this.#members.set(memberId, member);
    }
    const known = member;
    const memberEpoch = said.memberEpoch ?? known.epoch;
    const isJoining = memberEpoch === 0;
    const request = {
      groupId: 'g',
      memberId,
      memberEpoch,
      instanceId: known.instanceId,
      rackId: null,
      rebalanceTimeoutMs: isJoining ? 60_000 : -1,
      subscribedTopicNames: isJoining ? ['t'] : null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: isJoining
        ? []
        : known.owned.map((each) => ({ ...each, partitions: [...each.partitions] })),
    };
    const caller = { clientId: 'c', clientHost: 'h', mayDescribe: (topics: readonly string[]) => topics };
    this.bench.write(
      (shard) => shard.consumerHeartbeat(caller, request),
      (errorCode, answer) => {
        if (memberEpoch < 0) this.#members.delete(memberId);
        else if (errorCode !== 0 || answer === null) Object.assign(known, { epoch: 0, owned: [] });
        else {
          known.epoch = answer.memberEpoch;
          if (answer.assignment) known.owned = [...answer.assignment.topicPartitions];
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
      for (const memberId of this.#members.keys()) this.beat(memberId);
      this.turns(STEPS);
      const group = this.bench.shard.coordinator.state.groups.get('g');
      if (!(group instanceof ConsumerGroup) || group.state !== 'Stable') continue;
      if (group.members.size !== this.#members.size) continue;
      const loads = [...group.members.values()].map(({ assigned }) =>
        [...assigned.values()].reduce((sum, numbers) => sum + numbers.length, 0),
      );
      assert.deepEqual(new Set(loads), new Set([PARTITIONS / loads.length]), `loads ${loads.join()}`);
      return;
    }
    assert.fail('the group did not stabilize');
  }

  turns(count: number): void {
    for (let i = 0; i < count; i++) this.bench.advance(1);
  }
}

/**
 * Creates two members with six partitions each, and a third that has just joined and triggered an assignment.
 */
function withNewcomer(): Members {
  const members = new Members();
  members.beat('a', { instanceId: 'i' });
  members.settle();
  members.beat('b');
  members.settle();
  members.beat('c');
  return members;
}

test('a static member can be replaced at any step of an assignment', () => {
  for (let step = 0; step < STEPS; step++) {
    const members = withNewcomer();
    members.turns(step);
    members.beat('a', { memberEpoch: -2 });
    members.beat('a2', { instanceId: 'i' });
    members.turns(STEPS);
    members.settle();
  }
});

test('the group recovers from a write failure at any step of an assignment', () => {
  for (let step = 0; step < STEPS; step++) {
    const members = withNewcomer();
    members.turns(step);
    members.bench.appendMode = 'fail';
    members.turns(1);
    members.bench.appendMode = 'commit';
    members.turns(STEPS);
    members.settle();
  }
});

test('no assignment is written for a group state that was rolled back', () => {
  for (let step = 0; step < STEPS; step++) {
    const members = withNewcomer();
    members.settle();
    // The join of d is rolled back, and then e joins with the same group epoch.
    members.bench.appendMode = 'hold';
    members.beat('d');
    members.turns(step);
    members.bench.appendMode = 'fail';
    members.bench.settle();
    members.bench.appendMode = 'commit';
    members.beat('e');
    members.turns(STEPS);
    members.beat('d', { memberEpoch: -1 });
    members.settle();
  }
});

test("a recreated group does not inherit the deleted group's in-progress assignment", () => {
  for (let step = 0; step < STEPS; step++) {
    const members = new Members();
    members.beat('a');
    members.settle();
    members.beat('b');
    members.turns(step);
    for (const memberId of ['a', 'b']) members.beat(memberId, { memberEpoch: -1 });
    members.bench.write(
      (shard) => shard.delete(['g']),
      (errorCode, progress) => assert.deepEqual([errorCode, progress?.results[0]?.errorCode], [0, 0]),
    );
    members.beat('c');
    const group = members.bench.shard.coordinator.state.groups.get('g');
    assert.ok(group instanceof ConsumerGroup);
    assert.equal(group.assignmentEpoch, 1, 'the first member must be assigned immediately');
    members.beat('d');
    members.settle();
  }
});
