/**
 * Reads the offsets and batches of one topic from its leaders. Unlike a `Consumer`, it has no position and
 * decodes nothing, so its callers decide how much is fetched and decompressed.
 *
 * An error that affects one partition is returned in place of that partition's result. An error that affects
 * the topic, such as a missing ACL or its deletion, is thrown.
 */
import { ErrorCode } from '../../base/errors.ts';
import type { Uuid } from '../../base/uuid.ts';
import { ClientError, responseError, toPromise } from '../../client/client-error.ts';
import type { ClientPorts, Cluster } from '../../client/cluster.ts';
import { IsolationLevel, listOffsets, OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { type Chunk, toChunk } from '../../client/reader/chunk.ts';
import { Fetch, FetchError, type FetchResult } from '../../client/reader/fetch.ts';
import { withRetries } from '../../client/retry.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { sleep } from '../../io/sleep.ts';

export interface ReaderOptions {
  readonly topic: string;
  readonly isolation: 'read_committed' | 'read_uncommitted';
  /** How long an unavailable partition is retried before its error is returned. */
  readonly retryMs: number;
  readonly signal: AbortSignal;
  /** Called when a batch, as fetched or decompressed, exceeds `MAX_FETCH_BYTES`. */
  readonly onLargeBatch?: (() => void) | undefined;
}

export interface FetchTarget {
  readonly partition: number;
  readonly offset: number;
  readonly maxBytes: number;
  /** The leader epoch in which the log had reached `offset`. It lets the leader detect a truncation. */
  readonly lastEpoch?: number | undefined;
}

export interface Fetched extends Chunk {
  readonly partition: number;
  /** The last stable offset, or the high watermark for `read_uncommitted`. -1 if it was not reported. */
  readonly endOffset: number;
  readonly highWatermark: number;
  /** Why the chunk has no batches although `nextOffset` is after or before the fetch offset. */
  readonly gap?: 'deleted' | 'truncated';
}

export interface TimedOffset {
  readonly offset: number;
  readonly timestampMs: number;
}

export interface EpochPosition {
  readonly partition: number;
  readonly offset: number;
  /** A leader epoch in which the log had reached `offset`, or -1. */
  readonly epoch: number;
}

export type ByPartition<T> = Map<number, T | ClientError>;

/** Limit on one Fetch response. The broker exceeds it only to return a larger first batch. */
export const MAX_FETCH_BYTES = 4 * 1024 * 1024;
/** How long a fetch of existing records waits for remote storage. Short, because connections are shared. */
const REMOTE_WAIT_MS = 250;
const MAX_THROTTLE_MS = 30_000;
const NO_BATCHES = {
  bytes: Buffer.alloc(0),
  batches: [],
  allBatches: [],
  lastEpoch: -1,
  corruption: null,
  endOffset: -1,
  highWatermark: -1,
};

const DENIALS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
  ErrorCode.SASL_AUTHENTICATION_FAILED,
]);

export class TopicReader {
  readonly ports: ClientPorts;
  readonly topic: string;
  readonly topicId: Uuid;
  readonly signal: AbortSignal;
  /** As of the latest metadata refresh. */
  partitionCount: number;
  readonly #cluster: Cluster;
  readonly #isolationLevel: IsolationLevel;
  readonly #retryMs: number;
  readonly #onLargeBatch: ReaderOptions['onLargeBatch'];
  #isAuthorized = false;

  /** @param info the result of `describeTopic` on the same cluster */
  constructor(cluster: Cluster, info: TopicInfo, options: ReaderOptions) {
    this.ports = cluster.ports;
    this.topic = options.topic;
    this.topicId = info.topicId;
    this.signal = options.signal;
    this.partitionCount = info.partitions.length;
    this.#cluster = cluster;
    this.#isolationLevel =
      options.isolation === 'read_committed'
        ? IsolationLevel.READ_COMMITTED
        : IsolationLevel.READ_UNCOMMITTED;
    this.#retryMs = options.retryMs;
    this.#onLargeBatch = options.onLargeBatch;
  }

  reportBatchSize(sizeBytes: number): void {
    if (sizeBytes > MAX_FETCH_BYTES) this.#onLargeBatch?.();
  }

  /** @throws ClientError if the request was cancelled */
  throwIfCancelled(): void {
    if (this.signal.aborted || this.#cluster.closed)
      throw new ClientError('CLOSED', 'The request was cancelled');
  }

  /** -1 if the partition has no leader. */
  leaderOf(partition: number): number {
    return this.#cluster.metadata.leader(this.topic, partition);
  }

  leaderEpochOf(partition: number): number {
    return this.#cluster.metadata.leaderEpoch(this.topic, partition);
  }

  /** Refreshes the leaders and the partition count. They stay unchanged if the cluster is unreachable. */
  async refresh(): Promise<void> {
    try {
      const info = await describeTopic(this.#cluster, this.topic, 0);
      if (info.topicId !== this.topicId)
        throw new TopicDataError(
          'conflict',
          'TOPIC_RECREATED',
          `Topic ${this.topic} was deleted and created again`,
        );
      this.partitionCount = Math.max(this.partitionCount, info.partitions.length);
    } catch (error) {
      if (!(error instanceof ClientError && error.retriable)) throw error;
      if (error.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) throw error;
    }
  }

  /** Looks up a timestamp or an `OffsetSpec`. The offset is -1 if no record has such a timestamp. */
  async offsets(
    partitions: readonly number[],
    timestampMs: number,
    isolationLevel = this.#isolationLevel,
  ): Promise<ByPartition<number>> {
    const results = await this.lookUp(
      new Map(partitions.map((partition) => [partition, timestampMs])),
      isolationLevel,
    );
    return new Map(
      [...results].map(([partition, found]) => [
        partition,
        found instanceof ClientError ? found : found.offset,
      ]),
    );
  }

  /** Like `offsets`, with a timestamp for each partition. */
  lookUp(
    timestampsMs: ReadonlyMap<number, number>,
    isolationLevel = this.#isolationLevel,
  ): Promise<ByPartition<TimedOffset>> {
    return this.#retry([...timestampsMs.keys()], async (pending) => {
      const queries = pending.map((partition) => ({
        topic: this.topic,
        partition,
        timestampMs: timestampsMs.get(partition) as number,
      }));
      const results = await toPromise<ByPartition<TimedOffset>>((done) => {
        listOffsets(
          this.#cluster,
          queries,
          (found) => done(new Map(found.map((result) => [result.partition, result.error ?? result]))),
          isolationLevel,
        );
      });
      return this.#throwIfDenied(results);
    });
  }

  /** ListOffsets requires only DESCRIBE, so this checks READ with a fetch, unless one has succeeded. */
  async authorize(partition: number, endOffset: number): Promise<void> {
    if (this.#isAuthorized) return;
    await this.fetchFrom(this.leaderOf(partition), [{ partition, offset: endOffset, maxBytes: 1 }], 0);
  }

  /**
   * Fetches from offsets that are known to be below the end of their partitions. A chunk may be empty because
   * of the size limits, but each leader returns at least one batch or error.
   */
  fetch(targets: readonly FetchTarget[]): Promise<ByPartition<Fetched>> {
    return this.#retryByLeader(targets, (leader, group) => this.#fetchExisting(leader, group));
  }

  /**
   * Checks the positions whose leader has changed since their epoch, and returns them in the current epoch.
   * A lower offset means that the log was truncated to it, even if it has grown back.
   */
  validate(positions: readonly EpochPosition[]): Promise<ByPartition<EpochPosition>> {
    const targets = positions
      .filter(
        ({ partition, offset, epoch }) => offset >= 0 && epoch >= 0 && epoch < this.leaderEpochOf(partition),
      )
      .map(({ partition, offset, epoch }) => ({ partition, offset, maxBytes: 1, lastEpoch: epoch }));
    return this.#retryByLeader(targets, async (leader, group) => {
      const current = group.map(({ partition, offset }) => ({
        partition,
        offset,
        epoch: this.leaderEpochOf(partition),
      }));
      const chunks = await this.fetchFrom(leader, group, 0);
      const resultOf = (position: EpochPosition): EpochPosition | ClientError => {
        const chunk = chunks.get(position.partition) as Fetched | ClientError;
        if (chunk instanceof ClientError) return chunk;
        if (chunk.gap === 'truncated') return { ...position, offset: chunk.nextOffset };
        const isThrottled = chunk.gap === undefined && chunk.highWatermark < 0;
        if (!isThrottled) return position;
        return new FetchError({ topic: this.topic, ...position }, ErrorCode.OFFSET_NOT_AVAILABLE);
      };
      return new Map(current.map((position) => [position.partition, resultOf(position)]));
    });
  }

  /** Sends one Fetch request. An offset below the log start gets an empty chunk up to it. */
  async fetchFrom(
    leader: number,
    targets: readonly FetchTarget[],
    maxWaitMs: number,
  ): Promise<ByPartition<Fetched>> {
    return (await this.#send(leader, targets, maxWaitMs)).results;
  }

  /** The error for a fetch that returned nothing although the offset is below the end of the partition. */
  emptyFetchError(partition: number, offset: number): ClientError {
    return responseError(
      `fetch from ${this.topic}-${partition}`,
      ErrorCode.OFFSET_NOT_AVAILABLE,
      `the leader returned no records at offset ${offset}; it may be new, or waiting for remote storage`,
    );
  }

  async #fetchExisting(leader: number, targets: readonly FetchTarget[]): Promise<ByPartition<Fetched>> {
    const { results, isThrottled } = await this.#send(leader, targets, REMOTE_WAIT_MS);
    const isEmpty = ({ partition, offset }: FetchTarget): boolean => {
      const result = results.get(partition);
      return !(result instanceof ClientError) && result?.nextOffset === offset;
    };
    // A new leader's high watermark may lag, and a read from remote storage may time out. Neither is a gap.
    if (!isThrottled && targets.every(isEmpty)) {
      for (const { partition, offset } of targets)
        results.set(partition, this.emptyFetchError(partition, offset));
    }
    return results;
  }

  async #send(
    leader: number,
    targets: readonly FetchTarget[],
    maxWaitMs: number,
  ): Promise<{ readonly results: ByPartition<Fetched>; readonly isThrottled: boolean }> {
    const requested = targets.map(({ partition, offset, maxBytes, lastEpoch }) => ({
      topic: this.topic,
      topicId: this.topicId,
      partition,
      fetchOffset: offset,
      leaderEpoch: this.leaderEpochOf(partition),
      lastFetchedEpoch: lastEpoch,
      maxBytes,
    }));
    const options = { maxWaitMs, maxBytes: MAX_FETCH_BYTES, isolationLevel: this.#isolationLevel };
    const [fetched, throttleTimeMs] = await new Promise<[Map<object, FetchResult>, number]>((resolve) => {
      new Fetch(requested, options).send(this.#cluster, leader, (...outcome) => resolve(outcome));
    });
    if (throttleTimeMs > 0)
      await sleep(this.ports.clock, Math.min(throttleTimeMs, MAX_THROTTLE_MS), this.signal);
    const results: ByPartition<Fetched> = new Map();
    for (const target of requested) {
      const { partition, fetchOffset: nextOffset } = target;
      const result = fetched.get(target);
      results.set(
        partition,
        result ? this.#toChunk(partition, result) : { ...NO_BATCHES, partition, nextOffset },
      );
    }
    const outOfRange = targets.filter(({ partition }) => {
      const result = results.get(partition);
      return result instanceof ClientError && result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE;
    });
    if (outOfRange.length > 0) await this.#skipDeleted(outOfRange, results);
    return { results: this.#throwIfDenied(results), isThrottled: throttleTimeMs > 0 };
  }

  #toChunk(partition: number, result: FetchResult): Fetched | ClientError {
    if (result instanceof ClientError) return result;
    this.#isAuthorized = true;
    const { fetchOffset, divergence, lastStableOffset, highWatermark } = result;
    if (divergence !== null) {
      const nextOffset = Math.min(divergence.endOffset, fetchOffset);
      return { ...NO_BATCHES, partition, nextOffset, lastEpoch: divergence.epoch, gap: 'truncated' };
    }
    this.reportBatchSize(result.bytes.length);
    const chunk = toChunk(result, this.ports.compute);
    const endOffset =
      this.#isolationLevel === IsolationLevel.READ_COMMITTED ? lastStableOffset : highWatermark;
    return chunk instanceof ClientError ? chunk : { ...chunk, partition, endOffset, highWatermark };
  }

  async #skipDeleted(targets: readonly FetchTarget[], results: ByPartition<Fetched>): Promise<void> {
    const partitions = targets.map(({ partition }) => partition);
    const starts = await this.offsets(partitions, OffsetSpec.EARLIEST);
    for (const { partition, offset } of targets) {
      const start = starts.get(partition) ?? -1;
      if (start instanceof ClientError) results.set(partition, start);
      else if (start > offset)
        results.set(partition, { ...NO_BATCHES, partition, nextOffset: start, gap: 'deleted' });
    }
  }

  #throwIfDenied<T>(results: ByPartition<T>): ByPartition<T> {
    for (const result of results.values()) {
      if (!(result instanceof ClientError) || !DENIALS.has(result.errorCode)) continue;
      if (result.errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED) throw result;
      throw new ClientError('BROKER_ANSWER', `Not authorized to read topic ${this.topic}`, {
        errorCode: result.errorCode,
      });
    }
    this.throwIfCancelled();
    return results;
  }

  #retryByLeader<T>(
    targets: readonly FetchTarget[],
    attempt: (leader: number, group: readonly FetchTarget[]) => Promise<ByPartition<T>>,
  ): Promise<ByPartition<T>> {
    return this.#retry(
      targets.map(({ partition }) => partition),
      async (pending) => {
        const remaining = targets.filter(({ partition }) => pending.includes(partition));
        const byLeader = [...Map.groupBy(remaining, ({ partition }) => this.leaderOf(partition))];
        const results = await Promise.all(byLeader.map(([leader, group]) => attempt(leader, group)));
        return new Map(results.flatMap((result) => [...result]));
      },
    );
  }

  async #retry<T>(
    partitions: readonly number[],
    attempt: (pending: readonly number[]) => Promise<ByPartition<T>>,
  ): Promise<ByPartition<T>> {
    const { clock } = this.ports;
    const results: ByPartition<T> = new Map();
    let deadlineMs: number | undefined;
    for (let pending = partitions; pending.length > 0;) {
      this.throwIfCancelled();
      for (const [partition, result] of await attempt(pending)) results.set(partition, result);
      pending = pending.filter((partition) => {
        const result = results.get(partition);
        return result instanceof ClientError && result.retriable;
      });
      deadlineMs ??= clock.monotonicMs() + this.#retryMs;
      if (pending.length === 0 || clock.monotonicMs() >= deadlineMs) break;
      await sleep(clock, this.#cluster.retryBackoffMs, this.signal);
      await this.refresh();
    }
    return results;
  }
}

/** How long a topic may be missing from the metadata of a broker that lags behind the controller. */
const UNKNOWN_TOPIC_RETRY_MS = 350;

/**
 * Fetches a topic's metadata without creating the topic.
 * @throws ClientError if the topic does not exist or the caller may not describe it
 * @throws ClientError if the cluster is unreachable for `retryMs`
 */
export async function describeTopic(cluster: Cluster, topic: string, retryMs: number): Promise<TopicInfo> {
  const refresh = (timeoutMs: number): Promise<TopicInfo | undefined> =>
    withRetries(cluster, timeoutMs, (done) => {
      cluster.refresh([topic], false, (error) => done(error ?? cluster.metadata.topic(topic)));
    });
  const { clock } = cluster.ports;
  let info = await refresh(retryMs);
  const deadlineMs = clock.monotonicMs() + UNKNOWN_TOPIC_RETRY_MS;
  while (info?.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION && clock.monotonicMs() < deadlineMs) {
    await sleep(clock, cluster.retryBackoffMs);
    info = await refresh(0);
  }
  if (info?.errorCode === ErrorCode.NONE && info.partitions.length > 0) return info;
  // Otherwise requests for missing topics would grow the cache without bound.
  cluster.metadata.evict(topic);
  const errorCode = info?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
  if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
    throw new ClientError('BROKER_ANSWER', `Topic ${topic} does not exist`, { errorCode });
  if (errorCode === ErrorCode.TOPIC_AUTHORIZATION_FAILED)
    throw new ClientError('BROKER_ANSWER', `Not authorized to access topic ${topic}`, { errorCode });
  throw responseError(`topic ${topic}`, errorCode || ErrorCode.LEADER_NOT_AVAILABLE);
}
