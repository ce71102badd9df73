import type { TopicPartition } from '../../src/client/consumer-protocol.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import { eventually } from '../harness/wait.ts';
import { CLIENT_TIMEOUT_MS, type LargeCluster } from './large-cluster.ts';

const BURST_INTERVAL_MS = 50;
/** With the interval above, 1,000 records per second. */
const BURST_RECORDS = 50;
/** Bursts are skipped while this many records are unacknowledged. */
const MAX_IN_FLIGHT = 20_000;
const VALUE_BYTES = 200;
const WAIT = { timeoutMs: 60_000, intervalMs: 100 };

interface Target extends TopicPartition {
  /** The numbers of the acknowledged records. */
  readonly acknowledged: number[];
}

/** An idempotent acks=all producer that writes numbered records to many partitions in turn. */
export class SpreadLoad {
  /** Longest time from sending a record to its acknowledgment. */
  longestWaitMs = 0;
  readonly #cluster: LargeCluster;
  readonly #targets: readonly Target[];
  readonly #producer: Producer;
  readonly #timer: NodeJS.Timeout;
  #nextNumber = 0;
  #inFlight = 0;
  #firstError: Error | null = null;

  constructor(cluster: LargeCluster, partitions: readonly TopicPartition[]) {
    this.#cluster = cluster;
    this.#targets = partitions.map((partition) => ({ ...partition, acknowledged: [] }));
    const { ports, bootstrap } = cluster;
    this.#producer = new Producer(ports, { bootstrap, deliveryTimeoutMs: CLIENT_TIMEOUT_MS });
    this.#timer = setInterval(() => this.#sendBurst(), BURST_INTERVAL_MS);
  }

  /** Waits until every partition has acknowledged a record that is sent after this call. */
  async waitForProgress(): Promise<void> {
    const firstNumber = this.#nextNumber;
    const hasProgressed = ({ acknowledged }: Target): boolean => (acknowledged.at(-1) ?? -1) >= firstNumber;
    await this.#waitUntil('every partition accepts writes', () => this.#targets.every(hasProgressed));
  }

  /**
   * Stops the load and reads all partitions back. Throws unless each holds exactly its acknowledged records,
   * in order.
   * @returns the number of records
   */
  async verify(): Promise<number> {
    clearInterval(this.#timer);
    await this.#waitUntil('every record is acknowledged', () => this.#inFlight === 0);
    const unread = new Map(this.#targets.map((target) => [nameOf(target), target.acknowledged]));
    const consumer = new Consumer(this.#cluster.ports, { bootstrap: this.#cluster.bootstrap });
    consumer.assign(this.#targets.map(({ topic, partition }) => ({ topic, partition, offset: 0 })));
    const deadlineMs = performance.now() + CLIENT_TIMEOUT_MS;
    try {
      while (unread.size > 0) {
        if (performance.now() > deadlineMs)
          throw new Error(`cannot read ${unread.size} partitions to the end`);
        for (const fetched of await consumer.fetch(1_000)) {
          const name = nameOf(fetched);
          const expected = unread.get(name) ?? [];
          for (const { offset, value } of fetched.records) {
            const number = value?.readUInt32BE(0);
            if (number !== expected[offset])
              throw new Error(`${name} has record ${number} at offset ${offset}, not ${expected[offset]}`);
            if (offset === expected.length - 1) unread.delete(name);
          }
        }
      }
    } finally {
      consumer.close();
    }
    return this.#nextNumber;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#producer.close();
  }

  async #waitUntil(description: string, condition: () => boolean): Promise<void> {
    await eventually(description, () => this.#firstError !== null || condition(), WAIT);
    if (this.#firstError !== null) throw this.#firstError;
  }

  #sendBurst(): void {
    if (this.#inFlight >= MAX_IN_FLIGHT) return;
    const sentMs = performance.now();
    for (let i = 0; i < BURST_RECORDS; i++) {
      const number = this.#nextNumber++;
      const { topic, partition, acknowledged } = this.#targets[number % this.#targets.length] as Target;
      const value = Buffer.alloc(VALUE_BYTES);
      value.writeUInt32BE(number);
      this.#inFlight++;
      this.#producer.produce({ topic, partition, value }, (error) => {
        this.#inFlight--;
        this.#firstError ??= error;
        if (error === null) acknowledged.push(number);
        this.longestWaitMs = Math.max(this.longestWaitMs, performance.now() - sentMs);
      });
    }
  }
}

function nameOf({ topic, partition }: TopicPartition): string {
  return `${topic}-${partition}`;
}
