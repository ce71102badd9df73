/** Runs a transactional Java producer, and Java and librdkafka consumers with read_committed isolation. */
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { parseRecordKey, recordKey } from '../../../sim/core/events.ts';
import type { Random } from '../../../src/base/random.ts';
import { scramProperties } from '../../harness/cluster/sasl-listeners.ts';
import { findTool, ROOT_DIRECTORY } from '../../harness/environment.ts';
import type { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { MIXED, sizedValue } from '../../harness/data/sized-records.ts';
import { eventually, sleep } from '../../harness/wait.ts';
import { TRANSACTIONS } from '../../migration/transaction-load.ts';
import { librdkafkaSasl, type SaslAccess } from '../third-party-producers.ts';
import type { History } from '../history.ts';

/** The transactional id and group id of the Java clients. */
export const JAVA_CLIENT_ID = 'java';

/** Far longer than any fault lasts, so a record or transaction that fails is always a violation. */
const CLIENT_TIMEOUT_MS = 4 * 3600_000;
const JAVA_PROPERTIES = {
  'transactional.id': JAVA_CLIENT_ID,
  'transaction.timeout.ms': 900_000,
  'request.timeout.ms': 5_000,
  'delivery.timeout.ms': CLIENT_TIMEOUT_MS,
  'max.block.ms': CLIENT_TIMEOUT_MS,
  'default.api.timeout.ms': CLIENT_TIMEOUT_MS,
  'group.id': JAVA_CLIENT_ID,
  'group.protocol': 'consumer',
  'auto.offset.reset': 'earliest',
  'isolation.level': 'read_committed',
};
const MAX_RECORDS = 20;
const ABORT_CHANCE = 0.25;
const PAUSE_MS = 300;
const MAX_STDERR_LENGTH = 1_500;
const WAIT = { timeoutMs: 30_000 };

export interface ThirdPartyPlan {
  readonly tools: KafkaTools;
  readonly bootstrap: string;
  readonly sasl: SaslAccess | null;
  /** The history of the transactional load, whose audit also covers these transactions. */
  readonly history: History;
}

/** Runs the clients on the topic of the transactional load. */
export class ThirdPartyTransactions {
  readonly #history: History;
  readonly #children: ChildProcessWithoutNullStreams[] = [];
  /** The records that each consumer has read, as `partition key` strings. */
  readonly #consumed = new Map<string, Set<string>>();
  readonly #committed: string[] = [];
  readonly #kill = (): void => this.#children.forEach((child) => child.kill('SIGKILL'));
  #onTransactionEnd: (() => void) | null = null;
  #isStopped = false;
  #isClosed = false;
  committedCount = 0;

  constructor({ tools, bootstrap, sasl, history }: ThirdPartyPlan, random: Random) {
    this.#history = history;
    const servers = sasl?.bootstrap ?? bootstrap;
    const security = sasl === null ? {} : scramProperties(sasl.credentials);
    const properties = Object.entries({ ...JAVA_PROPERTIES, ...security, 'bootstrap.servers': servers });
    const args = [TRANSACTIONS.name, ...properties.map(([name, value]) => `${name}=${value}`)];
    const source = join(ROOT_DIRECTORY, 'test/java/ChaosTransactions.java');
    const java = this.#spawn('Java', tools.java, tools.javaArguments(source, args));
    const settings = ['isolation.level=read_committed', 'socket.timeout.ms=10000', ...librdkafkaSasl(sasl)];
    const consume = ['-C', '-E', '-q', '-u', '-b', servers, '-t', TRANSACTIONS.name, '-f', '%p %o %k\n'];
    const options = settings.flatMap((setting) => ['-X', setting]);
    this.#spawn('librdkafka', findTool('kcat') ?? 'kcat', [...consume, ...options]);
    process.once('exit', this.#kill);
    void this.#produce(java, random);
  }

  /**
   * Completes the open transaction, waits until both consumers have read every committed record, then stops
   * the clients.
   */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await eventually('the Java producer ends its transaction', () => this.#onTransactionEnd === null, WAIT);
    for (const [name, read] of this.#consumed) {
      const hasAll = (): boolean => this.#committed.every((record) => read.has(record));
      await eventually(`the ${name} consumer reads every committed record`, hasAll, WAIT);
    }
    this.close();
  }

  close(): void {
    this.#isStopped = this.#isClosed = true;
    process.off('exit', this.#kill);
    this.#kill();
  }

  #spawn(name: string, command: string, args: readonly string[]): ChildProcessWithoutNullStreams {
    const child = spawn(command, args);
    const read = new Set<string>();
    let stderrTail = '';
    this.#children.push(child);
    this.#consumed.set(name, read);
    child.stdin.on('error', () => undefined);
    child.stderr.on(
      'data',
      (text: Buffer) => (stderrTail = (stderrTail + text.toString()).slice(-MAX_STDERR_LENGTH)),
    );
    child.once('close', () => {
      if (!this.#isClosed)
        this.#history.report('clients see only retriable errors', `${name} exited: ${stderrTail}`);
    });
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (line === 'done') this.#onTransactionEnd?.();
      // kcat writes each field separately, so killing it can truncate its last line.
      else if (!this.#isClosed) this.#observe(line, read);
    });
    return child;
  }

  #observe(line: string, read: Set<string>): void {
    const [index, offset, key = ''] = line.split(' ');
    const partition = `${TRANSACTIONS.name}-${index}`;
    const record = parseRecordKey(key);
    read.add(`${partition} ${key}`);
    if (record === null)
      this.#history.emit({ kind: 'invalid-read', partition, detail: `unknown record ${line}` });
    else this.#history.emit({ kind: 'observed', partition, offset: Number(offset), record, durable: true });
  }

  async #produce({ stdin }: ChildProcessWithoutNullStreams, random: Random): Promise<void> {
    const producer = this.#history.addProducer(true);
    for (let number = 0; !this.#isStopped; await sleep(PAUSE_MS)) {
      stdin.write('begin\n');
      const records = Array.from({ length: random.between(1, MAX_RECORDS) }, () => {
        const index = random.below(TRANSACTIONS.partitions);
        const key = recordKey({ producer, number });
        stdin.write(`send ${index} ${key} ${sizedValue(number++, MIXED).toString('latin1')}\n`, 'latin1');
        return { partition: `${TRANSACTIONS.name}-${index}`, key };
      });
      const shouldCommit = !random.chance(ABORT_CHANCE);
      // Identifies the transaction in the history, so it must be unique across all producers.
      const id = producer * 1_000_000 + this.committedCount;
      if (shouldCommit)
        this.#history.emit({ kind: 'commit-request', transaction: { id, records, consumed: null } });
      stdin.write(shouldCommit ? 'commit\n' : 'abort\n');
      await new Promise<void>((resolve) => (this.#onTransactionEnd = resolve));
      this.#onTransactionEnd = null;
      if (!shouldCommit) continue;
      this.#history.emit({ kind: 'commit-response', id, isCommitted: true });
      this.#committed.push(...records.map(({ partition, key }) => `${partition} ${key}`));
      this.committedCount++;
    }
  }
}
