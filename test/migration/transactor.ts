import { recordKey, type RecordIdentity } from '../../sim/events.ts';
import type { TransactionFacts } from '../../sim/transactions/transaction-events.ts';
import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Producer } from '../../src/client/producer.ts';
import type { History } from '../chaos/history.ts';
import { MIXED, sizedValue } from '../harness/sized-records.ts';
import { sleep } from '../harness/wait.ts';

/** Longer than any run, so that a permanently failed record indicates a bug. */
const DELIVERY_TIMEOUT_MS = 4 * 3600_000;
const REQUEST_TIMEOUT_MS = 5_000;
/** The brokers' maximum, so that a node outage does not cause a transaction timeout. */
const TRANSACTION_TIMEOUT_MS = 900_000;
const MAX_RECORDS = 30;
/** Fraction of transactions that are aborted. */
const ABORTED = 0.25;
const PAUSE_MS = 200;
const RETRY_MS = 200;

/** State shared by all transactional producers of a load. */
export interface TransactionPlace {
  readonly ports: ClientPorts;
  readonly bootstrap: readonly string[];
  readonly topic: string;
  readonly partitions: number;
  /** A history that contains only transactional events. */
  readonly history: History;
}

/**
 * Runs transactions in a loop. Each writes to several partitions and advances a group's committed offset by
 * one.
 */
export class Transactor {
  readonly group: string;
  readonly #place: TransactionPlace;
  readonly #random: Random;
  readonly #producer: Producer;
  readonly #number: number;
  readonly #done: Promise<void>;
  #nextRecord = 0;
  #offset = 0;
  #isStopped = false;
  committedCount = 0;
  abortedCount = 0;

  constructor(place: TransactionPlace, name: string, random: Random) {
    this.group = `group of ${name}`;
    this.#place = place;
    this.#random = random;
    this.#number = place.history.addProducer(true);
    this.#producer = new Producer(place.ports, {
      bootstrap: place.bootstrap,
      transactionalId: name,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      createTopics: false,
    });
    this.#done = this.#run();
  }

  /** Stops after the current transaction. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  /** Stops immediately, abandoning the current transaction. */
  close(): void {
    this.#isStopped = true;
    this.#producer.close();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      try {
        await this.#makeOne();
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (error.reason === 'CLOSED') return;
        this.#place.history.report('clients see only retriable errors', `${this.group}: ${error.message}`);
        return;
      }
      await sleep(PAUSE_MS);
    }
  }

  async #makeOne(): Promise<void> {
    const { history, topic, partitions } = this.#place;
    await this.#patiently(() => this.#producer.begin());
    const written: { readonly partition: string; readonly record: RecordIdentity; offset: number }[] = [];
    for (let left = this.#random.between(1, MAX_RECORDS); left > 0; left--) {
      const record = { producer: this.#number, number: this.#nextRecord++ };
      const partition = this.#random.below(partitions);
      const place = { partition: `${topic}-${partition}`, record, offset: -1 };
      const value = sizedValue(record.number, MIXED);
      this.#producer.produce({ topic, partition, key: recordKey(record), value }, (_, offset) => {
        place.offset = offset;
      });
      written.push(place);
    }
    const from = this.#offset;
    await this.#patiently(() =>
      this.#producer.sendOffsets([{ topic, partition: 0, offset: from + 1 }], { groupId: this.group }),
    );
    if (this.#random.chance(ABORTED)) {
      await this.#patiently(() => this.#producer.abort());
      this.abortedCount++;
      return;
    }
    const transaction: TransactionFacts = {
      id: this.#number * 1_000_000 + this.committedCount,
      records: written.map(({ partition, record }) => ({ partition, key: recordKey(record) })),
      consumed: { group: this.group, from, to: from + 1 },
    };
    history.emit({ kind: 'commit-asked', transaction });
    await this.#patiently(() => this.#producer.commit());
    history.emit({ kind: 'commit-told', id: transaction.id, isCommitted: true });
    for (const { partition, record, offset } of written)
      if (offset < 0) history.acknowledgedSomewhere(partition, record);
      else history.emit({ kind: 'acknowledged', partition, offset, record, durable: true });
    this.committedCount++;
    this.#offset++;
  }

  /** Retries on retriable errors, as an application would. */
  async #patiently(act: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await act();
      } catch (error) {
        if (!(error instanceof ClientError) || !error.retriable) throw error;
        await sleep(RETRY_MS);
      }
    }
  }
}
