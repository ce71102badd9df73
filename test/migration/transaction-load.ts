import { IdempotenceChecker } from '../../sim/checkers/records/idempotence.ts';
import { AcknowledgedRecordsChecker } from '../../sim/checkers/records/acknowledged-records.ts';
import { ConsumedRecordsChecker } from '../../sim/checkers/records/consumed-records.ts';
import { OffsetConsistencyChecker } from '../../sim/checkers/records/offset-consistency.ts';
import { ReadCommittedChecker } from '../../sim/checkers/transactions/read-committed.ts';
import { ProducerOrderChecker } from '../../sim/checkers/records/producer-order.ts';
import { ValidReadsChecker } from '../../sim/checkers/records/valid-reads.ts';
import { TransactionAtomicityChecker } from '../../sim/checkers/transactions/transaction-atomicity.ts';
import { parseRecordKey, type RecordIdentity } from '../../sim/core/events.ts';
import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { GroupAdmin } from '../../src/client/admin/group-admin.ts';
import { History } from '../chaos/history.ts';
import { MIXED, parseSizedValue } from '../harness/data/sized-records.ts';
import { TIMEOUT_FACTOR, sleep } from '../harness/wait.ts';
import { TransactionWindow } from './transaction-window.ts';
import { TransactionWorker } from './transaction-worker.ts';

/** The topic that the transactions write to. */
export const TRANSACTIONS = { name: 'transactions', partitions: 3 } as const;

const DEFAULT_MAX_RECORDS = 30;
const POLL_MS = 500;
const REQUEST_TIMEOUT_MS = 5_000;
const TIMEOUT_MS = 60_000;

export interface ConsumedRecord {
  readonly offset: number;
  readonly record: RecordIdentity;
}

/** Runs transactional producers and a read_committed consumer, and records their history. */
export class TransactionLoad {
  readonly history: History;
  readonly window = new TransactionWindow();
  /** The committed records of each partition, filled in by `finish`. */
  readonly audited: (readonly ConsumedRecord[])[] = [];
  readonly #ports: ClientPorts;
  readonly #bootstrap: readonly string[];
  readonly #producers: TransactionWorker[] = [];
  readonly #random: Random;
  readonly #consuming: Promise<void>;
  #isStopped = false;

  /**
   * The topic must already exist.
   * @param count the number of producers.
   */
  constructor(ports: ClientPorts, bootstrap: readonly string[], count: number, random: Random) {
    this.history = new History([
      new ReadCommittedChecker(),
      new TransactionAtomicityChecker(),
      new AcknowledgedRecordsChecker(),
      new ConsumedRecordsChecker(),
      new OffsetConsistencyChecker(),
      new IdempotenceChecker(() => true),
      new ProducerOrderChecker(),
      new ValidReadsChecker(),
    ]);
    this.#ports = ports;
    this.#bootstrap = bootstrap;
    this.#random = random;
    for (let i = 0; i < count; i++) this.addProducer(`shop-${i}`);
    this.#consuming = this.#consumeLoop();
  }

  /** Starts another producer, whose transactions are audited with the others. */
  addProducer(transactionalId: string, maxRecordsPerTransaction = DEFAULT_MAX_RECORDS): TransactionWorker {
    const { name: topic, partitions } = TRANSACTIONS;
    const context = {
      ports: this.#ports,
      bootstrap: this.#bootstrap,
      topic,
      partitions,
      maxRecordsPerTransaction,
      history: this.history,
      window: this.window,
    };
    const producer = new TransactionWorker(context, transactionalId, this.#random.fork());
    this.#producers.push(producer);
    return producer;
  }

  /** While aborts are not allowed, the current producers commit every transaction. */
  allowAborts(isAllowed: boolean): void {
    for (const producer of this.#producers) producer.mayAbort = isAllowed;
  }

  get committedCount(): number {
    return this.#producers.reduce((sum, producer) => sum + producer.committedCount, 0);
  }

  get committedBytes(): number {
    return this.#producers.reduce((sum, producer) => sum + producer.committedBytes, 0);
  }

  get summary(): string {
    const abortedCount = this.#producers.reduce((sum, producer) => sum + producer.abortedCount, 0);
    return `${this.committedCount} transactions committed, ${abortedCount} aborted`;
  }

  /**
   * Completes the open transactions, then audits the partitions and the committed offsets. Skips the audit if
   * a violation has already been reported.
   */
  async finish(): Promise<void> {
    await Promise.all(this.#producers.map((producer) => producer.stop()));
    this.#isStopped = true;
    await this.#consuming;
    if (this.history.violations.length > 0) return;
    for (let partition = 0; partition < TRANSACTIONS.partitions; partition++) await this.#audit(partition);
    const admin = new GroupAdmin(this.#ports, { bootstrap: this.#bootstrap, timeoutMs: TIMEOUT_MS });
    const groups = new Map<string, number>();
    for (const { group } of this.#producers)
      groups.set(group, (await admin.committedOffsets(group))[0]?.offset ?? 0);
    admin.close();
    this.history.emit({ kind: 'offsets-audited', groups });
  }

  /** Stops without verification. */
  close(): void {
    this.#isStopped = true;
    for (const producer of this.#producers) producer.close();
  }

  async #consumeLoop(): Promise<void> {
    const consumer = this.#newConsumer(Array.from({ length: TRANSACTIONS.partitions }, (_, i) => i));
    while (!this.#isStopped)
      await this.#poll(consumer, (partition, consumed) =>
        this.history.emit({ kind: 'observed', partition, durable: true, ...consumed }),
      );
    consumer.close();
  }

  /** Reads a partition up to its high watermark and adds the records to the history. */
  async #audit(partition: number): Promise<void> {
    const consumer = this.#newConsumer([partition]);
    const records: ConsumedRecord[] = [];
    const { name: topic } = TRANSACTIONS;
    const deadlineMs = performance.now() + TIMEOUT_MS * TIMEOUT_FACTOR;
    const highWatermark = (): number => consumer.highWatermark(topic, partition);
    // The high watermark is negative until the first fetch response arrives.
    while (highWatermark() < 0 || consumer.position(topic, partition) < highWatermark()) {
      if (performance.now() > deadlineMs) {
        const progress = `${consumer.position(topic, partition)} of ${highWatermark()}`;
        this.history.report(
          'committed records are readable',
          `${topic}-${partition} was read only up to offset ${progress}`,
        );
        break;
      }
      await this.#poll(consumer, (_, consumed) => records.push(consumed));
    }
    consumer.close();
    this.audited[partition] = records;
    this.history.emit({ kind: 'audit', partition: `${topic}-${partition}`, start: 0, records });
  }

  #newConsumer(partitions: readonly number[]): Consumer {
    const consumer = new Consumer(this.#ports, {
      bootstrap: this.#bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      isolationLevel: 'read_committed',
    });
    consumer.assign(partitions.map((partition) => ({ topic: TRANSACTIONS.name, partition, offset: 0 })));
    return consumer;
  }

  async #poll(
    consumer: Consumer,
    onRecord: (partition: string, consumed: ConsumedRecord) => void,
  ): Promise<void> {
    try {
      for (const { topic, partition, records } of await consumer.fetch(POLL_MS))
        for (const { offset, key, value } of records) {
          const record = key === null ? null : parseRecordKey(key.toString());
          const name = `${topic}-${partition}`;
          if (record !== null && parseSizedValue(value, MIXED) === record.number)
            onRecord(name, { offset, record });
          else
            this.history.emit({
              kind: 'invalid-read',
              partition: name,
              detail: `the record at offset ${offset} was never written`,
            });
        }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (!error.retriable) this.history.report('clients see only retriable errors', error.message);
      await sleep(POLL_MS);
    }
  }
}
