/**
 * Exercises transactional ids whose producer epoch is about to overflow. Reaching that epoch would take
 * 32,766 transactions, so the ids are written directly to `__transaction_state`. Each id is used only after
 * its coordinator has reloaded the partition.
 */
import { recordKey } from '../../../sim/core/events.ts';
import { ClientError } from '../../../src/client/client-error.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { Producer } from '../../../src/client/producer/producer.ts';
import { TransactionAdmin } from '../../../src/client/admin/transaction-admin.ts';
import {
  coordinatorRecord,
  encodeCoordinatorRecord,
} from '../../../src/coordinator/runtime/coordinator-record.ts';
import { partitionFor } from '../../../src/coordinator/runtime/partition-for.ts';
import { TRANSACTION_LOG } from '../../../src/coordinator/transaction/transaction-records.ts';
import { TRANSACTION_STATE_TOPIC } from '../../../src/metadata/topics/internal-topics.ts';
import { MIXED, sizedValue } from '../../harness/data/sized-records.ts';
import { sleep } from '../../harness/wait.ts';
import { TRANSACTIONS, type TransactionLoad } from '../../migration/transaction-load.ts';
import type { Testbed } from '../testbed.ts';
import { JAVA_CLIENT_ID } from './third-party-transactions.ts';

/** The highest epoch that a producer can use; the coordinator reserves 32,767 for fencing. */
const LAST_EPOCH = 32_766;
const ID_COUNT = 300;
/** Index of the transactional id reserved for the Java producer. */
const JAVA_INDEX = 3;
/** Far above the producer ids that the controller allocates. */
const FIRST_PRODUCER_ID = 2 ** 40;
/** Each transaction bumps the epoch, so this many take every seeded id past `LAST_EPOCH`. */
const TRANSACTIONS_PER_ID = 6;
const ABANDONED_TIMEOUT_MS = 1_000;
const POLL_MS = 500;
const REQUEST_TIMEOUT_MS = 5_000;

/**
 * Drives one id at a time through the epoch overflow, either by commits and aborts or by a transaction
 * timeout.
 */
export class EpochOverflow {
  readonly #ports: ClientPorts;
  readonly #bootstrap: readonly string[];
  readonly #load: TransactionLoad;
  readonly #admin: TransactionAdmin;
  readonly #done: Promise<void>;
  #isStopped = false;
  overflowCount = 0;

  /** Call `seed` first. The transactions are checked together with those of `load`. */
  constructor(ports: ClientPorts, bootstrap: readonly string[], load: TransactionLoad) {
    this.#ports = ports;
    this.#bootstrap = bootstrap;
    this.#load = load;
    this.#admin = new TransactionAdmin(ports, { bootstrap, requestTimeoutMs: REQUEST_TIMEOUT_MS });
    this.#done = this.#run();
  }

  /** Creates `__transaction_state` and writes the ids to it. */
  static async seed(ports: ClientPorts, testbed: Testbed): Promise<void> {
    const bootstrap = testbed.cluster.bootstrap.split(',');
    const topicCreator = new Producer(ports, { bootstrap, transactionalId: 'creates-the-topic' });
    await topicCreator.begin().finally(() => topicCreator.close());
    const [topic] = await testbed.withAdmin((admin) => admin.describeTopics([TRANSACTION_STATE_TOPIC]));
    // Brokers accept writes to internal topics only from this client id.
    const producer = new Producer(ports, { bootstrap, clientId: '__admin_client', idempotent: false });
    const writes = Array.from({ length: ID_COUNT }, (_, i) => {
      const partition = partitionFor(transactionalIdOf(i), topic?.partitions.length ?? 1);
      return producer.send({ topic: TRANSACTION_STATE_TOPIC, partition, ...seedRecordOf(i) });
    });
    await Promise.all(writes).finally(() => producer.close());
  }

  /** Stops once the open transaction has completed. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    this.close();
  }

  close(): void {
    this.#isStopped = true;
    this.#admin.close();
  }

  async #run(): Promise<void> {
    const unused = new Set(Array.from({ length: ID_COUNT }, (_, i) => i));
    unused.delete(JAVA_INDEX);
    while (!this.#isStopped) {
      await sleep(POLL_MS);
      const listed = await this.#admin.list({ states: ['Empty'] }).catch(() => []);
      const loaded = new Set(listed.map(({ transactionalId }) => transactionalId));
      const i = [...unused].find((index) => loaded.has(transactionalIdOf(index)));
      if (i === undefined) continue;
      unused.delete(i);
      if (timesOut(i)) await this.#abandonTransaction(transactionalIdOf(i));
      const worker = this.#load.addProducer(transactionalIdOf(i));
      const hasOverflowed = (): boolean => worker.committedCount + worker.abortedCount >= TRANSACTIONS_PER_ID;
      while (!this.#isStopped && !hasOverflowed()) await sleep(POLL_MS);
      await worker.stop();
      worker.close();
      if (hasOverflowed()) this.overflowCount++;
    }
  }

  /** Opens a transaction in the last epoch and waits until the coordinator has aborted it. */
  async #abandonTransaction(transactionalId: string): Promise<void> {
    const record = { producer: this.#load.history.addProducer(true), number: 0 };
    const producer = new Producer(this.#ports, {
      bootstrap: this.#bootstrap,
      transactionalId,
      transactionTimeoutMs: ABANDONED_TIMEOUT_MS,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
    try {
      await producer.begin();
      await producer.send({ topic: TRANSACTIONS.name, key: recordKey(record), value: sizedValue(0, MIXED) });
    } catch (error) {
      // During a fault the transaction can time out before its record is written.
      if (!(error instanceof ClientError)) throw error;
    } finally {
      producer.close();
    }
    while (!this.#isStopped) {
      const description = await this.#admin.describe(transactionalId).catch(() => null);
      if (description !== null && !/^(Ongoing|Prepare)/.test(description.state)) return;
      await sleep(POLL_MS);
    }
  }
}

function transactionalIdOf(i: number): string {
  return i === JAVA_INDEX ? JAVA_CLIENT_ID : `overflow-${i}`;
}

/** Whether the id overflows through a transaction timeout instead of through commits and aborts. */
function timesOut(i: number): boolean {
  return i % 2 === 0;
}

/**
 * Returns the `__transaction_state` record of an id in state Empty, up to four epochs below `LAST_EPOCH`. An
 * id that times out starts one below, because InitProducerId bumps the epoch before the first transaction.
 */
function seedRecordOf(i: number): { readonly key: Buffer; readonly value: Buffer | null } {
  const value = {
    producerId: FIRST_PRODUCER_ID + i,
    previousProducerId: -1,
    nextProducerId: -1,
    producerEpoch: LAST_EPOCH - (timesOut(i) ? 1 : i % 5),
    nextProducerEpoch: -1,
    transactionTimeoutMs: ABANDONED_TIMEOUT_MS,
    // 0 is the code of state Empty.
    transactionStatus: 0,
    transactionPartitions: null,
    transactionLastUpdateTimestampMs: Date.now(),
    transactionStartTimestampMs: -1,
    clientTransactionVersion: 0,
  };
  return encodeCoordinatorRecord(
    coordinatorRecord(TRANSACTION_LOG, { transactionalId: transactionalIdOf(i) }, value),
  );
}
