import { runSteps, type Steps } from '../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../base/uuid.ts';
import { ClientError } from '../../client/client-error.ts';
import type { Cluster } from '../../client/cluster.ts';
import { IsolationLevel } from '../../client/list-offsets.ts';
import { FetchExchange, type FetchPartitions, type FetchResult } from '../../client/reader/fetch.ts';
import { FollowerSession, MAX_ADDED_PARTITIONS } from '../../replication/follower-session.ts';
import type { SourceThrottle } from '../record-source.ts';
import { Sleeper } from '../sleeper.ts';
import type { SourcePosition } from './source-position.ts';
import { describeError, request, validate } from './validation.ts';

/** The network reuses buffers of up to 4 MiB, which must also hold the partitions' headers. */
const MAX_RESPONSE_BYTES = 3.5 * 1024 * 1024;
const MAX_WAIT_MS = 500;
/** How long the next request waits for busy partitions before it leaves them out. */
const BUSY_WAIT_MS = 10;
const MAX_THROTTLE_MS = 30_000;
/** Version 10 (Kafka 2.1) has leader epochs and zstd. */
const MIN_FETCH_VERSION = 10;
const NO_RECORDS = Buffer.alloc(0);

/**
 * Fetches from one source broker as a consumer. It keeps its session like a follower, so that an idle
 * partition costs nothing per request. The sinks verify and copy every batch, including the aborted ones.
 */
export class SourceFetcher {
  readonly #cluster: Cluster;
  readonly #leaderId: number;
  readonly #throttle: SourceThrottle;
  readonly #sleeper: Sleeper;
  readonly #session = new FollowerSession(MAX_RESPONSE_BYTES);
  readonly #positions = new Map<string, Map<number, SourcePosition>>();
  readonly #topicNames = new Map<Uuid, string>();
  readonly #unvalidated = new Set<SourcePosition>();
  /** Validated, but not yet known to be readable. */
  readonly #unfetched = new Set<SourcePosition>();
  /** The partitions of the last response whose sinks are busy. */
  readonly #writing = new Set<SourcePosition>();
  #hasTopicIds = true;
  #isRunning = false;
  /** How many sinks are still reading the last response. */
  #readerCount = 0;
  /** A failed write, which ends its sink, may still be reading the response. */
  #canRecycle = true;
  #requestCount = 0;
  /** The last request whose response covered all partitions of the session. */
  #confirmed = { request: 0, sentMs: 0 };
  #lastExclusionMs = -Infinity;
  #throttledUntilMs = 0;

  constructor(cluster: Cluster, leaderId: number, throttle: SourceThrottle) {
    this.#cluster = cluster;
    this.#leaderId = leaderId;
    this.#throttle = throttle;
    this.#sleeper = new Sleeper(cluster.ports.clock);
  }

  get isEmpty(): boolean {
    return this.#positions.size === 0;
  }

  add(position: SourcePosition): void {
    const { topic, topicId, partition } = position;
    this.#positions.set(
      topic,
      (this.#positions.get(topic) ?? new Map<number, SourcePosition>()).set(partition, position),
    );
    this.#topicNames.set(topicId, topic);
    if (topicId === ZERO_UUID) this.#hasTopicIds = false;
    this.#unvalidated.add(position);
    this.#start();
  }

  remove(position: SourcePosition): void {
    const partitions = this.#positions.get(position.topic);
    if (partitions?.get(position.partition) === position) partitions.delete(position.partition);
    if (partitions?.size === 0) {
      this.#positions.delete(position.topic);
      this.#topicNames.delete(position.topicId);
    }
    this.#unvalidated.delete(position);
    this.#unfetched.delete(position);
    this.#session.exclude(position);
  }

  confirmedMs({ firstRequest, offsetsMs }: SourcePosition): number {
    return firstRequest <= this.#confirmed.request ? this.#confirmed.sentMs : offsetsMs;
  }

  /** Call after closing the cluster. */
  close(): void {
    this.#sleeper.close();
  }

  #start(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    runSteps(this.#cluster.ports.clock, this.#run(), (error) => {
      this.#isRunning = false;
      if (error === null) return;
      if (!(error instanceof ClientError)) throw error;
      this.#session.reset();
      // Whatever responds next at this address may have other topics.
      for (const { sink } of [...this.#positions.values()].flatMap((partitions) => [...partitions.values()]))
        sink.interrupt(`Cannot fetch from source broker ${this.#leaderId}: ${error.message}`);
    });
  }

  *#run(): Steps<void> {
    const { clock } = this.#cluster.ports;
    yield (resume) => clock.defer(resume);
    while (!this.#cluster.closed && (this.#unvalidated.size > 0 || !this.#session.isEmpty)) {
      if (this.#unvalidated.size > 0) yield* this.#validate();
      const delayMs = Math.max(this.#throttle.delayMs(), this.#throttledUntilMs - clock.monotonicMs());
      // Waiting only once keeps the fetchers of other brokers from starving this one.
      if (delayMs > 0) yield* this.#sleeper.sleep(delayMs);
      if (!this.#session.isEmpty) yield* this.#fetch();
    }
  }

  *#validate(): Steps<void> {
    const positions = [...this.#unvalidated].slice(0, MAX_ADDED_PARTITIONS);
    for (const position of positions) this.#unvalidated.delete(position);
    yield* validate(this.#cluster, this.#leaderId, positions);
    for (const position of positions) {
      if (!position.sink.isEnded) this.#unfetched.add(position);
      position.sink.begin(position.offsets, () => this.#onReady(position));
      yield;
    }
    this.#lastExclusionMs = this.#cluster.ports.clock.monotonicMs();
  }

  *#fetch(): Steps<void> {
    const { clock, network } = this.#cluster.ports;
    const partitions = this.#nextPartitions();
    const { hasBacklog } = this.#session;
    const sent = { request: ++this.#requestCount, sentMs: clock.wallMs() };
    // A partition that was left out is likely to be ready soon, and must not wait for a long poll.
    const quietMs = Math.max(BUSY_WAIT_MS, Math.floor(clock.monotonicMs() - this.#lastExclusionMs));
    const exchange = new FetchExchange(partitions, {
      isolationLevel: IsolationLevel.READ_UNCOMMITTED,
      maxWaitMs: hasBacklog ? 0 : Math.min(quietMs, MAX_WAIT_MS),
      maxBytes: Math.min(MAX_RESPONSE_BYTES, this.#throttle.maxReadBytes),
    });
    const call = { ...exchange.call, minVersion: MIN_FETCH_VERSION };
    const response = yield* request(this.#cluster, this.#leaderId, call, exchange.request());
    const results = exchange.read(response);
    if (results instanceof ClientError) throw results;
    this.#throttledUntilMs = clock.monotonicMs() + Math.min(response.throttleTimeMs, MAX_THROTTLE_MS);
    let frame: Buffer | null = null;
    this.#canRecycle = true;
    for (const [position, result] of results) {
      const bytes = result instanceof ClientError ? NO_RECORDS : result.bytes;
      if (bytes.length > 0) frame = bytes;
      this.#throttle.record(bytes.length);
      if (position.firstRequest <= sent.request && this.#session.isPositionSent(position))
        this.#process(position, result, sent.sentMs);
      yield;
    }
    // A throttled response omits the partitions.
    if (!hasBacklog && response.throttleTimeMs === 0) {
      this.#confirmed = sent;
      for (const position of this.#unfetched)
        if (position.firstRequest <= sent.request) this.#write(position, NO_RECORDS, sent.sentMs);
    }
    while (this.#readerCount > 0 && !this.#cluster.closed) yield* this.#sleeper.sleep(MAX_WAIT_MS);
    if (frame !== null && this.#readerCount === 0 && this.#canRecycle) network.recycle(frame);
    if (this.#writing.size > 0) yield* this.#sleeper.sleep(BUSY_WAIT_MS);
    if (this.#writing.size > 0) this.#lastExclusionMs = clock.monotonicMs();
    for (const position of this.#writing) this.#session.exclude(position);
    this.#writing.clear();
  }

  #nextPartitions(): FetchPartitions<SourcePosition> {
    const fields = this.#session.nextRequest();
    return {
      hasTopicIds: this.#hasTopicIds,
      session: this.#session,
      fields: () => fields,
      find: (topic, topicId, partition) =>
        this.#positions.get(topic || (this.#topicNames.get(topicId) ?? ''))?.get(partition),
    };
  }

  #process(position: SourcePosition, data: FetchResult, sentMs: number): void {
    if (data instanceof ClientError) return position.sink.interrupt(describeError('Fetch', data.errorCode));
    const { logStartOffset, highWatermark, preferredReadReplica } = data;
    if (preferredReadReplica >= 0 && preferredReadReplica !== this.#leaderId)
      return position.sink.interrupt(
        "The source's replica.selector.class does not allow fetching from the leader",
      );
    position.offsets = { logStartOffset, highWatermark, leader: position };
    this.#write(position, data.bytes, sentMs);
  }

  #write(position: SourcePosition, records: Buffer, sentMs: number): void {
    position.offsetsMs = this.confirmedMs(position);
    position.isReady = false;
    position.firstRequest = Infinity;
    this.#unfetched.delete(position);
    this.#writing.add(position);
    this.#readerCount++;
    position.sink.write(
      records,
      position.offsets,
      () => this.#onReady(position),
      () => this.#onReleased(position),
    );
    position.offsetsMs = sentMs;
  }

  #onReleased({ sink }: SourcePosition): void {
    if (sink.isEnded) this.#canRecycle = false;
    if (--this.#readerCount === 0) this.#sleeper.wake();
  }

  #onReady(position: SourcePosition): void {
    if (!position.sink.isEnded) {
      position.isReady = true;
      position.firstRequest = this.#requestCount + 1;
      this.#session.include(position);
      this.#start();
    } else this.#session.exclude(position);
    if (this.#writing.delete(position) && this.#writing.size === 0 && this.#readerCount === 0)
      this.#sleeper.wake();
  }
}
