import type { Random } from '../../../src/base/random.ts';
import { KafkaTools } from '../../harness/kafka-tools.ts';
import { realPorts } from '../../harness/own-client.ts';
import { ACCOUNTS, AccountLoad } from '../../migration/accounts.ts';
import { compareCompacted } from '../../migration/compacted-replicas.ts';
import { TRANSACTIONS, TransactionLoad } from '../../migration/transactions.ts';
import type { Arena } from '../arena.ts';
import { foreignClients } from '../foreign-producers.ts';
import type { History } from '../history.ts';
import { Load } from '../load.ts';
import { compareReplicas } from '../replica-logs.ts';
import { createUsers, Outsider, WRITER } from './access-control.ts';
import { EpochOverflow } from './epoch-overflow.ts';
import { ThirdPartyTransactions } from './third-party-transactions.ts';
import { TopicChurn } from './topic-churn.ts';

const TRANSACTORS = 2;

/** Selects the optional workloads. */
export interface WorkloadPlan {
  /** Enables transactions, a compacted topic and topic churn. */
  readonly isFull: boolean;
  readonly overflowsEpochs: boolean;
}

/** All clients of a chaos run. */
export class Workloads {
  readonly #arena: Arena;
  readonly #history: History;
  readonly #ports = realPorts();
  #records: Load | null = null;
  #accounts: AccountLoad | null = null;
  #transactions: TransactionLoad | null = null;
  #thirdParty: ThirdPartyTransactions | null = null;
  #overflow: EpochOverflow | null = null;
  #churn: TopicChurn | null = null;
  #outsider: Outsider | null = null;
  #compared = 'the replicas were not compared';

  constructor(arena: Arena, history: History) {
    this.#arena = arena;
    this.#history = history;
  }

  /** Creates users and topics, and starts the clients. */
  async start({ isFull, overflowsEpochs }: WorkloadPlan, random: Random): Promise<void> {
    const [arena, history, { ports }] = [this.#arena, this.#history, this.#ports];
    const bootstrap = arena.cluster.bootstrap.split(',');
    const { saslBootstrap } = arena;
    const sasl =
      saslBootstrap.length === 0 ? null : { bootstrap: saslBootstrap.join(','), credentials: WRITER };
    const clients = await foreignClients(sasl);
    if (sasl !== null) {
      const topics = [...clients, TRANSACTIONS].map(({ name }) => name);
      await createUsers(ports, arena, topics);
      this.#outsider = new Outsider(ports, arena, history);
    }
    if (overflowsEpochs) await EpochOverflow.seed(ports, arena);
    this.#records = await Load.start(arena, history, { clients, random: random.fork() });
    if (!isFull) return;
    await arena.createTopics(
      [ACCOUNTS, TRANSACTIONS].map(({ partitions, ...topic }) => ({ ...topic, numPartitions: partitions })),
    );
    this.#accounts = new AccountLoad(ports, bootstrap, history, random.fork());
    this.#transactions = new TransactionLoad(ports, bootstrap, TRANSACTORS, random.fork());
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
    this.#churn = new TopicChurn(arena, random.fork());
    if (overflowsEpochs) this.#overflow = new EpochOverflow(ports, bootstrap, this.#transactions);
  }

  /** Stops producing and checks that everything acknowledged to the clients can be consumed. */
  async finish(): Promise<void> {
    this.#outsider?.close();
    await Promise.all([this.#churn?.stop(), this.#overflow?.stop(), this.#thirdParty?.finish()]);
    await Promise.all([this.#transactions?.finish(), this.#accounts?.finish(), this.#records?.finish()]);
  }

  /** Compares the logs of the stopped brokers. */
  compareReplicas(): void {
    const arena = this.#arena;
    const places = {
      ids: arena.brokerIds,
      replicationFactor: arena.plan.replicationFactor,
      dataDirectoryOf: (id: number) => arena.dataDirectoryOf(id),
    };
    const length = this.#transactions === null ? 0 : TRANSACTIONS.partitions;
    const transactional = Array.from({ length }, (_, partition) => ({ topic: TRANSACTIONS.name, partition }));
    const partitions = [...(this.#records?.partitions ?? []), ...transactional];
    const batches = compareReplicas(places, partitions, this.#history);
    const ids = arena.brokerIds.filter((id) => arena.hasReplica(id, `${ACCOUNTS.name}-0`));
    const keys = ids.length === 0 ? 0 : compareCompacted({ ...places, ids }, [ACCOUNTS.name], this.#history);
    this.#compared = `${batches} batches and ${keys} compacted keys compared on ${places.replicationFactor} replicas`;
  }

  /** Summary lines for the end of the run. */
  get summary(): string[] {
    const { acknowledgedCount, observedCount, commitCount } = this.#history;
    return [
      `${acknowledgedCount} records acknowledged, ${observedCount} read, ${commitCount} offset commits`,
      this.#transactions?.summary,
      this.#thirdParty && `${this.#thirdParty.committedCount} transactions committed by the Java producer`,
      this.#overflow && `${this.#overflow.overflowCount} producer epochs overflowed`,
      this.#outsider && `${this.#outsider.deniedCount} requests without an ACL denied`,
      this.#compared,
    ].filter((line) => typeof line === 'string');
  }

  /** Closes all clients without draining them. */
  async close(): Promise<void> {
    this.#thirdParty?.close();
    for (const one of [this.#outsider, this.#churn, this.#overflow, this.#transactions, this.#accounts])
      one?.close();
    await this.#records?.close();
    await this.#ports.close();
  }
}
