/**
 * Samples the write rates of all partitions with ListOffsets and DescribeLogDirs, which works with any
 * Kafka cluster. Samples are taken only on request: a console that is not open causes no load.
 */
import { partitionKey } from '../../../base/partition-key.ts';
import { describeLogDirs, type LogDirReplica } from '../../../client/admin/cluster-description.ts';
import { ClientError } from '../../../client/client-error.ts';
import { OffsetSpec } from '../../../client/list-offsets.ts';
import type { Clock } from '../../../io/clock.ts';
import type { Caller } from '../../auth/caller.ts';
import { type ClusterView, createClusterView, orClientError } from './cluster-view.ts';
import { listLeaderOffsets } from './leader-offsets.ts';
import type { ThroughputSample } from './model.ts';
import { growthBetween, type PartitionReading } from './partition-growth.ts';

const HISTORY_MS = 15 * 60_000;
/** The interval between samples is one millisecond per partition, within these bounds. */
const MIN_INTERVAL_MS = 2_000;
const MAX_INTERVAL_MS = 30_000;
/** A rate over a longer interval than this is not current. */
export const MAX_RECENT_INTERVAL_MS = 60_000;
/** How long a request waits for the second sample if there is no recent one. */
const FIRST_INTERVAL_MS = 1_000;

export interface SampledPartition {
  /** Includes the topic ID, so a recreated topic is a new one. */
  readonly key: string;
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
  readonly isInternal: boolean;
}

interface PartitionChange {
  readonly key: string;
  readonly before: PartitionReading | null;
  readonly after: PartitionReading;
}

export interface Round {
  readonly timeMs: number;
  readonly wallMs: number;
  /** The time since the previous round, which is infinite for the first. */
  readonly intervalMs: number;
  readonly partitions: readonly SampledPartition[];
  /** Has only the partitions that their leaders reported in this round. */
  readonly changes: Map<string, PartitionChange>;
  /** The latest reading of every partition, or null if it has had none. */
  readonly readings: Map<string, PartitionReading | null>;
}

/** Use with `Caller.shared`. */
export function createThroughputSampler(caller: Caller): ThroughputSampler {
  return new ThroughputSampler(caller.shared(createClusterView), caller.ports.clock);
}

export class ThroughputSampler {
  readonly #view: ClusterView;
  readonly #clock: Clock;
  #samples: ThroughputSample[] = [];
  #previous: Round | null = null;
  #inFlight: Promise<Round> | null = null;

  constructor(view: ClusterView, clock: Clock) {
    this.#view = view;
    this.#clock = clock;
  }

  /** Takes a sample if one is due, and returns the history. A rate needs two calls. */
  async samples(): Promise<ThroughputSample[]> {
    const ageMs = this.#clock.monotonicMs() - (this.#previous?.timeMs ?? -Infinity);
    if (ageMs > HISTORY_MS) this.close();
    const intervalMs = Math.min(
      Math.max(this.#previous?.readings.size ?? 0, MIN_INTERVAL_MS),
      MAX_INTERVAL_MS,
    );
    await (ageMs >= intervalMs ? this.#startSample() : this.#inFlight);
    return this.#samples;
  }

  /** Returns a round from which current rates follow, even on the first call. */
  async recentRound(): Promise<Round> {
    await this.samples();
    const latest = this.#previous;
    if (latest !== null && latest.intervalMs <= MAX_RECENT_INTERVAL_MS) return latest;
    await new Promise<void>((resolve) => {
      this.#clock.schedule((latest?.timeMs ?? 0) + FIRST_INTERVAL_MS, resolve);
    });
    return this.#startSample();
  }

  close(): void {
    this.#previous = null;
    this.#samples = [];
  }

  #startSample(): Promise<Round> {
    return (this.#inFlight ??= this.#sample().finally(() => (this.#inFlight = null)));
  }

  async #sample(): Promise<Round> {
    const previous = this.#previous;
    const partitions = (await this.#view.topics()).flatMap(
      ({ name: topic, topicId, isInternal, partitions }) =>
        partitions.map(({ partition, leader }) => ({
          key: `${topicId} ${partitionKey(topic, partition)}`,
          topic,
          partition,
          leader,
          isInternal,
        })),
    );
    const timeMs = this.#clock.monotonicMs();
    const round: Round = {
      timeMs,
      intervalMs: timeMs - (previous?.timeMs ?? -Infinity),
      partitions,
      changes: new Map(),
      wallMs: this.#clock.wallMs(),
      readings: new Map(partitions.map(({ key }) => [key, previous?.readings.get(key) ?? null])),
    };
    const byLeader = Map.groupBy(
      partitions.filter(({ leader }) => leader >= 0),
      ({ leader }) => leader,
    );
    const results = await Promise.all(
      [...byLeader].map(([leader, led]) => this.#read(leader, led, previous, round.timeMs)),
    );
    for (const change of results.flat()) {
      round.readings.set(change.key, change.after);
      round.changes.set(change.key, change);
    }
    this.#previous = round;
    // An average over a time when nobody was watching would be drawn as the current rate.
    if (round.intervalMs <= MAX_RECENT_INTERVAL_MS) this.#appendTotals(round);
    return round;
  }

  /** The history leaves out internal topics. */
  #appendTotals(round: Round): void {
    const partitions = round.partitions.filter(({ isInternal }) => !isInternal);
    const pairs = partitions.flatMap(({ key }) => round.changes.get(key) ?? []);
    let [recordsPerSecond, bytesPerSecond] = [0, 0];
    for (const { before, after } of pairs) {
      if (before === null) continue;
      const growth = growthBetween(before, after);
      recordsPerSecond += growth.recordsPerSecond;
      bytesPerSecond += growth.bytesPerSecond;
    }
    const isKnown = partitions.length === 0 || pairs.length > 0;
    const hasSizes = partitions.length === 0 || pairs.some(({ after }) => after.sizeBytes !== null);
    this.#samples = [
      ...this.#samples.filter(({ timeMs }) => timeMs > round.wallMs - HISTORY_MS && timeMs < round.wallMs),
      {
        timeMs: round.wallMs,
        recordsPerSecond: isKnown ? recordsPerSecond : null,
        bytesPerSecond: hasSizes ? bytesPerSecond : null,
        unavailablePartitions: partitions.length - pairs.length,
      },
    ];
  }

  /** Returns the previous and the current reading of each partition that the leader reports. */
  async #read(
    leader: number,
    partitions: readonly SampledPartition[],
    previous: Round | null,
    timeMs: number,
  ): Promise<PartitionChange[]> {
    // A partition may be new, or only newly visible to the caller, so only its recent records count.
    const added = previous === null ? [] : partitions.filter(({ key }) => !previous.readings.has(key));
    const [sizes, starts, ends, firstRecent] = await Promise.all([
      this.#sizes(leader),
      listLeaderOffsets(this.#view, leader, partitions, OffsetSpec.EARLIEST),
      listLeaderOffsets(this.#view, leader, partitions, OffsetSpec.LATEST),
      listLeaderOffsets(this.#view, leader, added, previous?.wallMs ?? 0),
    ]);
    return partitions.flatMap(({ key, topic, partition }) => {
      const name = partitionKey(topic, partition);
      const [startOffset, endOffset, recentOffset] = [
        starts.get(name)?.offset,
        ends.get(name)?.offset,
        firstRecent.get(name)?.offset,
      ];
      if (startOffset === undefined || endOffset === undefined) return [];
      const { sizeBytes = null, tiering } = sizes.get(name) ?? {};
      const localStartOffset = tiering?.localStartOffset;
      const after = { timeMs, leader, startOffset, localStartOffset, endOffset, sizeBytes };
      const before =
        previous !== null && recentOffset !== undefined
          ? { ...after, timeMs: previous.timeMs, endOffset: recentOffset, sizeBytes: null }
          : (previous?.readings.get(key) ?? null);
      return [{ key, before, after }];
    });
  }

  /** Bypasses the view's cache, because the sizes must be as recent as the offsets. */
  async #sizes(leader: number): Promise<Map<string, LogDirReplica>> {
    const logDirs = await orClientError(describeLogDirs(this.#view.admin, leader));
    const replicas = logDirs instanceof ClientError ? [] : logDirs.flatMap((logDir) => logDir.replicas);
    return new Map(
      replicas
        .filter(({ isFuture }) => !isFuture)
        .map((replica) => [partitionKey(replica.topic, replica.partition), replica]),
    );
  }
}
