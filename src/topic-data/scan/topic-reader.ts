/**
 * Reads the offsets and batches of one topic from its leaders. Unlike a `Consumer`, it has no position and
 * decodes nothing, so its callers decide how much is fetched and decompressed.
 *
 * An error that affects one partition is returned in place of that partition's result. An error that affects
 * the topic, such as a missing ACL or its deletion, is thrown.
 */
import { ErrorCode } from '../../base/errors.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { FETCH } from '../../client/apis.ts';
import { ClientError, responseError, toPromise } from '../../client/client-error.ts';
import type { ClientPorts, Cluster } from '../../client/cluster.ts';
import { IsolationLevel, listOffsets, OffsetSpec } from '../../client/list-offsets.ts';
import type { TopicInfo } from '../../client/metadata-cache.ts';
import { withRetries } from '../../client/retry.ts';
import type { FetchResponse } from '../../protocol/messages/fetch.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { sleep } from '../../io/sleep.ts';
import { type Chunk, toChunk } from './chunk.ts';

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
const LAST_VERSION_WITH_TOPIC_NAMES = 12;
const FIRST_VERSION_WITH_DIVERGENCE = 12;
const NO_BYTES = Buffer.alloc(0);
const NO_BATCHES = { bytes: NO_BYTES, batches: [], lastEpoch: -1, endOffset: -1, highWatermark: -1 };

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
        return isThrottled ? this.#fetchError(position.partition, ErrorCode.OFFSET_NOT_AVAILABLE) : position;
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
    return await this.#toResults(targets, await this.#send(leader, targets, maxWaitMs));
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
    const response = await this.#send(leader, targets, REMOTE_WAIT_MS);
    const results = await this.#toResults(targets, response);
    const isEmpty = ({ partition, offset }: FetchTarget): boolean => {
      const result = results.get(partition);
      return !(result instanceof ClientError) && result?.nextOffset === offset;
    };
    // A new leader's high watermark may lag, and a read from remote storage may time out. Neither is a gap.
    if (!(response instanceof ClientError) && response.throttleTimeMs === 0 && targets.every(isEmpty)) {
      for (const { partition, offset } of targets)
        results.set(partition, this.emptyFetchError(partition, offset));
    }
    return results;
  }

  async #send(
    leader: number,
    targets: readonly FetchTarget[],
    maxWaitMs: number,
  ): Promise<FetchResponse | ClientError> {
    if (leader < 0) return responseError(`fetch from ${this.topic}`, ErrorCode.LEADER_NOT_AVAILABLE);
    const { topic, topicId } = this;
    const partitions = (version: number) =>
      targets.map(({ partition, offset, maxBytes, lastEpoch = -1 }) => ({
        partition,
        fetchOffset: offset,
        currentLeaderEpoch: this.leaderEpochOf(partition),
        lastFetchedEpoch: version < FIRST_VERSION_WITH_DIVERGENCE ? -1 : lastEpoch,
        partitionMaxBytes: maxBytes,
      }));
    const request = (version: number) => ({
      maxWaitMs,
      minBytes: 1,
      maxBytes: MAX_FETCH_BYTES,
      isolationLevel: this.#isolationLevel,
      topics: [{ topic, topicId, partitions: partitions(version) }],
    });
    const options = {
      maxVersion: topicId === ZERO_UUID ? LAST_VERSION_WITH_TOPIC_NAMES : Number.POSITIVE_INFINITY,
      timeoutMs: maxWaitMs + this.#cluster.requestTimeoutMs,
    };
    const response = await new Promise<FetchResponse | ClientError>((resolve) => {
      this.#cluster.send(leader, FETCH, request, options, resolve);
    });
    if (response instanceof ClientError) return response;
    if (response.throttleTimeMs > 0)
      await sleep(this.ports.clock, Math.min(response.throttleTimeMs, MAX_THROTTLE_MS), this.signal);
    return response.errorCode === ErrorCode.NONE ? response : responseError('fetch', response.errorCode);
  }

  async #toResults(
    targets: readonly FetchTarget[],
    response: FetchResponse | ClientError,
  ): Promise<ByPartition<Fetched>> {
    if (response instanceof ClientError)
      return this.#throwIfDenied(new Map(targets.map(({ partition }) => [partition, response])));
    const isCommitted = this.#isolationLevel === IsolationLevel.READ_COMMITTED;
    const byIndex = new Map(response.responses[0]?.partitions.map((data) => [data.partitionIndex, data]));
    const results: ByPartition<Fetched> = new Map();
    const outOfRange: FetchTarget[] = [];
    for (const target of targets) {
      const { partition, offset: fetchOffset } = target;
      // A throttled response omits the partitions.
      const data = byIndex.get(partition);
      if (data !== undefined && data.errorCode !== ErrorCode.NONE) {
        if (data.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) outOfRange.push(target);
        results.set(partition, this.#fetchError(partition, data.errorCode));
        continue;
      }
      this.#isAuthorized ||= data !== undefined;
      if (data !== undefined && data.divergingEpoch.endOffset >= 0) {
        const { epoch: lastEpoch, endOffset } = data.divergingEpoch;
        const nextOffset = Math.min(endOffset, fetchOffset);
        results.set(partition, { ...NO_BATCHES, partition, nextOffset, lastEpoch, gap: 'truncated' });
        continue;
      }
      const aborted = (isCommitted ? data?.abortedTransactions : null) ?? [];
      const bytes = data?.records ?? NO_BYTES;
      this.reportBatchSize(bytes.length);
      const chunk = toChunk({ partition, fetchOffset, bytes, aborted }, this.ports.compute);
      const endOffset = (isCommitted ? data?.lastStableOffset : data?.highWatermark) ?? -1;
      results.set(
        partition,
        chunk instanceof ClientError
          ? chunk
          : { ...chunk, endOffset, highWatermark: data?.highWatermark ?? -1 },
      );
    }
    if (outOfRange.length > 0) await this.#skipDeleted(outOfRange, results);
    return this.#throwIfDenied(results);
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

  #fetchError(partition: number, errorCode: ErrorCode): ClientError {
    const detail =
      errorCode === ErrorCode.KAFKA_STORAGE_ERROR
        ? 'the leader cannot read from its disk or from remote storage'
        : null;
    return responseError(`fetch from ${this.topic}-${partition}`, errorCode, detail);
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
