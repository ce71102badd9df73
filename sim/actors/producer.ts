import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { INIT_PRODUCER_ID, PRODUCE } from '../../src/client/apis.ts';
import { buildBatch, buildCompressedBatch, type RecordInput } from '../../src/records/builder.ts';
import { drawLargeValueBytes, largeValue } from '../core/batch-sizes.ts';
import { recordKey } from '../core/events.ts';
import type { ProducerPlan } from '../broker/scenario.ts';
import type { World } from '../core/world.ts';
import { ActorClient, type ActorPorts } from './actor-client.ts';
import type { TopicInfo } from './topic-info.ts';

interface Batch {
  readonly firstNumber: number;
  readonly count: number;
  readonly records: readonly RecordInput[];
  baseSequence: number;
  /** A batch is `failed` after an error response or a disconnect, until it is retried or abandoned. */
  state: 'waiting' | 'sent' | 'failed';
}

const NO_PRODUCER = { id: -1, epoch: -1 };
const RETRY_MS = 15;

/**
 * Produces numbered records to one partition. An idempotent producer retries a batch, in order and with the
 * same sequence, until it is acknowledged or the broker turns out to have lost the producer's state. A
 * non-idempotent producer abandons a failed batch, like a producer with retries disabled.
 */
export class ProducerActor {
  readonly plan: ProducerPlan;
  readonly #world: World;
  readonly #client: ActorClient;
  readonly #topic: TopicInfo;
  #identity = NO_PRODUCER;
  #nextNumber = 0;
  #nextSequence = 0;
  /** Batches not yet acknowledged or abandoned, oldest first. */
  #batches: Batch[] = [];
  #isInitInFlight = false;
  #isDraining = false;
  #isTickScheduled = false;

  constructor(plan: ProducerPlan, world: World, ports: ActorPorts, topic: TopicInfo) {
    this.plan = plan;
    this.#world = world;
    this.#topic = topic;
    this.#client = new ActorClient(`producer-${plan.id}`, ports, () => this.#tick());
  }

  start(): void {
    this.#client.start();
    this.#tick();
  }

  /** Stops creating batches. Pending batches are still completed. */
  drain(): void {
    this.#isDraining = true;
  }

  /** Whether `drain` was called and no batches are pending. */
  get drained(): boolean {
    return this.#isDraining && this.#batches.length === 0;
  }

  stop(): void {
    this.#client.stop();
  }

  get host(): string {
    return this.#client.ports.host;
  }

  dropConnection(): void {
    this.#client.drop();
  }

  #scheduleTick(meanDelayMs: number): void {
    if (this.#isTickScheduled) return;
    this.#isTickScheduled = true;
    this.#client.schedule(meanDelayMs, () => {
      this.#isTickScheduled = false;
      this.#tick();
    });
  }

  #tick(): void {
    this.#scheduleTick(this.plan.pauseMs);
    if (this.plan.idempotent && this.#identity.id < 0) return this.#initProducerId();
    // Wait for all in-flight batches to complete before retrying, so that retries are sent in order.
    if (this.#batches.some((batch) => batch.state === 'failed')) {
      if (this.#batches.some((batch) => batch.state === 'sent')) return;
      this.#handleFailedBatches();
    }
    const inFlight = this.#batches.filter((batch) => batch.state === 'sent').length;
    for (const batch of this.#batches
      .filter(({ state }) => state === 'waiting')
      .slice(0, this.plan.maxInFlight - inFlight)) {
      if (!this.#send(batch)) return;
    }
    if (!this.#isDraining && this.#batches.length < this.plan.maxInFlight) this.#send(this.#createBatch());
  }

  #handleFailedBatches(): void {
    if (!this.plan.idempotent) return this.#abandonAll();
    for (const batch of this.#batches) batch.state = 'waiting';
  }

  /**
   * Abandons all pending batches with an unknown outcome. An idempotent producer continues with a new
   * producer ID.
   */
  #abandonAll(): void {
    for (const batch of this.#batches) {
      for (let i = 0; i < batch.count; i++) {
        this.#world.emit({
          kind: 'abandoned',
          partition: this.#partition,
          record: { producer: this.plan.id, number: batch.firstNumber + i },
        });
      }
    }
    this.#batches = [];
    this.#identity = NO_PRODUCER;
    this.#nextSequence = 0;
  }

  #initProducerId(): void {
    if (this.#isInitInFlight) return;
    const sent = this.#client.send(
      INIT_PRODUCER_ID,
      () => ({ transactionalId: null, transactionTimeoutMs: 60_000 }),
      {},
      (response) => {
        this.#isInitInFlight = false;
        if (response !== null && response.errorCode === ErrorCode.NONE) {
          this.#identity = { id: response.producerId, epoch: response.producerEpoch };
        }
        this.#scheduleTick(RETRY_MS);
      },
    );
    this.#isInitInFlight = sent;
  }

  #createBatch(): Batch {
    const { random, clock } = this.#client.ports;
    const { largeShare, maxBatchBytes, valueBytes } = this.plan;
    const isLarge = largeShare > 0 && random.chance(largeShare);
    const count = isLarge ? 1 : random.between(1, this.plan.batchRecords);
    const records: RecordInput[] = [];
    for (let i = 0; i < count; i++) {
      records.push({
        key: Buffer.from(recordKey({ producer: this.plan.id, number: this.#nextNumber + i })),
        value: isLarge
          ? largeValue(random, drawLargeValueBytes(random, maxBatchBytes))
          : random.bytes(random.below(valueBytes + 1)),
        timestampMs: clock.wallMs(),
      });
    }
    const batch: Batch = {
      firstNumber: this.#nextNumber,
      count,
      records,
      baseSequence: this.#nextSequence,
      state: 'waiting',
    };
    this.#batches.push(batch);
    this.#nextNumber += count;
    this.#nextSequence += count;
    return batch;
  }

  #send(batch: Batch): boolean {
    const bytes = this.#encode(batch);
    const { acks } = this.plan;
    const sent = this.#client.send(
      PRODUCE,
      () => ({
        transactionalId: null,
        acks,
        timeoutMs: 1_000,
        topicData: [
          {
            name: this.plan.topic,
            topicId: this.#topic.topicId,
            partitionData: [{ index: this.plan.partition, records: bytes }],
          },
        ],
      }),
      { maxVersion: this.plan.produceVersion, expectsResponse: acks !== 0 },
      (response) => {
        if (acks === 0) return this.#abandon(batch);
        const partition = response?.responses[0]?.partitionResponses[0];
        this.#onProduceResult(batch, partition?.errorCode ?? null, partition?.baseOffset ?? -1);
      },
    );
    // With acks=0, the callback may already have run and removed the batch.
    if (sent && this.#batches.includes(batch)) batch.state = 'sent';
    return sent;
  }

  #encode(batch: Batch): Buffer {
    const { compute } = this.#client.ports;
    const input = this.plan.idempotent
      ? {
          records: batch.records,
          producerId: this.#identity.id,
          producerEpoch: this.#identity.epoch,
          baseSequence: batch.baseSequence,
        }
      : { records: batch.records };
    if (this.plan.codec === 0) return buildBatch(input, compute);
    let built: Buffer | null = null;
    buildCompressedBatch(input, { codec: this.plan.codec, level: null }, compute, (error, bytes) => {
      if (error !== null) throw error;
      built = bytes;
    });
    if (built === null) throw new Error('VirtualCompute must compress small batches synchronously');
    return built;
  }

  /** Abandons a batch sent with acks=0. There is no response, so its outcome is unknown. */
  #abandon(batch: Batch): void {
    this.#batches = this.#batches.filter((other) => other !== batch);
    for (let i = 0; i < batch.count; i++) {
      const record = { producer: this.plan.id, number: batch.firstNumber + i };
      this.#world.emit({ kind: 'abandoned', partition: this.#partition, record });
    }
  }

  #onProduceResult(batch: Batch, errorCode: number | null, baseOffset: number): void {
    if (!this.#batches.includes(batch)) return;
    if (errorCode === ErrorCode.NONE) {
      this.#batches = this.#batches.filter((other) => other !== batch);
      // The checkers can only verify an acknowledgement that carries an offset.
      if (baseOffset >= 0) this.#emitAcknowledged(batch, baseOffset);
      return;
    }
    const error = errorCode === null ? 'connection lost' : errorName(errorCode);
    this.#world.note(`producer-${this.plan.id} ${batch.firstNumber}+${batch.count}: ${error}`);
    batch.state = 'failed';
    // On the oldest batch, these errors mean that the broker lost the producer's state, so a retry cannot
    // succeed. On a later batch, they may just follow from the failure of an earlier one.
    const isOldest = this.#batches[0] === batch;
    if (
      isOldest &&
      (errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ||
        errorCode === ErrorCode.INVALID_PRODUCER_EPOCH ||
        errorCode === ErrorCode.UNKNOWN_PRODUCER_ID)
    ) {
      this.#abandonAll();
    }
    this.#scheduleTick(RETRY_MS);
  }

  #emitAcknowledged(batch: Batch, baseOffset: number): void {
    // Only acks=all waits for the flush.
    const durable = this.#topic.durable && this.plan.acks === -1;
    for (let i = 0; i < batch.count; i++) {
      const record = { producer: this.plan.id, number: batch.firstNumber + i };
      this.#world.emit({
        kind: 'acknowledged',
        partition: this.#partition,
        offset: baseOffset + i,
        record,
        durable,
      });
    }
  }

  get #partition(): string {
    return `${this.#topic.label}-${this.plan.partition}`;
  }
}
