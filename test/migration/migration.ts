import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { Random } from '../../src/base/random.ts';
import type { Admin } from '../../src/client/admin.ts';
import { electLeaders } from '../../src/client/elections.ts';
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../src/metadata/internal-topics.ts';
import { Arena } from '../chaos/arena.ts';
import type { ForeignClient } from '../chaos/foreign-producers.ts';
import { History } from '../chaos/history.ts';
import { Load } from '../chaos/load.ts';
import { compareReplicas } from '../chaos/replica-logs.ts';
import { replaceOneByOne } from '../chaos/upgrade.ts';
import type { NodeProgram } from '../harness/cluster/node-program.ts';
import { realPorts } from '../harness/own-client.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';
import { ACCOUNTS, AccountLoad } from './accounts.ts';
import { compareCompacted } from './compacted-replicas.ts';
import { TRANSACTIONS, TransactionLoad } from './transactions.ts';

const NODES = 3;
const TRANSACTORS = 2;
/** Makes the log cleaner run frequently. */
const SETTINGS = { 'log.cleaner.backoff.ms': '1000' };
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const IN_SYNC_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 10_000;

/** Minimum client progress between two migration steps. */
const PROGRESS = { records: 100, transactions: 5 };

export interface MigrationPlan {
  readonly program: NodeProgram;
  /** Additional third-party producers. */
  readonly clients?: readonly ForeignClient[];
  /** Passed to `Load.start`. */
  readonly pace?: number;
  /** The program of three spare nodes (4 to 6), which are not started initially. Implies a dynamic quorum. */
  readonly successor?: NodeProgram;
}

/**
 * A three-node cluster whose nodes switch between broker implementations while clients produce, consume and
 * run transactions.
 */
export class Migration {
  readonly arena: Arena;
  readonly #t: TestContext;
  readonly #startedMs = performance.now();
  readonly #history: History;
  readonly #load: Load;
  readonly #accounts: AccountLoad;
  readonly #transactions: TransactionLoad;

  private constructor(t: TestContext, arena: Arena, history: History, load: Load, random: Random) {
    const { ports, close } = realPorts();
    const bootstrap = arena.cluster.bootstrap.split(',');
    this.arena = arena;
    this.#t = t;
    this.#history = history;
    this.#load = load;
    this.#accounts = new AccountLoad(ports, bootstrap, history, random.fork());
    this.#transactions = new TransactionLoad(ports, bootstrap, TRANSACTORS, random.fork());
    t.after(async () => {
      this.#accounts.close();
      this.#transactions.close();
      await load.close();
      await close();
    });
  }

  /**
   * Starts the cluster and the clients, and waits until the clients make progress. Everything is stopped
   * after the test.
   */
  static async start(
    t: TestContext,
    { program, successor, clients = [], pace = 1 }: MigrationPlan,
  ): Promise<Migration> {
    const directory = temporaryDirectory('migration');
    const arena = await Arena.start({
      nodes: NODES,
      target: 'kafka',
      program,
      replicationFactor: NODES,
      minInsyncReplicas: NODES - 1,
      directory: directory.path,
      isolated: false,
      settings: SETTINGS,
      ...(successor === undefined
        ? {}
        : { voters: 'standalone', spares: Array.from({ length: NODES }, () => successor) }),
    });
    t.after(async () => {
      await arena.close();
      directory.remove();
    });
    const topics = [ACCOUNTS, TRANSACTIONS].map(({ partitions: numPartitions, ...rest }) => ({
      ...rest,
      numPartitions,
    }));
    for (const { error } of await arena.ask((admin) => admin.createTopics(topics)))
      if (error !== null) throw error;
    const history = new History();
    const random = new Random(NODES);
    const load = await Load.start(arena, history, { clients, random: random.fork(), pace });
    const migration = new Migration(t, arena, history, load, random);
    await migration.untilClientsGoOn();
    migration.tell('all clients are running');
    return migration;
  }

  /**
   * Switches the nodes to `program` one at a time. After each node, restores the preferred leaders, waits for
   * client progress, and calls `afterEachNode`.
   */
  async replaceAll(program: NodeProgram, work: () => Promise<void> = () => Promise.resolve()): Promise<void> {
    await replaceOneByOne(this.arena, program, this.#history, async () => {
      await this.spreadLeaders();
      await this.untilClientsGoOn();
      this.tell('node replaced and in sync');
      await work();
    });
  }

  /** Kills a node and restarts it after the clients have made progress without it. */
  async kill(id: number): Promise<void> {
    const { process } = this.arena.cluster.node(id);
    await process.kill();
    await this.untilClientsGoOn();
    await process.start();
    await this.arena.untilInSync(IN_SYNC_TIMEOUT_MS);
    await this.spreadLeaders();
    this.tell(`node ${id} was killed and restarted`);
  }

  /** Moves leadership of every partition to its preferred replica. */
  async spreadLeaders(): Promise<void> {
    const areSpread = async (admin: Admin): Promise<boolean> => {
      await electLeaders(admin, 'preferred', null);
      const topics = await admin.describeTopics(null);
      return topics.every(({ partitions }) =>
        partitions.every(({ leader, replicas }) => leader === replicas[0]),
      );
    };
    await eventually('all preferred replicas are leaders', () => this.arena.ask(areSpread), WAIT);
  }

  /** Waits until the producers, transactional producers and consumers have all made progress. */
  async untilClientsGoOn(): Promise<void> {
    const records = this.#history.acknowledgedCount + PROGRESS.records;
    const transactions = this.#transactions.committedCount + PROGRESS.transactions;
    const commits = this.#history.commitCount;
    await eventually(
      'all clients make progress',
      () =>
        this.#violations.length > 0 ||
        (this.#history.acknowledgedCount >= records &&
          this.#transactions.committedCount >= transactions &&
          this.#history.commitCount > commits),
      WAIT,
    );
    this.#expectNothingWrong();
  }

  /** Stops the clients and the nodes, and verifies the clients' history against all replicas. */
  async finish(): Promise<void> {
    await this.#transactions.finish();
    await this.#accounts.finish();
    await this.#load.finish();
    this.#expectNothingWrong();
    await this.arena.untilInSync(IN_SYNC_TIMEOUT_MS);
    this.tell('all records verified');
    const nodes = this.arena.cluster.nodes.filter(({ process }) => process.running);
    // Kafka's controlled shutdown waits for minutes once the quorum is gone, so ignore timeouts.
    await Promise.all(nodes.map(({ process }) => process.stop(STOP_TIMEOUT_MS).catch(() => undefined)));
    // Kafka adds this suffix to logs that it believes do not belong on the node.
    const strays = nodes.flatMap(({ id }) =>
      readdirSync(this.arena.dataDirectoryOf(id)).filter((name) => name.endsWith('-stray')),
    );
    assert.deepEqual(strays, []);
    const places = {
      ids: nodes.map(({ id }) => id),
      replicationFactor: this.arena.plan.replicationFactor,
      dataDirectoryOf: (id: number) => this.arena.dataDirectoryOf(id),
    };
    const ofTransactions = Array.from({ length: TRANSACTIONS.partitions }, (_, partition) => ({
      topic: TRANSACTIONS.name,
      partition,
    }));
    const batches = compareReplicas(places, [...this.#load.partitions, ...ofTransactions], this.#history);
    const compacted = [ACCOUNTS.name, GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC];
    const keys = compareCompacted(places, compacted, this.#history);
    this.#expectNothingWrong();
    this.tell(`${batches} batches and ${keys} keys are equal on all nodes`);
  }

  get #violations(): string[] {
    return [...this.#history.violations, ...this.#transactions.history.violations].map(
      ({ message }) => message,
    );
  }

  #expectNothingWrong(): void {
    assert.deepEqual(this.#violations, []);
  }

  /** Reports the progress of the migration as a test diagnostic. */
  tell(what: string): void {
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(0);
    const programs = this.arena.cluster.nodes
      .filter(({ process }) => process.running)
      .map(({ id, program }) => `${id} ${program.name}`)
      .join(', ');
    const { longestGapMs } = this.#load.clock;
    const gap = `longest time without an accepted write ${(longestGapMs / 1000).toFixed(1)} s`;
    const done = `${this.#history.acknowledgedCount} records acknowledged, ${this.#transactions.summary}`;
    this.#t.diagnostic(`${seconds} s, ${programs}: ${what}; ${done}; ${gap}`);
  }
}
