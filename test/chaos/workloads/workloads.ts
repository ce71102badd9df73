import type { Random } from '../../../src/base/random.ts';
import { KafkaTools } from '../../harness/brokers/kafka-tools.ts';
import { realPorts } from '../../harness/clients/real-ports.ts';
import { ACCOUNTS, AccountLoad } from '../../migration/account-load.ts';
import { compareCompacted } from '../../migration/compacted-replicas.ts';
import { TRANSACTIONS, TransactionLoad } from '../../migration/transaction-load.ts';
import type { Testbed } from '../testbed.ts';
import { thirdPartyClients } from '../third-party-producers.ts';
import type { History } from '../history.ts';
import { Load } from '../load.ts';
import { compareReplicas } from '../replica-logs.ts';
import { createUsers, UnauthorizedClient, WRITER } from './access-control.ts';
import { EpochOverflow } from './epoch-overflow.ts';
import { ThirdPartyTransactions } from './third-party-transactions.ts';
import { TopicChurn } from './topic-churn.ts';

const TRANSACTIONAL_PRODUCERS = 2;

/** Selects the optional workloads. */
export interface WorkloadPlan {
  readonly overflowsEpochs: boolean;
}

/** All clients of a chaos run. */
export class Workloads {
  readonly #testbed: Testbed;
  readonly #history: History;
  readonly #ports = realPorts();
  #records: Load | null = null;
  #accounts: AccountLoad | null = null;
  #transactions: TransactionLoad | null = null;
  #thirdParty: ThirdPartyTransactions | null = null;
  #overflow: EpochOverflow | null = null;
  #churn: TopicChurn | null = null;
  #unauthorized: UnauthorizedClient | null = null;
  #comparisonSummary = 'the replicas were not compared';

  constructor(testbed: Testbed, history: History) {
    this.#testbed = testbed;
    this.#history = history;
  }

  /** Creates users and topics, and starts the clients. */
  async start({ overflowsEpochs }: WorkloadPlan, random: Random): Promise<void> {
    const [testbed, history, { ports }] = [this.#testbed, this.#history, this.#ports];
    const bootstrap = testbed.cluster.bootstrap.split(',');
    const { saslBootstrap } = testbed;
    const sasl =
      saslBootstrap.length === 0 ? null : { bootstrap: saslBootstrap.join(','), credentials: WRITER };
    const clients = await thirdPartyClients(sasl);
    if (sasl !== null) {
      const topics = [...clients, TRANSACTIONS].map(({ name }) => name);
      await createUsers(ports, testbed, topics);
      this.#unauthorized = new UnauthorizedClient(ports, testbed, history);
    }
    if (overflowsEpochs) await EpochOverflow.seed(ports, testbed);
    this.#records = await Load.start(testbed, history, { clients, random: random.fork() });
    await testbed.createTopics(
      [ACCOUNTS, TRANSACTIONS].map(({ partitions, ...topic }) => ({ ...topic, numPartitions: partitions })),
    );
    this.#accounts = new AccountLoad(ports, bootstrap, history, random.fork());
    this.#transactions = new TransactionLoad(ports, bootstrap, TRANSACTIONAL_PRODUCERS, random.fork());
    history.include(this.#transactions.history);
    this.#thirdParty = new ThirdPartyTransactions(
      {
        tools: await KafkaTools.provide(),
        bootstrap: bootstrap.join(),
        sasl,
        history: this.#transactions.history,
      },
      random.fork(),
    );
    this.#churn = new TopicChurn(testbed, random.fork());
    if (overflowsEpochs) this.#overflow = new EpochOverflow(ports, bootstrap, this.#transactions);
  }

  /** Stops producing and checks that everything acknowledged to the clients can be consumed. */
  async finish(): Promise<void> {
    this.#unauthorized?.close();
    await Promise.all([this.#churn?.stop(), this.#overflow?.stop(), this.#thirdParty?.finish()]);
    await Promise.all([this.#transactions?.finish(), this.#accounts?.finish(), this.#records?.finish()]);
  }

  /** Compares the logs of the stopped brokers. */
  compareReplicas(): void {
    const testbed = this.#testbed;
    const locations = {
      ids: testbed.workerIds,
      replicationFactor: testbed.plan.replicationFactor,
      dataDirectoryOf: (id: number) => testbed.dataDirectoryOf(id),
    };
    const partitionCount = this.#transactions === null ? 0 : TRANSACTIONS.partitions;
    const transactional = Array.from({ length: partitionCount }, (_, partition) => ({
      topic: TRANSACTIONS.name,
      partition,
    }));
    const partitions = [...(this.#records?.partitions ?? []), ...transactional];
    const batches = compareReplicas(locations, partitions, this.#history);
    const ids = testbed.workerIds.filter((id) => testbed.hasReplica(id, `${ACCOUNTS.name}-0`));
    const keys =
      ids.length === 0 ? 0 : compareCompacted({ ...locations, ids }, [ACCOUNTS.name], this.#history);
    this.#comparisonSummary = `${batches} batches and ${keys} compacted keys compared on ${locations.replicationFactor} replicas`;
  }

  /** Summary lines for the end of the run. */
  get summary(): string[] {
    const { acknowledgedCount, observedCount, commitCount } = this.#history;
    return [
      `${acknowledgedCount} records acknowledged, ${observedCount} read, ${commitCount} offset commits`,
      this.#transactions?.summary,
      this.#thirdParty && `${this.#thirdParty.committedCount} transactions committed by the Java producer`,
      this.#overflow && `${this.#overflow.overflowCount} producer epochs overflowed`,
      this.#unauthorized && `${this.#unauthorized.deniedCount} requests without an ACL denied`,
      this.#comparisonSummary,
    ].filter((line) => typeof line === 'string');
  }

  /** Closes all clients without draining them. */
  async close(): Promise<void> {
    this.#thirdParty?.close();
    for (const workload of [
      this.#unauthorized,
      this.#churn,
      this.#overflow,
      this.#transactions,
      this.#accounts,
    ])
      workload?.close();
    await this.#records?.close();
    await this.#ports.close();
  }
}
