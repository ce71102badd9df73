import type { ClientError } from '../../src/client/client-error.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { drawLargeValueBytes, largeValue } from '../core/batch-sizes.ts';
import { type RecordIdentity, recordKey } from '../core/events.ts';
import { type ClientHost, scheduleRandomly } from './client-host.ts';

export interface WriterPlan {
  readonly id: number;
  readonly topic: string;
  readonly partitions: number;
  readonly acks: -1 | 0 | 1;
  readonly idempotent: boolean;
  readonly maxInFlight: number;
  readonly codec: CompressionCodec;
  /** Maximum number of records in a burst. */
  readonly burst: number;
  /** Mean pause between bursts. */
  readonly pauseMs: number;
  readonly lingerMs: number;
  readonly valueBytes: number;
  /** Defaults to the producer's batch size. */
  readonly batchBytes?: number;
  /** Fraction of bursts that consist of one large record, up to nearly the maximum batch size. */
  readonly largeShare: number;
  readonly deliveryTimeoutMs: number;
}

const MAX_BATCH_BYTES = 1_000_000;
/** Limits how many records pile up while a partition has no leader. */
const MAX_OUTSTANDING = 60;

/** An application that produces numbered records with the built-in client and reports the outcome of each. */
export class Writer {
  readonly plan: WriterPlan;
  readonly #host: ClientHost;
  readonly #producer: Producer;
  /** The next record number for each partition. */
  readonly #nextNumbers: number[];
  #isDraining = false;
  /** Number of records acknowledged, or merely sent with acks=0. */
  acknowledged = 0;

  constructor(plan: WriterPlan, host: ClientHost) {
    this.plan = plan;
    this.#host = host;
    this.#nextNumbers = Array.from({ length: plan.partitions }, () => 0);
    this.#producer = new Producer(host.ports, {
      ...host.options,
      acks: plan.acks,
      idempotent: plan.idempotent,
      maxInFlight: plan.maxInFlight,
      compression: plan.codec,
      lingerMs: plan.lingerMs,
      deliveryTimeoutMs: plan.deliveryTimeoutMs,
      ...(plan.batchBytes === undefined ? {} : { batchBytes: plan.batchBytes }),
      allowAutoCreateTopics: false,
    });
  }

  get name(): string {
    return this.#host.name;
  }

  /** Whether `drain` has been called and no records are outstanding. */
  get isDrained(): boolean {
    return this.#isDraining && this.#producer.outstandingCount === 0;
  }

  start(): void {
    scheduleRandomly(this.#host, this.plan.pauseMs, () => {
      if (this.#isDraining) return;
      if (this.#producer.outstandingCount < MAX_OUTSTANDING) this.#burst();
      this.start();
    });
  }

  /** Stops producing new records. */
  drain(): void {
    this.#isDraining = true;
  }

  stop(): void {
    this.#producer.close();
  }

  #burst(): void {
    const { random } = this.#host;
    const { largeShare, burst, valueBytes, partitions } = this.plan;
    const partition = random.below(partitions);
    if (largeShare > 0 && random.chance(largeShare))
      return this.#produce(partition, largeValue(random, drawLargeValueBytes(random, MAX_BATCH_BYTES)));
    for (let remaining = random.between(1, burst); remaining > 0; remaining--)
      this.#produce(partition, random.bytes(random.below(valueBytes + 1)));
  }

  #produce(partition: number, value: Buffer): void {
    const number = this.#nextNumbers[partition] ?? 0;
    this.#nextNumbers[partition] = number + 1;
    const record = { producer: this.plan.id, number };
    const { topic } = this.plan;
    this.#producer.produce({ topic, partition, key: recordKey(record), value }, (error, offset) =>
      this.#onDelivery(`${topic}-${partition}`, record, error, offset),
    );
  }

  #onDelivery(partition: string, record: RecordIdentity, error: ClientError | null, offset: number): void {
    const { world } = this.#host;
    if (error === null) this.acknowledged++;
    else world.note(`${this.#host.name} failed to produce ${recordKey(record)}: ${error.message}`);
    // Report the outcome as unknown after an error, and also without acks=all, where the record may exist
    // only on the leader and be lost in a leader change.
    if (error !== null || this.plan.acks !== -1) world.emit({ kind: 'abandoned', partition, record });
    // The offset is -1 for a duplicate whose batch metadata the broker has evicted. That is not reported,
    // because the checkers need an offset.
    else if (offset >= 0) world.emit({ kind: 'acknowledged', partition, offset, record, durable: true });
  }
}
