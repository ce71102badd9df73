import type { Random } from '../../src/base/random.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { RackLossPlan } from '../availability/rack-loss-plan.ts';
import type { EpisodeKind } from '../availability/recovery-bounds.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY } from '../core/simulated-node.ts';
import type { ClusterFaults, ClusterNodePlan, ClusterPlan } from '../cluster/cluster-scenario.ts';
import type { EpochReaderPlan } from './epoch-reader.ts';
import type { GroupReaderPlan } from './group-reader.ts';
import { drawRacks } from './racks.ts';
import type { OffsetCommitterPlan } from './offset-committer.ts';
import type { ReaderPlan } from './reader.ts';
import type { WriterPlan } from './writer.ts';

/** Clients produce to and consume from replicated partitions. */
export const REPLICATION_SCENARIO = 'replication' as const;

/** Adds partition reassignments. */
export const REASSIGNMENT_SCENARIO = 'reassignments' as const;

/** Adds a second log directory to each broker, and moves replicas between the two. */
export const DIRECTORY_SCENARIO = 'directories' as const;

/** Adds on-disk corruption of records. */
export const CORRUPTION_SCENARIO = 'corruption' as const;

export const REPLICATION_SCENARIOS = [
  REPLICATION_SCENARIO,
  REASSIGNMENT_SCENARIO,
  DIRECTORY_SCENARIO,
  CORRUPTION_SCENARIO,
] as const;

export type ReplicationScenarioName = (typeof REPLICATION_SCENARIOS)[number];

/** The replication factor of every topic, and therefore the minimum number of brokers. */
export const REPLICATION_FACTOR = 3;
const OFFSETS_TOPIC = '__consumer_offsets';

export const TWO_DIRECTORIES: Readonly<Record<string, string>> = {
  'log.dirs': `${DATA_DIRECTORY},${SECOND_DIRECTORY}`,
  'metadata.log.dir': DATA_DIRECTORY,
};

/**
 * Advances the recovery point quickly. `CorruptionInjector` corrupts only batches below it, because crash
 * recovery would truncate the others.
 */
export const FREQUENT_FLUSHES: Readonly<Record<string, string>> = {
  'log.flush.interval.ms': '50',
  'log.flush.offset.checkpoint.interval.ms': '100',
  'log.initial.task.delay.ms': '100',
};

/**
 * What nodes can lose in a run, which determines the durability guarantee. See `guaranteesDurability` for the
 * exact conditions.
 * - `kills`: unlimited process kills. Acknowledged records must survive.
 * - `losses`: also unflushed data or whole disks, within `FaultBudget`. Acknowledged records must survive if
 *   eligible leader replicas are enabled.
 * - `unbounded-loss`: unlimited data loss. The cluster only has to recover.
 */
export type LossModel = 'kills' | 'losses' | 'unbounded-loss';

export interface ReplicatedTopicPlan {
  readonly name: string;
  readonly partitions: number;
  readonly minInsyncReplicas: number;
  readonly hasUncleanElections: boolean;
  readonly configs?: Readonly<Record<string, string>>;
}

/** All parameters of a run, fixed before it starts. */
export interface ReplicationScenario extends ClusterPlan {
  readonly replicationFactor: number;
  readonly losses: LossModel;
  readonly hasElr: boolean;
  readonly topics: readonly ReplicatedTopicPlan[];
  /** `min.insync.replicas` of `__consumer_offsets`. */
  readonly offsetsMinInsyncReplicas: number;
  readonly requestTimeoutMs: number;
  /** Mean time between partition reassignments; 0 disables them. */
  readonly reassignEveryMs: number;
  /** Mean time between replica moves to another log directory; 0 disables them. */
  readonly directoryMovesEveryMs: number;
  /** Mean time between batch corruptions; 0 disables them. */
  readonly corruptionEveryMs: number;
  /** If set, these faults are injected one at a time instead of `faults`. See `FaultEpisodes`. */
  readonly episodes?: readonly EpisodeKind[];
  /** If set, the only fault is the loss of one rack. See `RackLoss`. */
  readonly rackLoss?: RackLossPlan;
  readonly writers: readonly WriterPlan[];
  readonly readers: readonly ReaderPlan[];
  readonly epochReaders: readonly EpochReaderPlan[];
  readonly groupReaders: readonly GroupReaderPlan[];
  readonly offsetCommitters: readonly OffsetCommitterPlan[];
}

/**
 * Whether acknowledged records in the topic must never be lost. Unclean elections and unbounded loss rule
 * this out. Under the `losses` model it requires eligible leader replicas; without them the last in-sync
 * replica is re-elected regardless of what it lost.
 */
export function guaranteesDurability(
  { losses, hasElr }: Pick<ReplicationScenario, 'losses' | 'hasElr'>,
  { hasUncleanElections }: Pick<ReplicatedTopicPlan, 'hasUncleanElections'>,
): boolean {
  return !hasUncleanElections && (losses === 'kills' || (losses === 'losses' && hasElr));
}

/** Returns the topic of a `topic-partition` name. */
export function topicOf(partition: string): string {
  return partition.slice(0, partition.lastIndexOf('-'));
}

/** Returns `min.insync.replicas` for each topic that must not lose acknowledged records. */
export function durableTopicsOf(scenario: ReplicationScenario): Map<string, number> {
  const durable = scenario.topics.filter((topic) => guaranteesDurability(scenario, topic));
  const topics = new Map(durable.map(({ name, minInsyncReplicas }) => [name, minInsyncReplicas]));
  if (guaranteesDurability(scenario, { hasUncleanElections: false }))
    topics.set(OFFSETS_TOPIC, scenario.offsetsMinInsyncReplicas);
  return topics;
}

/**
 * Generates a scenario deterministically from the state of `random`.
 * @param brokers at least `REPLICATION_FACTOR`; chosen at random if undefined
 */
function drawReplicationScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const losses = random.pick(['kills', 'kills', 'losses', 'losses', 'unbounded-loss'] as const);
  const hasElr = random.chance(0.7);
  const replicationFactor = REPLICATION_FACTOR;
  // To survive the loss of one replica's data, a write must have reached at least two replicas.
  const lowestMinInsync = losses === 'losses' ? Math.min(2, replicationFactor) : 1;
  const drawMinInsync = (): number => random.between(lowestMinInsync, replicationFactor);
  const topics = Array.from({ length: random.between(1, 2) }, (_, i) => ({
    name: `t${i}`,
    partitions: random.between(1, 3),
    minInsyncReplicas: drawMinInsync(),
    hasUncleanElections: random.chance(0.15),
  }));
  const offsetsMinInsyncReplicas = drawMinInsync();
  const cluster = { losses, hasElr };
  const faults = drawFaults(losses, random);
  const writers = Array.from({ length: random.between(2, 3) }, (_, id) =>
    drawWriter(id, random.pick(topics), random),
  );
  const scenario: ReplicationScenario = {
    ...cluster,
    replicationFactor,
    nodes: drawNodes(brokers ?? random.between(REPLICATION_FACTOR, REPLICATION_FACTOR + 1), random),
    hasDynamicVoters: random.chance(0.5),
    features: { [ELR_FEATURE]: hasElr ? 1 : 0 },
    faults,
    settings: drawSettings({ replicationFactor, offsetsMinInsyncReplicas, faults }, random),
    topics,
    offsetsMinInsyncReplicas,
    requestTimeoutMs: random.pick([1_000, 3_000]),
    reassignEveryMs: 0,
    directoryMovesEveryMs: 0,
    corruptionEveryMs: 0,
    writers,
    readers: topics.map((topic) => ({
      topic: topic.name,
      partitions: topic.partitions,
      maxWaitMs: random.pick([100, 500]),
      maxBytes: random.pick([1_000, 100_000, 1_048_576]),
      pauseMs: random.pick([5, 50]),
      resetsOffset: !guaranteesDurability(cluster, topic),
    })),
    epochReaders: topics
      .filter((topic) => guaranteesDurability(cluster, topic))
      .map((topic) => ({
        topic: topic.name,
        partition: random.below(topic.partitions),
        sendsLastFetchedEpoch: random.chance(0.5),
        pauseMs: random.pick([5, 50]),
      })),
    groupReaders: drawGroupReaders(
      cluster,
      topics.filter(({ name }) => writers.some(({ topic }) => topic === name)),
      random,
    ),
    offsetCommitters: random.chance(0.6)
      ? [{ topic: random.pick(topics).name, pauseMs: random.pick([10, 50]) }]
      : [],
  };
  return drawRacks(scenario, random);
}

/** Like `drawReplicationScenario`, with extra brokers and partition reassignments. */
function drawReassignmentScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const count = brokers ?? random.between(REPLICATION_FACTOR + 1, REPLICATION_FACTOR + 2);
  const reassignEveryMs = random.pick([100, 500, 2_000]);
  return { ...drawReplicationScenario(count, random), reassignEveryMs };
}

/** Like `drawReplicationScenario`, with two log directories per broker, one of which may fail. */
function drawDirectoryScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const scenario = drawReplicationScenario(brokers, random);
  return {
    ...scenario,
    faults: { ...scenario.faults, directoryFailsEveryMs: random.pick([0, 500, 2_000]) },
    settings: { ...scenario.settings, ...TWO_DIRECTORIES },
    reassignEveryMs: random.pick([0, 0, 500]),
    directoryMovesEveryMs: random.pick([50, 200, 1_000]),
  };
}

/**
 * Like `drawReplicationScenario`, with corrupt batches. Nodes lose no other data, so every corrupt batch can
 * be recovered from another replica.
 */
function drawCorruptionScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  for (;;) {
    const scenario = drawReplicationScenario(brokers, random);
    // Redraw until the loss model is `kills`.
    if (scenario.losses !== 'kills') continue;
    const settings = { ...scenario.settings, ...FREQUENT_FLUSHES };
    return { ...scenario, settings, corruptionEveryMs: random.pick([100, 400, 1_500]) };
  }
}

/** Generates the named scenario. */
export function drawReplicationRun(
  name: ReplicationScenarioName,
  brokers: number | undefined,
  random: Random,
): ReplicationScenario {
  if (name === REASSIGNMENT_SCENARIO) return drawReassignmentScenario(brokers, random);
  if (name === DIRECTORY_SCENARIO) return drawDirectoryScenario(brokers, random);
  return name === CORRUPTION_SCENARIO
    ? drawCorruptionScenario(brokers, random)
    : drawReplicationScenario(brokers, random);
}

function drawWriter(id: number, topic: ReplicatedTopicPlan, random: Random): WriterPlan {
  // The first writer uses acks=all, so that some writes have a durability guarantee.
  const acks = id === 0 ? -1 : random.pick([-1, 1, 1, 0] as const);
  const idempotent = acks === -1 && random.chance(0.75);
  return {
    id,
    topic: topic.name,
    partitions: topic.partitions,
    acks,
    idempotent,
    maxInFlight: idempotent ? random.between(1, 5) : 1,
    codec: random.pick([0, 0, 0, 0, 1, 2, 3, 4] as const satisfies CompressionCodec[]),
    burst: random.pick([1, 5, 20]),
    pauseMs: random.pick([20, 60, 200]),
    lingerMs: random.pick([0, 5]),
    valueBytes: random.pick([10, 300]),
    largeShare: random.pick([0, 0, 0.01]),
    deliveryTimeoutMs: random.pick([4_000, 20_000]),
  };
}

function drawGroupReaders(
  cluster: Pick<ReplicationScenario, 'losses' | 'hasElr'>,
  topics: readonly ReplicatedTopicPlan[],
  random: Random,
): GroupReaderPlan[] {
  const topic = random.pick(topics);
  const plan = {
    group: 'group',
    topic: topic.name,
    commitEveryMs: random.pick([50, 500]),
    // Without a durability guarantee, consumed records or the group's committed offsets may be lost.
    resetsOffset: !guaranteesDurability(cluster, topic),
  };
  return Array.from({ length: random.between(0, 2) }, () => plan);
}

export function drawFaults(losses: LossModel, random: Random): ClusterFaults {
  return {
    stopEveryMs: random.pick([200, 500, 1_500]),
    powerShare: losses === 'kills' ? 0 : 0.5,
    killShare: losses === 'kills' ? random.pick([0.5, 0.9]) : random.pick([0.2, 0.4]),
    diskLossShare: random.pick([0, 0.4]),
    downMs: random.pick([[50], [50, 1_000], [3_000]]),
    partitionEveryMs: random.pick([0, 1_000, 3_000]),
    isolateEveryMs: random.pick([0, 1_000, 2_000]),
    freezeEveryMs: random.pick([0, 0, 2_000]),
    dropConnectionEveryMs: random.pick([0, 500, 3_000]),
    disk: random.pick(['fast', 'fast', 'fast', 'busy', 'slow'] as const),
    diskFaultEveryMs: 0,
    diskFaults: [],
    changeVotersEveryMs: 0,
  };
}

/** Generates the settings shared by all nodes. */
export function drawSettings(
  plan: Pick<ReplicationScenario, 'replicationFactor' | 'offsetsMinInsyncReplicas' | 'faults'>,
  random: Random,
): Record<string, string> {
  // Use longer timeouts on slow disks. If a controller flush took longer than the session timeout, all
  // brokers would be fenced repeatedly.
  const isSlow = plan.faults.disk === 'slow';
  return {
    'controller.quorum.election.timeout.ms': '1000',
    'controller.quorum.election.backoff.max.ms': '1000',
    'controller.quorum.fetch.timeout.ms': '1500',
    'controller.quorum.request.timeout.ms': '1000',
    'broker.heartbeat.interval.ms': '200',
    'broker.session.timeout.ms': isSlow ? '3000' : random.pick(['600', '2000']),
    'metadata.max.idle.interval.ms': '1000',
    'request.timeout.ms': '5000',
    'replica.lag.time.max.ms': isSlow ? '2000' : random.pick(['400', '1500']),
    'replica.fetch.wait.max.ms': random.pick(['100', '400']),
    'replica.fetch.backoff.ms': random.pick(['20', '200']),
    'replica.socket.timeout.ms': random.pick(['1000', '3000']),
    'replica.fetch.max.bytes': random.pick(['10000', '1048576']),
    'replica.high.watermark.checkpoint.interval.ms': random.pick(['200', '5000']),
    'num.replica.fetchers': random.pick(['1', '1', '2']),
    'auto.leader.rebalance.enable': random.pick(['true', 'false']),
    'leader.imbalance.check.interval.seconds': '1',
    'offsets.topic.num.partitions': '1',
    'offsets.topic.replication.factor': String(plan.replicationFactor),
    'min.insync.replicas': String(plan.offsetsMinInsyncReplicas),
    'group.initial.rebalance.delay.ms': '0',
    'auto.create.topics.enable': 'false',
  };
}

/** Generates one or three controllers, some of which may also be brokers, and `brokers` brokers in total. */
export function drawNodes(
  brokers: number,
  random: Random,
  controllers: number = random.pick([1, 1, 3]),
): ClusterNodePlan[] {
  const dedicatedControllers = random.between(0, controllers);
  const ids = Array.from({ length: brokers + dedicatedControllers }, (_, i) => i + 1);
  return ids.map((id) => ({ id, isController: id <= controllers, isBroker: id > dedicatedControllers }));
}
