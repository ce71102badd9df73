import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import type { TestContext } from 'node:test';
import { Random } from '../../src/base/random.ts';
import { GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC } from '../../src/metadata/topics/internal-topics.ts';
import { Testbed } from '../chaos/testbed.ts';
import type { ThirdPartyClient } from '../chaos/third-party-producers.ts';
import { History } from '../chaos/history.ts';
import { Load } from '../chaos/load.ts';
import { compareReplicas } from '../chaos/replica-logs.ts';
import { rollingRestartWith } from '../chaos/upgrade.ts';
import type { NodeProgram } from '../harness/cluster/node-program.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { temporaryDirectory } from '../harness/temporary.ts';
import { eventually } from '../harness/wait.ts';
import { ACCOUNTS, AccountLoad } from './account-load.ts';
import { compareCompacted } from './compacted-replicas.ts';
import { TRANSACTIONS, TransactionLoad } from './transaction-load.ts';

const NODES = 3;
const TRANSACTIONAL_PRODUCERS = 2;
/** Makes the log cleaner run frequently. */
const SETTINGS = { 'log.cleaner.backoff.ms': '1000' };
const WAIT = { timeoutMs: 60_000, intervalMs: 250 };
const IN_SYNC_TIMEOUT_MS = 60_000;
const STOP_TIMEOUT_MS = 10_000;

/** Minimum client progress between two migration steps. */
const MIN_PROGRESS = { records: 100, transactions: 5 };

export interface MigrationPlan {
  readonly program: NodeProgram;
  /** Additional third-party producers. */
  readonly clients?: readonly ThirdPartyClient[];
  /** Rate multiplier for the built-in producers and the rereader. Defaults to 1. */
  readonly rateMultiplier?: number;
  /** The program of three spare nodes (4 to 6), which are not started initially. Implies a dynamic quorum. */
  readonly spareProgram?: NodeProgram;
}

/**
 * A cluster of three nodes, plus optional spares, whose nodes switch between broker implementations while
 * clients produce, consume and run transactions.
 */
export class Migration {
  readonly testbed: Testbed;
  readonly #t: TestContext;
  readonly #startedMs = performance.now();
  readonly #history: History;
  readonly #load: Load;
  readonly #accounts: AccountLoad;
  readonly #transactions: TransactionLoad;

  private constructor(t: TestContext, testbed: Testbed, history: History, load: Load, random: Random) {
    const { ports, close } = realPorts();
    const bootstrap = testbed.cluster.bootstrap.split(',');
    this.testbed = testbed;
    this.#t = t;
    this.#history = history;
    this.#load = load;
    this.#accounts = new AccountLoad(ports, bootstrap, history, random.fork());
    this.#transactions = new TransactionLoad(ports, bootstrap, TRANSACTIONAL_PRODUCERS, random.fork());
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
    { program, spareProgram, clients = [], rateMultiplier = 1 }: MigrationPlan,
  ): Promise<Migration> {
    const directory = temporaryDirectory('migration');
    const testbed = await Testbed.start({
      nodes: NODES,
      // Has no effect here, because `program` determines what the nodes run.
      target: 'kafka',
      program,
      replicationFactor: NODES,
      minInsyncReplicas: NODES - 1,
      directory: directory.path,
      isolated: false,
      settings: SETTINGS,
      ...(spareProgram === undefined
        ? {}
        : { voters: 'standalone', spares: Array.from({ length: NODES }, () => spareProgram) }),
    });
    t.after(async () => {
      await testbed.close();
      directory.remove();
    });
    const topics = [ACCOUNTS, TRANSACTIONS].map(({ partitions: numPartitions, ...rest }) => ({
      ...rest,
      numPartitions,
    }));
    await testbed.createTopics(topics);
    const history = new History();
    const random = new Random(NODES);
    const load = await Load.start(testbed, history, { clients, random: random.fork(), rateMultiplier });
    const migration = new Migration(t, testbed, history, load, random);
    await migration.waitForClientProgress();
    migration.logProgress('all clients are running');
    return migration;
  }

  /**
   * Switches the nodes to `program` one at a time. After each node, restores the preferred leaders, waits for
   * client progress, and calls `afterEachNode`.
   */
  async replaceAll(
    program: NodeProgram,
    afterEachNode: () => Promise<void> = () => Promise.resolve(),
  ): Promise<void> {
    await rollingRestartWith(this.testbed, program, this.#history, async () => {
      await this.testbed.electPreferredLeaders();
      await this.waitForClientProgress();
      this.logProgress('node replaced and in sync');
      await afterEachNode();
    });
  }

  /** Kills a node and restarts it after the clients have made progress without it. */
  async kill(id: number): Promise<void> {
    const { process } = this.testbed.cluster.node(id);
    await process.kill();
    await this.waitForClientProgress();
    await process.start();
    await this.testbed.waitUntilInSync(IN_SYNC_TIMEOUT_MS);
    await this.testbed.electPreferredLeaders();
    this.logProgress(`node ${id} was killed and restarted`);
  }

  /** Waits until the producers, transactional producers and consumers have all made progress. */
  async waitForClientProgress(): Promise<void> {
    const minAcknowledged = this.#history.acknowledgedCount + MIN_PROGRESS.records;
    const minCommitted = this.#transactions.committedCount + MIN_PROGRESS.transactions;
    const previousCommitCount = this.#history.commitCount;
    await eventually(
      'all clients make progress',
      () =>
        // Stop waiting after a violation, so that the test reports it instead of a timeout.
        this.#violations.length > 0 ||
        (this.#history.acknowledgedCount >= minAcknowledged &&
          this.#transactions.committedCount >= minCommitted &&
          this.#history.commitCount > previousCommitCount),
      WAIT,
    );
    this.#assertNoViolations();
  }

  /** Stops the clients and the nodes, and verifies the clients' history against all replicas. */
  async finish(): Promise<void> {
    await this.#transactions.finish();
    await this.#accounts.finish();
    await this.#load.finish();
    this.#assertNoViolations();
    // Nodes that the spares have replaced stay down. Any other missing broker fails the wait.
    const nodes = this.testbed.cluster.nodes.filter(({ process }) => process.running);
    await this.testbed.waitUntilInSync(
      IN_SYNC_TIMEOUT_MS,
      nodes.map(({ process }) => process.bootstrap),
    );
    this.logProgress('all records verified');
    // Kafka's controlled shutdown waits for minutes once the quorum is gone, so ignore timeouts.
    await Promise.all(nodes.map(({ process }) => process.stop(STOP_TIMEOUT_MS).catch(() => undefined)));
    // Kafka adds this suffix to logs that it believes do not belong on the node.
    const strays = nodes.flatMap(({ id }) =>
      readdirSync(this.testbed.dataDirectoryOf(id)).filter((name) => name.endsWith('-stray')),
    );
    assert.deepEqual(strays, []);
    const replicaLocations = {
      ids: nodes.map(({ id }) => id),
      replicationFactor: this.testbed.plan.replicationFactor,
      dataDirectoryOf: (id: number) => this.testbed.dataDirectoryOf(id),
    };
    const transactionPartitions = Array.from({ length: TRANSACTIONS.partitions }, (_, partition) => ({
      topic: TRANSACTIONS.name,
      partition,
    }));
    const batches = compareReplicas(
      replicaLocations,
      [...this.#load.partitions, ...transactionPartitions],
      this.#history,
    );
    const compacted = [ACCOUNTS.name, GROUP_METADATA_TOPIC, TRANSACTION_STATE_TOPIC];
    const keys = compareCompacted(replicaLocations, compacted, this.#history);
    this.#assertNoViolations();
    this.logProgress(`${batches} batches and ${keys} keys are equal on all nodes`);
  }

  get #violations(): string[] {
    return [...this.#history.violations, ...this.#transactions.history.violations].map(
      ({ message }) => message,
    );
  }

  #assertNoViolations(): void {
    assert.deepEqual(this.#violations, []);
  }

  /** Reports the progress of the migration as a test diagnostic. */
  logProgress(step: string): void {
    const seconds = ((performance.now() - this.#startedMs) / 1000).toFixed(0);
    const programs = this.testbed.cluster.nodes
      .filter(({ process }) => process.running)
      .map(({ id, program }) => `${id} ${program.name}`)
      .join(', ');
    const { longestGapMs } = this.#load.ackTimer;
    const gap = `longest time without an accepted write ${(longestGapMs / 1000).toFixed(1)} s`;
    const totals = `${this.#history.acknowledgedCount} records acknowledged, ${this.#transactions.summary}`;
    this.#t.diagnostic(`${seconds} s, ${programs}: ${step}; ${totals}; ${gap}`);
  }
}
