import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import { FATAL_DISK_FAULTS, RECOVERABLE_DISK_FAULTS } from '../broker/scenario.ts';
import type { Retention } from '../checkers/tiering/retention-limit.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import type { ReaderPlan } from '../replication/reader.ts';
import type { ReplicatedClusterPlan } from '../replication/replicated-cluster.ts';
import {
  drawFaults,
  drawNodes,
  drawSettings,
  FREQUENT_FLUSHES,
  type LossModel,
  type ReplicatedTopicPlan,
  REPLICATION_FACTOR,
  TWO_DIRECTORIES,
} from '../replication/replication-scenario.ts';
import type { WriterPlan } from '../replication/writer.ts';
import type { TransactorPlan } from '../transactions/transactor.ts';
import { REMOTE_METADATA_TOPIC } from './remote-formats.ts';
import { STORE_FAULTS, type StoreFaultKind } from './store-faults.ts';

/** Scenario with tiered topics and a faulty object store. */
export const TIERING_SCENARIO = 'tiering' as const;

const OPERATIONS = ['delete-records', 'copy-disable', 'disable', 'recreate'] as const;
const UNLIMITED: Retention = { retentionMs: -1, retentionBytes: -1 };

export type TopicOperation = (typeof OPERATIONS)[number];

export interface TieredTopicPlan extends ReplicatedTopicPlan, Retention {
  readonly local: Retention;
  readonly operations: readonly TopicOperation[];
  /** Whether no committed record may ever be deleted or lost. */
  readonly keepsAllRecords: boolean;
}

/** All parameters of a run, fixed before it starts. An interval is a mean, and 0 disables its action. */
export interface TieringScenario extends ReplicatedClusterPlan {
  readonly topics: readonly TieredTopicPlan[];
  /** `min.insync.replicas` of every topic that must not lose data, by name. */
  readonly durableTopics: ReadonlyMap<string, number>;
  readonly writers: readonly WriterPlan[];
  readonly transactors: readonly TransactorPlan[];
  readonly readers: readonly ReaderPlan[];
  readonly storeFaults: readonly StoreFaultKind[];
  readonly storeFaultEveryMs: number;
  readonly operationEveryMs: number;
  readonly reassignEveryMs: number;
  readonly directoryMovesEveryMs: number;
  readonly corruptionEveryMs: number;
  /** Whether faults wait for the first upload (up to a timeout), so that the internal topics exist. */
  readonly warmsUp: boolean;
}

/** The configs that make a topic upload its segments. */
export function tieringConfigs(local: Retention): Record<string, string> {
  return {
    'remote.storage.enable': 'true',
    'remote.log.copy.disable': 'false',
    'local.retention.ms': String(local.retentionMs < 0 ? -2 : local.retentionMs),
    'local.retention.bytes': String(local.retentionBytes < 0 ? -2 : local.retentionBytes),
  };
}

/**
 * Generates a scenario deterministically from the state of `random`.
 * @param brokers at least `REPLICATION_FACTOR`; chosen at random if undefined
 */
export function drawTieringScenario(brokers: number | undefined, random: Random): TieringScenario {
  const replicationFactor = REPLICATION_FACTOR;
  const losses = random.pick(['kills', 'losses'] as const);
  const minIsr = losses === 'losses' ? 2 : random.between(1, 2);
  const hasCorruption = losses === 'kills' && random.chance(0.25);
  const hasTwoDirectories = !hasCorruption && random.chance(0.25);
  const reassignEveryMs = hasCorruption ? 0 : random.pick([0, 0, 300, 1_000]);
  const faults = drawClusterFaults(losses, { hasCorruption, hasTwoDirectories }, random);
  const topics = Array.from({ length: random.pick([1, 1, 2]) }, (_, i) =>
    drawTopic(i, minIsr, hasCorruption, random),
  );
  const clean = topics.filter(({ hasUncleanElections }) => !hasUncleanElections).map(({ name }) => name);
  return {
    replicationFactor,
    losses,
    nodes: drawNodes(
      brokers ?? replicationFactor + Math.sign(reassignEveryMs),
      random,
      random.chance(0.1) ? 3 : 1,
    ),
    checkStride: 3,
    hasDynamicVoters: false,
    features: { [ELR_FEATURE]: losses === 'losses' || random.chance(0.7) ? 1 : 0 },
    faults,
    settings: {
      ...drawSettings({ replicationFactor, offsetsMinInsyncReplicas: minIsr, faults }, random),
      ...drawTieringSettings(minIsr, random),
      ...(hasCorruption ? FREQUENT_FLUSHES : {}),
      ...(hasTwoDirectories ? TWO_DIRECTORIES : {}),
    },
    topics,
    durableTopics: new Map(
      [...clean, REMOTE_METADATA_TOPIC, '__transaction_state'].map((name) => [name, minIsr]),
    ),
    requestTimeoutMs: random.pick([1_000, 3_000]),
    writers: topics.map((topic, id) => drawWriter(id, topic, random)),
    transactors: drawTransactors(topics, random),
    readers: topics.map(({ name, partitions, keepsAllRecords }) => ({
      topic: name,
      partitions,
      maxWaitMs: 500,
      maxBytes: random.pick([1_000, 1_048_576]),
      pauseMs: random.pick([50, 200]),
      resetsOffset: !keepsAllRecords,
      readCommitted: true,
    })),
    storeFaults: Array.from({ length: random.between(1, 4) }, () => random.pick(STORE_FAULTS)),
    storeFaultEveryMs: random.pick([0, 200, 500, 500, 1_500]),
    operationEveryMs: random.pick([300, 1_000]),
    reassignEveryMs,
    directoryMovesEveryMs: hasTwoDirectories ? random.pick([200, 1_000]) : 0,
    corruptionEveryMs: hasCorruption ? random.pick([30, 200]) : 0,
    warmsUp: random.chance(0.7),
  };
}

function drawClusterFaults(
  losses: LossModel,
  variant: { readonly hasCorruption: boolean; readonly hasTwoDirectories: boolean },
  random: Random,
): ClusterFaults {
  // A disk fault can make a node exit without regard to `FaultBudget`.
  const hasDiskFaults = losses === 'kills' && !variant.hasCorruption && random.chance(0.3);
  return {
    ...drawFaults(losses, random),
    // A cluster that is mostly down, or that needs seconds for a roll, would upload next to nothing.
    stopEveryMs: random.pick([500, 1_500, 3_000]),
    disk: random.pick(['fast', 'fast', 'fast', 'busy'] as const),
    diskLossShare: random.pick([0, 0.7]),
    directoryFailsEveryMs: variant.hasTwoDirectories ? random.pick([0, 2_000]) : 0,
    diskFaultEveryMs: hasDiskFaults ? 1_000 : 0,
    diskFaults: [...RECOVERABLE_DISK_FAULTS, ...FATAL_DISK_FAULTS],
  };
}

function drawTieringSettings(minIsr: number, random: Random): Record<string, string> {
  return {
    'odradek.remote.storage': 's3://bucket/prefix',
    'odradek.remote.backup.interval.ms': '0',
    'odradek.remote.cache.bytes': random.pick(['4096', '20000', '100000000']),
    'remote.log.manager.task.interval.ms': random.pick(['100', '200']),
    'remote.log.manager.task.retry.backoff.ms': '50',
    'remote.log.manager.task.retry.backoff.max.ms': '500',
    'rlmm.config.remote.log.metadata.topic.num.partitions': random.pick(['1', '1', '2']),
    'rlmm.config.remote.log.metadata.topic.replication.factor': String(REPLICATION_FACTOR),
    'rlmm.config.remote.log.metadata.topic.min.isr': String(minIsr),
    'follower.fetch.last.tiered.offset.enable': random.pick(['true', 'false']),
    'replica.fetch.wait.max.ms': '400',
    // The checkers compare `__transaction_state` batch by batch.
    'log.cleaner.enable': 'false',
    'log.initial.task.delay.ms': '100',
    'log.retention.check.interval.ms': '300',
    'log.segment.delete.delay.ms': random.pick(['0', '1000']),
    'transaction.state.log.num.partitions': '1',
    'transaction.state.log.replication.factor': String(REPLICATION_FACTOR),
    'transaction.state.log.min.isr': String(minIsr),
    'transaction.abort.timed.out.transaction.cleanup.interval.ms': '300',
  };
}

function drawTopic(index: number, minIsr: number, hasCorruption: boolean, random: Random): TieredTopicPlan {
  // Corruption is injected only while a valid copy exists, and an unclean election may truncate that copy.
  const hasUncleanElections = random.chance(0.2) && !hasCorruption;
  const total = random.chance(0.6)
    ? UNLIMITED
    : { retentionMs: random.pick([-1, 1_500, 5_000]), retentionBytes: random.pick([-1, 3_000, 10_000]) };
  const local = random.chance(0.5)
    ? { retentionMs: random.pick([1, 300]), retentionBytes: -1 }
    : { retentionMs: -1, retentionBytes: random.pick([1, 2_000]) };
  const operations = OPERATIONS.filter((name) =>
    random.chance(name === 'recreate' ? 0.1 + 0.3 * index : 0.2),
  );
  const copyLag = { 'remote.copy.lag.ms': '200', 'remote.copy.lag.bytes': '1000' };
  const hasCopyLag = local.retentionMs !== 1 && local.retentionBytes !== 1 && random.chance(0.4);
  return {
    // `injectDiskFault` selects files by this prefix.
    name: `topic-${index}`,
    partitions: random.pick([1, 1, 2]),
    minInsyncReplicas: hasUncleanElections ? 1 : minIsr,
    hasUncleanElections,
    ...total,
    local,
    operations,
    keepsAllRecords:
      total === UNLIMITED && !hasUncleanElections && operations.every((name) => name === 'copy-disable'),
    configs: {
      'internal.segment.bytes': random.pick(['1024', '1024', '2500']),
      // Replicas that roll by time have different segment boundaries.
      'segment.ms': random.pick(['300', '604800000']),
      'segment.jitter.ms': '250',
      'segment.index.bytes': '1024',
      'index.interval.bytes': random.pick(['1', '300', '4096']),
      'retention.ms': String(total.retentionMs),
      'retention.bytes': String(total.retentionBytes),
      ...(hasCopyLag ? copyLag : {}),
      // Otherwise `TopicOperator` enables tiering once the topic has data.
      ...(random.chance(0.8) ? tieringConfigs(local) : {}),
    },
  };
}

function drawWriter(id: number, { name, partitions }: TieredTopicPlan, random: Random): WriterPlan {
  return {
    id,
    topic: name,
    partitions,
    acks: -1,
    idempotent: true,
    maxInFlight: random.between(1, 5),
    codec: random.pick([0, 0, 0, 3] as const),
    burst: 4,
    pauseMs: random.pick([50, 120]),
    lingerMs: 0,
    valueBytes: 250,
    batchBytes: 700,
    largeShare: 0,
    deliveryTimeoutMs: 20_000,
  };
}

/** Avoids the topics that can lose a marker, which would leave its transaction open forever. */
function drawTransactors(topics: readonly TieredTopicPlan[], random: Random): TransactorPlan[] {
  const outputs = topics
    .filter(({ hasUncleanElections, operations }) => !hasUncleanElections && !operations.includes('recreate'))
    .flatMap(({ name, partitions }) =>
      Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition })),
    );
  return Array.from({ length: outputs.length === 0 ? 0 : random.pick([0, 1, 1, 2]) }, (_, i) => ({
    id: topics.length + i,
    transactionalId: `transactor-${i}`,
    isLegacyProtocol: random.chance(0.3),
    legacyProduceVersion: 9,
    deliveryTimeoutMs: 6_000,
    timeoutMs: random.pick([1_000, 2_000]),
    outputs,
    input: null,
    fetchesInput: false,
    pauseMs: 30,
    holdMs: random.pick([30, 200]),
    burst: 3,
    abortShare: 0.5,
    stragglerShare: 0,
    newTopicShare: 0,
    crashShare: 0.05,
  }));
}
