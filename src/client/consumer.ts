/**
 * A consumer for manually assigned partitions. It keeps one fetch in flight per broker, using fetch sessions,
 * and prefetches at most one chunk per partition while the caller processes the previous one.
 *
 * Each partition resolves its offset with ListOffsets if necessary, then loops: fetch, decode, wait for
 * `poll`. Retriable errors such as a leader change or a broker restart are retried after a backoff. Any other
 * error fails the next `poll`, after which the partition is retried.
 */
import { ErrorCode, invalidatesMetadata, isRetriable } from '../base/errors.ts';
import { ZERO_UUID } from '../base/uuid.ts';
import type { TimerHandle } from '../io/clock.ts';
import type { FetchResponse } from '../protocol/messages/fetch.ts';
import type { RecordView } from '../records/reader.ts';
import { FETCH } from './apis.ts';
import { brokerAnswer, ClientError, type Done, promised } from './client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from './cluster.ts';
import { decodeFetched } from './fetch-decoder.ts';
import { FetchError } from './fetch-error.ts';
import { ClientFetchSession, type FetchTarget } from './fetch-session.ts';
import { ReadSource } from './read-source.ts';
import { type FoundOffset, IsolationLevel, listOffsets, OffsetSpec } from './list-offsets.ts';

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
   * What to do when an offset is out of range. The default, `error`, fails `poll` with OFFSET_OUT_OF_RANGE.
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
  /** The leader epoch of the last record, to be committed along with the next offset. */
  readonly leaderEpoch: number;
}

interface Reading {
  readonly topic: string;
  readonly partition: number;
  /** How to resolve the offset while `fetchOffset` is -1. */
  place: 'earliest' | 'latest';
  /** The next offset to fetch, or -1 if unknown. */
  fetchOffset: number;
  /** The leader epoch of the record before `fetchOffset`, or -1 if unknown. */
  lastEpoch: number;
  /** The current leader epoch sent in the latest fetch. */
  fetchEpoch: number;
  /** The offset after the last record returned by `poll`, or -1 until the starting offset is resolved. */
  position: number;
  highWatermark: number;
  readonly source: ReadSource;
  /** End of the retry backoff, on the monotonic clock. */
  retryAtMs: number;
  /** Whether an offset lookup, a fetch or decoding is in progress. */
  busy: boolean;
  chunk: FetchedRecords | null;
  nextOffset: number;
}

interface Waiter {
  readonly deadlineMs: number;
  readonly done: Done<FetchedRecords[]>;
}

/** Older Fetch versions cannot report log truncation. */
const FIRST_VERSION_WITH_DIVERGENCE = 12;

type PartitionAnswer = FetchResponse['responses'][number]['partitions'][number];

export class Consumer {
  readonly #cluster: Cluster;
  readonly #options: Required<Omit<ConsumerOptions, keyof ClientOptions>>;
  readonly #sessions = new Map<number, ClientFetchSession>();
  /** IDs of the brokers with a fetch in flight. */
  readonly #fetching = new Set<number>();
  readonly #staleTopics = new Set<string>();
  #readings = new Map<string, Reading>();
  #waiter: Waiter | null = null;
  #error: ClientError | null = null;
  #refreshing = false;
  #nextRefreshMs = 0;
  #timer: TimerHandle | null = null;
  #woken = false;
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
    this.#readings = new Map(
      assignments.map(({ topic, partition, offset, leaderEpoch = -1 }) => {
        const known = typeof offset === 'number' ? offset : -1;
        const reading: Reading = {
          topic,
          partition,
          place: typeof offset === 'number' ? 'earliest' : offset,
          fetchOffset: known,
          lastEpoch: leaderEpoch,
          fetchEpoch: -1,
          position: known,
          highWatermark: -1,
          source: new ReadSource(this.#options.metadataMaxAgeMs),
          retryAtMs: 0,
          busy: false,
          chunk: null,
          nextOffset: -1,
        };
        return [`${topic}-${partition}`, reading];
      }),
    );
    for (const { topic } of assignments) this.#staleTopics.add(topic);
    this.#nextRefreshMs = 0;
    this.#wake();
  }

  /** Returns the offset after the last record returned by `poll`, or -1 if it is not yet known. */
  position(topic: string, partition: number): number {
    return this.#readings.get(`${topic}-${partition}`)?.position ?? -1;
  }

  /** Returns the high watermark from the latest fetch response, or -1 before the first response. */
  highWatermark(topic: string, partition: number): number {
    return this.#readings.get(`${topic}-${partition}`)?.highWatermark ?? -1;
  }

  /**
   * Passes the fetched records to `done`, or an empty array if none arrive within `timeoutMs`. Only one poll
   * may be pending at a time. A non-retriable error fails this poll, and the next poll tries again.
   */
  poll(timeoutMs: number, done: Done<FetchedRecords[]>): void {
    if (this.#closed || this.#waiter !== null) {
      const text = this.#closed ? 'the consumer is closed' : 'another poll is in progress';
      this.#cluster.ports.clock.defer(() => done(new ClientError('CLOSED', text)));
      return;
    }
    this.#waiter = { deadlineMs: this.#cluster.ports.clock.monotonicMs() + timeoutMs, done };
    this.#wake();
  }

  /**
   * Promise version of `poll`.
   * @throws ClientError
   */
  fetch(timeoutMs: number): Promise<FetchedRecords[]> {
    return promised((done) => this.poll(timeoutMs, done));
  }

  /** Closes the consumer immediately. A pending poll fails. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    this.#cluster.close();
    const waiter = this.#waiter;
    this.#waiter = null;
    waiter?.done(new ClientError('CLOSED', 'the consumer was closed'));
  }

  /** Schedules `#run` for a later event loop iteration, unless it is already scheduled. */
  #wake(): void {
    if (this.#woken || this.#closed) return;
    this.#woken = true;
    this.#cluster.ports.clock.defer(() => {
      this.#woken = false;
      if (!this.#closed) this.#run();
    });
  }

  #run(): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    this.#refreshIfNeeded(nowMs);
    this.#answerPoll(nowMs);
    if (this.#closed) return;
    this.#lookUpPlaces(nowMs);
    this.#fetchWhatIsWanted(nowMs);
    this.#arm(nowMs);
  }

  #answerPoll(nowMs: number): void {
    const waiter = this.#waiter;
    if (waiter === null) return;
    const chunks: FetchedRecords[] = [];
    if (this.#error === null) {
      for (const reading of this.#readings.values()) {
        if (reading.chunk === null) continue;
        chunks.push(reading.chunk);
        reading.chunk = null;
        reading.position = reading.nextOffset;
      }
    }
    if (this.#error === null && chunks.length === 0 && nowMs < waiter.deadlineMs) return;
    const outcome = this.#error ?? chunks;
    this.#error = null;
    this.#waiter = null;
    waiter.done(outcome);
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
      for (const topic of topics) this.#onTopic(topic, error);
      this.#wake();
    });
  }

  #onTopic(name: string, error: ClientError | null): void {
    if (error !== null) {
      this.#staleTopics.add(name);
      if (!error.retriable) this.#error ??= error;
      return;
    }
    const { metadata } = this.#cluster;
    const errorCode = metadata.topic(name)?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (errorCode !== ErrorCode.NONE) {
      this.#staleTopics.add(name);
      this.#error ??= brokerAnswer(`topic ${name}`, errorCode);
    }
  }

  #lookUpPlaces(nowMs: number): void {
    const lost = this.#idle(nowMs).filter(({ fetchOffset }) => fetchOffset < 0);
    if (lost.length === 0) return;
    for (const reading of lost) reading.busy = true;
    const queries = lost.map(({ topic, partition, place }) => ({
      topic,
      partition,
      timestampMs: place === 'earliest' ? OffsetSpec.EARLIEST : OffsetSpec.LATEST,
    }));
    const onFound = (found: readonly FoundOffset[]): void => {
      for (const [i, reading] of lost.entries()) {
        reading.busy = false;
        const outcome = found[i];
        if (outcome === undefined || !this.#isCurrent(reading)) continue;
        if (outcome.error === null) {
          reading.fetchOffset = outcome.offset;
          reading.lastEpoch = -1;
          reading.position = outcome.offset;
        } else {
          this.#onError(reading, outcome.error);
        }
      }
      this.#wake();
    };
    listOffsets(this.#cluster, queries, onFound, this.#isolationLevel);
  }

  get #isolationLevel(): IsolationLevel {
    const { isolationLevel } = this.#options;
    return isolationLevel === 'read_committed'
      ? IsolationLevel.READ_COMMITTED
      : IsolationLevel.READ_UNCOMMITTED;
  }

  #nodeOf({ topic, partition, source }: Reading, nowMs: number): number {
    return source.nodeOf(topic, partition, this.#cluster.metadata, nowMs);
  }

  /**
   * Returns the partitions that are ready for a request: not busy, not backing off, with no buffered chunk
   * and a known broker.
   */
  #idle(nowMs: number): Reading[] {
    return [...this.#readings.values()].filter((reading) => {
      if (reading.busy || reading.chunk !== null || nowMs < reading.retryAtMs) return false;
      if (this.#nodeOf(reading, nowMs) >= 0) return true;
      this.#staleTopics.add(reading.topic);
      return false;
    });
  }

  #fetchWhatIsWanted(nowMs: number): void {
    const wanted = this.#idle(nowMs).filter(({ fetchOffset }) => fetchOffset >= 0);
    for (const [node, readings] of Map.groupBy(wanted, (reading) => this.#nodeOf(reading, nowMs))) {
      if (!this.#fetching.has(node)) this.#fetchFrom(node, readings, nowMs);
    }
  }

  #fetchFrom(node: number, readings: readonly Reading[], nowMs: number): void {
    let session = this.#sessions.get(node);
    if (session === undefined) this.#sessions.set(node, (session = new ClientFetchSession()));
    const theSession = session;
    const { maxWaitMs, minBytes, maxBytes } = this.#options;
    const rackId = readings.every(({ source }) => source.mayMove(nowMs)) ? this.#options.rack : '';
    const targets = readings.map((reading) => this.#targetOf(reading));
    const { sessionId, sessionEpoch, targets: named, forgotten } = session.next(targets);
    const prepare = (version: number) => ({
      maxWaitMs,
      minBytes,
      maxBytes,
      isolationLevel: this.#isolationLevel,
      sessionId,
      sessionEpoch,
      topics: byTopic(named, ({ partition, fetchOffset, leaderEpoch, lastFetchedEpoch, maxBytes: size }) => ({
        partition,
        fetchOffset,
        currentLeaderEpoch: leaderEpoch,
        lastFetchedEpoch: version < FIRST_VERSION_WITH_DIVERGENCE ? -1 : lastFetchedEpoch,
        partitionMaxBytes: size,
      })),
      forgottenTopicsData: byTopic(forgotten, ({ partition }) => partition),
      rackId,
    });
    const byId = targets.every(({ topicId }) => topicId !== ZERO_UUID);
    const options = {
      maxVersion: byId ? Number.POSITIVE_INFINITY : 12,
      timeoutMs: maxWaitMs + this.#cluster.requestTimeoutMs,
    };
    this.#fetching.add(node);
    for (const reading of readings) {
      reading.busy = true;
      reading.fetchEpoch = this.#cluster.metadata.leaderEpoch(reading.topic, reading.partition);
      reading.source.fetches(nowMs);
    }
    this.#cluster.send(node, FETCH, prepare, options, (answer) => {
      this.#fetching.delete(node);
      for (const reading of readings) reading.busy = false;
      if (!this.#closed) this.#onAnswer(theSession, readings, answer);
      this.#wake();
    });
  }

  #targetOf({ topic, partition, fetchOffset, lastEpoch }: Reading): FetchTarget {
    return {
      topic,
      topicId: this.#cluster.metadata.topicId(topic),
      partition,
      fetchOffset,
      leaderEpoch: this.#cluster.metadata.leaderEpoch(topic, partition),
      lastFetchedEpoch: lastEpoch,
      maxBytes: this.#options.partitionMaxBytes,
    };
  }

  #onAnswer(
    session: ClientFetchSession,
    readings: readonly Reading[],
    answer: FetchResponse | ClientError,
  ): void {
    if (answer instanceof ClientError) {
      session.onNoAnswer();
      for (const reading of readings) this.#onError(reading, answer);
      return;
    }
    if (!session.onAnswer(answer.errorCode, answer.sessionId)) {
      const error = brokerAnswer('fetch', answer.errorCode);
      if (error.retriable) return;
      for (const reading of readings) this.#onError(reading, error);
      return;
    }
    const asked = new Set(readings);
    for (const topic of answer.responses) {
      const name = topic.topic === '' ? this.#cluster.metadata.nameOf(topic.topicId) : topic.topic;
      for (const partition of topic.partitions) {
        const reading = this.#readings.get(`${name}-${partition.partitionIndex}`);
        if (reading !== undefined && asked.has(reading)) this.#onPartition(reading, partition);
      }
    }
  }

  #onPartition(reading: Reading, answer: PartitionAnswer): void {
    const { topic, partition } = reading;
    if (answer.errorCode !== ErrorCode.NONE) {
      this.#onError(reading, new FetchError(reading, reading.fetchEpoch, answer.errorCode));
      return;
    }
    reading.highWatermark = answer.highWatermark;
    if (answer.divergingEpoch.endOffset >= 0) {
      this.#onDivergence(reading, answer.divergingEpoch);
      return;
    }
    if (answer.preferredReadReplica >= 0) {
      this.#moveTo(reading, answer.preferredReadReplica);
      return;
    }
    if (answer.records === null || answer.records.length === 0) return;
    reading.busy = true;
    const request = {
      bytes: answer.records,
      fetchOffset: reading.fetchOffset,
      aborted: this.#isolationLevel === IsolationLevel.READ_COMMITTED ? answer.abortedTransactions : null,
      what: `${topic}-${partition}`,
      compute: this.#cluster.ports.compute,
    };
    decodeFetched(request, (outcome) => {
      reading.busy = false;
      this.#wake();
      if (outcome instanceof ClientError) {
        this.#onError(reading, outcome);
        return;
      }
      const { records, nextOffset, lastEpoch } = outcome;
      const { highWatermark } = reading;
      reading.fetchOffset = nextOffset;
      reading.nextOffset = nextOffset;
      if (lastEpoch >= 0) reading.lastEpoch = lastEpoch;
      if (records.length > 0)
        reading.chunk = { topic, partition, records, highWatermark, leaderEpoch: lastEpoch };
      else reading.position = nextOffset;
    });
  }

  #moveTo(reading: Reading, replicaId: number): void {
    if (this.#cluster.metadata.brokers.has(replicaId)) {
      reading.source.moveTo(replicaId);
      return;
    }
    this.#staleTopics.add(reading.topic);
    reading.retryAtMs = this.#cluster.ports.clock.monotonicMs() + this.#cluster.retryBackoffMs;
  }

  /**
   * Handles a response in which the leader does not know the last fetched epoch (KIP-320). `endOffset` is
   * where the preceding epoch ends on the leader. If it is below `fetchOffset`, an unclean election truncated
   * the log. Otherwise only the epoch numbers differ, as happens with partitions migrated from another
   * cluster.
   */
  #onDivergence(reading: Reading, { epoch, endOffset }: PartitionAnswer['divergingEpoch']): void {
    const { topic, partition, fetchOffset } = reading;
    // Only the leader knows what is committed, so a divergence reported by a follower is rechecked there.
    if (reading.source.failed(this.#cluster.ports.clock.monotonicMs())) return;
    if (endOffset < fetchOffset && this.#options.offsetReset === 'error') {
      const text =
        `${topic}-${partition} was truncated to offset ${endOffset}, but had been consumed up to ` +
        `${fetchOffset}`;
      this.#onError(reading, new ClientError('LOG_TRUNCATED', text));
      return;
    }
    reading.fetchOffset = Math.min(endOffset, fetchOffset);
    reading.position = reading.fetchOffset;
    reading.lastEpoch = epoch;
  }

  /** Retries the partition after a backoff. A non-retriable error also fails the next poll. */
  #onError(reading: Reading, error: ClientError): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    if (reading.source.failed(nowMs)) {
      this.#staleTopics.add(reading.topic);
      return;
    }
    reading.retryAtMs = nowMs + this.#cluster.retryBackoffMs;
    if (!this.#isCurrent(reading)) return;
    if (error.reason !== 'BROKER_ANSWER') {
      this.#staleTopics.add(reading.topic);
      if (!error.retriable) this.#error ??= error;
      return;
    }
    if (invalidatesMetadata(error.errorCode)) this.#staleTopics.add(reading.topic);
    const { offsetReset } = this.#options;
    if (error.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE && offsetReset !== 'error') {
      reading.place = offsetReset;
      reading.fetchOffset = -1;
    } else if (!isRetriable(error.errorCode)) {
      this.#error ??= error;
    }
  }

  /** Whether `state` still belongs to the current assignment. */
  #isCurrent(reading: Reading): boolean {
    return this.#readings.get(`${reading.topic}-${reading.partition}`) === reading;
  }

  /** Schedules `#run` for the earliest deadline. */
  #arm(nowMs: number): void {
    let nextMs = this.#waiter?.deadlineMs ?? Number.POSITIVE_INFINITY;
    if (this.#staleTopics.size > 0 && !this.#refreshing) nextMs = Math.min(nextMs, this.#nextRefreshMs);
    for (const reading of this.#readings.values()) {
      if (reading.retryAtMs > nowMs) nextMs = Math.min(nextMs, reading.retryAtMs);
    }
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    if (nextMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#cluster.ports.clock.schedule(nextMs, () => {
      this.#timer = null;
      this.#wake();
    });
  }
}

/** Groups partitions by topic for the Fetch request. */
function byTopic<T>(targets: readonly FetchTarget[], each: (target: FetchTarget) => T) {
  return [...Map.groupBy(targets, ({ topic }) => topic)].map(([topic, partitions]) => ({
    topic,
    topicId: partitions[0]?.topicId ?? ZERO_UUID,
    partitions: partitions.map(each),
  }));
}
