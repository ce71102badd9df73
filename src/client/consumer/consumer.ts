/**
 * A consumer for manually assigned partitions. It keeps one fetch in flight per broker, using fetch sessions,
 * and prefetches at most one response's records (a chunk) per partition while the caller processes the
 * previous chunk.
 *
 * Each partition resolves its offset with ListOffsets if necessary, then loops: fetch, decode, wait for
 * `poll`. Retriable errors such as a leader change or a broker restart are retried after a backoff. A
 * non-retriable error or an unknown topic also fails the next `poll`.
 */
import { ErrorCode, invalidatesMetadata, isRetriable } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { Uuid } from '../../base/uuid.ts';
import type { TimerHandle } from '../../io/clock.ts';
import type { RecordView } from '../../records/reader.ts';
import { responseError, ClientError, type Done, toPromise } from '../client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../cluster.ts';
import { decodeChunk } from '../reader/chunk.ts';
import { type EpochEnd, Fetch, type FetchResult } from '../reader/fetch.ts';
import { ClientFetchSession } from '../reader/fetch-session.ts';
import { ReadSource } from './read-source.ts';
import { type OffsetLookupResult, IsolationLevel, listOffsets, OffsetSpec } from '../list-offsets.ts';

export interface ConsumerOptions extends ClientOptions {
  /** How long a broker may wait for `minBytes`. Defaults to 500 ms. */
  readonly maxWaitMs?: number;
  /** Defaults to 1. */
  readonly minBytes?: number;
  /** Soft limit on the size of a response. Defaults to 50 MiB. */
  readonly maxBytes?: number;
  /** Soft limit on the bytes per partition in a response. Defaults to 1 MiB. */
  readonly partitionMaxBytes?: number;
  /**
   * What to do when an offset is out of range. The default, `error`, fails `poll` with OFFSET_OUT_OF_RANGE,
   * or with LOG_TRUNCATED if consumed records were truncated. `earliest` and `latest` reset to the log start
   * or end; after a truncation, both resume at the truncation offset.
   */
  readonly offsetReset?: 'earliest' | 'latest' | 'error';
  /**
   * Defaults to `read_uncommitted`. `read_committed` skips aborted transactions and stops at the first open
   * one.
   */
  readonly isolationLevel?: 'read_uncommitted' | 'read_committed';
  /** `client.rack`: prefer replicas in this rack, if the brokers have a replica selector configured. */
  readonly rack?: string;
  /** `metadata.max.age.ms`: how long a preferred read replica stays valid. Defaults to 5 minutes. */
  readonly metadataMaxAgeMs?: number;
}

/** A partition to consume and its starting offset. */
export interface Assignment {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number | 'earliest' | 'latest';
  /** The leader epoch committed with `offset`, used to detect log truncation. Defaults to -1 (unknown). */
  readonly leaderEpoch?: number;
}

/**
 * Records from one partition, in offset order. Keys and values are views into buffers that are never reused.
 */
export interface FetchedRecords {
  readonly topic: string;
  readonly partition: number;
  /** Never empty. */
  readonly records: readonly RecordView[];
  readonly highWatermark: number;
  /** The leader epoch of the last fetched batch, to be committed along with the next offset. */
  readonly leaderEpoch: number;
}

interface PartitionState {
  readonly topic: string;
  readonly partition: number;
  /** How to resolve the offset while `fetchOffset` is -1. */
  resetStrategy: 'earliest' | 'latest';
  /** The next offset to fetch, or -1 if unknown. */
  fetchOffset: number;
  /** The leader epoch of the record before `fetchOffset`, or -1 if unknown. */
  lastEpoch: number;
  /** The offset of the next record for `poll` to return, or -1 until the starting offset is resolved. */
  position: number;
  highWatermark: number;
  readonly source: ReadSource;
  /** End of the retry backoff, on the monotonic clock. */
  retryAtMs: number;
  /** Whether an offset lookup, a fetch or decoding is in progress. */
  isBusy: boolean;
  /** Prefetched records that are waiting for `poll`. */
  chunk: FetchedRecords | null;
  /** The value of `position` once `chunk` has been returned. */
  nextOffset: number;
}

interface PendingPoll {
  readonly deadlineMs: number;
  readonly done: Done<FetchedRecords[]>;
}

export class Consumer {
  readonly #cluster: Cluster;
  readonly #options: Required<Omit<ConsumerOptions, keyof ClientOptions>>;
  readonly #sessions = new Map<number, ClientFetchSession>();
  /** IDs of the brokers with a fetch in flight. */
  readonly #fetching = new Set<number>();
  readonly #staleTopics = new Set<string>();
  #partitions = new Map<string, PartitionState>();
  #pendingPoll: PendingPoll | null = null;
  #error: ClientError | null = null;
  #refreshing = false;
  #nextRefreshMs = 0;
  #timer: TimerHandle | null = null;
  #runScheduled = false;
  #closed = false;

  constructor(ports: ClientPorts, options: ConsumerOptions) {
    this.#cluster = new Cluster(ports, options);
    this.#options = {
      maxWaitMs: options.maxWaitMs ?? 500,
      minBytes: options.minBytes ?? 1,
      maxBytes: options.maxBytes ?? 50 * 1024 * 1024,
      partitionMaxBytes: options.partitionMaxBytes ?? 1024 * 1024,
      offsetReset: options.offsetReset ?? 'error',
      isolationLevel: options.isolationLevel ?? 'read_uncommitted',
      rack: options.rack ?? '',
      metadataMaxAgeMs: options.metadataMaxAgeMs ?? 300_000,
    };
  }

  /** Replaces the assignment and discards any prefetched records. */
  assign(assignments: readonly Assignment[]): void {
    this.#partitions = new Map(
      assignments.map(({ topic, partition, offset, leaderEpoch = -1 }) => {
        const initialOffset = typeof offset === 'number' ? offset : -1;
        const state: PartitionState = {
          topic,
          partition,
          resetStrategy: typeof offset === 'number' ? 'earliest' : offset,
          fetchOffset: initialOffset,
          lastEpoch: leaderEpoch,
          position: initialOffset,
          highWatermark: -1,
          source: new ReadSource(this.#options.metadataMaxAgeMs),
          retryAtMs: 0,
          isBusy: false,
          chunk: null,
          nextOffset: -1,
        };
        return [partitionKey(topic, partition), state];
      }),
    );
    for (const { topic } of assignments) this.#staleTopics.add(topic);
    this.#nextRefreshMs = 0;
    this.#scheduleRun();
  }

  /** Stops consuming one partition. */
  unassign(topic: string, partition: number): void {
    this.#partitions.delete(partitionKey(topic, partition));
  }

  /**
   * Returns the offset from which `poll` continues, or -1 if it is not yet known. It can be past the last
   * returned record, because transaction markers and aborted records are skipped.
   */
  position(topic: string, partition: number): number {
    return this.#partitions.get(partitionKey(topic, partition))?.position ?? -1;
  }

  /** Returns the resolved positions that are not known to have reached the high watermark. */
  unreadPositions(): (Assignment & { readonly offset: number })[] {
    return [...this.#partitions.values()]
      .filter(
        ({ position, highWatermark }) => position >= 0 && (highWatermark < 0 || position < highWatermark),
      )
      .map(({ topic, partition, position }) => ({ topic, partition, offset: position }));
  }

  /** Returns the ID under which the topic is being fetched, or `ZERO_UUID` if it is unknown. */
  topicId(topic: string): Uuid {
    return this.#cluster.metadata.topicId(topic);
  }

  /** Returns the high watermark from the latest fetch response, or -1 before the first response. */
  highWatermark(topic: string, partition: number): number {
    return this.#partitions.get(partitionKey(topic, partition))?.highWatermark ?? -1;
  }

  /**
   * Passes the fetched records to `done`, or an empty array if none arrive within `timeoutMs`. Only one poll
   * may be pending at a time. A non-retriable error fails this poll, and the next poll tries again.
   */
  poll(timeoutMs: number, done: Done<FetchedRecords[]>): void {
    if (this.#closed || this.#pendingPoll !== null) {
      const message = this.#closed ? 'the consumer is closed' : 'another poll is in progress';
      this.#cluster.ports.clock.defer(() => done(new ClientError('CLOSED', message)));
      return;
    }
    this.#pendingPoll = { deadlineMs: this.#cluster.ports.clock.monotonicMs() + timeoutMs, done };
    this.#scheduleRun();
  }

  /**
   * Promise version of `poll`.
   * @throws ClientError
   */
  fetch(timeoutMs: number): Promise<FetchedRecords[]> {
    return toPromise((done) => this.poll(timeoutMs, done));
  }

  /** Closes the consumer immediately. A pending poll fails. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    this.#cluster.close();
    const pendingPoll = this.#pendingPoll;
    this.#pendingPoll = null;
    pendingPoll?.done(new ClientError('CLOSED', 'the consumer was closed'));
  }

  /** Schedules `#run` for a later event loop iteration, unless it is already scheduled. */
  #scheduleRun(): void {
    if (this.#runScheduled || this.#closed) return;
    this.#runScheduled = true;
    this.#cluster.ports.clock.defer(() => {
      this.#runScheduled = false;
      if (!this.#closed) this.#run();
    });
  }

  #run(): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    this.#refreshIfNeeded(nowMs);
    this.#maybeCompletePoll(nowMs);
    // The poll callback may have closed the consumer.
    if (this.#closed) return;
    this.#resetOffsets(nowMs);
    this.#sendFetches(nowMs);
    this.#armTimer(nowMs);
  }

  #maybeCompletePoll(nowMs: number): void {
    const pendingPoll = this.#pendingPoll;
    if (pendingPoll === null) return;
    const chunks: FetchedRecords[] = [];
    if (this.#error === null) {
      for (const state of this.#partitions.values()) {
        if (state.chunk === null) continue;
        chunks.push(state.chunk);
        state.chunk = null;
        state.position = state.nextOffset;
      }
    }
    if (this.#error === null && chunks.length === 0 && nowMs < pendingPoll.deadlineMs) return;
    const result = this.#error ?? chunks;
    this.#error = null;
    this.#pendingPoll = null;
    pendingPoll.done(result);
  }

  #refreshIfNeeded(nowMs: number): void {
    if (this.#staleTopics.size === 0 || this.#refreshing || nowMs < this.#nextRefreshMs) return;
    const topics = [...this.#staleTopics];
    this.#staleTopics.clear();
    this.#refreshing = true;
    this.#cluster.refresh(topics, false, (error) => {
      this.#refreshing = false;
      if (this.#closed) return;
      this.#nextRefreshMs = this.#cluster.ports.clock.monotonicMs() + this.#cluster.retryBackoffMs;
      for (const topic of topics) this.#onTopicMetadata(topic, error);
      this.#scheduleRun();
    });
  }

  #onTopicMetadata(name: string, error: ClientError | null): void {
    if (error !== null) {
      this.#staleTopics.add(name);
      if (!error.retriable) this.#error ??= error;
      return;
    }
    const { metadata } = this.#cluster;
    const errorCode = metadata.topic(name)?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (errorCode !== ErrorCode.NONE && [...this.#partitions.values()].some(({ topic }) => topic === name)) {
      this.#staleTopics.add(name);
      this.#error ??= responseError(`topic ${name}`, errorCode);
    }
  }

  #resetOffsets(nowMs: number): void {
    const unresolved = this.#readyPartitions(nowMs).filter(({ fetchOffset }) => fetchOffset < 0);
    if (unresolved.length === 0) return;
    for (const state of unresolved) state.isBusy = true;
    const queries = unresolved.map(({ topic, partition, resetStrategy }) => ({
      topic,
      partition,
      timestampMs: resetStrategy === 'earliest' ? OffsetSpec.EARLIEST : OffsetSpec.LATEST,
    }));
    const onOffsets = (results: readonly OffsetLookupResult[]): void => {
      for (const [i, state] of unresolved.entries()) {
        state.isBusy = false;
        const result = results[i];
        if (result === undefined || !this.#isAssigned(state)) continue;
        if (result.error === null) {
          state.fetchOffset = result.offset;
          state.lastEpoch = -1;
          state.position = result.offset;
        } else {
          this.#onError(state, result.error);
        }
      }
      this.#scheduleRun();
    };
    listOffsets(this.#cluster, queries, onOffsets, this.#isolationLevel);
  }

  get #isolationLevel(): IsolationLevel {
    const { isolationLevel } = this.#options;
    return isolationLevel === 'read_committed'
      ? IsolationLevel.READ_COMMITTED
      : IsolationLevel.READ_UNCOMMITTED;
  }

  #selectBroker({ topic, partition, source }: PartitionState, nowMs: number): number {
    return source.selectNode(topic, partition, this.#cluster.metadata, nowMs);
  }

  /**
   * Returns the partitions that are not busy or backing off, have no buffered chunk and have a known broker.
   * If a partition's broker is unknown, marks its topic for a metadata refresh.
   */
  #readyPartitions(nowMs: number): PartitionState[] {
    return [...this.#partitions.values()].filter((state) => {
      if (state.isBusy || state.chunk !== null || nowMs < state.retryAtMs) return false;
      if (this.#selectBroker(state, nowMs) >= 0) return true;
      this.#staleTopics.add(state.topic);
      return false;
    });
  }

  #sendFetches(nowMs: number): void {
    const fetchable = this.#readyPartitions(nowMs).filter(({ fetchOffset }) => fetchOffset >= 0);
    for (const [node, states] of Map.groupBy(fetchable, (state) => this.#selectBroker(state, nowMs))) {
      if (!this.#fetching.has(node)) this.#fetchFrom(node, states, nowMs);
    }
  }

  #fetchFrom(node: number, states: readonly PartitionState[], nowMs: number): void {
    const { metadata } = this.#cluster;
    const { maxWaitMs, minBytes, maxBytes, partitionMaxBytes, rack } = this.#options;
    // The rack applies to the entire request, so it is omitted while any partition must stay on its leader.
    const rackId = states.every(({ source }) => source.canUsePreferredReplica(nowMs)) ? rack : '';
    const targets = states.map((state) => {
      const { topic, partition } = state;
      state.isBusy = true;
      state.source.onFetch(nowMs);
      return {
        state,
        topic,
        topicId: metadata.topicId(topic),
        partition,
        fetchOffset: state.fetchOffset,
        leaderEpoch: metadata.leaderEpoch(topic, partition),
        lastFetchedEpoch: state.lastEpoch,
        maxBytes: partitionMaxBytes,
      };
    });
    const session = this.#sessions.get(node) ?? new ClientFetchSession();
    this.#sessions.set(node, session);
    const options = { maxWaitMs, minBytes, maxBytes, isolationLevel: this.#isolationLevel, rackId, session };
    this.#fetching.add(node);
    new Fetch(targets, options).send(this.#cluster, node, (results) => {
      this.#fetching.delete(node);
      for (const state of states) state.isBusy = false;
      for (const [{ state, leaderEpoch }, result] of results)
        if (!this.#closed && this.#isAssigned(state)) this.#onFetched(state, leaderEpoch, result);
      this.#scheduleRun();
    });
  }

  /** @param fetchEpoch the current leader epoch that the request named */
  #onFetched(state: PartitionState, fetchEpoch: number, fetched: FetchResult): void {
    if (fetched instanceof ClientError) return this.#onError(state, fetched);
    const { topic, partition } = state;
    const { highWatermark, divergence, preferredReadReplica } = fetched;
    state.highWatermark = highWatermark;
    if (divergence !== null) return this.#onDivergence(state, divergence);
    if (preferredReadReplica >= 0) return this.#setPreferredReadReplica(state, preferredReadReplica);
    if (fetched.bytes.length === 0) return undefined;
    state.isBusy = true;
    return decodeChunk(fetched, this.#cluster.ports.compute, (result) => {
      state.isBusy = false;
      this.#scheduleRun();
      if (result instanceof ClientError) {
        this.#onError(state, result);
        return;
      }
      const { records, nextOffset } = result;
      // An epoch above the leader's is corrupt or imported. A fetch with it would be out of range.
      const isKnown = fetchEpoch < 0 || result.lastEpoch <= fetchEpoch;
      const lastEpoch = isKnown ? result.lastEpoch : -1;
      state.fetchOffset = nextOffset;
      state.nextOffset = nextOffset;
      if (result.lastEpoch >= 0) state.lastEpoch = lastEpoch;
      // If every record was skipped, `poll` has nothing to return and the position advances right away.
      if (records.length > 0)
        state.chunk = { topic, partition, records, highWatermark, leaderEpoch: lastEpoch };
      else state.position = nextOffset;
    });
  }

  #setPreferredReadReplica(state: PartitionState, replicaId: number): void {
    // If the suggested broker is unknown, stay on the leader and refresh the metadata instead.
    if (this.#cluster.metadata.brokers.has(replicaId)) {
      state.source.setPreferredReplica(replicaId);
      return;
    }
    this.#staleTopics.add(state.topic);
    state.retryAtMs = this.#cluster.ports.clock.monotonicMs() + this.#cluster.retryBackoffMs;
  }

  /**
   * Handles a response that reports that the leader's log diverges from the last fetched epoch (KIP-320).
   * `epoch` is the leader's latest epoch at or below that one, and `endOffset` is where it ends. If
   * `endOffset` is below `fetchOffset`, an unclean election truncated the log. Otherwise only the epoch
   * numbers differ, as happens with partitions migrated from another cluster.
   */
  #onDivergence(state: PartitionState, { epoch, endOffset }: EpochEnd): void {
    const { topic, partition, fetchOffset } = state;
    // Only the leader knows what is committed, so a divergence reported by a follower is rechecked there.
    if (state.source.fallBackToLeader(this.#cluster.ports.clock.monotonicMs())) return;
    if (endOffset < fetchOffset && this.#options.offsetReset === 'error') {
      const message =
        `${topic}-${partition} was truncated to offset ${endOffset}, but had been consumed up to ` +
        `${fetchOffset}`;
      this.#onError(state, new ClientError('LOG_TRUNCATED', message));
      return;
    }
    state.fetchOffset = Math.min(endOffset, fetchOffset);
    state.position = state.fetchOffset;
    state.lastEpoch = epoch;
  }

  /**
   * Retries the partition after a backoff. A non-retriable error also fails the next poll, unless it came
   * from a preferred replica or `offsetReset` handles it.
   */
  #onError(state: PartitionState, error: ClientError): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    // An error from a preferred replica is retried immediately on the leader.
    if (state.source.fallBackToLeader(nowMs)) {
      this.#staleTopics.add(state.topic);
      return;
    }
    state.retryAtMs = nowMs + this.#cluster.retryBackoffMs;
    if (!this.#isAssigned(state)) return;
    if (error.reason !== 'BROKER_ANSWER') {
      this.#staleTopics.add(state.topic);
      if (!error.retriable) this.#error ??= error;
      return;
    }
    if (invalidatesMetadata(error.errorCode)) this.#staleTopics.add(state.topic);
    const { offsetReset } = this.#options;
    if (error.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && offsetReset !== 'error') {
      state.resetStrategy = offsetReset;
      state.fetchOffset = -1;
    } else if (!isRetriable(error.errorCode)) {
      this.#error ??= error;
    }
  }

  /** Whether `state` still belongs to the current assignment. */
  #isAssigned(state: PartitionState): boolean {
    return this.#partitions.get(partitionKey(state.topic, state.partition)) === state;
  }

  /** Schedules `#run` for the earliest deadline. */
  #armTimer(nowMs: number): void {
    let nextMs = this.#pendingPoll?.deadlineMs ?? Number.POSITIVE_INFINITY;
    if (this.#staleTopics.size > 0 && !this.#refreshing) nextMs = Math.min(nextMs, this.#nextRefreshMs);
    for (const state of this.#partitions.values()) {
      if (state.retryAtMs > nowMs) nextMs = Math.min(nextMs, state.retryAtMs);
    }
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    if (nextMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#cluster.ports.clock.schedule(nextMs, () => {
      this.#timer = null;
      this.#scheduleRun();
    });
  }
}
