/**
 * The built-in producer. Records are batched per partition until the batch is full or `lingerMs` elapses.
 * Each partition's records are appended in order and, with idempotence (the default), exactly once despite
 * retries. With a `transactionalId`, records are written in transactions and become visible atomically.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode, isRetriable } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { TimerHandle } from '../../io/clock.ts';
import type { CompressionCodec } from '../../io/compute.ts';
import type { RecordInput } from '../../records/builder.ts';
import { responseError, ClientError, UnknownOutcomeError } from '../client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../cluster.ts';
import type { TopicInfo } from '../metadata-cache.ts';
import { PartitionQueue, type QueueLimits } from './partition-queue.ts';
import type { GroupMetadata, OffsetToCommit } from '../consumer/group-member.ts';
import { partitionForKey, StickyPartitioner } from './partitioner.ts';
import { ProducerIdentity } from './producer-identity.ts';
import { type Batch, ProducerSender, type Queue } from './producer-sender.ts';
import { TransactionManager } from './transaction-manager.ts';

export interface ProducerOptions extends ClientOptions {
  /** -1 (default) waits for all in-sync replicas, 1 for the leader only, and 0 for no acknowledgment. */
  readonly acks?: -1 | 0 | 1;
  /** Whether retries are deduplicated. Requires `acks` to be -1, and defaults to true in that case. */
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
  /** Limit on the batch bytes in one Produce request. A single batch may exceed it. Defaults to 1 MiB. */
  readonly maxRequestBytes?: number;
  /** Limit on the total size of unacknowledged records. Defaults to 64 MiB. */
  readonly maxBufferedBytes?: number;
  /** How long a record is retried before it fails. Defaults to two minutes. */
  readonly deliveryTimeoutMs?: number;
  /** Whether the broker may create missing topics. Defaults to true. */
  readonly allowAutoCreateTopics?: boolean;
  /** Enables transactions. A newer producer with the same transactional ID fences this one. */
  readonly transactionalId?: string;
  /** The broker aborts transactions that stay open longer than this. Defaults to one minute, as in Kafka. */
  readonly transactionTimeoutMs?: number;
}

export interface ProducerRecord {
  readonly topic: string;
  /** If omitted, the partition is chosen by key hash, or by the sticky partitioner if there is no key. */
  readonly partition?: number | undefined;
  readonly key?: Buffer | string | null;
  readonly value: Buffer | string | null;
  readonly headers?: readonly { readonly key: string; readonly value: Buffer | null }[];
  /** Defaults to the current time. */
  readonly timestampMs?: number | undefined;
}

export interface RecordMetadata {
  /** -1 if the broker did not report it (acks=0, or an old duplicate). */
  readonly offset: number;
  /** The record's timestamp in the log. */
  readonly timestampMs: number;
}

/**
 * Called asynchronously, once per record. `error` is null on success. `partition` is -1 if the record failed
 * before it was assigned to one. Only after an `UnknownOutcomeError` may a failed record be in the log.
 */
export type DeliveryCallback = (
  error: ClientError | null,
  offset: number,
  timestampMs: number,
  partition: number,
) => void;

/** A record that is waiting for its topic's metadata. */
interface PendingRecord {
  readonly record: ProducerRecord;
  readonly input: RecordInput;
  readonly sizeBytes: number;
  readonly createdMs: number;
  readonly done: DeliveryCallback;
}

/** Maximum encoded size of a record excluding its key, value and headers (formats.md §2). */
const MAX_RECORD_OVERHEAD_BYTES = 21;
/** A header has two varint lengths of up to five bytes each. */
const MAX_HEADER_OVERHEAD_BYTES = 10;

export class Producer {
  readonly #cluster: Cluster;
  readonly #identity: ProducerIdentity;
  readonly #sender: ProducerSender;
  readonly #transactions: TransactionManager | null;
  readonly #stickyPartitioner: StickyPartitioner;
  readonly #limits: QueueLimits;
  readonly #maxBufferedBytes: number;
  readonly #deliveryTimeoutMs: number;
  readonly #allowAutoCreateTopics: boolean;
  /** Keyed by `topic-partition`. Queues are never removed, because they track the sequence numbers. */
  readonly #queues = new Map<string, Queue>();
  /** Keyed by topic. */
  readonly #awaitingMetadata = new Map<string, PendingRecord[]>();
  readonly #staleTopics = new Set<string>();
  #refreshing = false;
  /** Earliest times of the next Metadata and InitProducerId requests, on the monotonic clock. */
  #nextRefreshMs = 0;
  #nextIdRequestMs = 0;
  #bufferedBytes = 0;
  #outstandingCount = 0;
  #flushWaiters: (() => void)[] = [];
  #timer: TimerHandle | null = null;
  #timerDeadlineMs = Number.POSITIVE_INFINITY;
  #runScheduled = false;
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
    if (acks === 0) this.#cluster.onDisconnected = () => this.#invalidateLeaders();
    this.#identity = new ProducerIdentity(this.#cluster, idempotent);
    this.#stickyPartitioner = new StickyPartitioner(ports.random);
    this.#maxBufferedBytes = options.maxBufferedBytes ?? 64 * 1024 * 1024;
    this.#deliveryTimeoutMs = options.deliveryTimeoutMs ?? 120_000;
    this.#allowAutoCreateTopics = options.allowAutoCreateTopics ?? true;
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
        scheduleRun: () => this.#scheduleRun(),
        requestMetadataRefresh: (topic) => this.#staleTopics.add(topic),
        onBatchComplete: (batch, error, offset, timeMs) =>
          this.#onBatchComplete(batch, error, offset, timeMs),
      },
    );
    this.#transactions = this.#createTransactionManager(options);
    this.#sender.transactions = this.#transactions;
  }

  /** The number of records that have not yet been acknowledged or failed. */
  get outstandingCount(): number {
    return this.#outstandingCount;
  }

  /** The buffer space left before `produce` rejects records. */
  get availableBytes(): number {
    return this.#maxBufferedBytes - this.#bufferedBytes;
  }

  /** The current producer ID, or -1 if there is none. */
  get producerId(): number {
    return this.#identity.producerId;
  }

  /**
   * Queues a record. The caller must not modify its buffers until `done` is called. A record that would
   * exceed `maxBufferedBytes` is rejected with `BUFFER_FULL`, unless the buffer is empty.
   */
  produce(record: ProducerRecord, done: DeliveryCallback): void {
    const input = toInput(record, this.#cluster.ports.clock.wallMs());
    const sizeBytes = maxEncodedSizeOf(input);
    const rejection = this.#rejectionFor(sizeBytes);
    if (rejection !== null) {
      this.#cluster.ports.clock.defer(() => done(rejection, -1, -1, -1));
      return;
    }
    this.#bufferedBytes += sizeBytes;
    this.#outstandingCount++;
    const createdMs = this.#cluster.ports.clock.monotonicMs();
    const pending: PendingRecord = { record, input, sizeBytes, createdMs, done };
    const topic = this.#cluster.metadata.topic(record.topic);
    const waiting = this.#awaitingMetadata.get(record.topic);
    // A record must not overtake earlier records of its topic that are still waiting for metadata.
    if (waiting === undefined && topic !== undefined && isUsable(topic)) {
      this.#assignAndAppend(pending, topic);
    } else if (waiting === undefined) {
      this.#awaitingMetadata.set(record.topic, [pending]);
      this.#staleTopics.add(record.topic);
    } else {
      waiting.push(pending);
    }
    this.#scheduleRun();
  }

  /**
   * Promise version of `produce`.
   * @throws ClientError if the record is not acknowledged.
   */
  send(record: ProducerRecord): Promise<RecordMetadata> {
    return new Promise((resolve, reject) => {
      this.produce(record, (error, offset, timestampMs) => {
        if (error === null) resolve({ offset, timestampMs });
        else reject(error);
      });
    });
  }

  /** Sends all batches without lingering and calls `done` once no records are outstanding. */
  flush(done: () => void): void {
    if (this.#outstandingCount === 0) {
      this.#cluster.ports.clock.defer(done);
      return;
    }
    this.#flushWaiters.push(done);
    this.#scheduleRun();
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
    await this.#requireTransactionManager().begin();
  }

  /**
   * Commits a group's offsets as part of the transaction. Each offset is that of the next record to consume.
   * @param group `GroupMember.metadata`. The commit is rejected if that generation has ended.
   * @throws ClientError
   */
  async sendOffsets(offsets: readonly OffsetToCommit[], group: GroupMetadata): Promise<void> {
    await this.#requireTransactionManager().sendOffsets(offsets, group);
  }

  /**
   * Commits the transaction once all its records are acknowledged. If any record failed, this throws
   * `TRANSACTION_FAILED` and the transaction must be aborted. After a `retriable` error the outcome is
   * unknown, and `commit` should be called again.
   * @throws ClientError
   */
  async commit(): Promise<void> {
    await this.#requireTransactionManager().commit();
  }

  /**
   * Aborts the transaction. Records that have not been sent fail, and those in flight are awaited first.
   * @throws ClientError
   */
  async abort(): Promise<void> {
    await this.#requireTransactionManager().abort();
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
    this.#failAllBatches(error);
    for (const topic of this.#awaitingMetadata.keys()) this.#failAwaitingMetadata(topic, error);
    for (const done of this.#flushWaiters.splice(0)) done();
  }

  #createTransactionManager(options: ProducerOptions): TransactionManager | null {
    const { transactionalId, transactionTimeoutMs = 60_000 } = options;
    if (transactionalId === undefined) return null;
    const settings = { transactionalId, transactionTimeoutMs, timeoutMs: this.#deliveryTimeoutMs };
    return new TransactionManager(this.#cluster, this.#identity, settings, {
      scheduleRun: () => this.#scheduleRun(),
      flushed: () => this.flushed(),
      resetSequences: () => {
        for (const queue of this.#queues.values()) queue.resetSequences();
      },
    });
  }

  #requireTransactionManager(): TransactionManager {
    if (this.#closed) throw new ClientError('CLOSED', 'the producer is closed');
    if (this.#transactions !== null) return this.#transactions;
    throw new ClientError('TRANSACTION_STATE', 'transactions require a producer with a transactionalId');
  }

  #rejectionFor(sizeBytes: number): ClientError | null {
    if (this.#closed) return new ClientError('CLOSED', 'the producer is closed');
    const rejection = this.#transactions?.rejection ?? null;
    if (rejection !== null) return rejection;
    // An empty buffer accepts a record of any size, which could otherwise never be sent.
    if (this.#outstandingCount === 0 || this.#bufferedBytes + sizeBytes <= this.#maxBufferedBytes)
      return null;
    const message = `the producer buffer is full: ${this.#bufferedBytes} bytes are awaiting acknowledgment`;
    const error = new ClientError('BUFFER_FULL', message);
    this.#transactions?.onRecordFailed(error);
    return error;
  }

  #assignAndAppend(pending: PendingRecord, topic: TopicInfo): void {
    const { record, input, sizeBytes, done } = pending;
    const count = topic.partitions.length;
    const isSticky = record.partition === undefined && input.key === null;
    let partition = record.partition;
    if (partition === undefined) {
      partition =
        input.key === null
          ? this.#stickyPartitioner.partition(topic.name, count)
          : partitionForKey(input.key, count);
    }
    if (partition < 0 || partition >= count) {
      const message = `partition ${partition} does not exist: ${topic.name} has partitions 0..${count - 1}`;
      const error = new ClientError('BROKER_ANSWER', message, {
        errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
      });
      this.#cluster.ports.clock.defer(() => this.#onRecordComplete(sizeBytes, done, error));
      return;
    }
    const key = partitionKey(topic.name, partition);
    let queue = this.#queues.get(key);
    if (queue === undefined) {
      queue = new PartitionQueue(topic.name, partition, this.#limits);
      this.#queues.set(key, queue);
    }
    const closedBatch = queue.append(input, sizeBytes, pending.createdMs, (error, offset, timestampMs) =>
      this.#onRecordComplete(sizeBytes, done, error, { offset, timestampMs, partition }),
    );
    if (closedBatch && isSticky) this.#stickyPartitioner.onBatchClosed(topic.name, partition, count);
  }

  #onRecordComplete(
    sizeBytes: number,
    done: DeliveryCallback,
    error: ClientError | null,
    { offset, timestampMs, partition } = { offset: -1, timestampMs: -1, partition: -1 },
  ): void {
    this.#bufferedBytes -= sizeBytes;
    this.#outstandingCount--;
    if (error !== null) this.#transactions?.onRecordFailed(error);
    done(error, offset, timestampMs, partition);
  }

  #onBatchComplete(batch: Batch, cause: ClientError | null, offset: number, logAppendTimeMs: number): void {
    const error = cause !== null && batch.outcomeUnknown ? new UnknownOutcomeError(cause) : cause;
    for (let i = 0; i < batch.callbacks.length; i++) {
      const timestampMs = logAppendTimeMs >= 0 ? logAppendTimeMs : (batch.records[i]?.timestampMs ?? -1);
      batch.callbacks[i]?.(error, offset < 0 ? -1 : offset + i, timestampMs);
    }
  }

  #failAwaitingMetadata(topic: string, error: ClientError): void {
    const records = this.#awaitingMetadata.get(topic) ?? [];
    this.#awaitingMetadata.delete(topic);
    for (const { sizeBytes, done } of records) this.#onRecordComplete(sizeBytes, done, error);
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
    this.#expireAwaitingMetadata(nowMs);
    this.#refreshIfNeeded(nowMs);
    this.#sender.expire(this.#queues.values(), nowMs);
    this.#failUnsentIfTransactionFailed();
    if (this.#queues.size > 0) this.#maybeRequestProducerId(nowMs);
    if (this.#identity.usable) this.#sender.sendReadyBatches(this.#queues.values(), nowMs);
    if (this.#outstandingCount === 0) for (const done of this.#flushWaiters.splice(0)) done();
    this.#armTimer(nowMs);
  }

  /** Fails all records that are not in flight once the transaction can no longer be committed. */
  #failUnsentIfTransactionFailed(): void {
    const reason = this.#transactions?.dropReason ?? null;
    if (reason === null) return;
    for (const topic of this.#awaitingMetadata.keys()) this.#failAwaitingMetadata(topic, reason);
    for (const queue of this.#queues.values()) {
      for (const batch of queue.all()) {
        if (queue.isInFlight(batch)) continue;
        queue.drop(batch);
        this.#onBatchComplete(batch, reason, -1, -1);
      }
    }
  }

  #invalidateLeaders(): void {
    for (const { topic } of this.#queues.values()) this.#staleTopics.add(topic);
    this.#scheduleRun();
  }

  #expireAwaitingMetadata(nowMs: number): void {
    for (const [topic, records] of this.#awaitingMetadata) {
      while (
        records.length > 0 &&
        nowMs >= (records[0] as PendingRecord).createdMs + this.#deliveryTimeoutMs
      ) {
        const { sizeBytes, done } = records.shift() as PendingRecord;
        const message = `topic ${topic} could not be found within ${this.#deliveryTimeoutMs} ms`;
        this.#onRecordComplete(sizeBytes, done, new ClientError('DELIVERY_TIMEOUT', message));
      }
      if (records.length === 0) this.#awaitingMetadata.delete(topic);
    }
  }

  #refreshIfNeeded(nowMs: number): void {
    for (const topic of this.#awaitingMetadata.keys()) this.#staleTopics.add(topic);
    if (this.#staleTopics.size === 0 || this.#refreshing || nowMs < this.#nextRefreshMs) return;
    const topics = [...this.#staleTopics];
    this.#staleTopics.clear();
    this.#refreshing = true;
    this.#cluster.refresh(topics, this.#allowAutoCreateTopics, (error) => {
      this.#refreshing = false;
      if (this.#closed) return;
      this.#nextRefreshMs = this.#backoffEndMs();
      for (const topic of topics) {
        if (error === null) this.#onTopicMetadata(topic);
        else if (error.retriable) this.#staleTopics.add(topic);
        else this.#failAwaitingMetadata(topic, error);
      }
      this.#scheduleRun();
    });
  }

  #onTopicMetadata(name: string): void {
    const topic = this.#cluster.metadata.topic(name);
    if (topic === undefined || !this.#awaitingMetadata.has(name)) return;
    if (isUsable(topic)) {
      const records = this.#awaitingMetadata.get(name) ?? [];
      this.#awaitingMetadata.delete(name);
      for (const pending of records) this.#assignAndAppend(pending, topic);
    } else if (topic.errorCode !== ErrorCode.NONE && !isRetriable(topic.errorCode)) {
      this.#failAwaitingMetadata(name, responseError(`topic ${name}`, topic.errorCode));
    }
  }

  /**
   * Requests a producer ID if there is no usable one. Waits for the Produce requests in flight first, because
   * a new ID resets the sequence numbers.
   */
  #maybeRequestProducerId(nowMs: number): void {
    // A transactional producer gets its ID from the transaction manager.
    if (this.#transactions !== null) return;
    if (this.#identity.usable || this.#sender.inFlightRequestCount > 0 || nowMs < this.#nextIdRequestMs)
      return;
    const wasInvalidated = this.#identity.invalidated;
    this.#identity.acquire((error) => {
      if (this.#closed) return;
      if (error !== null) this.#nextIdRequestMs = this.#backoffEndMs();
      if (error !== null && !error.retriable) this.#failAllBatches(error);
      if (error === null && wasInvalidated) this.#onProducerIdReset();
      this.#scheduleRun();
    });
  }

  /**
   * Switches to a new producer ID. Batches that may have been appended under the old ID fail, because
   * resending them could create duplicates.
   */
  #onProducerIdReset(): void {
    for (const queue of this.#queues.values()) {
      for (const batch of queue.batchesWithUnknownOutcome()) {
        queue.drop(batch);
        const message = `records for ${queue.topic}-${queue.partition} may or may not have been written`;
        this.#onBatchComplete(batch, new ClientError('DELIVERY_TIMEOUT', message), -1, -1);
      }
      queue.resetSequences();
    }
  }

  #failAllBatches(error: ClientError): void {
    for (const queue of this.#queues.values()) {
      for (const batch of queue.all()) {
        batch.outcomeUnknown ||= queue.isInFlight(batch);
        queue.drop(batch);
        this.#onBatchComplete(batch, error, -1, -1);
      }
    }
  }

  #backoffEndMs(): number {
    return this.#cluster.ports.clock.monotonicMs() + this.#cluster.retryBackoffMs;
  }

  /** Schedules `#run` for the earliest deadline. */
  #armTimer(nowMs: number): void {
    let nextMs = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues.values()) {
      const head = queue.head;
      if (head === undefined) continue;
      const readyMs = queue.readyAtMs(head, this.#flushWaiters.length > 0);
      // A batch that is already ready needs no timer: a Produce or Metadata response triggers the next run.
      if (readyMs > nowMs) nextMs = Math.min(nextMs, readyMs);
      nextMs = Math.min(nextMs, head.createdMs + this.#deliveryTimeoutMs);
    }
    for (const records of this.#awaitingMetadata.values()) {
      nextMs = Math.min(nextMs, (records[0]?.createdMs ?? nowMs) + this.#deliveryTimeoutMs);
    }
    // Topics that were marked stale during this run are refreshed in a run after the backoff.
    if (this.#staleTopics.size > 0 && !this.#refreshing) nextMs = Math.min(nextMs, this.#nextRefreshMs);
    if (!this.#identity.usable && this.#nextIdRequestMs > nowMs)
      nextMs = Math.min(nextMs, this.#nextIdRequestMs);
    if (nextMs === this.#timerDeadlineMs && this.#timer !== null) return;
    if (this.#timer !== null) this.#cluster.ports.clock.cancel(this.#timer);
    this.#timer = null;
    this.#timerDeadlineMs = nextMs;
    if (nextMs === Number.POSITIVE_INFINITY) return;
    this.#timer = this.#cluster.ports.clock.schedule(nextMs, () => {
      this.#timer = null;
      this.#scheduleRun();
    });
  }
}

function isUsable(topic: TopicInfo): boolean {
  return topic.errorCode === ErrorCode.NONE && topic.partitions.length > 0;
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

function maxEncodedSizeOf(input: RecordInput): number {
  let size = MAX_RECORD_OVERHEAD_BYTES + (input.key?.length ?? 0) + (input.value?.length ?? 0);
  for (const { key, value } of input.headers ?? []) {
    size += MAX_HEADER_OVERHEAD_BYTES + Buffer.byteLength(key) + (value?.length ?? 0);
  }
  return size;
}
