import assert from 'node:assert/strict';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { realPorts } from '../clients/real-ports.ts';
import { MIXED, parseSizedValue, sizedValue } from '../data/sized-records.ts';
import { eventually, TIMEOUT_FACTOR } from '../wait.ts';

/** Maximum number of unacknowledged records. */
const MAX_IN_FLIGHT = 8;
const READ_TIMEOUT_MS = 60_000;

export interface LoadTarget {
  readonly bootstrap: string;
  readonly topic: string;
  readonly partitions: number;
}

/**
 * An idempotent producer that writes records of up to 1 MB to all partitions of a topic until stopped, and
 * tracks the offset of each acknowledged record. A non-retriable error ends the load.
 */
export class AcknowledgedLoad {
  readonly #target: LoadTarget;
  readonly #ports = realPorts();
  readonly #producer: Producer;
  /** Record numbers by partition and acknowledged offset. */
  readonly #acknowledged: readonly Map<number, number>[];
  readonly #writers: Promise<void>;
  #nextNumber = 0;
  #acknowledgedCount = 0;
  #isStopping = false;

  constructor(topic: LoadTarget) {
    this.#target = topic;
    const bootstrap = topic.bootstrap.split(',');
    this.#producer = new Producer(this.#ports.ports, { bootstrap, lingerMs: 0 });
    this.#acknowledged = Array.from({ length: topic.partitions }, () => new Map<number, number>());
    this.#writers = Promise.all(Array.from({ length: MAX_IN_FLIGHT }, () => this.#write())).then(
      () => undefined,
    );
    // Avoid an unhandled rejection; `waitForMore` and `finish` report the error.
    this.#writers.catch(() => undefined);
  }

  /** Waits until `count` more records are acknowledged in each partition. */
  async waitForMore(count: number): Promise<void> {
    const targetCounts = this.#acknowledged.map(({ size }) => size + count);
    await Promise.race([
      this.#writers,
      eventually(
        `${count} more records are acknowledged in each partition`,
        () => this.#acknowledged.every(({ size }, partition) => size >= (targetCounts[partition] as number)),
        { timeoutMs: READ_TIMEOUT_MS },
      ),
    ]);
  }

  /** Stops producing, runs `check`, and returns the number of acknowledged records. */
  async finish(): Promise<number> {
    this.#isStopping = true;
    await this.#writers;
    await this.check();
    return this.#acknowledgedCount;
  }

  /** Asserts that every record acknowledged so far can be read exactly once, at its acknowledged offset. */
  async check(): Promise<void> {
    const { topic, bootstrap } = this.#target;
    const unread = this.#acknowledged.map((records) => new Map(records));
    const consumer = new Consumer(this.#ports.ports, { bootstrap: bootstrap.split(',') });
    consumer.assign(unread.map((_, partition) => ({ topic, partition, offset: 'earliest' })));
    const deadlineMs = performance.now() + READ_TIMEOUT_MS * TIMEOUT_FACTOR;
    const seen = new Set<number>();
    try {
      while (unread.some(({ size }) => size > 0)) {
        const missing = unread.flatMap((records, partition) =>
          [...records]
            .slice(0, 3)
            .map(([offset, number]) => `record ${number} at offset ${offset} of partition ${partition}`),
        );
        assert.ok(performance.now() < deadlineMs, `cannot read acknowledged records: ${missing.join()}`);
        for (const { partition, records } of await consumer.fetch(1_000))
          for (const { offset, value } of records) {
            const number = parseSizedValue(value, MIXED);
            assert.ok(number !== null && !seen.has(number), `corrupt or duplicate record at ${offset}`);
            seen.add(number);
            const expected = unread[partition]?.get(offset);
            if (expected !== undefined)
              assert.equal(number, expected, `offset ${offset} of partition ${partition}`);
            unread[partition]?.delete(offset);
          }
      }
    } finally {
      consumer.close();
    }
  }

  /** Stops producing without verification and releases all resources. */
  async close(): Promise<void> {
    this.#isStopping = true;
    this.#producer.close();
    await this.#writers.catch(() => undefined);
    await this.#ports.close();
  }

  async #write(): Promise<void> {
    const { topic, partitions } = this.#target;
    while (!this.#isStopping) {
      const number = this.#nextNumber++;
      const partition = number % partitions;
      const { offset } = await this.#producer.send({ topic, partition, value: sizedValue(number, MIXED) });
      this.#acknowledged[partition]?.set(offset, number);
      this.#acknowledgedCount++;
    }
  }
}
