/**
 * The built-in producer. Records are batched per partition until the batch is full or `lingerMs` elapses.
 * Each partition's records are appended in order and, with idempotence (the default), exactly once despite
 * retries. With a `transactionalId`, records are written in transactions and become visible atomically.
 */
import { assert } from '../base/assert.ts';
import { ErrorCode, isRetriable } from '../base/errors.ts';
import type { TimerHandle } from '../io/clock.ts';
import type { CompressionCodec } from '../io/compute.ts';
import type { RecordInput } from '../records/builder.ts';
import { brokerAnswer, ClientError } from './client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from './cluster.ts';
import type { TopicInfo } from './metadata.ts';
import { PartitionQueue, type QueueLimits } from './partition-queue.ts';
import type { GroupMetadata, OffsetToCommit } from './group-member.ts';
import { partitionOfKey, StickyPartitioner } from './partitioner.ts';
import { ProducerIdentity } from './producer-identity.ts';
import { type Batch, ProducerSender, type Queue } from './producer-sender.ts';
import { TransactionManager } from './transaction-manager.ts';

export interface ProducerOptions extends ClientOptions {
  /** -1 (default) waits for all in-sync replicas, 1 for the leader only, and 0 for no acknowledgment. */
  readonly acks?: -1 | 0 | 1;
  /** Requires `acks` -1, in which case it defaults to true. */
  readonly idempotent?: boolean;
  readonly compression?: CompressionCodec;
  /** The uncompressed size at which a batch is closed. Defaults to 128 KiB. */
  readonly batchBytes?: number;
  /** How long a batch waits for more records. Defaults to 5 ms. */
  readonly lingerMs?: number;
  /**
   * Maximum Produce requests in flight per broker, 1 to 5. Defaults to 5, or to 1 without idempotence to
   * preserve ordering.
   */
  readonly maxInFlight?: number;
  /** Defaults to 1 MiB. */
  readonly maxRequestBytes?: number;
  /** Limit on the total size of unacknowledged records. Defaults to 64 MiB. */
  readonly maxBufferedBytes?: number;
  /** Defaults to two minutes. */
  readonly deliveryTimeoutMs?: number;
  /** Whether the broker may create missing topics. Defaults to true. */
  readonly createTopics?: boolean;
  /** Enables transactions. A newer producer with the same transactional ID fences this one. */
  readonly transactionalId?: string;
  /** The broker aborts transactions that stay open longer than this. Defaults to one minute, as in Kafka. */
  readonly transactionTimeoutMs?: number;
}

export interface ProducerRecord {
  readonly topic: string;
  /** If omitted, the partition is chosen by key hash, or by the sticky partitioner if there is no key. */
  readonly partition?: number;
  readonly key?: Buffer | string | null;
  readonly value: Buffer | string | null;
  readonly headers?: readonly { readonly key: string; readonly value: Buffer | null }[];
  /** Defaults to the current time. */
  readonly timestampMs?: number;
}

export interface RecordAddress {
  /** -1 if the broker did not report it (acks=0, or an old duplicate). */
  readonly offset: number;
  /** The record's timestamp in the log. */
  readonly timestampMs: number;
}

/**
 * Called asynchronously, once per record. `error` is null on success. `partition` is -1 if the record failed
 * before it was assigned to one.
 */
export type DeliveryDone = (
  error: ClientError | null,
  offset: number,
  timestampMs: number,
  partition: number,
) => void;

/** A record that is waiting for its topic's metadata. */
interface Unplaced {
  readonly record: ProducerRecord;
  readonly input: RecordInput;
  readonly sizeBytes: number;
  readonly givenMs: number;
  readonly done: DeliveryDone;
}

/** Maximum encoded size of a record excluding its key, value and headers. */
const MAX_RECORD_OVERHEAD_BYTES = 21;

export class Producer {
  readonly #cluster: Cluster;
  readonly #identity: ProducerIdentity;
  readonly #sender: ProducerSender;
  readonly #transactions: TransactionManager | null;
  readonly #sticky: StickyPartitioner;
  readonly #limits: QueueLimits;
  readonly #maxBufferedBytes: number;
  readonly #deliveryTimeoutMs: number;
  readonly #createTopics: boolean;
  /** Keyed by `topic-partition`. Queues are never removed, because they track the sequence numbers. */
  readonly #queues = new Map<string, Queue>();
  /** Keyed by topic. */
  readonly #unplaced = new Map<string, Unplaced[]>();
  readonly #staleTopics = new Set<string>();
  #refreshing = false;
  /** End of the backoff for metadata and producer ID requests, on the monotonic clock. */
  #nextAskMs = 0;
  #bufferedBytes = 0;
  #outstanding = 0;
  #flushWaiters: (() => void)[] = [];
  #timer: TimerHandle | null = null;
  #timerMs = Number.POSITIVE_INFINITY;
  #woken = false;
  #closed = false;

  constructor(ports: ClientPorts, options: ProducerOptions) {
    const acks = options.acks ?? -1;
    const idempotent = options.idempotent ?? acks === -1;
    assert(!idempotent || acks === -1, 'an idempotent producer requires acks=-1');
    assert(
      idempotent || options.transactionalId === undefined,
      'transactions require an idempotent producer',
    );
    const maxInFlight = options.maxInFlight ?? (idempotent ? 5 : 1);
    assert(
      maxInFlight >= 1 && maxInFlight <= 5,
      "maxInFlight must be between 1 and 5, the size of the broker's deduplication window",
    );
    this.#cluster = new Cluster(ports, options);
    // With acks=0, closing the connection is the only way a broker can signal that it lost leadership.
    if (acks === 0) this.#cluster.onDisconnected = () => this.#forgetLeaders();
    this.#identity = new ProducerIdentity(this.#cluster, idempotent);
    this.#sticky = new StickyPartitioner(ports.random);
    this.#maxBufferedBytes = options.maxBufferedBytes ?? 64 * 1024 * 1024;
    this.#deliveryTimeoutMs = options.deliveryTimeoutMs ?? 120_000;
    this.#createTopics = options.createTopics ?? true;
    this.#limits = {
      batchBytes: options.batchBytes ?? 128 * 1024,
      lingerMs: options.lingerMs ?? 5,
      maxInFlight,
    };
    this.#sender = new ProducerSender(
      this.#cluster,
      this.#identity,
      {
        acks,
        compression: options.compression ?? 0,
        maxInFlight,
        maxRequestBytes: options.maxRequestBytes ?? 1024 * 1024,
        deliveryTimeoutMs: this.#deliveryTimeoutMs,
      },
      {
        isFlushing: () => this.#flushWaiters.length > 0,
        wake: () => this.#wake(),
        metadataNeeded: (topic) => this.#staleTopics.add(topic),
        finished: (batch, error, offset, timeMs) => this.#finished(batch, error, offset, timeMs),
      },
    );
    this.#transactions = this.#transactionsOf(options);
    this.#sender.transactions = this.#transactions;
  }

  /** The number of records that have not yet been acknowledged or failed. */
  get outstandingCount(): number {
    return this.#outstanding;
  }

  /** The buffer space left before `produce` rejects records. */
  get roomBytes(): number {
    return this.#maxBufferedBytes - this.#bufferedBytes;
  }

  /** The current producer ID, or -1 if there is none. */
  get producerId(): number {
    return this.#identity.producerId;
  }

  /**
   * Queues a record. The caller must not modify its buffers until `done` is called. A record that would
   * exceed `maxBufferedBytes` is rejected with `BUFFER_FULL`.
   */
  produce(record: ProducerRecord, done: DeliveryDone): void {
    const input = toInput(record, this.#cluster.ports.clock.wallMs());
    const sizeBytes = sizeOf(input);
    const refusal = this.#refusal(sizeBytes);
    if (refusal !== null) {
      this.#cluster.ports.clock.defer(() => done(refusal, -1, -1, -1));
      return;
    }
    this.#bufferedBytes += sizeBytes;
    this.#outstanding++;
    const givenMs = this.#cluster.ports.clock.monotonicMs();
    const unplaced: Unplaced = { record, input, sizeBytes, givenMs, done };
    const topic = this.#cluster.metadata.topic(record.topic);
    const waiting = this.#unplaced.get(record.topic);
    if (waiting === undefined && topic !== undefined && isUsable(topic)) {
      this.#place(unplaced, topic);
    } else if (waiting === undefined) {
      this.#unplaced.set(record.topic, [unplaced]);
      this.#staleTopics.add(record.topic);
    } else {
      waiting.push(unplaced);
    }
    this.#wake();
  }

  /**
   * Promise version of `produce`.
   * @throws ClientError if the record is not acknowledged.
   */
  send(record: ProducerRecord): Promise<RecordAddress> {
    return new Promise((resolve, reject) => {
      this.produce(record, (error, offset, timestampMs) => {
        if (error === null) resolve({ offset, timestampMs });
        else reject(error);
      });
    });
  }

  /** Sends all batches without lingering and calls `done` once no records are outstanding. */
  flush(done: () => void): void {
    if (this.#outstanding === 0) {
      this.#cluster.ports.clock.defer(done);
      return;
    }
    this.#flushWaiters.push(done);
    this.#wake();
  }

  /** Promise version of `flush`. */
  flushed(): Promise<void> {
    return new Promise((resolve) => {
      this.flush(resolve);
    });
  }

  /**
   * Begins a transaction. The first call waits for the completion of any transaction that a previous producer
   * with the same transactional ID left open.
   * @throws ClientError
   */
  async begin(): Promise<void> {
    await this.#transactional().begin();
  }

  /**
   * Commits a group's offsets as part of the transaction. Each offset is that of the next record to consume.
   * @param group `GroupMember.metadata`. The commit is rejected if that generation has ended.
   * @throws ClientError
   */
  async sendOffsets(offsets: readonly OffsetToCommit[], group: GroupMetadata): Promise<void> {
    await this.#transactional().sendOffsets(offsets, group);
  }

  /**
   * Commits the transaction once all its records are acknowledged. If any record failed, this throws
   * `TRANSACTION_FAILED` and the transaction must be aborted. After a `retriable` error the outcome is
   * unknown, and `commit` should be called again.
   * @throws ClientError
   */
  async commit(): Promise<void> {
    await this.#transactional().commit();
  }

  /**
   * Aborts the transaction and fails its unacknowledged records.
   * @throws ClientError
   */
  async abort(): Promise<void> {
    await this.#transactional().abort();
  }

  /**
   * Closes the producer immediately and fails all outstanding records. The broker aborts an open transaction
   * when it times out.
   */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    this.#cluster.close();
    const error = new ClientError('CLOSED', 'the producer was closed');
    for (const queue of this.#queues.values()) {
      for (const batch of queue.all()) {
        queue.drop(batch);
        this.#finished(batch, error, -1, -1);
      }
    }
    for (const topic of this.#unplaced.keys()) this.#failUnplaced(topic, error);
  }

  #transactionsOf(options: ProducerOptions): TransactionManager | null {
    const { transactionalId, transactionTimeoutMs = 60_000 } = options;
    if (transactionalId === undefined) return null;
    const settings = { transactionalId, transactionTimeoutMs, timeoutMs: this.#deliveryTimeoutMs };
    return new TransactionManager(this.#cluster, this.#identity, settings, {
      wake: () => this.#wake(),
      flushed: () => this.flushed(),
      restartSequences: () => {
        for (const queue of this.#queues.values()) queue.restartSequences();
      },
    });
  }

  #transactional(): TransactionManager {
    if (this.#closed) throw new ClientError('CLOSED', 'the producer is closed');
    if (this.#transactions !== null) return this.#transactions;
    throw new ClientError('TRANSACTION_STATE', 'transactions require a producer with a transactionalId');
  }

  #refusal(sizeBytes: number): ClientError | null {
    if (this.#closed) return new ClientError('CLOSED', 'the producer is closed');
    const refusal = this.#transactions?.refusal ?? null;
    if (refusal !== null) return refusal;
    if (this.#outstanding === 0 || this.#bufferedBytes + sizeBytes <= this.#maxBufferedBytes) return null;
    const text = `the producer buffer is full: ${this.#bufferedBytes} bytes are awaiting acknowledgment`;
    const error = new ClientError('BUFFER_FULL', text);
    this.#transactions?.recordFailed(error);
    return error;
  }

  #place(unplaced: Unplaced, topic: TopicInfo): void {
    const { record, input, sizeBytes, done } = unplaced;
    const count = topic.partitions.length;
    const sticks = record.partition === undefined && input.key === null;
    let partition = record.partition;
    if (partition === undefined) {
      partition =
        input.key === null ? this.#sticky.partition(topic.name, count) : partitionOfKey(input.key, count);
    }
    if (partition < 0 || partition >= count) {
      const text = `partition ${partition} does not exist: ${topic.name} has partitions 0..${count - 1}`;
      const error = new ClientError('BROKER_ANSWER', text, {
        errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      });
      this.#cluster.ports.clock.defer(() => this.#recordFinished(sizeBytes, done, error));
      return;
    }
    const key = `${topic.name}-${partition}`;
    let queue = this.#queues.get(key);
    if (queue === undefined) {
      queue = new PartitionQueue(topic.name, partition, this.#limits);
      this.#queues.set(key, queue);
    }
    const closed = queue.append(input, sizeBytes, unplaced.givenMs, (error, offset, timestampMs) =>
      this.#recordFinished(sizeBytes, done, error, { offset, timestampMs, partition }),
    );
    if (closed && sticks) this.#sticky.onBatchClosed(topic.name, partition, count);
  }

  #recordFinished(
    sizeBytes: number,
    done: DeliveryDone,
    error: ClientError | null,
    { offset, timestampMs, partition } = { offset: -1, timestampMs: -1, partition: -1 },
  ): void {
    this.#bufferedBytes -= sizeBytes;
    this.#outstanding--;
    if (error !== null) this.#transactions?.recordFailed(error);
    done(error, offset, timestampMs, partition);
  }

  #finished(batch: Batch, error: ClientError | null, offset: number, logAppendTimeMs: number): void {
    for (let i = 0; i < batch.dones.length; i++) {
      const timestampMs = logAppendTimeMs >= 0 ? logAppendTimeMs : (batch.records[i]?.timestampMs ?? -1);
      batch.dones[i]?.(error, offset < 0 ? -1 : offset + i, timestampMs);
    }
  }

  #failUnplaced(topic: string, error: ClientError): void {
    const records = this.#unplaced.get(topic) ?? [];
    this.#unplaced.delete(topic);
    for (const { sizeBytes, done } of records) this.#recordFinished(sizeBytes, done, error);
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
    this.#expireUnplaced(nowMs);
    this.#refreshIfNeeded(nowMs);
    this.#sender.expire(this.#queues.values(), nowMs);
    this.#dropIfAborted();
    if (this.#queues.size > 0) this.#renewIdentity(nowMs);
    if (this.#identity.usable) this.#sender.pump(this.#queues.values(), nowMs);
    if (this.#outstanding === 0) for (const done of this.#flushWaiters.splice(0)) done();
    this.#arm(nowMs);
  }

  /** Fails all unsent records once the transaction can no longer be committed. */
  #dropIfAborted(): void {
    const reason = this.#transactions?.dropReason ?? null;
    if (reason === null) return;
    for (const topic of this.#unplaced.keys()) this.#failUnplaced(topic, reason);
    for (const queue of this.#queues.values()) {
      for (const batch of queue.all()) {
        if (queue.isInFlight(batch)) continue;
        queue.drop(batch);
        this.#finished(batch, reason, -1, -1);
      }
    }
  }

  #forgetLeaders(): void {
    for (const { topic } of this.#queues.values()) this.#staleTopics.add(topic);
    this.#wake();
  }

  #expireUnplaced(nowMs: number): void {
    for (const [topic, records] of this.#unplaced) {
      while (records.length > 0 && nowMs >= (records[0] as Unplaced).givenMs + this.#deliveryTimeoutMs) {
        const { sizeBytes, done } = records.shift() as Unplaced;
        const text = `topic ${topic} could not be found within ${this.#deliveryTimeoutMs} ms`;
        this.#recordFinished(sizeBytes, done, new ClientError('DELIVERY_TIMEOUT', text));
      }
      if (records.length === 0) this.#unplaced.delete(topic);
    }
  }

  #refreshIfNeeded(nowMs: number): void {
    for (const topic of this.#unplaced.keys()) this.#staleTopics.add(topic);
    if (this.#staleTopics.size === 0 || this.#refreshing || nowMs < this.#nextAskMs) return;
    const topics = [...this.#staleTopics];
    this.#staleTopics.clear();
    this.#refreshing = true;
    this.#cluster.refresh(topics, this.#createTopics, (error) => {
      this.#refreshing = false;
      if (this.#closed) return;
      this.#backOff();
      for (const topic of topics) {
        if (error === null) this.#onTopic(topic);
        else if (error.retriable) this.#staleTopics.add(topic);
        else this.#failUnplaced(topic, error);
      }
      this.#wake();
    });
  }

  #onTopic(name: string): void {
    const topic = this.#cluster.metadata.topic(name);
    if (topic === undefined || !this.#unplaced.has(name)) return;
    if (isUsable(topic)) {
      const records = this.#unplaced.get(name) ?? [];
      this.#unplaced.delete(name);
      for (const unplaced of records) this.#place(unplaced, topic);
    } else if (topic.errorCode !== 0 && !isRetriable(topic.errorCode)) {
      this.#failUnplaced(name, brokerAnswer(`topic ${name}`, topic.errorCode));
    }
  }

  /**
   * Requests a producer ID if there is none, or if it was invalidated and no requests are still in flight.
   */
  #renewIdentity(nowMs: number): void {
    if (this.#transactions !== null) return;
    if (this.#identity.usable || this.#sender.requestCount > 0 || nowMs < this.#nextAskMs) return;
    const wasLost = this.#identity.lost;
    this.#identity.acquire((error) => {
      if (this.#closed) return;
      if (error !== null) this.#backOff();
      if (error !== null && !error.retriable) this.#failEverything(error);
      if (error === null && wasLost) this.#startOver();
      this.#wake();
    });
  }

  /**
   * Switches to a new producer ID. Batches that may have been appended under the old ID fail, because
   * resending them could create duplicates.
   */
  #startOver(): void {
    for (const queue of this.#queues.values()) {
      for (const batch of queue.uncertain()) {
        queue.drop(batch);
        const text = `records for ${queue.topic}-${queue.partition} may or may not have been written`;
        this.#finished(batch, new ClientError('DELIVERY_TIMEOUT', text), -1, -1);
      }
      queue.restartSequences();
    }
  }

  #failEverything(error: ClientError): void {
    for (const queue of this.#queues.values()) {
      for (const batch of queue.all()) {
        queue.drop(batch);
        this.#finished(batch, error, -1, -1);
      }
    }
  }

  #backOff(): void {
    this.#nextAskMs = this.#cluster.ports.clock.monotonicMs() + this.#cluster.retryBackoffMs;
  }

  /** Schedules `#run` for the earliest deadline. */
  #arm(nowMs: number): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues.values()) {
      const head = queue.head;
      if (head === undefined) continue;
      const readyMs = queue.readyAtMs(head, this.#flushWaiters.length > 0);
      // A batch that is already ready needs no timer: a Produce or Metadata response triggers the next run.
      if (readyMs > nowMs) nextMs = Math.min(nextMs, readyMs);
      nextMs = Math.min(nextMs, head.createdMs + this.#deliveryTimeoutMs);
    }
    for (const records of this.#unplaced.values()) {
      nextMs = Math.min(nextMs, (records[0]?.givenMs ?? nowMs) + this.#deliveryTimeoutMs);
    }
    // Leaders found missing in this run are requested in the next one.
    if (this.#staleTopics.size > 0 && !this.#refreshing) nextMs = Math.min(nextMs, this.#nextAskMs);
    if (!this.#identity.usable && this.#nextAskMs > nowMs) nextMs = Math.min(nextMs, this.#nextAskMs);
    if (nextMs === this.#timerMs && this.#timer !== null) return;
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    this.#timerMs = nextMs;
    if (nextMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#cluster.ports.clock.schedule(nextMs, () => {
      this.#timer = null;
      this.#wake();
    });
  }
}

function isUsable(topic: TopicInfo): boolean {
  return topic.errorCode === 0 && topic.partitions.length > 0;
}

function toInput(record: ProducerRecord, nowMs: number): RecordInput {
  return {
    key: toBytes(record.key ?? null),
    value: toBytes(record.value),
    headers: record.headers ?? [],
    timestampMs: record.timestampMs ?? nowMs,
  };
}

function toBytes(value: Buffer | string | null): Buffer | null {
  return typeof value === 'string' ? Buffer.from(value) : value;
}

function sizeOf(input: RecordInput): number {
  let size = MAX_RECORD_OVERHEAD_BYTES + (input.key?.length ?? 0) + (input.value?.length ?? 0);
  for (const { key, value } of input.headers ?? []) {
    size += 10 + Buffer.byteLength(key) + (value?.length ?? 0);
  }
  return size;
}
