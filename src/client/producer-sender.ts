/**
 * Sends the producer's batches to the partition leaders. It builds the batches, groups them into Produce
 * requests with one batch per partition, limits the requests in flight, and completes, retries or fails each
 * batch based on the response.
 */
import { assert } from '../base/assert.ts';
import { ErrorCode, errorName, invalidatesMetadata, isRetriable } from '../base/errors.ts';
import type { CompressionCodec } from '../io/compute.ts';
import type { ProduceResponse } from '../protocol/messages/produce.ts';
import { buildCompressedBatch } from '../records/builder.ts';
import { PRODUCE } from './apis.ts';
import { brokerAnswer, ClientError } from './client-error.ts';
import type { Cluster } from './cluster.ts';
import type { NOT_ANSWERED } from './connection.ts';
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
  /** A record fails if it is not acknowledged within this time after `produce`. */
  readonly deliveryTimeoutMs: number;
}

/** The sender's callbacks into the producer. */
export interface SenderOwner {
  /** Whether open batches should be sent without lingering. */
  isFlushing(): boolean;
  /** Schedules another send pass. */
  wake(): void;
  /** Called when a leader of the topic is unknown or has changed. */
  metadataNeeded(topic: string): void;
  /**
   * Called when a batch is acknowledged or fails. `offset` is its base offset, or -1 if unknown.
   * `logAppendTimeMs` is -1 unless the topic uses LogAppendTime.
   */
  finished(batch: Batch, error: ClientError | null, offset: number, logAppendTimeMs: number): void;
}

export type Batch = ProducerBatch<ClientError>;
export type Queue = PartitionQueue<ClientError>;

interface Sent {
  readonly queue: Queue;
  readonly batch: Batch;
}

/**
 * These errors guarantee that the batch was not appended. Others do not: a leader that is deposed while
 * waiting for replication returns NOT_LEADER_OR_FOLLOWER, and the new leader may or may not have the batch.
 */
const REFUSED_BEFORE_APPEND: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
]);

type Answer = ProduceResponse['responses'][number]['partitionResponses'][number];

export class ProducerSender {
  /** Null unless the producer is transactional. */
  transactions: TransactionManager | null = null;
  readonly #cluster: Cluster;
  readonly #identity: ProducerIdentity;
  readonly #settings: SenderSettings;
  readonly #owner: SenderOwner;
  /** Queues whose head batch is being compressed. */
  readonly #building = new Set<Queue>();
  /** The number of requests in flight, by broker ID. */
  readonly #requests = new Map<number, number>();

  constructor(cluster: Cluster, identity: ProducerIdentity, settings: SenderSettings, owner: SenderOwner) {
    this.#cluster = cluster;
    this.#identity = identity;
    this.#settings = settings;
    this.#owner = owner;
  }

  /** The total number of Produce requests in flight. */
  get requestCount(): number {
    let count = 0;
    for (const requests of this.#requests.values()) count += requests;
    return count;
  }

  /** Fails the queued batches whose delivery timeout has elapsed. */
  expire(queues: Iterable<Queue>, nowMs: number): void {
    for (const queue of queues) this.#expire(queue, nowMs);
  }

  /** Sends every batch that is ready. The producer identity must be usable. */
  pump(queues: Iterable<Queue>, nowMs: number): void {
    const byLeader = new Map<number, Sent[]>();
    for (const queue of queues) {
      const batch = queue.sendable(nowMs, this.#owner.isFlushing());
      if (batch === null || this.#building.has(queue)) continue;
      if (batch.bytes === null) this.#build(queue, batch);
      if (batch.bytes === null) continue;
      const leader = this.#cluster.metadata.leader(queue.topic, queue.partition);
      if (leader < 0) {
        this.#owner.metadataNeeded(queue.topic);
        continue;
      }
      if (this.transactions?.admits(queue.topic, queue.partition) === false) continue;
      const sent = byLeader.get(leader);
      if (sent === undefined) byLeader.set(leader, [{ queue, batch }]);
      else sent.push({ queue, batch });
    }
    for (const [leader, ready] of byLeader) this.#sendTo(leader, ready);
  }

  #expire(queue: Queue, nowMs: number): void {
    for (;;) {
      const batch = queue.head;
      if (batch === undefined || nowMs < batch.createdMs + this.#settings.deliveryTimeoutMs) return;
      const { topic, partition } = queue;
      const text = `records for ${topic}-${partition} were not acknowledged within ${this.#settings.deliveryTimeoutMs} ms`;
      this.#giveUp({ queue, batch }, new ClientError('DELIVERY_TIMEOUT', text));
    }
  }

  #build(queue: Queue, batch: Batch): void {
    queue.prepareHead(batch, this.#identity.idempotent);
    const { producerId, producerEpoch } = this.#identity;
    const { baseSequence } = batch;
    const transactional = this.transactions !== null;
    const compression = { codec: this.#settings.compression, level: null };
    const input = { records: batch.records, producerId, producerEpoch, baseSequence, transactional };
    let inline = true;
    this.#building.add(queue);
    buildCompressedBatch(input, compression, this.#cluster.ports.compute, (error, bytes) => {
      this.#building.delete(queue);
      if (error !== null) {
        const text = `a batch for ${queue.topic}-${queue.partition} could not be compressed: ${error.message}`;
        this.#giveUp({ queue, batch }, new ClientError('COMPRESSION_FAILED', text, { cause: error }));
        return;
      }
      // The batch may have been renumbered or dropped during compression.
      if (batch.baseSequence === baseSequence && this.#identity.producerId === producerId)
        batch.bytes = bytes;
      if (!inline) this.#owner.wake();
    });
    inline = false;
  }

  #sendTo(leader: number, ready: Sent[]): void {
    let next = 0;
    while (next < ready.length && (this.#requests.get(leader) ?? 0) < this.#settings.maxInFlight) {
      const group: Sent[] = [];
      let sizeBytes = 0;
      while (next < ready.length) {
        const sent = ready[next] as Sent;
        // A synchronous error callback may have closed the producer.
        if (sent.queue.head !== sent.batch) {
          next++;
          continue;
        }
        const batchBytes = sent.batch.bytes?.length ?? 0;
        if (group.length > 0 && sizeBytes + batchBytes > this.#settings.maxRequestBytes) break;
        sizeBytes += batchBytes;
        group.push(sent);
        next++;
      }
      if (group.length > 0) this.#request(leader, group);
      // The partition's next batch may already be sendable.
      this.#owner.wake();
    }
  }

  #request(leader: number, group: readonly Sent[]): void {
    for (const { queue } of group) queue.takeHead();
    this.#requests.set(leader, (this.#requests.get(leader) ?? 0) + 1);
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
      { answered: acks !== 0, maxVersion: this.#highestVersion(group) },
      (answer) => {
        this.#requests.set(leader, (this.#requests.get(leader) ?? 1) - 1);
        this.#onAnswer(group, answer);
        this.#owner.wake();
      },
    );
  }

  /** Produce v13 and later identify topics by ID, so a topic without a known ID needs an older version. */
  #highestVersion(group: readonly Sent[]): number {
    const known = group.every(({ queue }) => this.#cluster.metadata.hasTopicId(queue.topic));
    return Math.min(
      known ? Number.POSITIVE_INFINITY : 12,
      this.transactions?.maxProduceVersion ?? Number.POSITIVE_INFINITY,
    );
  }

  #topicData(group: readonly Sent[]) {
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

  #onAnswer(group: readonly Sent[], answer: ProduceResponse | ClientError | typeof NOT_ANSWERED): void {
    const answers = answer === undefined || answer instanceof ClientError ? null : this.#byPartition(answer);
    for (const sent of group) {
      const { topic, partition } = sent.queue;
      // The callback of an earlier batch may have closed the producer.
      if (!sent.queue.isInFlight(sent.batch)) continue;
      if (answers === null) {
        if (answer instanceof ClientError) this.#onFailedRequest(sent, answer);
        else this.#succeed(sent, -1, -1);
        continue;
      }
      const partitionAnswer = answers.get(`${topic}-${partition}`);
      if (partitionAnswer !== undefined) this.#onPartitionAnswer(sent, partitionAnswer);
      else
        this.#giveUp(
          sent,
          new ClientError('MALFORMED_RESPONSE', `${topic}-${partition} is missing from the Produce response`),
        );
    }
  }

  #byPartition(answer: ProduceResponse): Map<string, Answer> {
    const answers = new Map<string, Answer>();
    for (const topic of answer.responses) {
      const name = topic.name === '' ? this.#cluster.metadata.nameOf(topic.topicId) : topic.name;
      for (const partition of topic.partitionResponses) answers.set(`${name}-${partition.index}`, partition);
    }
    return answers;
  }

  #onFailedRequest(sent: Sent, error: ClientError): void {
    this.#owner.metadataNeeded(sent.queue.topic);
    if (error.retriable) this.#tryAgain(sent, error.reason !== 'CONNECT_FAILED');
    else this.#giveUp(sent, error);
  }

  #onPartitionAnswer(sent: Sent, answer: Answer): void {
    const { queue, batch } = sent;
    const { errorCode } = answer;
    if (errorCode === ErrorCode.NONE) {
      this.#succeed(sent, answer.baseOffset, answer.logAppendTimeMs);
      return;
    }
    if (errorCode === ErrorCode.DUPLICATE_SEQUENCE_NUMBER) {
      this.#succeed(sent, -1, -1);
      return;
    }
    if (invalidatesMetadata(errorCode)) this.#owner.metadataNeeded(queue.topic);
    // A sequence error caused by a known gap is retriable, because the batch will fit once the gap is closed.
    const knowsGap = queue.hasGapBefore(batch) || this.#identity.lost;
    if ((errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && knowsGap) || isRetriable(errorCode)) {
      this.#tryAgain(sent, !REFUSED_BEFORE_APPEND.has(errorCode));
      return;
    }
    if (losesIdentity(errorCode) && this.#identity.idempotent) {
      batch.outcomeUnknown = true;
      this.#identity.lose(errorName(errorCode));
    }
    const words = [answer.errorMessage, ...answer.recordErrors.map(textOf)].filter(Boolean).join('; ');
    this.#giveUp(sent, brokerAnswer(`produce to ${queue.topic}-${queue.partition}`, errorCode, words));
  }

  #tryAgain({ queue, batch }: Sent, outcomeUnknown: boolean): void {
    const nowMs = this.#cluster.ports.clock.monotonicMs();
    queue.giveBack(batch, nowMs + this.#cluster.retryBackoffMs, outcomeUnknown);
  }

  #succeed({ queue, batch }: Sent, offset: number, logAppendTimeMs: number): void {
    queue.complete(batch);
    this.#owner.finished(batch, null, offset, logAppendTimeMs);
  }

  /**
   * Fails a batch. If the broker may have appended it, the next sequence is unknown and a new producer ID is
   * needed.
   */
  #giveUp({ queue, batch }: Sent, error: ClientError): void {
    queue.drop(batch);
    if (batch.outcomeUnknown && this.#identity.idempotent) this.#identity.lose(error.message);
    this.#owner.finished(batch, error, -1, -1);
  }
}

function losesIdentity(errorCode: ErrorCode): boolean {
  return (
    errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ||
    errorCode === ErrorCode.UNKNOWN_PRODUCER_ID ||
    errorCode === ErrorCode.INVALID_PRODUCER_EPOCH ||
    errorCode === ErrorCode.PRODUCER_FENCED
  );
}

function textOf(error: {
  readonly batchIndex: number;
  readonly batchIndexErrorMessage: string | null;
}): string {
  return `record ${error.batchIndex}: ${error.batchIndexErrorMessage ?? 'rejected'}`;
}
