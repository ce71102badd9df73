import { recordKey } from '../../sim/core/events.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { CompressionCodec } from '../../src/io/compute.ts';
import { MIXED, sizedValue } from '../harness/data/sized-records.ts';
import type { History } from './history.ts';

/** Configures a producer that uses the built-in client. */
export interface ProducerPlan {
  readonly topic: string;
  readonly partition: number;
  readonly isIdempotent: boolean;
  readonly compression: CompressionCodec;
  /** Number of records sent every `everyMs`. A burst is skipped if at least this many are still in flight. */
  readonly burst: number;
  readonly everyMs: number;
  /** Size at which a batch is closed; 1 puts each record in a separate batch. */
  readonly batchBytes: number;
}

/** Far longer than any fault lasts, so a record that fails is always a violation. */
const DELIVERY_TIMEOUT_MS = 4 * 3600_000;
const REQUEST_TIMEOUT_MS = 5_000;

/** Tracks acknowledgment times across all producers that report individual records. */
export class AckTimer {
  #lastMs = performance.now();
  /** Longest time without any acknowledged write. */
  longestGapMs = 0;
  /** Longest time from sending a record to its acknowledgment. */
  longestWaitMs = 0;

  onAcknowledged(sentMs: number): void {
    const nowMs = performance.now();
    this.longestGapMs = Math.max(this.longestGapMs, nowMs - this.#lastMs);
    this.longestWaitMs = Math.max(this.longestWaitMs, nowMs - sentMs);
    this.#lastMs = nowMs;
  }
}

/** Produces numbered records to one partition and reports each acknowledgment to the history. */
export class BuiltInProducer {
  readonly #plan: ProducerPlan;
  readonly #history: History;
  readonly #ackTimer: AckTimer;
  readonly #producerNumber: number;
  readonly #producer: Producer;
  readonly #timer: NodeJS.Timeout;
  #nextRecordNumber = 0;
  #inFlight = 0;

  constructor(
    plan: ProducerPlan,
    { ports, bootstrap }: { readonly ports: ClientPorts; readonly bootstrap: readonly string[] },
    history: History,
    ackTimer: AckTimer,
  ) {
    this.#plan = plan;
    this.#history = history;
    this.#ackTimer = ackTimer;
    this.#producerNumber = history.addProducer(plan.isIdempotent);
    this.#producer = new Producer(ports, {
      bootstrap,
      idempotent: plan.isIdempotent,
      compression: plan.compression,
      batchBytes: plan.batchBytes,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      allowAutoCreateTopics: false,
    });
    this.#timer = setInterval(() => this.#sendBurst(), plan.everyMs);
  }

  /** Display name for messages. */
  get name(): string {
    return `producer ${this.#producerNumber} in ${this.#plan.topic}-${this.#plan.partition}`;
  }

  /** Number of records that have neither been acknowledged nor failed. */
  get inFlight(): number {
    return this.#inFlight;
  }

  /** Stops sending new records and lets in-flight records complete. */
  drain(): void {
    clearInterval(this.#timer);
  }

  close(): void {
    this.drain();
    this.#producer.close();
  }

  #sendBurst(): void {
    const { topic, partition, burst } = this.#plan;
    if (this.#inFlight >= burst) return;
    for (let i = 0; i < burst; i++) {
      const record = { producer: this.#producerNumber, number: this.#nextRecordNumber++ };
      const sentMs = performance.now();
      this.#inFlight++;
      const value = sizedValue(record.number, MIXED);
      this.#producer.produce({ topic, partition, key: recordKey(record), value }, (error, offset) => {
        this.#inFlight--;
        const name = `${topic}-${partition}`;
        if (error?.reason === 'CLOSED') return;
        if (error !== null) {
          this.#history.report(
            'no record fails permanently',
            `${recordKey(record)} in ${name}: ${error.message}`,
          );
          this.#history.emit({ kind: 'abandoned', partition: name, record });
          return;
        }
        this.#ackTimer.onAcknowledged(sentMs);
        // A duplicate whose batch is no longer in the broker's producer state is acknowledged without an
        // offset.
        if (offset < 0) this.#history.acknowledgedWithoutOffset(name, record);
        else this.#history.emit({ kind: 'acknowledged', partition: name, offset, record, durable: true });
      });
    }
  }
}
