/** Draws the nodes, settings and clients of a run in which storage is corrupted, lost or hung. */
import type { Random } from '../../src/base/random.ts';
import type { ConsumerOptions } from '../../src/client/consumer/consumer.ts';
import type { ProducerOptions } from '../../src/client/producer/producer.ts';
import { ELR_FEATURE } from '../../src/metadata/features/supported-features.ts';
import type { ClusterPlan } from '../cluster/cluster-scenario.ts';
import {
  drawFaults,
  drawNodes,
  drawSettings,
  REPLICATION_FACTOR,
} from '../replication/replication-scenario.ts';

export const LIMITS_SCENARIO = 'limits' as const;
export const DISK_TIMEOUT_MS = 2_000;

/** Each topic has one partition and is named after what happens to its old records. */
export type TopicName = 'kept' | 'compacted' | 'expiring';

export interface LimitsTopic {
  readonly name: TopicName;
  readonly configs: Readonly<Record<string, string>>;
  readonly producer: Partial<ProducerOptions>;
  readonly consumer: Partial<ConsumerOptions>;
}

export interface LimitsScenario extends ClusterPlan {
  readonly topics: readonly LimitsTopic[];
  /** Extra latency of a segment's fsync. Above the write interval, some fsync is always in flight. */
  readonly fsyncDelayMs: number;
}

type Choices = Readonly<Record<string, readonly (string | number | boolean)[]>>;

const BROKER_CHOICES: Choices = {
  'fetch.max.bytes': [1_024, 4_000],
  'max.incremental.fetch.session.cache.slots': [0, 1],
  'queued.max.requests': [1, 3],
  'replica.fetch.min.bytes': [200],
  'replica.fetch.max.bytes': [300, 2_000],
  'replica.fetch.response.max.bytes': [500, 3_000],
  'log.flush.offset.checkpoint.interval.ms': [500],
  'log.flush.start.offset.checkpoint.interval.ms': [500],
  'metadata.max.retention.bytes': [1],
  'controlled.shutdown.enable': [false],
};
const TOPIC_CHOICES: Choices = {
  'flush.messages': [1, 1, 7],
  'flush.ms': [0, 300],
  'index.interval.bytes': [1, 500],
  'segment.ms': [1_500],
  'file.delete.delay.ms': [0, 200],
  'compression.type': ['uncompressed', 'lz4'],
  'message.timestamp.type': ['LogAppendTime'],
  preallocate: [true],
};
const POLICIES: Readonly<Record<TopicName, Readonly<Record<string, string>>>> = {
  kept: {},
  compacted: { 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.01' },
  expiring: { 'retention.bytes': '2000' },
};

export function drawLimitsScenario(random: Random): LimitsScenario {
  // The run injects its own faults, and uses only the disk speed and the restart delay.
  const faults = { ...drawFaults('losses', random), disk: 'fast', downMs: [200] } as const;
  const plan = { replicationFactor: REPLICATION_FACTOR, offsetsMinInsyncReplicas: 2, faults };
  const scenario: LimitsScenario = {
    nodes: drawNodes(REPLICATION_FACTOR, random),
    hasDynamicVoters: random.chance(0.5),
    features: { [ELR_FEATURE]: random.chance(0.8) ? 1 : 0 },
    faults,
    checkStride: 5,
    settings: {
      ...drawSettings(plan, random),
      'replica.lag.time.max.ms': '2000',
      'replica.fetch.wait.max.ms': '400',
      'broker.heartbeat.interval.ms': '400',
      'broker.session.timeout.ms': '1500',
      'log.initial.task.delay.ms': '200',
      'log.retention.check.interval.ms': '500',
      'log.cleaner.backoff.ms': '500',
      'log.cleaner.dedupe.buffer.size': '2000000',
      'odradek.disk.timeout.ms': String(DISK_TIMEOUT_MS),
      'odradek.log.scrub.interval.ms': random.pick(['1000', '4000']),
      'metadata.log.max.record.bytes.between.snapshots': random.pick(['1000', '2000', '20971520']),
      'metadata.log.segment.ms': random.pick(['2000', '604800000']),
      ...drawOverrides(BROKER_CHOICES, random),
    },
    topics: (['kept', random.pick(['compacted', 'compacted', 'expiring'] as const)] as const).map((name) =>
      drawTopic(name, random),
    ),
    fsyncDelayMs: random.pick([0, 0, 150]),
  };
  if (scenario.fsyncDelayMs === 0) return scenario;
  // A follower that waits for a slow fsync after each tiny fetch could never catch up with the load.
  const settings = Object.entries(scenario.settings).filter(([name]) => !/fetch\..*max\.bytes$/.test(name));
  return { ...scenario, settings: Object.fromEntries(settings) };
}

function drawTopic(name: TopicName, random: Random): LimitsTopic {
  return {
    name,
    configs: {
      'min.insync.replicas': random.pick(['1', '2', '2']),
      'internal.segment.bytes': random.pick(['2500', '5000']),
      ...POLICIES[name],
      ...drawOverrides(TOPIC_CHOICES, random),
    },
    // A duplicate would let the cleaner remove a record whose key is meant to be unique.
    producer: {
      idempotent: random.chance(0.7) || name === 'compacted',
      compression: random.pick([0, 0, 2, 3] as const),
    },
    consumer: {
      minBytes: random.pick([1, 2_000, 1_048_576]),
      partitionMaxBytes: random.pick([700, 3_000, 1_048_576]),
      isolationLevel: random.pick(['read_uncommitted', 'read_committed'] as const),
    },
  };
}

/** Leaves most settings at their defaults. */
function drawOverrides(choices: Choices, random: Random): Record<string, string> {
  const drawn = Object.entries(choices).filter(() => random.chance(0.35));
  return Object.fromEntries(drawn.map(([name, values]) => [name, String(random.pick(values))]));
}
