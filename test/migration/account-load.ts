import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { History } from '../chaos/history.ts';
import { sizedValue, type SizeMix } from '../harness/data/sized-records.ts';
import { eventually, TIMEOUT_FACTOR, sleep } from '../harness/wait.ts';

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
const TOMBSTONE_RATIO = 0.05;
const MIX: SizeMix = {
  classes: [
    { maxBytes: 1_000, share: 0.95 },
    { maxBytes: 50_000, share: 0.05 },
  ],
};
const BURST_RECORDS = 40;
const BURST_INTERVAL_MS = 200;
const DELIVERY_TIMEOUT_MS = 4 * 3600_000;
const REQUEST_TIMEOUT_MS = 5_000;
const WAIT = { timeoutMs: 60_000, intervalMs: 1_000 };
const POLL_MS = 500;

/** A produced record. Its value is derived from `number`, which is null for a tombstone. */
interface AccountUpdate {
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
  readonly #byOffset = new Map<number, AccountUpdate>();
  /**
   * Records acknowledged without an offset, because they were duplicates of batches that the broker no longer
   * caches.
   */
  readonly #withoutOffset: AccountUpdate[] = [];
  readonly #latest = new Map<string, number | null>();
  #nextNumber = 0;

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
      allowAutoCreateTopics: false,
    });
    this.#timer = setInterval(() => this.#produceBurst(), BURST_INTERVAL_MS);
  }

  /** Stops producing and compares the compacted topic with the records written. */
  async finish(): Promise<void> {
    clearInterval(this.#timer);
    await eventually(
      'all account updates are acknowledged',
      () => this.#producer.outstandingCount === 0,
      WAIT,
    );
    // Retry until the topic has fewer records than were produced, which shows that the cleaner has run.
    await eventually('the accounts are compacted', async () => (await this.#read()) < this.#nextNumber, WAIT);
  }

  /** Stops without verification. */
  close(): void {
    clearInterval(this.#timer);
    this.#producer.close();
  }

  #produceBurst(): void {
    // Skip this burst if acknowledgments are lagging, so that the backlog stays bounded during an outage.
    if (this.#producer.outstandingCount > BURST_RECORDS) return;
    for (let i = 0; i < BURST_RECORDS; i++) {
      const number = this.#nextNumber++;
      const key = `account-${this.#random.below(KEYS)}`;
      const update = { key, number: this.#random.chance(TOMBSTONE_RATIO) ? null : number };
      const value = update.number === null ? null : sizedValue(number, MIX);
      this.#latest.set(key, update.number);
      this.#producer.produce({ topic: ACCOUNTS.name, partition: 0, key, value }, (error, offset) => {
        if (error === null && offset < 0) this.#withoutOffset.push(update);
        else if (error === null) this.#byOffset.set(offset, update);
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
    const highWatermark = (): number => consumer.highWatermark(ACCOUNTS.name, 0);
    const found = new Map<string, number | null>();
    let count = 0;
    const deadlineMs = performance.now() + WAIT.timeoutMs * TIMEOUT_FACTOR;
    // The high watermark is negative until the first fetch response arrives.
    while (highWatermark() < 0 || consumer.position(ACCOUNTS.name, 0) < highWatermark()) {
      if (performance.now() > deadlineMs) throw new Error(`timed out reading ${ACCOUNTS.name}`);
      for (const { offset, key, value } of await this.#fetch(consumer)) {
        const name = key?.toString() ?? '';
        const update =
          this.#byOffset.get(offset) ??
          this.#withoutOffset.find((candidate) => candidate.key === name && isValueOf(candidate, value));
        if (update?.key !== name || !isValueOf(update, value))
          this.#fail(`the record at offset ${offset} differs from the acknowledged record`);
        found.set(name, update?.number ?? null);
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

function isValueOf({ number }: AccountUpdate, value: Buffer | null): boolean {
  if (number === null || value === null) return number === value;
  return value.equals(sizedValue(number, MIX));
}
