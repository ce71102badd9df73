import type { Random } from '../../src/base/random.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { ClusterNodePlan } from '../cluster/cluster-scenario.ts';
import {
  REPLICATION_FACTOR,
  type ReplicatedTopicPlan,
  type ReplicationScenario,
} from '../replication/replication-scenario.ts';
import type { WriterPlan } from '../replication/writer.ts';
import { NO_RANDOM_FAULTS } from './availability-scenario.ts';
import { RACK_FAULTS } from './rack-loss-plan.ts';

/** Scenario in which a large cluster with default timeouts forms, loses a rack and recovers. */
export const RACK_LOSS_SCENARIO = 'rack-loss' as const;

/** Default number of brokers. */
export const RACK_LOSS_BROKERS = 100;

const CONTROLLERS = 3;
const RACK_COUNTS = [3, 3, 4, 5, 10] as const;
const MIN_INSYNC_REPLICAS = 2;
const GROUP_TOPIC_PARTITIONS = 12;
/** The longer outage also outlasts the 30 s timeouts of clients, replica fetchers and TCP. */
const EXTRA_DOWN_MS = [3_000, 30_000] as const;
const BROKERS_PER_CHECK_STRIDE = 5;

/**
 * Generates a cluster with dedicated controllers in different racks. One topic has a partition per broker,
 * and a smaller one is also read by a consumer group.
 * @param brokers at least `REPLICATION_FACTOR`; `RACK_LOSS_BROKERS` if undefined
 */
export function drawRackLossScenario(brokers: number | undefined, random: Random): ReplicationScenario {
  const brokerCount = brokers ?? RACK_LOSS_BROKERS;
  const rackCount = Math.min(brokerCount, random.pick(RACK_COUNTS));
  const hasElr = random.chance(0.7);
  const groupTopic = topicPlan('t1', GROUP_TOPIC_PARTITIONS);
  const topics = [topicPlan('t0', brokerCount), groupTopic];
  const member = { group: 'group', topic: groupTopic.name, commitEveryMs: 5_000, resetsOffset: false };
  return {
    nodes: spreadOverRacks(brokerCount, rackCount),
    hasDynamicVoters: random.chance(0.5),
    features: { [ELR_FEATURE]: hasElr ? 1 : 0 },
    faults: NO_RANDOM_FAULTS,
    rackLoss: {
      fault: random.pick(RACK_FAULTS),
      hasActiveController: random.chance(0.5),
      extraDownMs: random.pick(EXTRA_DOWN_MS),
    },
    settings: {
      // Waiting for the default of five minutes would quadruple the length of the run.
      'leader.imbalance.check.interval.seconds': '10',
      'offsets.topic.num.partitions': String(GROUP_TOPIC_PARTITIONS),
      'offsets.topic.replication.factor': String(REPLICATION_FACTOR),
      'min.insync.replicas': String(MIN_INSYNC_REPLICAS),
    },
    checkStride: Math.ceil(brokerCount / BROKERS_PER_CHECK_STRIDE),
    replicationFactor: REPLICATION_FACTOR,
    // A rack holds at most one replica of each partition, so every acknowledged write must survive.
    losses: 'kills',
    hasElr,
    topics,
    offsetsMinInsyncReplicas: MIN_INSYNC_REPLICAS,
    requestTimeoutMs: 30_000,
    reassignEveryMs: 0,
    directoryMovesEveryMs: 0,
    corruptionEveryMs: 0,
    writers: topics.map(writerPlan),
    readers: topics.map(({ name, partitions }) => ({
      topic: name,
      partitions,
      maxWaitMs: 500,
      maxBytes: 1_048_576,
      pauseMs: 500,
      resetsOffset: false,
    })),
    epochReaders: [],
    groupReaders: [member, member],
    offsetCommitters: [],
  };
}

/** Assigns racks round-robin, so no two controllers share one and rack sizes differ by at most one broker. */
function spreadOverRacks(brokers: number, racks: number): ClusterNodePlan[] {
  return Array.from({ length: CONTROLLERS + brokers }, (_, i) => ({
    id: i + 1,
    isController: i < CONTROLLERS,
    isBroker: i >= CONTROLLERS,
    rack: `rack${i % racks}`,
  }));
}

function topicPlan(name: string, partitions: number): ReplicatedTopicPlan {
  return { name, partitions, minInsyncReplicas: MIN_INSYNC_REPLICAS, hasUncleanElections: false };
}

function writerPlan({ name, partitions }: ReplicatedTopicPlan, id: number): WriterPlan {
  return {
    id,
    topic: name,
    partitions,
    acks: -1,
    idempotent: true,
    maxInFlight: 5,
    codec: 0,
    burst: 3,
    pauseMs: 200,
    lingerMs: 5,
    valueBytes: 100,
    largeShare: 0,
    deliveryTimeoutMs: 120_000,
  };
}
