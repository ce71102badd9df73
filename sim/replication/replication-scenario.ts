import type { Random } from '../../src/base/random.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { ELR_FEATURE } from '../../src/metadata/supported-features.ts';
import type { EpisodeKind } from '../availability/recovery-bounds.ts';
import { DATA_DIRECTORY, SECOND_DIRECTORY } from '../node.ts';
import type { ClusterFaults, ClusterNodePlan, ClusterPlan } from '../cluster/cluster-scenario.ts';
import type { EpochReaderPlan } from './epoch-reader.ts';
import type { GroupReaderPlan } from './group-reader.ts';
import { drawRacks } from './racks.ts';
import type { OffsetKeeperPlan } from './offset-keeper.ts';
import type { ReaderPlan } from './reader.ts';
import type { WriterPlan } from './writer.ts';

/** Name of the scenario in which clients write to and read from replicated partitions. */
export const REPLICATION_SCENARIO = 'replication' as const;

/** Name of the scenario in which the partitions move between brokers as well. */
export const REASSIGNMENT_SCENARIO = 'reassignments' as const;

/** Name of the scenario in which brokers have two log directories, between which replicas move. */
export const DIRECTORY_SCENARIO = 'directories' as const;

/** Name of the scenario in which disks change bytes of records as well. */
export const DAMAGE_SCENARIO = 'damage' as const;

/** Scenarios with clients of replicated partitions. */
export const REPLICATION_SCENARIOS = [
  REPLICATION_SCENARIO,
  REASSIGNMENT_SCENARIO,
  DIRECTORY_SCENARIO,
  DAMAGE_SCENARIO,
] as const;

/** Name of such a scenario. */
export type ReplicationScenarioName = (typeof REPLICATION_SCENARIOS)[number];

/** Replicas of each partition, and the least number of brokers. */
export const REPLICATION_FACTOR = 3;
const OFFSETS_TOPIC = '__consumer_offsets';

/**
 * What the nodes lose, and so what is promised. `kills`: processes alone, without limit, and nothing that was
 * acknowledged is lost. `losses`: also what a machine had not flushed, or its disk; nothing is lost within
 * `FaultBudget`. `ruin`: the same without limit; the cluster must only recover.
 */
export type Losses = 'kills' | 'losses' | 'ruin';

/** A topic of a run. */
export interface ReplicatedTopicPlan {
  readonly name: string;
  readonly partitions: number;
  readonly minInsyncReplicas: number;
  readonly hasUncleanElections: boolean;
}

/** Everything about a run that is decided before it starts. */
export interface ReplicationScenario extends ClusterPlan {
  readonly replicationFactor: number;
  readonly losses: Losses;
  readonly hasElr: boolean;
  readonly topics: readonly ReplicatedTopicPlan[];
  /** `min.insync.replicas` of what groups commit. */
  readonly offsetsMinInsyncReplicas: number;
  readonly requestTimeoutMs: number;
  /** Mean time from one move of a partition to the next; 0 for none. */
  readonly movesEveryMs: number;
  /** Mean time from one move of a replica to another log directory of its broker to the next; 0 for none. */
  readonly directoryMovesEveryMs: number;
  /** Mean time from one damaged batch to the next; 0 for none. */
  readonly damageEveryMs: number;
  /** Faults that strike one at a time, in place of those of `faults`; see `FaultEpisodes`. */
  readonly episodes?: readonly EpisodeKind[];
  readonly writers: readonly WriterPlan[];
  readonly readers: readonly ReaderPlan[];
  readonly epochReaders: readonly EpochReaderPlan[];
  readonly groupReaders: readonly GroupReaderPlan[];
  readonly offsetKeepers: readonly OffsetKeeperPlan[];
}

/**
 * Whether what was acknowledged in a topic is never lost. Where data is lost, this takes eligible leader
 * replicas: without them the last in-sync replica leads again, whatever its machine has lost.
 */
export function isPromised(
  { losses, hasElr }: Pick<ReplicationScenario, 'losses' | 'hasElr'>,
  { hasUncleanElections }: Pick<ReplicatedTopicPlan, 'hasUncleanElections'>,
): boolean {
  return !hasUncleanElections && (losses === 'kills' || (losses === 'losses' && hasElr));
}

/** The topic of which a partition's name is. */
export function topicOf(partition: string): string {
  return partition.slice(0, partition.lastIndexOf('-'));
}

/** `min.insync.replicas` of the topics of which a record is promised. */
export function promisedTopics(scenario: ReplicationScenario): Map<string, number> {
  const promised = scenario.topics.filter((topic) => isPromised(scenario, topic));
  const topics = new Map(promised.map(({ name, minInsyncReplicas }) => [name, minInsyncReplicas]));
  if (isPromised(scenario, { hasUncleanElections: false }))
    topics.set(OFFSETS_TOPIC, scenario.offsetsMinInsyncReplicas);
  return topics;
}

/**
 * Draws a run; the same generator state gives the same.
 * @param brokers at least `REPLICATION_FACTOR`; left out, the generator picks
 */
function drawReplicationScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const losses = random.pick(['kills', 'kills', 'losses', 'losses', 'ruin'] as const);
  const hasElr = random.chance(0.7);
  const replicationFactor = REPLICATION_FACTOR;
  // One that is alone in sync may lose nothing: where nodes do, more are needed.
  const leastInSync = losses === 'losses' ? Math.min(2, replicationFactor) : 1;
  const drawMinInsync = (): number => random.between(leastInSync, replicationFactor);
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
    movesEveryMs: 0,
    directoryMovesEveryMs: 0,
    damageEveryMs: 0,
    writers,
    readers: topics.map((topic) => ({
      topic: topic.name,
      partitions: topic.partitions,
      maxWaitMs: random.pick([100, 500]),
      maxBytes: random.pick([1_000, 100_000, 1_048_576]),
      pauseMs: random.pick([5, 50]),
      isReset: !isPromised(cluster, topic),
    })),
    epochReaders: topics
      .filter((topic) => isPromised(cluster, topic))
      .map((topic) => ({
        topic: topic.name,
        partition: random.below(topic.partitions),
        namesLastEpoch: random.chance(0.5),
        pauseMs: random.pick([5, 50]),
      })),
    groupReaders: drawGroupReaders(
      cluster,
      topics.filter(({ name }) => writers.some(({ topic }) => topic === name)),
      random,
    ),
    offsetKeepers: random.chance(0.6)
      ? [{ topic: random.pick(topics).name, pauseMs: random.pick([10, 50]) }]
      : [],
  };
  return drawRacks(scenario, random);
}

/** As `drawReplicationScenario`, with partitions that move between brokers, of which there are some more. */
function drawReassignmentScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const count = brokers ?? random.between(REPLICATION_FACTOR + 1, REPLICATION_FACTOR + 2);
  const movesEveryMs = random.pick([100, 500, 2_000]);
  return { ...drawReplicationScenario(count, random), movesEveryMs };
}

/** As `drawReplicationScenario`, with brokers of two log directories, of which one may fail. */
function drawDirectoryScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const scenario = drawReplicationScenario(brokers, random);
  return {
    ...scenario,
    faults: { ...scenario.faults, directoryFailsEveryMs: random.pick([0, 500, 2_000]) },
    settings: {
      ...scenario.settings,
      'log.dirs': `${DATA_DIRECTORY},${SECOND_DIRECTORY}`,
      'metadata.log.dir': DATA_DIRECTORY,
    },
    movesEveryMs: random.pick([0, 0, 500]),
    directoryMovesEveryMs: random.pick([50, 200, 1_000]),
  };
}

/**
 * As `drawReplicationScenario`, with damaged batches. Nodes are killed and lose nothing else: all is to be
 * found again.
 */
function drawDamageScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  for (;;) {
    const scenario = drawReplicationScenario(brokers, random);
    if (scenario.losses !== 'kills') continue;
    const settings = {
      ...scenario.settings,
      // Only what is checkpointed as flushed is not cut off by a crash, and may be damaged.
      'log.flush.interval.ms': '50',
      'log.flush.offset.checkpoint.interval.ms': '100',
      'log.initial.task.delay.ms': '100',
    };
    return { ...scenario, settings, damageEveryMs: random.pick([100, 400, 1_500]) };
  }
}

/** Draws a run of the named scenario. */
export function drawReplicationRun(
  name: ReplicationScenarioName,
  brokers: number | undefined,
  random: Random,
): ReplicationScenario {
  if (name === REASSIGNMENT_SCENARIO) return drawReassignmentScenario(brokers, random);
  if (name === DIRECTORY_SCENARIO) return drawDirectoryScenario(brokers, random);
  return name === DAMAGE_SCENARIO
    ? drawDamageScenario(brokers, random)
    : drawReplicationScenario(brokers, random);
}

function drawWriter(id: number, topic: ReplicatedTopicPlan, random: Random): WriterPlan {
  // The first one is promised something.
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
    // What was read may be gone, or where the group was be forgotten.
    isReset: !isPromised(cluster, topic),
  };
  return Array.from({ length: random.between(0, 2) }, () => plan);
}

/** Draws what happens to the nodes. */
export function drawFaults(losses: Losses, random: Random): ClusterFaults {
  return {
    stopEveryMs: random.pick([200, 500, 1_500]),
    powerShare: losses === 'kills' ? 0 : 0.5,
    killShare: losses === 'kills' ? random.pick([0.5, 0.9]) : random.pick([0.2, 0.4]),
    diskLossShare: random.pick([0, 0.4]),
    downMs: random.pick([[50], [50, 1_000], [3_000]]),
    cutEveryMs: random.pick([0, 1_000, 3_000]),
    isolateEveryMs: random.pick([0, 1_000, 2_000]),
    freezeEveryMs: random.pick([0, 0, 2_000]),
    dropConnectionEveryMs: random.pick([0, 500, 3_000]),
    disk: random.pick(['fast', 'fast', 'fast', 'busy', 'slow'] as const),
    diskTroubleEveryMs: 0,
    diskTroubles: [],
    changeVotersEveryMs: 0,
  };
}

/** Draws the settings of all nodes. */
export function drawSettings(
  of: Pick<ReplicationScenario, 'replicationFactor' | 'offsetsMinInsyncReplicas' | 'faults'>,
  random: Random,
): Record<string, string> {
  // A controller that flushes for longer than a session fences everybody, again and again.
  const isSlow = of.faults.disk === 'slow';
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
    'offsets.topic.replication.factor': String(of.replicationFactor),
    'min.insync.replicas': String(of.offsetsMinInsyncReplicas),
    'group.initial.rebalance.delay.ms': '0',
    'auto.create.topics.enable': 'false',
  };
}

/** Draws one controller or three, some of which are brokers too; there are always enough brokers. */
export function drawNodes(brokers: number, random: Random): ClusterNodePlan[] {
  const controllers = random.pick([1, 1, 3]);
  const alone = random.between(0, controllers);
  const ids = Array.from({ length: brokers + alone }, (_, i) => i + 1);
  return ids.map((id) => ({ id, isController: id <= controllers, isBroker: id > alone }));
}
