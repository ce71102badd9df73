import type { Random } from '../../src/base/random.ts';
import type { DiskSpeed } from '../broker/scenario.ts';

/**
 * Assignors that a classic member can use. `range` revokes all partitions before rejoining; `cooperative`
 * revokes only those that move.
 */
export type AssignorName = 'range' | 'cooperative';

/** The configuration of a group member, shared by all of its incarnations. */
export interface MemberPlan {
  readonly name: string;
  readonly group: string;
  readonly topics: readonly string[];
  readonly protocol: 'classic' | 'consumer';
  /** Classic protocol only. */
  readonly protocols: readonly AssignorName[];
  /**
   * Consumer protocol only: a subscription regex that replaces `topics`, and the requested server-side
   * assignor.
   */
  readonly pattern: string | null;
  readonly assignor: 'uniform' | 'range' | null;
  readonly instanceId: string | null;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  readonly heartbeatMs: number;
  readonly commitEveryMs: number;
  readonly requireStable: boolean;
  /** Maximum version of each request. */
  readonly versions: Readonly<
    Record<'find' | 'join' | 'sync' | 'heartbeat' | 'leave' | 'commit' | 'fetch', number>
  >;
}

/** A topic that the groups consume. */
export interface GroupTopicPlan {
  readonly name: string;
  readonly partitions: number;
}

/** Faults, churn and admin activity. Mean intervals are in virtual milliseconds; 0 disables the activity. */
export interface GroupFaults {
  readonly churnEveryMs: number;
  readonly stopEveryMs: number;
  /** Fractions of stops that are process kills and power failures. The rest are clean shutdowns. */
  readonly killShare: number;
  readonly powerShare: number;
  /** Fraction of crashes that are triggered by an upcoming disk operation. */
  readonly atOperationShare: number;
  readonly diskFaultEveryMs: number;
  /** Whether flushes may fail too, which requires a broker restart. */
  readonly allowsFlushFailure: boolean;
  readonly networkFaultEveryMs: number;
  readonly dropConnectionEveryMs: number;
  readonly adminEveryMs: number;
  readonly disk: DiskSpeed;
  /** Probability that the disk accepts only part of a write. */
  readonly shortWrites: number;
}

/** All parameters of a group run, fixed before it starts. */
export interface GroupScenario {
  readonly name: GroupScenarioName;
  readonly topics: readonly GroupTopicPlan[];
  readonly members: readonly MemberPlan[];
  /** Groups that have committed offsets but no members. */
  readonly simpleGroups: readonly string[];
  readonly faults: GroupFaults;
  /** Broker settings. */
  readonly settings: Readonly<Record<string, string>>;
  /** Whether acknowledged commits survive a power failure. */
  readonly durable: boolean;
  /** Time after which an unused offset may expire, or null if offsets never expire. */
  readonly retentionMs: number | null;
  readonly initialRebalanceDelayMs: number;
  /**
   * Partitions and members processed per event loop iteration when computing a consumer group's assignment.
   * Undefined selects the broker's default, which completes these small groups in one step.
   */
  readonly assignmentStepSize: number | undefined;
}

/**
 * Group scenarios. `groups` picks one of the others at random. `groups-calm` has only member churn.
 * `groups-kill`, `groups-power`, `groups-disk` and `groups-network` add the faults that they name, and
 * `groups-everything` combines them. `groups-admin` deletes groups, offsets and topics, and `groups-expiry`
 * lets unused offsets and groups expire. All members use the consumer protocol in `groups-consumer`, and some
 * do in `groups-mixed`.
 */
export const GROUP_SCENARIOS = [
  'groups',
  'groups-calm',
  'groups-kill',
  'groups-power',
  'groups-disk',
  'groups-network',
  'groups-admin',
  'groups-expiry',
  'groups-everything',
  'groups-consumer',
  'groups-mixed',
] as const;

export type GroupScenarioName = (typeof GROUP_SCENARIOS)[number];

export function isGroupScenario(name: string): name is GroupScenarioName {
  return GROUP_SCENARIOS.some((known) => known === name);
}

/** Scenarios from which `groups-consumer` and `groups-mixed` borrow their faults. */
const FAULT_SCENARIOS = [
  'groups-calm',
  'groups-kill',
  'groups-power',
  'groups-disk',
  'groups-network',
  'groups-admin',
  'groups-everything',
] as const;

const MINUTE_MS = 60_000;
const RETENTION_CHECK_DISABLED_MS = '600000';
/** Half of the runs compute an assignment in one step; the rest take from a few steps to a few dozen. */
const ASSIGNMENT_STEP_SIZES = [1, 4, undefined, undefined, 15, undefined] as const;

/** Generates a scenario deterministically from the state of `random`. */
export function drawGroupScenario(requested: GroupScenarioName, random: Random): GroupScenario {
  // Always draw, so that a seed behaves the same when its scenario is named explicitly.
  const drawn = random.below(1 << 30);
  const concreteScenarios = GROUP_SCENARIOS.slice(1);
  const name =
    requested === 'groups'
      ? (concreteScenarios[drawn % concreteScenarios.length] as GroupScenarioName)
      : requested;
  const topics: GroupTopicPlan[] = [];
  for (let i = random.between(1, 2); i > 0; i--)
    topics.push({ name: `topic-${i}`, partitions: random.between(1, 4) });
  const usesConsumerProtocol = name === 'groups-consumer' || name === 'groups-mixed';
  const faults = drawGroupFaults(usesConsumerProtocol ? random.pick(FAULT_SCENARIOS) : name, random);
  const members: MemberPlan[] = [];
  for (let group = random.between(1, 2); group > 0; group--)
    members.push(...drawMembers(`group-${group}`, topics, faults.disk === 'slow', random));
  const consumerSessionMs =
    !usesConsumerProtocol || faults.disk === 'slow' ? 5_000 : random.pick([500, 1_500, 3_000]);
  if (usesConsumerProtocol)
    members.splice(
      0,
      members.length,
      ...members.map((member, i) => {
        // As in Kafka, a classic member of a consumer group gets the group's session timeout after a restart.
        if (name === 'groups-mixed' && i % 2 === 0) return capSessionTimeout(member, consumerSessionMs);
        return asConsumer(member, consumerSessionMs, topics, random);
      }),
    );
  const durable = faults.powerShare > 0 || random.chance(0.3);
  const expires = name === 'groups-expiry';
  const initialRebalanceDelayMs = random.pick([0, 0, 50, 300]);
  return {
    name,
    topics,
    members,
    simpleGroups: random.chance(0.5) ? ['simple-1'] : [],
    faults,
    durable,
    retentionMs: expires ? MINUTE_MS : null,
    initialRebalanceDelayMs,
    settings: {
      'offsets.topic.num.partitions': String(random.pick([1, 1, 3])),
      'offsets.topic.segment.bytes': String(random.pick([1_048_576, 104_857_600])),
      'group.initial.rebalance.delay.ms': String(initialRebalanceDelayMs),
      'group.min.session.timeout.ms': '100',
      'group.coordinator.append.linger.ms': String(random.pick([-1, -1, 0, 5, 40])),
      'group.consumer.min.session.timeout.ms': '100',
      'group.consumer.session.timeout.ms': String(consumerSessionMs),
      'group.consumer.min.heartbeat.interval.ms': '10',
      'group.consumer.heartbeat.interval.ms': String(consumerSessionMs / 5),
      'group.consumer.assignment.interval.ms': String(initialRebalanceDelayMs),
      'offsets.load.buffer.size': String(random.pick([200, 5_242_880])),
      'offsets.retention.minutes': expires ? '1' : '10080',
      'offsets.retention.check.interval.ms': expires
        ? String(random.pick([500, 20_000]))
        : RETENTION_CHECK_DISABLED_MS,
      ...(durable ? { 'log.flush.interval.messages': '1' } : {}),
    },
    assignmentStepSize: random.pick(ASSIGNMENT_STEP_SIZES),
  };
}

function drawMembers(
  group: string,
  topics: readonly GroupTopicPlan[],
  slowDisk: boolean,
  random: Random,
): MemberPlan[] {
  // The group metadata record stores only one protocol, so after a restart a member that does not support it
  // is rejected, as in Kafka. Every member therefore lists the common protocol first.
  const protocolLists: readonly (readonly AssignorName[])[] = random.pick([
    [['range']],
    [['cooperative']],
    [['range', 'cooperative'], ['range']],
    [['cooperative', 'range'], ['cooperative']],
  ]);
  // A static member may replace an instance that had revoked partitions but not yet rejoined. It inherits the
  // old assignment, and under the cooperative protocol nothing triggers another rebalance. Kafka behaves the
  // same way, so cooperative groups have no static members.
  const isCooperative = protocolLists.some(([first]) => first === 'cooperative');
  const staticProbability = isCooperative ? 0 : random.pick([0, 0.5, 1]);
  const hasLongRebalanceTimeout = random.chance(0.2);
  const members: MemberPlan[] = [];
  for (let i = random.between(2, 5); i > 0; i--) {
    const name = `${group}-m${i}`;
    const isStatic = random.chance(staticProbability);
    // A heartbeat waits for earlier commits, which takes longer on a slow disk.
    const sessionTimeoutMs = random.pick(slowDisk ? [3_000, 5_000] : [300, 1_000, 3_000]);
    members.push({
      name,
      group,
      topics: random.chance(0.8) ? topics.map((topic) => topic.name) : [random.pick(topics).name],
      protocol: 'classic',
      protocols: random.pick(protocolLists),
      pattern: null,
      assignor: null,
      instanceId: isStatic ? `instance-${name}` : null,
      sessionTimeoutMs,
      rebalanceTimeoutMs: hasLongRebalanceTimeout || slowDisk ? 6_000 : random.pick([300, 800, 2_000]),
      heartbeatMs: Math.floor(sessionTimeoutMs / random.pick([3, 5, 10])),
      commitEveryMs: random.pick([20, 100, 500]),
      requireStable: random.chance(0.5),
      // Static members need the versions that carry an instance ID (KIP-345).
      versions: {
        find: random.between(0, 6),
        join: random.between(isStatic ? 5 : 0, 9),
        sync: random.between(isStatic ? 3 : 0, 5),
        heartbeat: random.between(isStatic ? 3 : 0, 4),
        leave: random.between(isStatic ? 3 : 0, 5),
        commit: random.between(isStatic ? 7 : 2, 10),
        fetch: random.between(1, 10),
      },
    });
  }
  return members;
}

/** Returns a copy of a classic member with its session timeout capped at `maxMs`. */
function capSessionTimeout(member: MemberPlan, maxMs: number): MemberPlan {
  const sessionTimeoutMs = Math.min(member.sessionTimeoutMs, maxMs);
  return { ...member, sessionTimeoutMs, heartbeatMs: Math.min(member.heartbeatMs, sessionTimeoutMs / 4) };
}

/** Returns a copy of the member that uses the consumer protocol. */
function asConsumer(
  member: MemberPlan,
  sessionTimeoutMs: number,
  topics: readonly GroupTopicPlan[],
  random: Random,
): MemberPlan {
  const pattern = random.chance(0.3) ? 'topic-.*' : null;
  return {
    ...member,
    protocol: 'consumer',
    topics: pattern === null ? member.topics : topics.map(({ name }) => name),
    pattern,
    assignor: random.pick([null, null, 'uniform', 'range']),
    sessionTimeoutMs,
    heartbeatMs: sessionTimeoutMs / 5,
    // Here `join` is the ConsumerGroupHeartbeat version. Regex subscriptions require version 1.
    versions: { ...member.versions, join: pattern === null ? random.between(0, 1) : 1 },
  };
}

function drawGroupFaults(name: GroupScenarioName, random: Random): GroupFaults {
  const all = name === 'groups-everything';
  const kill = name === 'groups-kill' || (all && random.chance(0.8));
  const power = name === 'groups-power' || (all && random.chance(0.5));
  const disk = name === 'groups-disk' || (all && random.chance(0.5));
  const network = name === 'groups-network' || all;
  const admin = name === 'groups-admin' || (all && random.chance(0.5));
  return {
    churnEveryMs: random.pick([100, 400, 1_500]),
    stopEveryMs: kill || power ? random.pick([200, 800, 3_000]) : 0,
    killShare: kill ? (power ? 0.4 : 0.8) : 0,
    powerShare: power ? (kill ? 0.4 : 0.8) : 0,
    atOperationShare: random.pick([0, 0.5, 1]),
    diskFaultEveryMs: disk ? random.pick([50, 200, 1_000]) : 0,
    allowsFlushFailure: disk && random.chance(0.4),
    networkFaultEveryMs: network ? random.pick([0, 500, 3_000]) : 0,
    dropConnectionEveryMs: network ? random.pick([50, 300, 1_000]) : 0,
    adminEveryMs: admin ? random.pick([50, 200, 1_000]) : 0,
    disk: random.chance(disk ? 0.6 : 0.3) ? 'slow' : 'fast',
    shortWrites: disk ? random.pick([0, 0.05, 0.3]) : 0,
  };
}
