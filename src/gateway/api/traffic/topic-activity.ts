/**
 * The rates, growth and last write of every topic. Only the bytes read come from the brokers' accounting;
 * the rest uses standard APIs.
 */
import { pluralize } from '../../../base/units.ts';
import { ClientError } from '../../../client/client-error.ts';
import {
  DEFAULT_TRAFFIC_WINDOW_MS,
  TrafficUnavailableError,
} from '../../../client/traffic/traffic-sample.ts';
import { summarizeTraffic } from '../../../client/traffic/traffic-summary.ts';
import { LumpedTopic } from '../../../protocol/extensions/client-traffic.ts';
import type { Caller } from '../../auth/caller.ts';
import { createClusterView } from '../cluster/cluster-view.ts';
import { growthBetween } from '../cluster/partition-growth.ts';
import { createThroughputSampler, type Round, type SampledPartition } from '../cluster/throughput.ts';
import { type Problem, toProblem } from '../topics/partial-results.ts';
import { LastWrites, NO_WRITE } from './last-writes.ts';
import type { TopicActivity, TopicActivityList } from './model.ts';
import { createTrafficSampler } from './traffic-sampler.ts';

/** Growth spans one to two of these periods, which is long enough to include a retention check. */
const BASELINE_PERIOD_MS = 5 * 60_000;

interface Size {
  readonly timeMs: number;
  readonly sizeBytes: number;
}

/** Growth is measured from the first size, which the second one replaces after a period. */
type Baselines = readonly [Size, Size];

interface ReadRates {
  /** Returns null if the rate is unknown. */
  of(topic: string, partitions: readonly SampledPartition[]): number | null;
  readonly warnings: readonly Problem[];
}

/** Use with `Caller.shared`. */
export function createTopicActivityTracker(caller: Caller): TopicActivityTracker {
  return new TopicActivityTracker(caller);
}

export class TopicActivityTracker {
  readonly #caller: Caller;
  readonly #lastWrites: LastWrites;
  /** By the key of the topic's first partition. */
  readonly #baselines = new Map<string, Baselines>();
  #inFlight: Promise<TopicActivityList> | null = null;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#lastWrites = new LastWrites(caller.shared(createClusterView), caller.ports.clock);
  }

  list(): Promise<TopicActivityList> {
    return (this.#inFlight ??= this.#list().finally(() => (this.#inFlight = null)));
  }

  close(): void {
    this.#baselines.clear();
  }

  async #list(): Promise<TopicActivityList> {
    const [round, reads] = await Promise.all([
      this.#caller.shared(createThroughputSampler).recentRound(),
      fetchReadRates(this.#caller),
    ]);
    const pendingPartitions = await this.#lastWrites.update(round);
    for (const key of this.#baselines.keys()) if (!round.readings.has(key)) this.#baselines.delete(key);
    const topics = [...Map.groupBy(round.partitions, ({ topic }) => topic)].map(
      ([name, partitions]): TopicActivity => ({
        name,
        ...writeRates(round, partitions),
        bytesOutPerSecond: reads.of(name, partitions),
        ...this.#growth(round, partitions),
        ...this.#lastWrite(round, partitions),
        isEmpty: partitions.every(({ key }) => {
          const reading = round.changes.get(key)?.after;
          return reading !== undefined && reading.startOffset === reading.endOffset;
        }),
      }),
    );
    const warnings = [...reads.warnings];
    const unavailable = round.partitions.length - round.changes.size;
    if (unavailable > 0) {
      const message = `The offsets of ${pluralize(unavailable, 'partition')} could not be listed, so some rates are unknown.`;
      warnings.push({ code: 'OFFSET_NOT_AVAILABLE', message });
    }
    return { topics, pendingPartitions, warnings };
  }

  #lastWrite(
    round: Round,
    partitions: readonly SampledPartition[],
  ): Pick<TopicActivity, 'lastWriteMs' | 'isLastWriteObserved'> {
    const writes = partitions.map((partition) => this.#lastWrites.of(partition));
    const hasObserved = writes.some(({ isObserved }) => isObserved);
    let latest = { lastWriteMs: NO_WRITE, isLastWriteObserved: false };
    for (const { wallMs, isObserved } of writes) {
      if (wallMs === null) return { lastWriteMs: null, isLastWriteObserved: false };
      // A timestamp in the future must not hide the writes to the other partitions.
      if (wallMs > latest.lastWriteMs && !(hasObserved && wallMs > round.wallMs))
        latest = { lastWriteMs: wallMs, isLastWriteObserved: isObserved };
    }
    return latest.lastWriteMs === NO_WRITE ? { ...latest, lastWriteMs: null } : latest;
  }

  #growth(
    round: Round,
    partitions: readonly SampledPartition[],
  ): Pick<TopicActivity, 'growthBytesPerSecond' | 'growthWindowMs'> {
    const { key } = partitions.reduce((a, b) => (a.partition < b.partition ? a : b));
    const sizeAt = (side: 'before' | 'after'): Size | null => {
      const timeMs = round.changes.get(key)?.[side]?.timeMs;
      const sizeBytes = sumOf(
        partitions,
        (partition) => round.changes.get(partition.key)?.[side]?.sizeBytes ?? null,
      );
      return timeMs === undefined || sizeBytes === null ? null : { timeMs, sizeBytes };
    };
    const current = sizeAt('after');
    if (current === null) return { growthBytesPerSecond: null, growthWindowMs: 0 };
    const first = sizeAt('before') ?? current;
    let [baseline, next] = this.#baselines.get(key) ?? [first, first];
    const ageMs = current.timeMs - next.timeMs;
    if (ageMs >= 2 * BASELINE_PERIOD_MS) [baseline, next] = [first, first];
    else if (ageMs >= BASELINE_PERIOD_MS) [baseline, next] = [next, current];
    this.#baselines.set(key, [baseline, next]);
    const growthWindowMs = Math.round(current.timeMs - baseline.timeMs);
    const growthBytes = current.sizeBytes - baseline.sizeBytes;
    return {
      growthBytesPerSecond: growthWindowMs > 0 ? (1000 * growthBytes) / growthWindowMs : null,
      growthWindowMs,
    };
  }
}

function writeRates(
  round: Round,
  partitions: readonly SampledPartition[],
): Pick<TopicActivity, 'recordsInPerSecond' | 'bytesInPerSecond'> {
  const rates = partitions.map(({ key }) => {
    const change = round.changes.get(key);
    if (change === undefined) return null;
    const { before, after } = change;
    if (before === null) return after.endOffset === 0 ? { recordsPerSecond: 0, bytesPerSecond: 0 } : null;
    const growth = growthBetween(before, after);
    return after.sizeBytes === null ? { ...growth, bytesPerSecond: null } : growth;
  });
  return {
    recordsInPerSecond: sumOf(rates, (rate) => rate?.recordsPerSecond ?? null),
    bytesInPerSecond: sumOf(rates, (rate) => rate?.bytesPerSecond ?? null),
  };
}

async function fetchReadRates(caller: Caller): Promise<ReadRates> {
  try {
    const sample = await caller.shared(createTrafficSampler).sample(DEFAULT_TRAFFIC_WINDOW_MS);
    const { rows } = summarizeTraffic(sample, {
      groupBy: ['topic'],
      sort: 'bytesOut',
      limit: Number.POSITIVE_INFINITY,
      includeReplication: false,
    });
    const rates = new Map<string | undefined, number>();
    for (const { topic, perSecond } of rows)
      if (perSecond.bytesOut > 0) rates.set(topic, (rates.get(topic) ?? 0) + perSecond.bytesOut);
    const hasEvicted = rates.has(LumpedTopic.EVICTED);
    return {
      of: (topic, partitions) =>
        partitions.every(({ leader }) => sample.reports.has(leader))
          ? (rates.get(topic) ?? (hasEvicted ? null : 0))
          : null,
      warnings: sample.warnings
        .filter(
          ({ code, nodeId }) => !sample.reports.has(nodeId) || (hasEvicted && code === 'ENTRIES_EVICTED'),
        )
        .map(({ code, message }) => ({ code, message })),
    };
  } catch (error) {
    if (error instanceof ClientError) return { of: () => null, warnings: [toProblem(error)] };
    if (!(error instanceof TrafficUnavailableError)) throw error;
    return { of: () => null, warnings: [{ code: error.code, message: error.message }] };
  }
}

/** Returns null if any value is unknown. */
function sumOf<T>(items: readonly T[], valueOf: (item: T) => number | null): number | null {
  let sum = 0;
  for (const item of items) {
    const value = valueOf(item);
    if (value === null) return null;
    sum += value;
  }
  return sum;
}
