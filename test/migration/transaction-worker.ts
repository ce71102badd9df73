import { recordKey, type RecordIdentity } from '../../sim/core/events.ts';
import type { TransactionSummary } from '../../sim/transactions/transaction-events.ts';
import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { History } from '../chaos/history.ts';
import { MIXED, sizedValue } from '../harness/data/sized-records.ts';
import { sleep } from '../harness/wait.ts';
import type { TransactionWindow } from './transaction-window.ts';

/** Longer than any run, so that a permanently failed record indicates a bug. */
const DELIVERY_TIMEOUT_MS = 4 * 3600_000;
const REQUEST_TIMEOUT_MS = 5_000;
/** The brokers' maximum, so that a node outage does not cause a transaction timeout. */
const TRANSACTION_TIMEOUT_MS = 900_000;
/** Fraction of transactions that are aborted. */
const ABORT_RATIO = 0.25;
const PAUSE_MS = 200;
const RETRY_MS = 200;

/** State shared by all transactional producers of a load. */
export interface TransactionContext {
  readonly ports: ClientPorts;
  readonly bootstrap: readonly string[];
  readonly topic: string;
  readonly partitions: number;
  readonly maxRecordsPerTransaction: number;
  /** A history that contains only transactional events. */
  readonly history: History;
  readonly window: TransactionWindow;
}

/**
 * Runs transactions in a loop and aborts some of them. Each transaction writes records to random partitions
 * and, if it commits, advances a consumer group's offset by one.
 */
export class TransactionWorker {
  readonly group: string;
  readonly #context: TransactionContext;
  readonly #random: Random;
  readonly #producer: Producer;
  readonly #producerNumber: number;
  readonly #done: Promise<void>;
  #nextRecord = 0;
  #offset = 0;
  #isStopped = false;
  mayAbort = true;
  committedCount = 0;
  abortedCount = 0;
  /** The total size of the committed record values. */
  committedBytes = 0;

  constructor(context: TransactionContext, name: string, random: Random) {
    this.group = `group of ${name}`;
    this.#context = context;
    this.#random = random;
    this.#producerNumber = context.history.addProducer(true);
    this.#producer = new Producer(context.ports, {
      bootstrap: context.bootstrap,
      transactionalId: name,
      transactionTimeoutMs: TRANSACTION_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      deliveryTimeoutMs: DELIVERY_TIMEOUT_MS,
      allowAutoCreateTopics: false,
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
        await this.#context.window.run(() => this.#runTransaction());
      } catch (error) {
        if (!(error instanceof ClientError)) throw error;
        if (error.reason === 'CLOSED') return;
        this.#context.history.report('clients see only retriable errors', `${this.group}: ${error.message}`);
        return;
      }
      await sleep(PAUSE_MS);
    }
  }

  async #runTransaction(): Promise<void> {
    const { history, topic, partitions, maxRecordsPerTransaction } = this.#context;
    await this.#withRetries(() => this.#producer.begin());
    const written: { readonly partition: string; readonly record: RecordIdentity; offset: number }[] = [];
    let sizeBytes = 0;
    for (let remaining = this.#random.between(1, maxRecordsPerTransaction); remaining > 0; remaining--) {
      const record = { producer: this.#producerNumber, number: this.#nextRecord++ };
      const partition = this.#random.below(partitions);
      const entry = { partition: `${topic}-${partition}`, record, offset: -1 };
      const value = sizedValue(record.number, MIXED);
      this.#producer.produce({ topic, partition, key: recordKey(record), value }, (_, offset) => {
        entry.offset = offset;
      });
      written.push(entry);
      sizeBytes += value.length;
    }
    const from = this.#offset;
    await this.#withRetries(() =>
      this.#producer.sendOffsets([{ topic, partition: 0, offset: from + 1 }], { groupId: this.group }),
    );
    if (this.mayAbort && this.#random.chance(ABORT_RATIO)) {
      await this.#withRetries(() => this.#producer.abort());
      this.abortedCount++;
      return;
    }
    const transaction: TransactionSummary = {
      // Unique across all producers of the history.
      id: this.#producerNumber * 1_000_000 + this.committedCount,
      records: written.map(({ partition, record }) => ({ partition, key: recordKey(record) })),
      consumed: { group: this.group, from, to: from + 1 },
    };
    history.emit({ kind: 'commit-request', transaction });
    await this.#withRetries(() => this.#producer.commit());
    history.emit({ kind: 'commit-response', id: transaction.id, isCommitted: true });
    for (const { partition, record, offset } of written)
      if (offset < 0) history.acknowledgedWithoutOffset(partition, record);
      else history.emit({ kind: 'acknowledged', partition, offset, record, durable: true });
    this.committedCount++;
    this.committedBytes += sizeBytes;
    this.#offset++;
  }

  /** Retries on retriable errors, as an application would. */
  async #withRetries(action: () => Promise<void>): Promise<void> {
    for (;;) {
      try {
        return await action();
      } catch (error) {
        if (!(error instanceof ClientError) || !error.retriable) throw error;
        await sleep(RETRY_MS);
      }
    }
  }
}
