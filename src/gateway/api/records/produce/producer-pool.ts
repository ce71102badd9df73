/**
 * A caller's idempotent producers. They are reused, because every producer ID leaves state on the brokers. A
 * request has its producer to itself, because the broker rejects entire batches: an invalid record must not
 * fail the records of another request.
 */
import type { TopicInfo } from '../../../../client/metadata-cache.ts';
import { Producer } from '../../../../client/producer/producer.ts';
import type { CompressionCodec } from '../../../../io/compute.ts';
import { type Caller, CLUSTER_TIMEOUT_MS } from '../../../auth/caller.ts';
import { ApiError } from '../../../http/api-error.ts';

export const MAX_PRODUCERS = 8;
/** Limits on the requests that are waiting for a producer or using one. */
export const MAX_PENDING_REQUESTS = 256;
export const MAX_PENDING_BYTES = 128 * 1024 * 1024;
export const DELIVERY_TIMEOUT_MS = 15_000;
/** The Java client's default `batch.size`. */
export const BATCH_BYTES = 16 * 1024;
/** A producer keeps state for every topic that it has written to. */
const MAX_TOPICS_PER_PRODUCER = 100;

export interface ProducerNeeds {
  readonly topic: TopicInfo;
  readonly compression: CompressionCodec;
  readonly sizeBytes: number;
  /** Once it is aborted, no further record of the request is sent. */
  readonly signal: AbortSignal;
}

interface PooledProducer {
  readonly producer: Producer;
  readonly compression: CompressionCodec;
  /** The ID and partition count of each topic when it was first used. The producer caches both. */
  readonly topics: Map<string, string>;
}

export function createProducerPool(caller: Caller): ProducerPool {
  return new ProducerPool(caller);
}

export class ProducerPool {
  readonly #caller: Caller;
  /** The most recently used is last. */
  readonly #idle: PooledProducer[] = [];
  readonly #leased = new Set<PooledProducer>();
  readonly #waiters: (() => void)[] = [];
  #pendingRequests = 0;
  #pendingBytes = 0;

  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** @param use resolves to whether every record was acknowledged. If not, the producer is discarded. */
  async withProducer(needs: ProducerNeeds, use: (producer: Producer) => Promise<boolean>): Promise<void> {
    if (
      this.#pendingRequests >= MAX_PENDING_REQUESTS ||
      this.#pendingBytes + needs.sizeBytes > MAX_PENDING_BYTES
    )
      throw new ApiError(429, 'TOO_MANY_REQUESTS', 'Too many produce requests are awaiting acknowledgment');
    this.#pendingBytes += needs.sizeBytes;
    if (++this.#pendingRequests > MAX_PRODUCERS) {
      await new Promise<void>((resolve) => {
        this.#waiters.push(resolve);
      });
    }
    const pooled = this.#take(needs);
    this.#leased.add(pooled);
    let isReusable = false;
    // A closed producer drops its queued batches and rejects every record.
    const cancel = (): void => pooled.producer.close();
    needs.signal.addEventListener('abort', cancel);
    try {
      if (needs.signal.aborted || this.#caller.signal.aborted) cancel();
      isReusable = (await use(pooled.producer)) && pooled.topics.size < MAX_TOPICS_PER_PRODUCER;
    } finally {
      needs.signal.removeEventListener('abort', cancel);
      this.#leased.delete(pooled);
      if (isReusable && !needs.signal.aborted) this.#idle.push(pooled);
      else pooled.producer.close();
      this.#pendingRequests--;
      this.#pendingBytes -= needs.sizeBytes;
      this.#waiters.shift()?.();
    }
  }

  close(): void {
    for (const { producer } of [...this.#idle.splice(0), ...this.#leased]) producer.close();
  }

  #take({ topic, compression }: ProducerNeeds): PooledProducer {
    const shape = `${topic.topicId}/${topic.partitions.length}`;
    const index = this.#idle.findLastIndex(
      (idle) => idle.compression === compression && (idle.topics.get(topic.name) ?? shape) === shape,
    );
    const pooled = index < 0 ? this.#create(compression) : (this.#idle.splice(index, 1)[0] as PooledProducer);
    pooled.topics.set(topic.name, shape);
    return pooled;
  }

  #create(compression: CompressionCodec): PooledProducer {
    if (this.#idle.length + this.#leased.size >= MAX_PRODUCERS) this.#idle.shift()?.producer.close();
    const producer = new Producer(this.#caller.ports, {
      ...this.#caller.clientOptions,
      acks: -1,
      idempotent: true,
      compression,
      batchBytes: BATCH_BYTES,
      lingerMs: 0,
      maxBufferedBytes: MAX_PENDING_BYTES,
      requestTimeoutMs: CLUSTER_TIMEOUT_MS,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      allowAutoCreateTopics: false,
    });
    return { producer, compression, topics: new Map() };
  }
}
