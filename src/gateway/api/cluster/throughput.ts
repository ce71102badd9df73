/**
 * Samples the write rates of non-internal topics with ListOffsets and DescribeLogDirs, which works with any
 * Kafka cluster. Samples are taken only on request: a console that is not open causes no load.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { partitionKey } from '../../../base/partition-key.ts';
import { describeLogDirs } from '../../../client/admin/cluster-description.ts';
import { LIST_OFFSETS } from '../../../client/apis.ts';
import { ClientError } from '../../../client/client-error.ts';
import { IsolationLevel, OffsetSpec } from '../../../client/list-offsets.ts';
import type { Clock } from '../../../io/clock.ts';
import type { Caller } from '../../auth/caller.ts';
import { type ClusterView, createClusterView, orClientError, VIEW_TIMEOUT_MS } from './cluster-view.ts';
import type { ThroughputSample } from './model.ts';
import { growthBetween, type PartitionReading } from './partition-growth.ts';

const HISTORY_MS = 15 * 60_000;
/** The interval between samples is one millisecond per partition, within these bounds. */
const MIN_INTERVAL_MS = 2_000;
const MAX_INTERVAL_MS = 30_000;

interface Partition {
  /** Includes the topic ID, so a recreated topic is a new one. */
  readonly key: string;
  readonly topic: string;
  readonly partition: number;
  readonly leader: number;
}

interface Round {
  readonly timeMs: number;
  readonly wallMs: number;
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
  #inFlight: Promise<void> | null = null;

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
    if (ageMs >= intervalMs) this.#inFlight ??= this.#sample().finally(() => (this.#inFlight = null));
    await this.#inFlight;
    return this.#samples;
  }

  close(): void {
    this.#previous = null;
    this.#samples = [];
  }

  async #sample(): Promise<void> {
    const previous = this.#previous;
    const partitions = (await this.#view.topics()).flatMap(
      ({ name: topic, topicId, isInternal, partitions }) =>
        isInternal
          ? []
          : partitions.map(({ partition, leader }) => ({
              key: `${topicId} ${partitionKey(topic, partition)}`,
              topic,
              partition,
              leader,
            })),
    );
    const round: Round = {
      timeMs: this.#clock.monotonicMs(),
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
    const pairs = results.flat();
    let [recordsPerSecond, bytesPerSecond] = [0, 0];
    for (const { key, before, after } of pairs) {
      round.readings.set(key, after);
      if (before === null) continue;
      const growth = growthBetween(before, after);
      recordsPerSecond += growth.recordsPerSecond;
      bytesPerSecond += growth.bytesPerSecond;
    }
    this.#previous = round;
    if (previous === null) return;
    const hasSizes = pairs.length === 0 || pairs.some(({ after }) => after.sizeBytes !== null);
    this.#samples = [
      ...this.#samples.filter(({ timeMs }) => timeMs > round.wallMs - HISTORY_MS && timeMs < round.wallMs),
      {
        timeMs: round.wallMs,
        recordsPerSecond,
        bytesPerSecond: hasSizes ? bytesPerSecond : null,
        unavailablePartitions: partitions.length - pairs.length,
      },
    ];
  }

  /** Returns the previous and the current reading of each partition that the leader reports. */
  async #read(
    leader: number,
    partitions: readonly Partition[],
    previous: Round | null,
    timeMs: number,
  ): Promise<{ key: string; before: PartitionReading | null; after: PartitionReading }[]> {
    // A partition may be new, or only newly visible to the caller, so only its recent records count.
    const added = previous === null ? [] : partitions.filter(({ key }) => !previous.readings.has(key));
    const [sizes, starts, ends, firstRecent] = await Promise.all([
      this.#sizes(leader),
      this.#offsets(leader, partitions, OffsetSpec.EARLIEST),
      this.#offsets(leader, partitions, OffsetSpec.LATEST),
      this.#offsets(leader, added, previous?.wallMs ?? 0),
    ]);
    return partitions.flatMap(({ key, topic, partition }) => {
      const name = partitionKey(topic, partition);
      const [startOffset, endOffset, recentOffset] = [
        starts.get(name),
        ends.get(name),
        firstRecent.get(name),
      ];
      if (startOffset === undefined || endOffset === undefined) return [];
      const after = { timeMs, leader, startOffset, endOffset, sizeBytes: sizes.get(name) ?? null };
      const before =
        previous !== null && recentOffset !== undefined
          ? { ...after, timeMs: previous.timeMs, endOffset: recentOffset, sizeBytes: null }
          : (previous?.readings.get(key) ?? null);
      return [{ key, before, after }];
    });
  }

  /** Unlike `Admin.listOffsets`, this leaves out a partition that has an error instead of failing. */
  async #offsets(
    leader: number,
    partitions: readonly Partition[],
    timestamp: number,
  ): Promise<Map<string, number>> {
    const offsets = new Map<string, number>();
    if (partitions.length === 0) return offsets;
    const topics = [...Map.groupBy(partitions, ({ topic }) => topic)].map(([name, group]) => ({
      name,
      partitions: group.map(({ partition }) => ({
        partitionIndex: partition,
        currentLeaderEpoch: -1,
        timestamp,
      })),
    }));
    const request = {
      replicaId: -1,
      isolationLevel: IsolationLevel.READ_UNCOMMITTED,
      topics,
      timeoutMs: VIEW_TIMEOUT_MS,
    };
    const response = await orClientError(this.#view.admin.request(LIST_OFFSETS, () => request, leader));
    for (const topic of response instanceof ClientError ? [] : response.topics)
      for (const { partitionIndex, errorCode, offset } of topic.partitions)
        if (errorCode === ErrorCode.NONE && offset >= 0)
          offsets.set(partitionKey(topic.name, partitionIndex), offset);
    return offsets;
  }

  /** Bypasses the view's cache, because the sizes must be as recent as the offsets. */
  async #sizes(leader: number): Promise<Map<string, number>> {
    const logDirs = await orClientError(describeLogDirs(this.#view.admin, leader));
    const replicas = logDirs instanceof ClientError ? [] : logDirs.flatMap((logDir) => logDir.replicas);
    return new Map(
      replicas
        .filter(({ isFuture }) => !isFuture)
        .map(({ topic, partition, sizeBytes }) => [partitionKey(topic, partition), sizeBytes]),
    );
  }
}
