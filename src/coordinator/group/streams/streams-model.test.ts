// Runs random histories of members, lost responses, failed writes and reloads. Checks that tasks stay
// exclusive, that the group converges, and that the log replays correctly before and after compaction.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../../base/errors.ts';
import { Random } from '../../../base/random.ts';
import { type CoordinatorRecord, encodeCoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { groupMetadataTombstone } from '../group-records.ts';
import { metadataOf } from '../testing/metadata-fixtures.ts';
import { StreamsGroup } from './streams-group.ts';
import {
  STREAMS_GROUP_CURRENT_ASSIGNMENT,
  STREAMS_GROUP_MEMBER,
  STREAMS_GROUP_METADATA,
  STREAMS_GROUP_TARGET_ASSIGNMENT,
  STREAMS_GROUP_TARGET_EPOCH,
} from './streams-records.ts';
import { TASK_ROLES } from './tasks.ts';
import type { StreamThread } from './testing/streams-fixtures.ts';
import { StreamsHarness, thread, TOPICS } from './testing/streams-harness.ts';

const SEEDS = 30;
const STEPS = 150;
const SESSION_TIMEOUT_MS = 45_000;

class History {
  readonly harness: StreamsHarness;
  readonly #random: Random;
  readonly #threads: StreamThread[];
  #startCount = 0;

  constructor(seed: number) {
    const random = new Random(seed);
    this.#random = random;
    const settings = {
      'group.streams.num.standby.replicas': random.below(3),
      'group.streams.initial.rebalance.delay.ms': random.pick([0, 500]),
      'group.streams.assignment.interval.ms': random.pick([0, 300]),
    };
    this.harness = new StreamsHarness(settings, random.pick([3, 2_000]));
    this.#threads = Array.from({ length: 5 }, (_, slot) => this.#start(slot));
  }

  /** Slots 0 and 1 are static members. Some threads share a process. */
  #start(slot: number): StreamThread {
    const instanceId = slot < 2 ? `instance ${slot}` : null;
    return thread(`m${this.#startCount++}`, { instanceId, processId: `p${slot % 3}` });
  }

  step(): void {
    const { harness } = this;
    const random = this.#random;
    const slot = random.below(this.#threads.length);
    const member = this.#threads[slot] as StreamThread;
    harness.appendMode = random.chance(0.08) ? 'fail' : 'commit';
    const roll = random.below(100);
    if (roll < 66) this.#heartbeat(member, random.chance(0.15));
    else if (roll < 76) {
      harness.send(member, { memberEpoch: slot < 2 ? random.pick([-1, -2]) : -1 });
      member.reset();
      if (random.chance(0.6)) this.#threads[slot] = this.#start(slot);
    } else if (roll < 88) harness.advance(random.pick([2, 20, 400, 20_000]));
    else if (roll < 92) harness.commitOffset(member.memberId, member.memberEpoch, 'input', 0);
    else if (roll < 95) harness.restart({ graceful: random.chance(0.5) });
    else if (roll < 98) harness.metadata = metadataOf(random.chance(0.7) ? TOPICS : { input: 4 });
    else this.#deleteGroup();
    this.#checkExclusiveTasks();
  }

  #heartbeat(member: StreamThread, isResponseLost: boolean): void {
    const result = this.harness.send(member);
    if (isResponseLost || result === this.harness.appendError) return;
    if (typeof result === 'object') member.accept(result);
    else member.reset();
  }

  #deleteGroup(): void {
    this.harness.advance(2 * SESSION_TIMEOUT_MS);
    this.harness.write(
      (shard) => shard.delete(['g']),
      () => {},
    );
    for (const slot of this.#threads.keys()) this.#threads[slot] = this.#start(slot);
  }

  /** Compares what the clients believe. A member that was removed is fenced by its commits instead. */
  #checkExclusiveTasks(): void {
    const group = this.harness.shard.coordinator.state.groups.get('g');
    if (!(group instanceof StreamsGroup)) return;
    const claims = this.#threads
      .filter(({ memberId }) => group.members.has(memberId))
      .flatMap(({ owned, identity }) => [
        ...owned.active,
        ...TASK_ROLES.flatMap((role) => [...owned[role]].map((task) => `${task} in ${identity.processId}`)),
      ]);
    assert.deepEqual(claims.toSorted(), [...new Set(claims)].sort());
  }

  converge(): void {
    const { harness } = this;
    harness.appendMode = 'commit';
    harness.metadata = metadataOf(TOPICS);
    for (let round = 0; round < 20; round++) {
      for (const member of this.#threads) this.#heartbeat(member, false);
      harness.advance(SESSION_TIMEOUT_MS / 5);
    }
    assert.equal(harness.group.stateName, 'Stable');
    assert.equal(new Set(this.#threads.flatMap(({ owned }) => [...owned.active])).size, 8);
    for (const { memberId, owned } of this.#threads)
      assert.deepEqual(owned, harness.group.data.targetAssignment.get(memberId));
    assert.equal(harness.commitOffset('', 0, 'input', 0), ErrorCode.UNKNOWN_MEMBER_ID);
  }
}

/** Asserts the conditions under which Kafka's replay accepts a tombstone. */
function checkKafkaOrder(records: readonly CoordinatorRecord[]): void {
  const live = new Map<unknown, Set<string | undefined>>();
  const keysOf = (type: unknown): Set<string | undefined> =>
    live.get(type) ?? (live.set(type, new Set()).get(type) as Set<string>);
  for (const [i, { type, key, value }] of records.entries()) {
    const previous = records[i - 1];
    const { memberId } = key as { memberId?: string };
    if (value !== null) keysOf(type).add(memberId);
    else keysOf(type).delete(memberId);
    if (value === null && type === STREAMS_GROUP_MEMBER) {
      assert.equal(previous?.type, STREAMS_GROUP_TARGET_ASSIGNMENT);
      assert.ok(!keysOf(STREAMS_GROUP_CURRENT_ASSIGNMENT).has(memberId));
    } else if (value === null && type === STREAMS_GROUP_TARGET_EPOCH)
      assert.equal(keysOf(STREAMS_GROUP_TARGET_ASSIGNMENT).size, 0);
    else if (value === null && type === STREAMS_GROUP_METADATA) {
      assert.deepEqual([previous?.type, previous?.value], [STREAMS_GROUP_TARGET_EPOCH, null]);
      assert.equal(keysOf(STREAMS_GROUP_MEMBER).size, 0);
    }
  }
}

/**
 * Drops superseded records at random, as a reader sees them while the cleaner runs, and tombstones that have
 * nothing left to delete. Inserts the classic tombstones of brokers that skip streams records.
 */
function compact(records: readonly CoordinatorRecord[], random: Random): CoordinatorRecord[] {
  const keys = records.map((record) => encodeCoordinatorRecord(record).key.toString('latin1'));
  const dropRate = random.pick([0.3, 0.8, 1]);
  const seen = new Set<string>();
  return records.flatMap((record, i) => {
    const key = keys[i] as string;
    const isRemovable = keys.lastIndexOf(key) > i || (record.value === null && !seen.has(key));
    if (isRemovable && random.chance(dropRate)) return [];
    seen.add(key);
    return random.chance(0.03) ? [record, groupMetadataTombstone('g')] : [record];
  });
}

function replay(harness: StreamsHarness, records: readonly CoordinatorRecord[]): unknown {
  const shard = harness.createLoadingShard();
  records.forEach((record, offset) => shard.replay(record, offset, -1));
  shard.coordinator.streams.checkInvariants();
  return snapshotOf(shard.coordinator.state.groups.get('g'));
}

function snapshotOf(group: unknown): unknown {
  if (!(group instanceof StreamsGroup)) return null;
  const { members, staticMembers, targetAssignment, taskOwners, ...rest } = group.data;
  const owners = [...taskOwners].map(([task, list]) => [task, new Set(list)] as const);
  return [rest, new Map(members), new Map(staticMembers), new Map(targetAssignment), new Map(owners)];
}

test('random histories keep tasks exclusive, converge, and replay to the same state after any compaction', () => {
  for (let seed = 1; seed <= SEEDS; seed++) {
    const history = new History(seed);
    const { harness } = history;
    const random = new Random(seed, 1);
    try {
      for (let step = 1; step <= STEPS; step++) {
        history.step();
        if (step % 30 !== 0) continue;
        const expected = snapshotOf(harness.shard.coordinator.state.groups.get('g'));
        assert.deepEqual(replay(harness, compact(harness.records, random)), expected);
      }
      history.converge();
      checkKafkaOrder(harness.records);
    } catch (cause) {
      throw new Error(`seed ${seed} failed`, { cause });
    }
  }
});
