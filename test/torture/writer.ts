import { Producer } from '../../src/client/producer/producer.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { MIXED, sizedValue } from '../harness/data/sized-records.ts';
import { verify } from './verify.ts';

/** Settings of a producer that is the only writer of its partition. */
export interface WriterPlan {
  readonly topic: string;
  readonly partition: number;
  readonly acks: -1 | 1;
  readonly idempotent: boolean;
  readonly compression: CompressionCodec;
  /** Maximum number of records in flight. */
  readonly maxInFlight: number;
  /** Size at which a batch is closed. A larger record gets its own batch. */
  readonly batchBytes: number;
}

/** Produces numbered records across broker crashes and tracks the acknowledgements. */
export class Writer {
  readonly plan: WriterPlan;
  /** Record numbers by acknowledged offset. Entries are removed once verified. */
  readonly acknowledged = new Map<number, number>();
  acknowledgedCount = 0;
  /** The first permanent delivery failure, which fails the run. */
  failure: Error | null = null;
  readonly #ports = realPorts();
  readonly #producer: Producer;
  #nextNumber = 0;
  #inFlight = 0;
  #stopped = false;
  #onDrained: (() => void) | null = null;

  constructor(plan: WriterPlan, bootstrap: string) {
    this.plan = plan;
    this.#producer = new Producer(this.#ports.ports, {
      bootstrap: [bootstrap],
      acks: plan.acks,
      idempotent: plan.idempotent,
      compression: plan.compression,
      batchBytes: plan.batchBytes,
      lingerMs: 2,
      requestTimeoutMs: 5_000,
      deliveryTimeoutMs: 600_000,
      allowAutoCreateTopics: false,
    });
  }

  /** Starts or resumes producing, until `pause` or `stop` is called. */
  start(): void {
    this.#stopped = false;
    this.#fillWindow();
  }

  /** Produces no new records. Those in flight are still delivered. */
  pause(): void {
    this.#stopped = true;
  }

  #fillWindow(): void {
    const { topic, partition, maxInFlight } = this.plan;
    while (!this.#stopped && this.failure === null && this.#inFlight < maxInFlight) {
      const number = this.#nextNumber++;
      this.#inFlight++;
      this.#producer.produce({ topic, partition, value: sizedValue(number, MIXED) }, (error, offset) => {
        this.#inFlight--;
        if (error !== null) {
          this.failure ??= error;
        } else {
          this.acknowledgedCount++;
          // A duplicate of a batch that the broker no longer caches is acknowledged without an offset.
          if (offset >= 0) this.acknowledged.set(offset, number);
        }
        if (this.#inFlight === 0) this.#onDrained?.();
        this.#fillWindow();
      });
    }
  }

  /** Stops producing and waits for all in-flight records. */
  async stop(): Promise<void> {
    this.#stopped = true;
    if (this.#inFlight > 0) await new Promise<void>((resolve) => (this.#onDrained = resolve));
    this.#producer.close();
    await this.#ports.close();
  }

  /**
   * Verifies the records appended since `verifiedEnd`. Every offset acknowledged before the call must exist.
   * For a non-idempotent writer, it must hold the acknowledged record. For an idempotent writer, each
   * record's number must equal its offset, which rules out gaps, duplicates and reordering.
   * @returns the new verified end offset.
   * @throws Error describing the first violation.
   */
  async verify(bootstrap: string, verifiedEnd: number): Promise<number> {
    const { topic, partition, idempotent } = this.plan;
    const unverified = new Map(this.acknowledged);
    const expectedNumber = (offset: number, found: number): number => {
      const number = idempotent ? offset : (unverified.get(offset) ?? found);
      unverified.delete(offset);
      this.acknowledged.delete(offset);
      return number;
    };
    // A retry may have been acknowledged after the last call had read its records.
    const firstOffset = [...unverified.keys()].reduce((first, offset) => Math.min(first, offset), Infinity);
    const expectation = { topic, partition, mix: MIXED, expectedNumber };
    const end = await verify(expectation, bootstrap, verifiedEnd, firstOffset);
    // Any remaining record lies beyond the end of the log. Report the first.
    for (const [offset, number] of unverified)
      throw new Error(
        `${topic}-${partition}: record ${number}, acknowledged at offset ${offset}, was lost (end ` +
          `offset ${end})`,
      );
    return end;
  }
}
