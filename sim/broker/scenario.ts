import type { Random } from '../../src/base/random.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';

export interface TopicPlan {
  readonly name: string;
  readonly partitions: number;
  /** Sets `flush.messages=1`, so that acknowledged and consumed records survive a power loss. */
  readonly durable: boolean;
  readonly segmentBytes: number;
  readonly indexIntervalBytes: number;
  /** Whether the topic uses `LogAppendTime` timestamps. */
  readonly appendTime: boolean;
  readonly compressionType: string;
  /** -1 disables retention, here and in `retentionMs`. */
  readonly retentionBytes: number;
  readonly retentionMs: number;
  readonly fileDeleteDelayMs: number;
  /** Mean interval between DeleteRecords requests per partition; 0 disables them. */
  readonly deleteRecordsEveryMs: number;
}

/** A producer that writes to a single partition. */
export interface ProducerPlan {
  readonly id: number;
  readonly topic: string;
  readonly partition: number;
  readonly acks: -1 | 0 | 1;
  readonly idempotent: boolean;
  readonly maxInFlight: number;
  readonly batchRecords: number;
  readonly valueBytes: number;
  readonly codec: CompressionCodec;
  /** Mean interval between batches. */
  readonly pauseMs: number;
  readonly produceVersion: number;
  /** Fraction of batches whose size is close to one of `BATCH_SIZE_THRESHOLDS`. */
  readonly largeShare: number;
  /** Upper bound on the size of those batches. */
  readonly maxBatchBytes: number;
}

/** A consumer that reads a single partition from the beginning. */
export interface ReaderPlan {
  readonly id: number;
  readonly topic: string;
  readonly partition: number;
  /** Whether the consumer uses a fetch session (KIP-227). */
  readonly session: boolean;
  readonly maxBytes: number;
  readonly maxWaitMs: number;
  readonly fetchVersion: number;
}

/** The faults injected into a run. Intervals are means in virtual milliseconds; 0 disables the fault. */
export interface FaultPlan {
  readonly stopEveryMs: number;
  /** Fractions of stops that are power losses and process kills. The rest are clean shutdowns. */
  readonly powerShare: number;
  readonly killShare: number;
  /** Fraction of crashes that happen at a disk operation, interrupting the broker mid-task. */
  readonly atOperationShare: number;
  /** Probability that the disk accepts only part of a write. */
  readonly shortWrites: number;
  readonly diskFaultEveryMs: number;
  readonly diskFaultKinds: readonly DiskFaultKind[];
  readonly dropConnectionEveryMs: number;
  /** Mean interval between network partitions, connection resets or latency spikes. */
  readonly networkFaultEveryMs: number;
  /** Mean interval at which a topic is deleted and recreated with the same name. */
  readonly recreateTopicEveryMs: number;
  /** Fraction of topic recreations that are followed by a crash a few disk operations later. */
  readonly recreateCrashShare: number;
  readonly disk: DiskSpeed;
  /** TCP window size. With a small window, responses hold their file leases for longer. */
  readonly windowBytes: number;
}

/**
 * Disk latency profile. A slow disk makes little progress per run; a fast one produces little concurrency.
 */
export type DiskSpeed = 'fast' | 'busy' | 'slow';

/** Intervals of the broker's periodic background tasks. */
export interface TaskIntervals {
  readonly checkpointMs: number;
  readonly highWatermarkMs: number;
  readonly retentionMs: number;
}

/**
 * Kinds of temporary disk faults. After one of `FATAL_DISK_FAULTS`, the broker may stay partly offline until
 * it restarts.
 */
export type DiskFaultKind = (typeof RECOVERABLE_DISK_FAULTS)[number] | (typeof FATAL_DISK_FAULTS)[number];

/** Out-of-space errors and failed appends, which the broker rolls back. */
export const RECOVERABLE_DISK_FAULTS = ['full', 'no-space', 'quota', 'append'] as const;

/** Failures that cannot be rolled back or that leave the disk state unknown. */
export const FATAL_DISK_FAULTS = ['flush', 'rollback', 'files', 'file-replace', 'metadata', 'reads'] as const;

/** Overrides for runs with an explicit crash point. Only clean shutdowns and topic recreation remain. */
export const CRASH_POINT_OVERRIDES: Partial<FaultPlan> = {
  powerShare: 0,
  killShare: 0,
  shortWrites: 0,
  diskFaultEveryMs: 0,
  dropConnectionEveryMs: 0,
  networkFaultEveryMs: 0,
  recreateCrashShare: 0,
};

/** All parameters of a run that are chosen before it starts. */
export interface Scenario {
  readonly name: ScenarioName;
  readonly topics: readonly TopicPlan[];
  readonly producers: readonly ProducerPlan[];
  readonly readers: readonly ReaderPlan[];
  readonly faults: FaultPlan;
  readonly taskIntervals: TaskIntervals;
}

/**
 * The single-broker scenarios:
 * - `calm`: no faults.
 * - `kill`, `power`, `network`: process kills, power losses and network faults, respectively.
 * - `disk`: the disk intermittently runs out of space or fails appends.
 * - `broken`: like `disk`, plus failures that keep the broker partly offline until it restarts.
 * - `topics`: topics are deleted while in use, with crashes during recreation.
 * - `segments`: tiny segments with DeleteRecords and retention, and crashes at any disk operation.
 * - `everything`: the faults above combined.
 * - `follower`: a standalone log that is truncated while it is read.
 * - `compaction`: a standalone compacted log with crashes at any disk operation.
 * - `sizes`: half of the batches are large, with kills and power losses.
 */
export const SCENARIOS = [
  'calm',
  'kill',
  'power',
  'disk',
  'broken',
  'network',
  'topics',
  'segments',
  'everything',
  'follower',
  'compaction',
  'sizes',
] as const;

/**
 * Scenarios that a seed never selects, because including them would change the scenario of existing seeds.
 */
export const OPT_IN_SCENARIOS: readonly string[] = ['compaction', 'sizes'];

export type ScenarioName = (typeof SCENARIOS)[number];

/** Generates a scenario's parameters deterministically from `random`. */
export function drawScenario(name: ScenarioName, random: Random): Scenario {
  const topics: TopicPlan[] = [];
  const count = name === 'topics' ? random.pick([1, 1, 2, 3]) : random.between(1, 3);
  for (let i = count; i > 0; i--) topics.push(drawTopic(`topic-${i}`, name, random));
  const producers: ProducerPlan[] = [];
  const readers: ReaderPlan[] = [];
  for (const topic of topics) {
    for (let partition = 0; partition < topic.partitions; partition++) {
      for (let i = random.pick([1, 1, 2, 2, 4]); i > 0; i--)
        producers.push(drawProducer(producers.length, topic, partition, random));
      for (let i = random.between(0, 2); i > 0; i--)
        readers.push(drawReader(readers.length, topic, partition, random));
    }
  }
  const faults = drawFaults(name, random);
  const taskIntervals = drawTaskIntervals(name, random);
  const sizedProducers = producers.map((producer) => withBatchSizes(producer, topics, name, random));
  const isLarge = sizedProducers.some(({ largeShare }) => largeShare > 0);
  // With a tiny window, transferring one large batch would use up the run's events.
  const windowBytes = isLarge ? Math.max(faults.windowBytes, LARGE_WINDOW_BYTES) : faults.windowBytes;
  return {
    name,
    topics,
    producers: sizedProducers,
    readers,
    faults: { ...faults, windowBytes },
    taskIntervals,
  };
}

const LARGE_WINDOW_BYTES = 128_000;
/** Minimum segment size for topics that receive large batches. */
const LARGE_SEGMENT_BYTES = 100_000;
/** Default of `max.message.bytes`. */
const MAX_BATCH_BYTES = 1_048_588;

/**
 * Chooses the producer's batch sizes. `drawScenario` calls this last, so that it does not affect the other
 * random choices.
 */
function withBatchSizes(
  producer: ProducerPlan,
  topics: readonly TopicPlan[],
  scenario: ScenarioName,
  random: Random,
): ProducerPlan {
  const segmentBytes = topics.find(({ name }) => name === producer.topic)?.segmentBytes ?? 0;
  // The simulated client encodes synchronously, which is not possible for a large compressed batch.
  const canBeLarge = segmentBytes >= LARGE_SEGMENT_BYTES && producer.codec === 0;
  const share = scenario === 'sizes' ? 0.5 : random.pick([0, 0, 0.1, 0.3]);
  return {
    ...producer,
    largeShare: canBeLarge ? share : 0,
    maxBatchBytes: Math.min(segmentBytes, MAX_BATCH_BYTES),
  };
}

/** Large enough for any batch from a producer with small batches. */
const MIN_SEGMENT_BYTES = 700;

function drawTopic(name: string, scenario: ScenarioName, random: Random): TopicPlan {
  const hasSmallSegments = scenario === 'segments';
  const isRecreated = scenario === 'topics';
  const deletesRecords =
    hasSmallSegments ||
    (scenario === 'everything' && random.chance(0.5)) ||
    (isRecreated && random.chance(0.85));
  const hasRetention = deletesRecords && !isRecreated && random.chance(0.4);
  return {
    name,
    partitions: isRecreated ? random.pick([1, 2, 3]) : random.between(1, 2),
    durable: random.chance(0.5),
    segmentBytes: random.pick(
      hasSmallSegments
        ? [MIN_SEGMENT_BYTES, 1_500, 6_000]
        : scenario === 'sizes'
          ? [1_100_000, 4_000_000]
          : [8_000, 20_000, 100_000, 1_000_000],
    ),
    indexIntervalBytes: random.pick([0, 100, 4096]),
    appendTime: random.chance(0.25),
    compressionType: random.chance(0.25) ? random.pick(['lz4', 'snappy', 'uncompressed']) : 'producer',
    retentionBytes: hasRetention ? random.pick([-1, 2_000, 20_000]) : -1,
    retentionMs: hasRetention ? random.pick([-1, 200, 2_000]) : -1,
    fileDeleteDelayMs: random.pick(deletesRecords ? [0, 20, 500] : [20, 60_000]),
    deleteRecordsEveryMs:
      deletesRecords && (isRecreated || random.chance(0.75))
        ? random.pick(isRecreated ? [10, 40, 150] : [10, 60, 300])
        : 0,
  };
}

function drawProducer(id: number, topic: TopicPlan, partition: number, random: Random): ProducerPlan {
  const hasSmallSegments = topic.segmentBytes < 8_000;
  const idempotent = random.chance(0.6);
  // Only the `sizes` scenario has such segments. Its large batches must be uncompressed (codec 0).
  const codec = topic.segmentBytes > 1_000_000 ? 0 : random.pick([0, 0, 0, 1, 2, 3, 4] as const);
  return {
    id,
    topic: topic.name,
    partition,
    acks: idempotent ? -1 : random.pick([-1, 1, 0] as const),
    idempotent,
    maxInFlight: idempotent ? random.between(1, 5) : 1,
    batchRecords: random.between(1, hasSmallSegments ? 3 : 6),
    valueBytes: random.pick(hasSmallSegments ? [0, 10, 100] : [0, 10, 100, 900]),
    codec,
    pauseMs: random.pick([1, 5, 40]),
    // Codec 4 is zstd, which requires Produce v7.
    produceVersion: random.between(codec === 4 ? 7 : 3, 13),
    largeShare: 0,
    maxBatchBytes: 0,
  };
}

function drawReader(id: number, topic: TopicPlan, partition: number, random: Random): ReaderPlan {
  const session = random.chance(0.6);
  return {
    id,
    topic: topic.name,
    partition,
    session,
    maxBytes: random.pick([1, 500, 4_000, 1_000_000]),
    maxWaitMs: random.pick([0, 20, 200]),
    // Fetch sessions require Fetch v7.
    fetchVersion: random.between(session ? 7 : 4, 18),
  };
}

function drawTaskIntervals(name: ScenarioName, random: Random): TaskIntervals {
  const isFrequent = name === 'segments' || random.chance(0.3);
  return {
    checkpointMs: random.pick(isFrequent ? [20, 100, 500] : [60_000]),
    highWatermarkMs: random.pick(isFrequent ? [20, 100, 500] : [5_000]),
    retentionMs: random.pick(isFrequent ? [15, 80, 400] : [1_000]),
  };
}

function drawFaults(name: ScenarioName, random: Random): FaultPlan {
  const all = name === 'everything';
  const hasSmallSegments = name === 'segments';
  const hasBothCrashKinds = name === 'topics' || name === 'sizes' || hasSmallSegments || all;
  const kill = name === 'kill' || hasBothCrashKinds;
  const power = name === 'power' || hasBothCrashKinds;
  const broken = name === 'broken' || (all && random.chance(0.3));
  const disk = name === 'disk' || broken || all;
  const network = name === 'network' || all;
  return {
    stopEveryMs:
      kill || power ? random.pick(name === 'topics' ? [0, 300, 2_000] : [80, 300, 1_000, 3_000]) : 0,
    powerShare: power ? (kill ? 0.4 : 0.8) : 0,
    killShare: kill ? (power ? 0.4 : 0.8) : 0,
    atOperationShare: random.pick(hasSmallSegments ? [0.9, 1] : [0, 0.5, 1]),
    shortWrites: disk ? random.pick([0, 0.05, 0.3]) : 0,
    diskFaultEveryMs: broken ? random.pick([150, 500, 1_500]) : disk ? random.pick([20, 80, 400]) : 0,
    diskFaultKinds: broken ? [...RECOVERABLE_DISK_FAULTS, ...FATAL_DISK_FAULTS] : RECOVERABLE_DISK_FAULTS,
    dropConnectionEveryMs: network ? random.pick([50, 300]) : 0,
    networkFaultEveryMs: network ? random.pick([0, 500, 3_000]) : 0,
    recreateTopicEveryMs:
      name === 'topics'
        ? random.pick([20, 100, 400])
        : hasSmallSegments
          ? random.pick([0, 0, 300])
          : all
            ? random.pick([0, 500])
            : 0,
    recreateCrashShare: name === 'topics' ? random.pick([0, 0.5, 1]) : 0,
    disk: drawDiskSpeed(name, disk, random),
    windowBytes: random.pick([600, 8_000, 128_000]),
  };
}

function drawDiskSpeed(name: ScenarioName, hasDiskFaults: boolean, random: Random): DiskSpeed {
  if (name === 'topics') return random.pick(['fast', 'busy', 'busy', 'slow']);
  return random.chance(hasDiskFaults ? 0.6 : 0.3) ? 'slow' : 'fast';
}
