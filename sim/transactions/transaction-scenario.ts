import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { ClusterFaults } from '../cluster/cluster-scenario.ts';
import { drawRacks } from '../replication/racks.ts';
import type { ReaderPlan } from '../replication/reader.ts';
import type { ReplicatedClusterPlan } from '../replication/replicated-cluster.ts';
import {
  drawFaults,
  drawNodes,
  drawSettings,
  type ReplicatedTopicPlan,
  REPLICATION_FACTOR,
} from '../replication/replication-scenario.ts';
import { COMMIT_FAULTS, type CommitFault } from './commit-faults.ts';
import type { GroupTopicPartition, TopicPartition } from './producer-session.ts';
import type { NewTopicsPlan } from './topic-creator.ts';
import type { TransactorPlan } from './transactor.ts';

/** Scenario with transactional producers. */
export const TRANSACTION_SCENARIO = 'transactions' as const;

const INPUT = 'in';
const OUTPUT = 'out';
const STATE_TOPICS = ['__consumer_offsets', '__transaction_state'] as const;
const KIP_890_TRANSACTION_VERSION = 2;
const GRAY_FAILURE_SHARE = 0.3;
const COMMIT_FAULTS_SHARE = 0.25;
const OFFSET_RACES_SHARE = 0.1;
const NO_OUTAGES = { stopEveryMs: 0, partitionEveryMs: 0, isolateEveryMs: 0, freezeEveryMs: 0 } as const;
const MAX_NEW_TOPICS = 20;
/** The highest epoch that can be assigned to a producer. */
const LAST_EPOCH = 0x7ffe;

/** All parameters of a run, fixed before it starts. No acknowledged record may be lost in this scenario. */
export interface TransactionScenario extends ReplicatedClusterPlan {
  /** `min.insync.replicas` of every topic, by name. */
  readonly durableTopics: ReadonlyMap<string, number>;
  readonly transactors: readonly TransactorPlan[];
  readonly readers: readonly ReaderPlan[];
  readonly newTopics: NewTopicsPlan;
  /** Whether faults wait for the first commit (up to a timeout), so that the internal topics exist. */
  readonly warmsUp: boolean;
  /** Number of partitions of `__transaction_state`. */
  readonly statePartitions: number;
  /** Initial producer epochs, close to exhaustion, by transactional ID. Empty in most runs. */
  readonly initialEpochs: ReadonlyMap<string, number>;
  readonly commitFault?: CommitFault;
  /** Where a consumer commits during `OffsetRaces`, in runs that have them. */
  readonly racingConsumer?: GroupTopicPartition;
}

/**
 * Generates a scenario deterministically from the state of `random`.
 * @param brokers at least `REPLICATION_FACTOR`; chosen at random if undefined
 */
export function drawTransactionScenario(brokers: number | undefined, random: Random): TransactionScenario {
  const losses = random.pick(['kills', 'kills', 'losses'] as const);
  const replicationFactor = REPLICATION_FACTOR;
  const minInsyncReplicas = losses === 'losses' ? 2 : random.between(1, 2);
  const hasElr = losses === 'losses' || random.chance(0.7);
  const transactionVersion = random.pick([0, 1, 2, 2, 2, 2]);
  const baseFaults = drawFaults(losses, random);
  const hasGrayFailures = random.chance(GRAY_FAILURE_SHARE);
  const faults = hasGrayFailures ? withGrayFaults(baseFaults, random) : baseFaults;
  const topics = [INPUT, OUTPUT].map((name) => ({
    name,
    partitions: random.between(1, 3),
    minInsyncReplicas,
    hasUncleanElections: false,
  }));
  const plan = { replicationFactor, offsetsMinInsyncReplicas: minInsyncReplicas, faults };
  const newTopics = Array.from(
    { length: hasGrayFailures || random.chance(0.5) ? MAX_NEW_TOPICS : 0 },
    (_, i) => ({
      name: `new-${i}`,
      partitions: 1,
      minInsyncReplicas,
      hasUncleanElections: false,
    }),
  );
  const durableNames = [INPUT, OUTPUT, ...STATE_TOPICS, ...newTopics.map(({ name }) => name)];
  const statePartitions = random.pick([1, 3]);
  const transactors = drawTransactors(topics, transactionVersion, random);
  const scenario: TransactionScenario = {
    replicationFactor,
    losses,
    nodes: drawNodes(brokers ?? random.between(REPLICATION_FACTOR, REPLICATION_FACTOR + 1), random),
    hasDynamicVoters: false,
    features: { [ELR_FEATURE]: hasElr ? 1 : 0, 'transaction.version': transactionVersion },
    faults,
    settings: {
      ...drawSettings(plan, random),
      'group.coordinator.append.linger.ms': random.pick(['-1', '5', '20']),
      'transaction.state.log.num.partitions': String(statePartitions),
      'transaction.state.log.replication.factor': String(replicationFactor),
      'transaction.state.log.min.isr': String(minInsyncReplicas),
      'transaction.abort.timed.out.transaction.cleanup.interval.ms': random.pick(['100', '1000']),
    },
    topics,
    durableTopics: new Map(durableNames.map((name) => [name, minInsyncReplicas])),
    requestTimeoutMs: random.pick([1_000, 3_000]),
    transactors,
    newTopics: {
      topics: newTopics,
      replicationFactor: losses === 'losses' ? replicationFactor : minInsyncReplicas,
      everyMs: random.pick([50, 150]),
    },
    statePartitions,
    warmsUp: hasGrayFailures || random.chance(0.3),
    initialEpochs: drawInitialEpochs(transactors, random),
    readers: topics.map(({ name, partitions }) => ({
      topic: name,
      partitions,
      maxWaitMs: random.pick([100, 500]),
      maxBytes: random.pick([1_000, 1_048_576]),
      pauseMs: random.pick([5, 50]),
      resetsOffset: false,
      readCommitted: true,
    })),
  };
  const withRacks = drawRacks(faults.disk === 'slow' ? withLongTimeouts(scenario) : scenario, random);
  if (random.chance(COMMIT_FAULTS_SHARE)) return withCommitFaults(withRacks, random.pick(COMMIT_FAULTS));
  return random.chance(OFFSET_RACES_SHARE) ? withOffsetRaces(withRacks) : withRacks;
}

/** Replaces the outages with aborts that race offset commits. Lingering batches let other writes queue up. */
function withOffsetRaces(scenario: TransactionScenario): TransactionScenario {
  return {
    ...scenario,
    racingConsumer: { group: 'consumer', topic: OUTPUT, partition: 0 },
    faults: { ...scenario.faults, ...NO_OUTAGES },
    settings: { ...scenario.settings, 'group.coordinator.append.linger.ms': '20' },
    transactors: scenario.transactors.map((plan) => ({ ...plan, offsetRaceShare: 0.3 })),
    warmsUp: true,
  };
}

/** A transaction waits for several flushes, which together exceed the short timeouts on a slow disk. */
function withLongTimeouts(scenario: TransactionScenario): TransactionScenario {
  const transactors = scenario.transactors.map((plan) => ({
    ...plan,
    timeoutMs: 6_000,
    deliveryTimeoutMs: 6_000,
  }));
  return { ...scenario, transactors, requestTimeoutMs: 3_000 };
}

/**
 * Replaces the random stops, network partitions and freezes with faults during commits. Nodes lose no data.
 */
function withCommitFaults(scenario: TransactionScenario, commitFault: CommitFault): TransactionScenario {
  const base: TransactionScenario = {
    ...scenario,
    commitFault,
    losses: 'kills',
    faults: { ...scenario.faults, ...NO_OUTAGES },
    warmsUp: true,
  };
  if (commitFault === 'coordinator-dies') {
    // Disable commit retries, which would reach the next coordinator before anything else could abort the
    // transaction.
    return { ...base, transactors: base.transactors.map((plan) => ({ ...plan, commitRetryTimeoutMs: 0 })) };
  }
  // Use a single coordinator, which this fault never kills, and require a full ISR so that it cannot append
  // while a follower is out of sync.
  const settings = {
    ...base.settings,
    'transaction.state.log.num.partitions': '1',
    'transaction.state.log.min.isr': String(REPLICATION_FACTOR),
  };
  return { ...base, statePartitions: 1, settings };
}

/**
 * Replaces outages with gray failures, in which nodes stay up and connected but fall behind. Crashes would
 * leave too few transactions running to hit the races between them.
 */
function withGrayFaults(faults: ClusterFaults, random: Random): ClusterFaults {
  const nodeFaults = {
    seed: random.uint32(),
    kinds: ['metadata-lag'] as const,
    everyMs: 200,
    durationsMs: [300, 1_000],
  };
  return { ...faults, ...NO_OUTAGES, nodeFaults };
}

function drawInitialEpochs(transactors: readonly TransactorPlan[], random: Random): Map<string, number> {
  if (!random.chance(0.3)) return new Map();
  return new Map(
    transactors.map(({ transactionalId }) => [transactionalId, LAST_EPOCH - random.between(1, 4)]),
  );
}

/**
 * Generates producers that write to all partitions, plus a consume-transform-produce loop. Some transactional
 * IDs have two competing producers.
 */
function drawTransactors(
  topics: readonly ReplicatedTopicPlan[],
  transactionVersion: number,
  random: Random,
): TransactorPlan[] {
  const allPartitions = topics.flatMap(({ name, partitions }) =>
    Array.from({ length: partitions }, (_, partition): TopicPartition => ({ topic: name, partition })),
  );
  const plans: TransactorPlan[] = [];
  const add = (
    transactionalId: string,
    workload: Pick<TransactorPlan, 'outputs' | 'input' | 'fetchesInput'>,
  ): void => {
    const instances = random.pick([1, 1, 2]);
    for (let i = 0; i < instances; i++)
      plans.push({
        id: plans.length,
        transactionalId,
        isLegacyProtocol: transactionVersion < KIP_890_TRANSACTION_VERSION || random.chance(0.3),
        legacyProduceVersion: random.pick([7, 9, 11]),
        deliveryTimeoutMs: random.pick([500, 6_000]),
        timeoutMs: random.pick([500, 2_000, 6_000]),
        ...workload,
        pauseMs: random.pick([1, 10, 50]),
        burst: random.pick([1, 5]),
        abortShare: random.pick([0.1, 0.4]),
        stragglerShare: random.pick([0, 0.5, 1]),
        newTopicShare: random.pick([0.3, 1]),
        crashShare: random.pick([0.02, 0.1, 0.2]),
      });
  };
  // The writers' groups all map to the only partition of `__consumer_offsets`, so their transactions
  // interleave there.
  for (let i = random.between(1, 4); i > 0; i--) {
    const input = random.chance(0.6) ? { group: `writer-${i}`, topic: OUTPUT, partition: 0 } : null;
    add(`writer-${i}`, { outputs: allPartitions, input, fetchesInput: false });
  }
  const outputs = allPartitions.filter(({ topic }) => topic === OUTPUT);
  add('loop', { outputs, input: { group: 'loop', topic: INPUT, partition: 0 }, fetchesInput: true });
  return plans;
}
