/**
 * Benchmarks an in-process coordinator shard: rebalancing a large consumer group, many groups, and a million
 * offsets.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { metadataOf } from '../../src/coordinator/group/consumer-metadata.test.ts';
import { ConsumerGroup } from '../../src/coordinator/group/consumer/consumer-group.ts';
import type { ConsumerHeartbeatAnswer } from '../../src/coordinator/group/consumer/consumer-heartbeat.ts';
import { GroupBench } from '../../src/coordinator/group/group-harness.test.ts';
import { GROUP_RECORD_TYPES, offsetCommitRecord } from '../../src/coordinator/group/group-records.ts';
import { encodeCoordinatorRecord } from '../../src/coordinator/runtime/coordinator-record.ts';
import type { Row } from '../harness.ts';

const MEMBERS = 1_000;
const TOPICS = 50;
const PARTITIONS_A_TOPIC = 100;
const GROUPS = 10_000;
const OFFSET_GROUPS = 1_000;
const OFFSETS_A_GROUP = 1_000;
/** Target maximum duration of an event loop iteration. */
const TURN_BOUND_MS = 5;
/** Runs are identical, so taking the minimum time of each iteration filters out GC and machine noise. */
const RUNS = 5;
/** Event loop iterations simulated after each request, 1 ms apart, so that background work makes progress. */
const TURNS_A_REQUEST = 2;

type Held = NonNullable<NonNullable<ConsumerHeartbeatAnswer['assignment']>['topicPartitions']>;

/**
 * Reports the rebalance cost of a large group, the memory used by groups and offsets, and offset load time.
 */
export function groupsRows(): Promise<Row[]> {
  return Promise.resolve([...largeGroupRows(), manyGroupsRow(), ...offsetRows()]);
}

/** The client-side state of a group member. */
interface Member {
  readonly memberId: string;
  epoch: number;
  held: Held;
}

/** A simulated consumer group whose members heartbeat in round-robin order, in virtual time. */
class LargeGroup {
  readonly bench = new GroupBench();
  readonly members: Member[] = [];
  /** Duration of each simulated event loop iteration. */
  readonly turnsMs: number[] = [];
  readonly names = Array.from({ length: TOPICS }, (_, i) => `topic-${i}`);

  constructor() {
    this.bench.metadata = metadataOf(
      Object.fromEntries(this.names.map((name) => [name, PARTITIONS_A_TOPIC])),
    );
  }

  get isStable(): boolean {
    const group = this.bench.shard.coordinator.state.groups.get('g');
    return group instanceof ConsumerGroup && group.state === 'Stable';
  }

  join(): void {
    const member: Member = {
      memberId: `member-${String(this.members.length).padStart(6, '0')}`,
      epoch: 0,
      held: [],
    };
    this.members.push(member);
    this.beat(member);
  }

  leave(): void {
    const member = this.members.pop();
    if (member === undefined) return;
    member.epoch = -1;
    this.beat(member);
  }

  beat(member: Member): void {
    const { bench } = this;
    const isJoining = member.epoch === 0;
    const request = {
      groupId: 'g',
      memberId: member.memberId,
      memberEpoch: member.epoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: isJoining ? 300_000 : -1,
      subscribedTopicNames: isJoining ? [...this.names] : null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: isJoining
        ? []
        : member.held.map((each) => ({ ...each, partitions: [...each.partitions] })),
    };
    const caller = {
      clientId: 'bench',
      clientHost: '127.0.0.1',
      mayDescribe: (topics: readonly string[]) => topics,
    };
    this.#turn(() =>
      bench.shard.write(
        (shard) => shard.consumerHeartbeat(caller, request),
        bench.now,
        (errorCode, answer) => {
          if (errorCode !== 0 || answer === null) throw new Error(`error ${errorCode}`);
          member.epoch = answer.memberEpoch;
          if (answer.assignment !== null && answer.assignment !== undefined)
            member.held = answer.assignment.topicPartitions;
        },
      ),
    );
    for (let i = 0; i < TURNS_A_REQUEST; i++) {
      bench.nowMs++;
      this.#turn(() => bench.shard.tick(bench.now));
    }
  }

  /** Times one event loop iteration, including the commit of the records that it wrote. */
  #turn(work: () => void): void {
    const startMs = performance.now();
    work();
    settle(this.bench);
    this.turnsMs.push(performance.now() - startMs);
  }

  /** Sends rounds of heartbeats until the group is stable, and returns the number of rounds. */
  untilStable(): number {
    for (let round = 0; round < 100; round++) {
      if (this.isStable) return round;
      for (const member of this.members) this.beat(member);
    }
    throw new Error('the group did not become stable');
  }

  /** Returns the iteration durations recorded since the previous call. */
  takeTurns(): number[] {
    return this.turnsMs.splice(0);
  }
}

/** Runs the large group scenario once and returns its timings and heartbeat round counts. */
function largeGroupRun() {
  const group = new LargeGroup();
  const used = cpuMs();
  while (group.members.length < MEMBERS) group.join();
  const joinedMs = cpuMs() - used;
  const rounds = group.untilStable();
  const stableMs = cpuMs() - used;
  const joinTurns = group.takeTurns();
  group.leave();
  const leavingRounds = group.untilStable();
  const leaveTurns = group.takeTurns();
  const idleMs = cpuMs();
  for (let round = 0; round < 10; round++) for (const member of group.members) group.beat(member);
  const idleUs = ((cpuMs() - idleMs) / (10 * group.members.length)) * 1_000;
  return { joinedMs, rounds, stableMs, joinTurns, leavingRounds, leaveTurns, idleUs };
}

/** Takes the minimum of each iteration across runs and returns the largest of these. */
function longestMs(runs: readonly (readonly number[])[]): number {
  const [first = [], ...others] = runs;
  return Math.max(...first.map((ms, i) => Math.min(ms, ...others.map((run) => run[i] ?? ms))));
}

function largeGroupRows(): Row[] {
  const runs = Array.from({ length: RUNS }, largeGroupRun);
  const least = (of: (run: ReturnType<typeof largeGroupRun>) => number): number => Math.min(...runs.map(of));
  const what = `${MEMBERS.toLocaleString('en')} members, ${(TOPICS * PARTITIONS_A_TOPIC).toLocaleString('en')} partitions`;
  return [
    row(`${what}: all join`, `${(least((run) => run.joinedMs) / 1_000).toFixed(1)} s CPU`),
    row(
      `${what}: to a stable assignment`,
      `${least((run) => run.rounds)} rounds of heartbeats`,
      `${(least((run) => run.stableMs) / 1_000).toFixed(1)} s CPU from the first join`,
    ),
    turnRow(`${what}: longest turn`, longestMs(runs.map((run) => run.joinTurns))),
    row(`${what}: one leaves`, `${least((run) => run.leavingRounds)} rounds of heartbeats`),
    turnRow(`${what}: longest turn of that`, longestMs(runs.map((run) => run.leaveTurns))),
    row(`${what}: a heartbeat without news`, `${least((run) => run.idleUs).toFixed(1)} µs CPU`),
  ];
}

function manyGroupsRow(): Row {
  const bench = new GroupBench();
  bench.metadata = metadataOf({ t: 3 });
  const before = heapBytes();
  for (let i = 0; i < GROUPS; i++) {
    const request = {
      groupId: `group-${i}`,
      memberId: `member-${i}`,
      memberEpoch: 0,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: 300_000,
      subscribedTopicNames: ['t'],
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: [],
    };
    const caller = {
      clientId: 'bench',
      clientHost: '127.0.0.1',
      mayDescribe: (topics: readonly string[]) => topics,
    };
    bench.shard.write(
      (shard) => shard.consumerHeartbeat(caller, request),
      bench.now,
      () => {},
    );
    if (i % 100 === 99) settle(bench);
  }
  settle(bench);
  const each = (heapBytes() - before) / GROUPS;
  return row(
    `${GROUPS.toLocaleString('en')} consumer groups of one member`,
    `${(each / 1_024).toFixed(1)} KiB per group`,
  );
}

/** Commits all pending batches and discards their contents. */
function settle({ shard, nowMs, now }: GroupBench): void {
  for (;;) {
    const batch = shard.takeBatch(nowMs);
    if (batch === null) return;
    shard.appended(batch.baseOffset);
    shard.committed(batch.endOffset, now);
  }
}

function offsetRows(): Row[] {
  const bench = new GroupBench();
  const shard = bench.newLoadingShard();
  const count = OFFSET_GROUPS * OFFSETS_A_GROUP;
  const before = heapBytes();
  let loadMs = 0;
  for (let group = 0; group < OFFSET_GROUPS; group++) {
    const encoded = Array.from({ length: OFFSETS_A_GROUP }, (_, partition) =>
      encodeCoordinatorRecord(
        offsetCommitRecord(
          {
            groupId: `group-${group}`,
            topic: `topic-${partition % 10}`,
            partition: Math.floor(partition / 10),
          },
          {
            recordOffset: -1,
            committedOffset: partition,
            leaderEpoch: 1,
            metadata: '',
            commitTimestampMs: 1_700_000_000_000 + partition,
            expireTimestampMs: -1,
            topicId: 'AAAAAAAAAAAAAAAAAAAAAA',
          },
        ),
      ),
    );
    const used = cpuMs();
    encoded.forEach(({ key, value }, i) => {
      const record = GROUP_RECORD_TYPES.decode(key, value);
      if (record !== null) shard.replay(record, group * OFFSETS_A_GROUP + i, -1);
    });
    loadMs += cpuMs() - used;
  }
  shard.loaded(count, count, bench.now);
  const bytes = heapBytes() - before;
  const what = `${count.toLocaleString('en')} committed offsets`;
  return [
    row(
      `${what}: read into a shard`,
      `${(loadMs / 1_000).toFixed(2)} s CPU`,
      `${((loadMs * 1_000) / count).toFixed(2)} µs each`,
    ),
    row(`${what}: memory`, `${(bytes / count).toFixed(0)} bytes per offset`),
  ];
}

/** Returns the CPU time used by this process. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1_000;
}

/** Returns the heap usage after a forced GC. */
function heapBytes(): number {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  collect();
  return process.memoryUsage().heapUsed;
}

function turnRow(what: string, ms: number): Row {
  const within = ms <= TURN_BOUND_MS ? 'within' : 'above';
  return { what, measured: `${ms.toFixed(1)} ms`, beside: `at most ${TURN_BOUND_MS} ms`, ratio: within };
}

function row(what: string, measured: string, beside = ''): Row {
  return { what, measured, beside, ratio: '' };
}
