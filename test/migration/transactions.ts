import { NoDuplicates } from '../../sim/checkers/no-duplicates.ts';
import { AcknowledgedIsKept } from '../../sim/checkers/acknowledged-is-kept.ts';
import { ObservedIsKept } from '../../sim/checkers/observed-is-kept.ts';
import { OneValuePerOffset } from '../../sim/checkers/one-value-per-offset.ts';
import { OnlyCommittedIsRead } from '../../sim/checkers/only-committed-is-read.ts';
import { ProducerOrder } from '../../sim/checkers/producer-order.ts';
import { SoundReads } from '../../sim/checkers/sound-reads.ts';
import { TransactionsAreWhole } from '../../sim/checkers/transactions-are-whole.ts';
import { parseRecordKey, type RecordIdentity } from '../../sim/events.ts';
import type { Random } from '../../src/base/random.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer.ts';
import { GroupAdmin } from '../../src/client/group-admin.ts';
import { History } from '../chaos/history.ts';
import { MIXED, numberOfSized } from '../harness/sized-records.ts';
import { PATIENCE, sleep } from '../harness/wait.ts';
import { Transactor } from './transactor.ts';

/** The topic that the transactions write to. */
export const TRANSACTIONS = { name: 'transactions', partitions: 3 } as const;

const POLL_MS = 500;
const REQUEST_TIMEOUT_MS = 5_000;
const TIMEOUT_MS = 60_000;

interface Found {
  readonly offset: number;
  readonly record: RecordIdentity;
}

/** Runs transactional producers and a read_committed consumer, and records their history. */
export class TransactionLoad {
  readonly history: History;
  readonly #ports: ClientPorts;
  readonly #bootstrap: readonly string[];
  readonly #transactors: Transactor[] = [];
  readonly #random: Random;
  readonly #reading: Promise<void>;
  #isStopped = false;

  /**
   * The topic must already exist.
   * @param count the number of producers.
   */
  constructor(ports: ClientPorts, bootstrap: readonly string[], count: number, random: Random) {
    this.history = new History([
      new OnlyCommittedIsRead(),
      new TransactionsAreWhole(),
      new AcknowledgedIsKept(),
      new ObservedIsKept(),
      new OneValuePerOffset(),
      new NoDuplicates(() => true),
      new ProducerOrder(),
      new SoundReads(),
    ]);
    this.#ports = ports;
    this.#bootstrap = bootstrap;
    this.#random = random;
    for (let i = 0; i < count; i++) this.addTransactor(`shop-${i}`);
    this.#reading = this.#follow();
  }

  /** Starts another producer, whose transactions are audited with the others. */
  addTransactor(transactionalId: string): Transactor {
    const { name: topic, partitions } = TRANSACTIONS;
    const place = {
      ports: this.#ports,
      bootstrap: this.#bootstrap,
      topic,
      partitions,
      history: this.history,
    };
    const transactor = new Transactor(place, transactionalId, this.#random.fork());
    this.#transactors.push(transactor);
    return transactor;
  }

  get committedCount(): number {
    return this.#transactors.reduce((sum, one) => sum + one.committedCount, 0);
  }

  get summary(): string {
    const abortedCount = this.#transactors.reduce((sum, one) => sum + one.abortedCount, 0);
    return `${this.committedCount} transactions committed, ${abortedCount} aborted`;
  }

  /** Completes the open transactions, then audits the partitions and the committed offsets. */
  async finish(): Promise<void> {
    await Promise.all(this.#transactors.map((one) => one.stop()));
    this.#isStopped = true;
    await this.#reading;
    if (this.history.violations.length > 0) return;
    for (let partition = 0; partition < TRANSACTIONS.partitions; partition++) await this.#audit(partition);
    const admin = new GroupAdmin(this.#ports, { bootstrap: this.#bootstrap, timeoutMs: TIMEOUT_MS });
    const groups = new Map<string, number>();
    for (const { group } of this.#transactors)
      groups.set(group, (await admin.committedOffsets(group))[0]?.offset ?? 0);
    admin.close();
    this.history.emit({ kind: 'offsets-audited', groups });
  }

  /** Stops without verification. */
  close(): void {
    this.#isStopped = true;
    for (const one of this.#transactors) one.close();
  }

  async #follow(): Promise<void> {
    const consumer = this.#consumer(Array.from({ length: TRANSACTIONS.partitions }, (_, i) => i));
    while (!this.#isStopped)
      await this.#poll(consumer, (partition, found) =>
        this.history.emit({ kind: 'observed', partition, durable: true, ...found }),
      );
    consumer.close();
  }

  /** Reads a partition up to its high watermark and adds the records to the history. */
  async #audit(partition: number): Promise<void> {
    const consumer = this.#consumer([partition]);
    const records: Found[] = [];
    const { name: topic } = TRANSACTIONS;
    const deadlineMs = performance.now() + TIMEOUT_MS * PATIENCE;
    const end = (): number => consumer.highWatermark(topic, partition);
    while (end() < 0 || consumer.position(topic, partition) < end()) {
      if (performance.now() > deadlineMs) {
        const place = `${consumer.position(topic, partition)} of ${end()}`;
        this.history.report(
          'committed records are readable',
          `${topic}-${partition} was read only up to offset ${place}`,
        );
        break;
      }
      await this.#poll(consumer, (_, found) => records.push(found));
    }
    consumer.close();
    this.history.emit({ kind: 'audit', partition: `${topic}-${partition}`, start: 0, records });
  }

  #consumer(partitions: readonly number[]): Consumer {
    const consumer = new Consumer(this.#ports, {
      bootstrap: this.#bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
      isolationLevel: 'read_committed',
    });
    consumer.assign(partitions.map((partition) => ({ topic: TRANSACTIONS.name, partition, offset: 0 })));
    return consumer;
  }

  async #poll(consumer: Consumer, take: (partition: string, found: Found) => void): Promise<void> {
    try {
      for (const { topic, partition, records } of await consumer.fetch(POLL_MS))
        for (const { offset, key, value } of records) {
          const record = key === null ? null : parseRecordKey(key.toString());
          const name = `${topic}-${partition}`;
          if (record !== null && numberOfSized(value, MIXED) === record.number)
            take(name, { offset, record });
          else
            this.history.emit({
              kind: 'unsound',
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
