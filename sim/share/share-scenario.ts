import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { ReplicatedClusterPlan } from '../replication/replicated-cluster.ts';
import {
  drawFaults,
  drawNodes,
  drawSettings,
  REPLICATION_FACTOR,
} from '../replication/replication-scenario.ts';
import type { WriterPlan } from '../replication/writer.ts';
import type { TransactorPlan } from '../transactions/transactor.ts';

/** Scenario with a share group. */
export const SHARE_SCENARIO = 'share-groups' as const;

export const GROUP = 'workers';
export const QUEUE = 'queue';
export const DEAD_LETTER_TOPIC = 'dlq.queue';
/** Runs with slow disks take several times as long to drain. */
const SLOW_DISK_SHARE = 0.05;
const STALE_LEADERS_SHARE = 0.25;
const INTERNAL_TOPICS = ['__consumer_offsets', '__transaction_state', '__share_group_state'];

export interface ShareGroupPlan {
  readonly isReadCommitted: boolean;
  readonly lockMs: number;
  readonly deliveryLimit: number;
  /** What the dead-letter topic receives, or null if the group has none. */
  readonly deadLetters: 'headers' | 'copies' | null;
}

/** The `...Share` fields are fractions of the fetches that return records. */
export interface ShareMemberPlan {
  readonly isRecordLimit: boolean;
  readonly maxRecords: number;
  readonly maxBytes: number;
  readonly maxWaitMs: number;
  /** Mean time to process the records of one fetch. */
  readonly workMs: number;
  readonly piggybackShare: number;
  /** Some of the records are released or rejected. */
  readonly failureShare: number;
  readonly renewShare: number;
  /** The member pauses for about as long as its locks last. */
  readonly stallShare: number;
  /** Fraction of heartbeats that also refresh the metadata. With 0, the member stays with a stale leader. */
  readonly refreshShare: number;
  /** Mean time between disconnections and restarts. */
  readonly disruptEveryMs: number;
}

/** All parameters of a run, fixed before it starts. No acknowledged write may be lost in this scenario. */
export interface ShareScenario extends ReplicatedClusterPlan {
  /** `min.insync.replicas` of every topic, by name. */
  readonly durableTopics: ReadonlyMap<string, number>;
  readonly partitions: number;
  readonly group: ShareGroupPlan;
  readonly members: readonly ShareMemberPlan[];
  readonly writer: WriterPlan;
  readonly transactors: readonly TransactorPlan[];
  /** Whether faults wait for the first delivery (up to a timeout), so that the internal topics exist. */
  readonly warmsUp: boolean;
  /** Mean time between attempts to replace a leader of the queue without its knowledge; 0 disables them. */
  readonly deposeLeaderEveryMs: number;
}

/**
 * Generates a scenario deterministically from the state of `random`.
 * @param brokers at least `REPLICATION_FACTOR`; chosen at random if undefined
 */
export function drawShareScenario(brokers: number | undefined, random: Random): ShareScenario {
  const losses = random.pick(['kills', 'kills', 'losses'] as const);
  const replicationFactor = REPLICATION_FACTOR;
  const minInsyncReplicas = losses === 'losses' ? 2 : random.between(1, 2);
  const faults = {
    ...drawFaults(losses, random),
    // Records are delivered only while the partition and its share coordinator are both available.
    stopEveryMs: random.pick([400, 1_000, 1_000, 3_000]),
    disk: random.chance(SLOW_DISK_SHARE) ? 'slow' : random.pick(['fast', 'fast', 'fast', 'busy'] as const),
  } as const;
  const partitions = random.between(1, 2);
  const group: ShareGroupPlan = {
    isReadCommitted: random.chance(0.5),
    // Records are delivered only if a write to the share coordinator takes less than half of this.
    lockMs: faults.disk === 'slow' ? 4_000 : random.pick([1_000, 1_000, 2_000]),
    deliveryLimit: random.pick([2, 3, 5]),
    deadLetters: random.pick([null, 'headers', 'copies'] as const),
  };
  const transactors = group.isReadCommitted ? random.between(1, 2) : random.between(0, 1);
  const scenario: ShareScenario = {
    replicationFactor,
    losses,
    nodes: drawNodes(brokers ?? random.pick([3, 3, 4]), random),
    hasDynamicVoters: false,
    features: { [ELR_FEATURE]: losses === 'losses' || random.chance(0.7) ? 1 : 0, 'share.version': 2 },
    faults,
    settings: {
      ...drawSettings({ replicationFactor, offsetsMinInsyncReplicas: minInsyncReplicas, faults }, random),
      ...drawShareSettings(group, minInsyncReplicas, random),
    },
    topics: [{ name: QUEUE, partitions, minInsyncReplicas, hasUncleanElections: false }],
    durableTopics: new Map(
      [QUEUE, DEAD_LETTER_TOPIC, ...INTERNAL_TOPICS].map((name) => [name, minInsyncReplicas]),
    ),
    requestTimeoutMs: faults.disk === 'slow' ? 3_000 : random.pick([1_000, 3_000]),
    partitions,
    group,
    members: Array.from({ length: random.between(2, 4) }, () => drawMember(random)),
    writer: {
      id: 0,
      topic: QUEUE,
      partitions,
      acks: -1,
      idempotent: random.chance(0.7),
      maxInFlight: 1,
      codec: random.pick([0, 0, 0, 1, 2, 3, 4] as const),
      burst: random.pick([5, 40, 150]),
      pauseMs: random.pick([40, 150]),
      lingerMs: 5,
      valueBytes: random.pick([10, 200]),
      largeShare: random.pick([0, 0, 0.02]),
      deliveryTimeoutMs: 4_000,
    },
    transactors: Array.from({ length: transactors }, (_, i) => drawTransactor(i + 1, partitions, random)),
    warmsUp: random.chance(0.85),
    deposeLeaderEveryMs: 0,
  };
  return faults.disk !== 'slow' && random.chance(STALE_LEADERS_SHARE)
    ? withStaleLeaders(scenario, random)
    : scenario;
}

/**
 * Replaces most outages with leaders that are deposed without their knowledge. A slow member stays with the
 * stale leader, while another one works through the same backlog on its successor.
 */
function withStaleLeaders(scenario: ShareScenario, random: Random): ShareScenario {
  const member = (plan: Partial<ShareMemberPlan>): ShareMemberPlan => ({
    ...drawMember(random),
    isRecordLimit: true,
    stallShare: 0,
    renewShare: 0,
    disruptEveryMs: 5_000,
    ...plan,
  });
  return {
    ...scenario,
    faults: { ...scenario.faults, stopEveryMs: 5_000, partitionEveryMs: 0, isolateEveryMs: 0 },
    settings: {
      ...scenario.settings,
      'broker.session.timeout.ms': '600',
      'group.share.partition.max.record.locks': '2000',
    },
    requestTimeoutMs: 3_000,
    members: Array.from({ length: scenario.partitions }).flatMap(() => [
      member({ refreshShare: 0, maxRecords: 3, workMs: 200, piggybackShare: 1 }),
      member({ refreshShare: 1, maxRecords: 30, workMs: 150, piggybackShare: 1 }),
    ]),
    writer: { ...scenario.writer, burst: 100, pauseMs: 60, valueBytes: 10 },
    warmsUp: true,
    deposeLeaderEveryMs: 300,
  };
}

function drawShareSettings(group: ShareGroupPlan, minIsr: number, random: Random): Record<string, string> {
  const settings = {
    'default.replication.factor': REPLICATION_FACTOR,
    'errors.deadletterqueue.auto.create.topics.enable': true,
    'transaction.state.log.num.partitions': 1,
    'transaction.state.log.replication.factor': REPLICATION_FACTOR,
    'transaction.state.log.min.isr': minIsr,
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': 500,
    'group.share.assignment.interval.ms': random.pick([0, 300]),
    'group.share.heartbeat.interval.ms': 300,
    'group.share.min.heartbeat.interval.ms': 300,
    'group.share.session.timeout.ms': random.pick([1_500, 5_000]),
    'group.share.min.session.timeout.ms': 1_500,
    'group.share.initialize.retry.interval.ms': 1_000,
    'group.share.record.lock.duration.ms': group.lockMs,
    'group.share.min.record.lock.duration.ms': 1_000,
    'group.share.delivery.count.limit': group.deliveryLimit,
    'group.share.partition.max.record.locks': random.pick([100, 100, 2_000]),
    'share.coordinator.append.linger.ms': random.pick([-1, 5]),
    'share.coordinator.cold.partition.snapshot.interval.ms': random.pick([500, 300_000]),
    'share.coordinator.load.buffer.size': random.pick([1_000, 100_000]),
    'share.coordinator.snapshot.update.records.per.snapshot': random.pick([0, 3, 20]),
    'share.coordinator.state.topic.min.isr': minIsr,
    'share.coordinator.state.topic.num.partitions': random.between(1, 2),
    'share.coordinator.state.topic.prune.interval.ms': random.pick([200, 1_000]),
    'share.coordinator.state.topic.replication.factor': REPLICATION_FACTOR,
    'share.coordinator.write.timeout.ms': random.pick([1_000, 5_000]),
  };
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, String(value)]));
}

function drawMember(random: Random): ShareMemberPlan {
  return {
    isRecordLimit: random.chance(0.5),
    maxRecords: random.pick([5, 30, 500]),
    maxBytes: random.pick([1_000, 1_048_576]),
    maxWaitMs: random.pick([200, 500]),
    workMs: random.pick([10, 50, 200]),
    piggybackShare: random.pick([0, 0.5, 1]),
    failureShare: random.pick([0.1, 0.5]),
    renewShare: random.pick([0, 0.1]),
    stallShare: random.pick([0, 0.05, 0.15]),
    refreshShare: random.pick([0, 0.7]),
    disruptEveryMs: random.pick([1_000, 5_000]),
  };
}

function drawTransactor(id: number, partitions: number, random: Random): TransactorPlan {
  return {
    id,
    transactionalId: `transactor${id}`,
    isLegacyProtocol: random.chance(0.3),
    legacyProduceVersion: 11,
    deliveryTimeoutMs: 3_000,
    timeoutMs: random.pick([500, 2_000]),
    outputs: Array.from({ length: partitions }, (_, partition) => ({ topic: QUEUE, partition })),
    input: null,
    fetchesInput: false,
    pauseMs: random.pick([100, 300]),
    burst: random.pick([3, 30]),
    abortShare: 0.4,
    stragglerShare: 0.2,
    newTopicShare: 0,
    crashShare: 0.05,
  };
}
