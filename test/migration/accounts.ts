import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer.ts';
import { Producer } from '../../src/client/producer.ts';
import type { History } from '../chaos/history.ts';
import { sizedValue, type SizeMix } from '../harness/sized-records.ts';
import { eventually, PATIENCE, sleep } from '../harness/wait.ts';

/** A compacted topic with segments that roll quickly. */
export const ACCOUNTS = {
  name: 'accounts',
  partitions: 1,
  configs: {
    'cleanup.policy': 'compact',
    'segment.bytes': '1048576',
    'segment.ms': '5000',
    'min.cleanable.dirty.ratio': '0.01',
  },
} as const;

const KEYS = 200;
/** Fraction of records that are tombstones. */
const TOMBSTONES = 0.05;
const MIX: SizeMix = {
  classes: [
    { maxBytes: 1_000, share: 0.95 },
    { maxBytes: 50_000, share: 0.05 },
  ],
};
const BURST = 40;
const EVERY_MS = 200;
const DELIVERY_TIMEOUT_MS = 4 * 3600_000;
const REQUEST_TIMEOUT_MS = 5_000;
const WAIT = { timeoutMs: 60_000, intervalMs: 1_000 };
const POLL_MS = 500;

/** A produced record. Its value is derived from `number`, which is null for a tombstone. */
interface Written {
  readonly key: string;
  readonly number: number | null;
}

/**
 * Continuously updates account balances in a compacted topic and checks that compaction keeps the latest
 * value of each key.
 */
export class AccountLoad {
  readonly #ports: ClientPorts;
  readonly #bootstrap: readonly string[];
  readonly #history: History;
  readonly #random: Random;
  readonly #producer: Producer;
  readonly #timer: NodeJS.Timeout;
  readonly #byOffset = new Map<number, Written>();
  /**
   * Records acknowledged without an offset, because they were duplicates of batches that the broker no longer
   * caches.
   */
  readonly #placeless: Written[] = [];
  readonly #latest = new Map<string, number | null>();
  #next = 0;

  /** The topic must already exist. */
  constructor(ports: ClientPorts, bootstrap: readonly string[], history: History, random: Random) {
    this.#ports = ports;
    this.#bootstrap = bootstrap;
    this.#history = history;
    this.#random = random;
    this.#producer = new Producer(ports, {
      bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      createTopics: false,
    });
    this.#timer = setInterval(() => this.#give(), EVERY_MS);
  }

  /** Stops producing and compares the compacted topic with the records written. */
  async finish(): Promise<void> {
    clearInterval(this.#timer);
    await eventually(
      'all account updates are acknowledged',
      () => this.#producer.outstandingCount === 0,
      WAIT,
    );
    // Compaction may still be in progress.
    await eventually('the accounts are compacted', async () => (await this.#read()) < this.#next, WAIT);
  }

  /** Stops without verification. */
  close(): void {
    clearInterval(this.#timer);
    this.#producer.close();
  }

  #give(): void {
    if (this.#producer.outstandingCount > BURST) return;
    for (let i = 0; i < BURST; i++) {
      const number = this.#next++;
      const key = `account-${this.#random.below(KEYS)}`;
      const written = { key, number: this.#random.chance(TOMBSTONES) ? null : number };
      const value = written.number === null ? null : sizedValue(number, MIX);
      this.#latest.set(key, written.number);
      this.#producer.produce({ topic: ACCOUNTS.name, partition: 0, key, value }, (error, offset) => {
        if (error === null && offset < 0) this.#placeless.push(written);
        else if (error === null) this.#byOffset.set(offset, written);
        else if (error.reason !== 'CLOSED')
          this.#history.report('no record fails permanently', `${key} in ${ACCOUNTS.name}: ${error.message}`);
      });
    }
  }

  /** Reads and checks the entire topic. Returns the number of records. */
  async #read(): Promise<number> {
    const consumer = new Consumer(this.#ports, {
      bootstrap: this.#bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
    consumer.assign([{ topic: ACCOUNTS.name, partition: 0, offset: 0 }]);
    try {
      return await this.#check(consumer);
    } finally {
      consumer.close();
    }
  }

  async #check(consumer: Consumer): Promise<number> {
    const end = (): number => consumer.highWatermark(ACCOUNTS.name, 0);
    const found = new Map<string, number | null>();
    let count = 0;
    const deadlineMs = performance.now() + WAIT.timeoutMs * PATIENCE;
    while (end() < 0 || consumer.position(ACCOUNTS.name, 0) < end()) {
      if (performance.now() > deadlineMs) throw new Error(`timed out reading ${ACCOUNTS.name}`);
      for (const { offset, key, value } of await this.#fetch(consumer)) {
        const name = key?.toString() ?? '';
        const written =
          this.#byOffset.get(offset) ??
          this.#placeless.find((one) => one.key === name && isValueOf(one, value));
        if (written?.key !== name || !isValueOf(written, value))
          this.#fail(`the record at offset ${offset} differs from the acknowledged record`);
        found.set(name, written?.number ?? null);
        count++;
      }
    }
    for (const [key, number] of this.#latest)
      if ((found.get(key) ?? null) !== number)
        this.#fail(
          `${key} is ${found.get(key) ?? 'deleted'}, but the last write was ${number ?? 'a tombstone'}`,
        );
    return count;
  }

  async #fetch(consumer: Consumer) {
    try {
      return (await consumer.fetch(POLL_MS)).flatMap(({ records }) => records);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (!error.retriable) this.#fail(error.message);
      await sleep(POLL_MS);
      return [];
    }
  }

  #fail(detail: string): void {
    this.#history.report('compaction keeps the latest record of each key', `${ACCOUNTS.name}: ${detail}`);
  }
}

function isValueOf({ number }: Written, value: Buffer | null): boolean {
  if (number === null || value === null) return number === value;
  return value.equals(sizedValue(number, MIX));
}
