/**
 * Sends the producer's batches to the partition leaders. It builds the batches, groups them into Produce
 * requests with one batch per partition, limits the requests in flight, and completes, retries or fails each
 * batch based on the response.
 */
import { assert } from '../../base/assert.ts';
import { ErrorCode, errorName, invalidatesMetadata, isRetriable } from '../../base/errors.ts';
import { partitionKey } from '../../base/partition-key.ts';
import type { CompressionCodec } from '../../io/compute.ts';
import type { ProduceResponse } from '../../protocol/messages/produce.ts';
import { buildCompressedBatch } from '../../records/builder.ts';
import { PRODUCE } from '../apis.ts';
import { responseError, ClientError } from '../client-error.ts';
import type { Cluster } from '../cluster.ts';
import type { NO_RESPONSE } from '../connection/connection.ts';
import type { PartitionQueue, ProducerBatch } from './partition-queue.ts';
import type { ProducerIdentity } from './producer-identity.ts';
import type { TransactionManager } from './transaction-manager.ts';

export interface SenderSettings {
  /** 0 for no response, 1 to wait for the leader, -1 to wait for all in-sync replicas. */
  readonly acks: -1 | 0 | 1;
  readonly compression: CompressionCodec;
  /** Maximum Produce requests in flight per broker. */
  readonly maxInFlight: number;
  /** Limit on the batch bytes in one request. A single batch may exceed it. */
  readonly maxRequestBytes: number;
  /**
   * A queued batch fails once this time has passed since its first record was produced. A batch in flight is
   * not interrupted.
   */
  readonly deliveryTimeoutMs: number;
}

/** The sender's callbacks into the producer. */
export interface SenderCallbacks {
  /** Whether open batches should be sent without lingering. */
  isFlushing(): boolean;
  /** Schedules another send pass. */
  scheduleRun(): void;
  /** Called when a leader of the topic is unknown or may have changed. */
  requestMetadataRefresh(topic: string): void;
  /**
   * Called when a batch is acknowledged or fails. `offset` is its base offset, or -1 if unknown.
   * `logAppendTimeMs` is -1 unless the topic uses LogAppendTime.
   */
  onBatchComplete(batch: Batch, error: ClientError | null, offset: number, logAppendTimeMs: number): void;
}

export type Batch = ProducerBatch<ClientError>;
export type Queue = PartitionQueue<ClientError>;

interface QueuedBatch {
  readonly queue: Queue;
  readonly batch: Batch;
}

/**
 * Among the errors that are retried, these guarantee that the batch was not appended. Others do not: a leader
 * that is deposed while waiting for replication returns NOT_LEADER_OR_FOLLOWER, and the new leader may or may
 * not have the batch.
 */
const REJECTED_BEFORE_APPEND: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.CONCURRENT_TRANSACTIONS,
]);

const LAST_VERSION_WITH_TOPIC_NAMES = 12;

type PartitionResponse = ProduceResponse['responses'][number]['partitionResponses'][number];

export class ProducerSender {
  /** Null unless the producer is transactional. */
  transactions: TransactionManager | null = null;
  readonly #cluster: Cluster;
  readonly #identity: ProducerIdentity;
  readonly #settings: SenderSettings;
  readonly #callbacks: SenderCallbacks;
  /** Queues whose head batch is being compressed. */
  readonly #building = new Set<Queue>();
  /** The number of requests in flight, by broker ID. */
  readonly #inFlightByBroker = new Map<number, number>();

  constructor(
    cluster: Cluster,
    identity: ProducerIdentity,
    settings: SenderSettings,
    callbacks: SenderCallbacks,
  ) {
    this.#cluster = cluster;
    this.#identity = identity;
    this.#settings = settings;
    this.#callbacks = callbacks;
  }

  /** The total number of Produce requests in flight. */
  get inFlightRequestCount(): number {
    let count = 0;
    for (const requests of this.#inFlightByBroker.values()) count += requests;
    return count;
  }

  /** Fails the queued batches whose delivery timeout has elapsed. */
  expire(queues: Iterable<Queue>, nowMs: number): void {
    for (const queue of queues) this.#expire(queue, nowMs);
  }

  /** Sends every batch that is ready. The producer identity must be usable. */
  sendReadyBatches(queues: Iterable<Queue>, nowMs: number): void {
    const byLeader = new Map<number, QueuedBatch[]>();
    for (const queue of queues) {
      const batch = queue.peekSendable(nowMs, this.#callbacks.isFlushing());
      if (batch === null || this.#building.has(queue)) continue;
      if (batch.bytes === null) this.#build(queue, batch);
      // Compression is still running or has failed.
      if (batch.bytes === null) continue;
      const leader = this.#cluster.metadata.leader(queue.topic, queue.partition);
      if (leader < 0) {
        this.#callbacks.requestMetadataRefresh(queue.topic);
        continue;
      }
      if (this.transactions?.ensurePartitionAdded(queue.topic, queue.partition) === false) continue;
      const leaderBatches = byLeader.get(leader);
      if (leaderBatches === undefined) byLeader.set(leader, [{ queue, batch }]);
      else leaderBatches.push({ queue, batch });
    }
    for (const [leader, ready] of byLeader) this.#sendTo(leader, ready);
  }

  #expire(queue: Queue, nowMs: number): void {
    for (;;) {
      const batch = queue.head;
      if (batch === undefined || nowMs < batch.createdMs + this.#settings.deliveryTimeoutMs) return;
      const { topic, partition } = queue;
      const message = `records for ${topic}-${partition} were not acknowledged within ${this.#settings.deliveryTimeoutMs} ms`;
      const cause =
        this.#cluster.metadata.leader(topic, partition) < 0
          ? 'the partition has no leader'
          : queue.lastFailure;
      const error = new ClientError('DELIVERY_TIMEOUT', cause === null ? message : `${message}: ${cause}`);
      this.#fail({ queue, batch }, error);
    }
  }

  #build(queue: Queue, batch: Batch): void {
    queue.prepareHead(batch, this.#identity.idempotent);
    const { producerId, producerEpoch } = this.#identity;
    const { baseSequence } = batch;
    const transactional = this.transactions !== null;
    const compression = { codec: this.#settings.compression, level: null };
    const input = { records: batch.records, producerId, producerEpoch, baseSequence, transactional };
    let isSynchronous = true;
    this.#building.add(queue);
    buildCompressedBatch(input, compression, this.#cluster.ports.compute, (error, bytes) => {
      this.#building.delete(queue);
      if (error !== null) {
        const message = `a batch for ${queue.topic}-${queue.partition} could not be compressed: ${error.message}`;
        this.#fail({ queue, batch }, new ClientError('COMPRESSION_FAILED', message, { cause: error }));
        return;
      }
      // Discard the result if the batch was renumbered or the producer ID changed during compression.
      if (batch.baseSequence === baseSequence && this.#identity.producerId === producerId)
        batch.bytes = bytes;
      if (!isSynchronous) this.#callbacks.scheduleRun();
    });
    isSynchronous = false;
  }

  #sendTo(leader: number, ready: QueuedBatch[]): void {
    let nextIndex = 0;
    while (
      nextIndex < ready.length &&
      (this.#inFlightByBroker.get(leader) ?? 0) < this.#settings.maxInFlight
    ) {
      const group: QueuedBatch[] = [];
      let sizeBytes = 0;
      while (nextIndex < ready.length) {
        const entry = ready[nextIndex] as QueuedBatch;
        // A synchronous error callback may have closed the producer.
        if (entry.queue.head !== entry.batch) {
          nextIndex++;
          continue;
        }
        const batchBytes = entry.batch.bytes?.length ?? 0;
        if (group.length > 0 && sizeBytes + batchBytes > this.#settings.maxRequestBytes) break;
        sizeBytes += batchBytes;
        group.push(entry);
        nextIndex++;
      }
      if (group.length > 0) this.#sendProduceRequest(leader, group);
      // The partition's next batch may already be sendable.
      this.#callbacks.scheduleRun();
    }
  }

  #sendProduceRequest(leader: number, group: readonly QueuedBatch[]): void {
    for (const { queue } of group) queue.takeHead();
    this.#inFlightByBroker.set(leader, (this.#inFlightByBroker.get(leader) ?? 0) + 1);
    const { acks } = this.#settings;
    this.#cluster.send(
      leader,
      PRODUCE,
      () => ({
        transactionalId: this.transactions?.transactionalId ?? null,
        acks,
        timeoutMs: this.#cluster.requestTimeoutMs,
        topicData: this.#topicData(group),
      }),
      { expectsResponse: acks !== 0, maxVersion: this.#maxProduceVersion(group) },
      (response) => {
        this.#inFlightByBroker.set(leader, (this.#inFlightByBroker.get(leader) ?? 1) - 1);
        this.#onResponse(group, response);
        this.#callbacks.scheduleRun();
      },
    );
  }

  /** Produce v13 and later identify topics by ID, so a topic without a known ID needs an older version. */
  #maxProduceVersion(group: readonly QueuedBatch[]): number {
    const hasTopicIds = group.every(({ queue }) => this.#cluster.metadata.hasTopicId(queue.topic));
    return Math.min(
      hasTopicIds ? Number.POSITIVE_INFINITY : LAST_VERSION_WITH_TOPIC_NAMES,
      this.transactions?.maxProduceVersion ?? Number.POSITIVE_INFINITY,
    );
  }

  #topicData(group: readonly QueuedBatch[]) {
    const topics = new Map<string, { index: number; records: Buffer }[]>();
    for (const { queue, batch } of group) {
      assert(batch.bytes !== null, 'an in-flight batch must be built');
      const data = { index: queue.partition, records: batch.bytes };
      const partitions = topics.get(queue.topic);
      if (partitions === undefined) topics.set(queue.topic, [data]);
      else partitions.push(data);
    }
    return [...topics].map(([name, partitionData]) => ({
      name,
      topicId: this.#cluster.metadata.topicId(name),
      partitionData,
    }));
  }

  #onResponse(
    group: readonly QueuedBatch[],
    response: ProduceResponse | ClientError | typeof NO_RESPONSE,
  ): void {
    const partitionResponses =
      response === undefined || response instanceof ClientError ? null : this.#indexByPartition(response);
    for (const entry of group) {
      const { topic, partition } = entry.queue;
      // The callback of an earlier batch may have closed the producer.
      if (!entry.queue.isInFlight(entry.batch)) continue;
      if (partitionResponses === null) {
        if (response instanceof ClientError) this.#onFailedRequest(entry, response);
        // With acks=0 there is no response, and therefore no offset.
        else this.#complete(entry, -1, -1);
        continue;
      }
      const partitionResponse = partitionResponses.get(partitionKey(topic, partition));
      if (partitionResponse !== undefined) this.#onPartitionResponse(entry, partitionResponse);
      else
        this.#fail(
          entry,
          new ClientError('MALFORMED_RESPONSE', `${topic}-${partition} is missing from the Produce response`),
        );
    }
  }

  #indexByPartition(response: ProduceResponse): Map<string, PartitionResponse> {
    const partitionResponses = new Map<string, PartitionResponse>();
    for (const topic of response.responses) {
      const name = topic.name === '' ? this.#cluster.metadata.topicName(topic.topicId) : topic.name;
      for (const partition of topic.partitionResponses)
        partitionResponses.set(partitionKey(name ?? '', partition.index), partition);
    }
    return partitionResponses;
  }

  #onFailedRequest(entry: QueuedBatch, error: ClientError): void {
    this.#callbacks.requestMetadataRefresh(entry.queue.topic);
    entry.queue.lastFailure =
      error.reason === 'CONNECT_FAILED'
        ? `${error.message} (the leader is down, or its advertised.listeners is not reachable from here)`
        : error.message;
    // Unless the connection was never established, the broker may have appended the batch.
    if (error.retriable) this.#retry(entry, error.reason !== 'CONNECT_FAILED');
    else this.#fail(entry, error);
  }

  #onPartitionResponse(entry: QueuedBatch, response: PartitionResponse): void {
    const { queue, batch } = entry;
    const { errorCode } = response;
    if (errorCode === ErrorCode.NONE) {
      this.#complete(entry, response.baseOffset, response.logAppendTimeMs);
      return;
    }
    // An earlier attempt was appended, but the broker no longer knows at which offset.
    if (errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#complete(entry, -1, -1);
      return;
    }
    if (errorCode === ErrorCode.MESSAGE_TOO_LARGE && batch.records.length > 1) {
      queue.split(batch);
      return;
    }
    if (invalidatesMetadata(errorCode)) this.#callbacks.requestMetadataRefresh(queue.topic);
    // A sequence error is retried if its cause is known: an earlier batch is missing, or the producer ID is
    // about to be replaced. In both cases a later attempt will have the expected sequence.
    const isKnownGap = queue.hasGapBefore(batch) || this.#identity.invalidated;
    if (errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && isKnownGap) {
      queue.lastFailure ??= errorName(errorCode);
      // The batch already waits for the gap to close. A backoff of its own would delay every split.
      queue.requeue(batch, 0, false);
      return;
    }
    if (isRetriable(errorCode)) {
      queue.lastFailure =
        errorCode === ErrorCode.NOT_ENOUGH_REPLICAS ||
        errorCode === ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
          ? `${errorName(errorCode)} (fewer replicas are in sync than min.insync.replicas requires)`
          : errorName(errorCode);
      this.#retry(entry, !REJECTED_BEFORE_APPEND.has(errorCode));
      return;
    }
    if (invalidatesProducerId(errorCode) && this.#identity.idempotent) {
      // The broker's producer state no longer matches ours, so the batch's sequence must not be reused.
      batch.outcomeUnknown = true;
      this.#identity.invalidate(errorName(errorCode));
    }
    const detail = [response.errorMessage, ...response.recordErrors.map(formatRecordError)]
      .filter(Boolean)
      .join('; ');
    this.#fail(entry, responseError(`produce to ${queue.topic}-${queue.partition}`, errorCode, detail));
  }

  #retry({ queue, batch }: QueuedBatch, outcomeUnknown: boolean): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    queue.requeue(batch, nowMs + this.#cluster.retryBackoffMs, outcomeUnknown);
  }

  #complete({ queue, batch }: QueuedBatch, offset: number, logAppendTimeMs: number): void {
    queue.complete(batch);
    queue.lastFailure = null;
    this.#callbacks.onBatchComplete(batch, null, offset, logAppendTimeMs);
  }

  /**
   * Fails a batch. If the broker may have appended it, the next sequence is unknown and a new producer ID is
   * needed.
   */
  #fail({ queue, batch }: QueuedBatch, error: ClientError): void {
    if (queue.isInFlight(batch) && leavesOutcomeUnknown(error)) batch.outcomeUnknown = true;
    queue.drop(batch);
    if (batch.outcomeUnknown && this.#identity.idempotent) this.#identity.invalidate(error.message);
    this.#callbacks.onBatchComplete(batch, error, -1, -1);
  }
}

/** Whether an error that is not retried can occur after the batch was appended. */
function leavesOutcomeUnknown({ reason, errorCode }: ClientError): boolean {
  return (
    reason === 'CLOSED' || reason === 'MALFORMED_RESPONSE' || errorCode === ErrorCode.UNKNOWN_SERVER_ERROR
  );
}

function invalidatesProducerId(errorCode: ErrorCode): boolean {
  return (
    errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ||
    errorCode === ErrorCode.UNKNOWN_PRODUCER_ID ||
    errorCode === ErrorCode.INVALID_PRODUCER_EPOCH ||
    errorCode === ErrorCode.PRODUCER_FENCED
  );
}

function formatRecordError(error: {
  readonly batchIndex: number;
  readonly batchIndexErrorMessage: string | null;
}): string {
  return `record ${error.batchIndex}: ${error.batchIndexErrorMessage ?? 'rejected'}`;
}
