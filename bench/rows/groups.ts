/**
 * Benchmarks an in-process coordinator shard: rebalancing a large consumer group, many groups, and a million
 * offsets.
 */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { metadataOf } from '../../src/coordinator/group/testing/metadata-fixtures.ts';
import { ConsumerGroup } from '../../src/coordinator/group/consumer/consumer-group.ts';
import type { ConsumerHeartbeatResponseData } from '../../src/coordinator/group/consumer/requests/consumer-heartbeat.ts';
import { GroupHarness } from '../../src/coordinator/group/testing/group-harness.ts';
import { GROUP_RECORD_TYPES, offsetCommitRecord } from '../../src/coordinator/group/group-records.ts';
import { encodeCoordinatorRecord } from '../../src/coordinator/runtime/coordinator-record.ts';
import type { Row } from '../harness.ts';

const MEMBERS = 1_000;
const TOPICS = 50;
const PARTITIONS_PER_TOPIC = 100;
const GROUPS = 10_000;
const OFFSET_GROUPS = 1_000;
const OFFSETS_PER_GROUP = 1_000;
/** Target maximum duration of an event loop iteration. */
const MAX_ITERATION_MS = 5;
/** Runs are identical, so taking the minimum time of each iteration filters out GC and machine noise. */
const RUNS = 5;
/** Event loop iterations simulated after each request, 1 ms apart, so that background work makes progress. */
const ITERATIONS_PER_REQUEST = 2;

type OwnedPartitions = NonNullable<
  NonNullable<ConsumerHeartbeatResponseData['assignment']>['topicPartitions']
>;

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
  owned: OwnedPartitions;
}

/** A simulated consumer group whose members heartbeat in round-robin order, in virtual time. */
class LargeGroup {
  readonly harness = new GroupHarness();
  readonly members: Member[] = [];
  /** Duration of each simulated event loop iteration. */
  readonly iterationsMs: number[] = [];
  readonly topicNames = Array.from({ length: TOPICS }, (_, i) => `topic-${i}`);

  constructor() {
    this.harness.metadata = metadataOf(
      Object.fromEntries(this.topicNames.map((name) => [name, PARTITIONS_PER_TOPIC])),
    );
  }

  get isStable(): boolean {
    const group = this.harness.shard.coordinator.state.groups.get('g');
    return group instanceof ConsumerGroup && group.state === 'Stable';
  }

  join(): void {
    const member: Member = {
      memberId: `member-${String(this.members.length).padStart(6, '0')}`,
      epoch: 0,
      owned: [],
    };
    this.members.push(member);
    this.heartbeat(member);
  }

  leave(): void {
    const member = this.members.pop();
    if (member === undefined) return;
    // A heartbeat with member epoch -1 leaves the group.
    member.epoch = -1;
    this.heartbeat(member);
  }

  heartbeat(member: Member): void {
    const { harness } = this;
    const isJoining = member.epoch === 0;
    const request = {
      groupId: 'g',
      memberId: member.memberId,
      memberEpoch: member.epoch,
      instanceId: null,
      rackId: null,
      rebalanceTimeoutMs: isJoining ? 300_000 : -1,
      subscribedTopicNames: isJoining ? [...this.topicNames] : null,
      subscribedTopicRegex: null,
      serverAssignor: null,
      topicPartitions: isJoining
        ? []
        : member.owned.map((topic) => ({ ...topic, partitions: [...topic.partitions] })),
    };
    const caller = {
      clientId: 'bench',
      clientHost: '127.0.0.1',
      filterAuthorizedTopics: (topics: readonly string[]) => topics,
    };
    this.#runIteration(() =>
      harness.shard.write(
        (shard) => shard.consumerHeartbeat(caller, request),
        harness.now,
        (errorCode, response) => {
          if (errorCode !== 0 || response === null) throw new Error(`error ${errorCode}`);
          member.epoch = response.memberEpoch;
          if (response.assignment !== null && response.assignment !== undefined)
            member.owned = response.assignment.topicPartitions;
        },
      ),
    );
    for (let i = 0; i < ITERATIONS_PER_REQUEST; i++) {
      harness.nowMs++;
      this.#runIteration(() => harness.shard.tick(harness.now));
    }
  }

  /** Times one event loop iteration, including the commit of the records that it wrote. */
  #runIteration(work: () => void): void {
    const startMs = performance.now();
    work();
    commitPending(this.harness);
    this.iterationsMs.push(performance.now() - startMs);
  }

  /** Sends heartbeat rounds until the group is stable, and returns the number of rounds. */
  heartbeatUntilStable(): number {
    for (let round = 0; round < 100; round++) {
      if (this.isStable) return round;
      for (const member of this.members) this.heartbeat(member);
    }
    throw new Error('the group did not become stable');
  }

  /** Returns the iteration durations recorded since the previous call. */
  takeIterations(): number[] {
    return this.iterationsMs.splice(0);
  }
}

/** Runs the large group scenario once and returns its timings and heartbeat round counts. */
function largeGroupRun() {
  const group = new LargeGroup();
  const startCpuMs = cpuMs();
  while (group.members.length < MEMBERS) group.join();
  const joinedMs = cpuMs() - startCpuMs;
  const rounds = group.heartbeatUntilStable();
  const stableMs = cpuMs() - startCpuMs;
  const joinIterations = group.takeIterations();
  group.leave();
  const leavingRounds = group.heartbeatUntilStable();
  const leaveIterations = group.takeIterations();
  const idleStartCpuMs = cpuMs();
  for (let round = 0; round < 10; round++) for (const member of group.members) group.heartbeat(member);
  const idleUs = ((cpuMs() - idleStartCpuMs) / (10 * group.members.length)) * 1_000;
  return { joinedMs, rounds, stableMs, joinIterations, leavingRounds, leaveIterations, idleUs };
}

/** Takes the minimum of each iteration across runs and returns the largest of these. */
function longestMs(runs: readonly (readonly number[])[]): number {
  const [first = [], ...others] = runs;
  return Math.max(...first.map((ms, i) => Math.min(ms, ...others.map((run) => run[i] ?? ms))));
}

function largeGroupRows(): Row[] {
  const runs = Array.from({ length: RUNS }, largeGroupRun);
  const minOf = (select: (run: ReturnType<typeof largeGroupRun>) => number): number =>
    Math.min(...runs.map(select));
  const label = `${MEMBERS.toLocaleString('en')} members, ${(TOPICS * PARTITIONS_PER_TOPIC).toLocaleString('en')} partitions`;
  return [
    row(`${label}: all members join`, `${(minOf((run) => run.joinedMs) / 1_000).toFixed(1)} s CPU`),
    row(
      `${label}: until the assignment is stable`,
      `${minOf((run) => run.rounds)} heartbeat rounds`,
      `${(minOf((run) => run.stableMs) / 1_000).toFixed(1)} s CPU from the first join`,
    ),
    iterationRow(`${label}: longest event loop iteration`, longestMs(runs.map((run) => run.joinIterations))),
    row(`${label}: one member leaves`, `${minOf((run) => run.leavingRounds)} heartbeat rounds`),
    iterationRow(
      `${label}: longest event loop iteration after the leave`,
      longestMs(runs.map((run) => run.leaveIterations)),
    ),
    row(`${label}: steady-state heartbeat`, `${minOf((run) => run.idleUs).toFixed(1)} µs CPU`),
  ];
}

function manyGroupsRow(): Row {
  const harness = new GroupHarness();
  harness.metadata = metadataOf({ t: 3 });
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
      filterAuthorizedTopics: (topics: readonly string[]) => topics,
    };
    harness.shard.write(
      (shard) => shard.consumerHeartbeat(caller, request),
      harness.now,
      () => {},
    );
    if (i % 100 === 99) commitPending(harness);
  }
  commitPending(harness);
  const bytesPerGroup = (heapBytes() - before) / GROUPS;
  return row(
    `${GROUPS.toLocaleString('en')} single-member consumer groups`,
    `${(bytesPerGroup / 1_024).toFixed(1)} KiB per group`,
  );
}

/** Commits all pending batches and discards their contents. */
function commitPending({ shard, nowMs, now }: GroupHarness): void {
  for (;;) {
    const batch = shard.takeBatch(nowMs);
    if (batch === null) return;
    shard.appended(batch.baseOffset);
    shard.committed(batch.endOffset, now);
  }
}

function offsetRows(): Row[] {
  const harness = new GroupHarness();
  const shard = harness.createLoadingShard();
  const count = OFFSET_GROUPS * OFFSETS_PER_GROUP;
  const before = heapBytes();
  let loadMs = 0;
  for (let group = 0; group < OFFSET_GROUPS; group++) {
    const encoded = Array.from({ length: OFFSETS_PER_GROUP }, (_, partition) =>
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
    const startCpuMs = cpuMs();
    encoded.forEach(({ key, value }, i) => {
      const record = GROUP_RECORD_TYPES.decode(key, value);
      if (record !== null) shard.replay(record, group * OFFSETS_PER_GROUP + i, -1);
    });
    loadMs += cpuMs() - startCpuMs;
  }
  shard.loaded(count, count, harness.now);
  const bytes = heapBytes() - before;
  const label = `${count.toLocaleString('en')} committed offsets`;
  return [
    row(
      `${label}: shard load time`,
      `${(loadMs / 1_000).toFixed(2)} s CPU`,
      `${((loadMs * 1_000) / count).toFixed(2)} µs each`,
    ),
    row(`${label}: memory`, `${(bytes / count).toFixed(0)} bytes per offset`),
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

function iterationRow(label: string, ms: number): Row {
  const status = ms <= MAX_ITERATION_MS ? 'met' : 'MISSED';
  return {
    label,
    measured: `${ms.toFixed(1)} ms`,
    reference: `at most ${MAX_ITERATION_MS} ms`,
    ratio: status,
  };
}

function row(label: string, measured: string, reference = ''): Row {
  return { label, measured, reference, ratio: '' };
}
