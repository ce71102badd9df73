import type { ClientHost } from '../replication/client-host.ts';
import { Reader } from '../replication/reader.ts';
import { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import type { World } from '../core/world.ts';
import { CommitFaults, type CommitStage } from './commit-faults.ts';
import { seedProducerEpochs } from './initial-epochs.ts';
import { OffsetRaces } from './offset-races.ts';
import { RetryingClient, RequestFailedError } from './retrying-client.ts';
import { committedOffset, type GroupTopicPartition, type TopicPartition } from './producer-session.ts';
import { TopicCreator } from './topic-creator.ts';
import type { TransactionScenario } from './transaction-scenario.ts';
import { Transactor } from './transactor.ts';

const WARM_UP_TIMEOUT_MS = 5_000;

/**
 * Simulates transactions. Applications write to replicated partitions and commit or abort while nodes stop,
 * freeze and are partitioned. After the faults are lifted, every transaction must complete and be visible
 * either entirely or not at all.
 */
export class TransactionRun {
  readonly #world: World;
  readonly #scenario: TransactionScenario;
  readonly #cluster: ReplicatedCluster;
  readonly #transactors: readonly Transactor[];
  readonly #readers: readonly Reader[];
  readonly #creator: TopicCreator;
  readonly #admin: ClientHost;
  readonly #auditor: ClientHost;
  /** Null outside the fault injection phase, and in runs without commit faults. */
  #commitFaults: CommitFaults | null = null;
  #offsetRaces: OffsetRaces | null = null;
  #lastTransactionId = 0;

  constructor(world: World, scenario: TransactionScenario) {
    this.#world = world;
    this.#scenario = scenario;
    const transactors = scenario.transactors.map(({ transactionalId, id }) => `${transactionalId}.${id}`);
    const readers = scenario.readers.map(
      ({ topic, rackAwareness }) => `reader-${topic}${rackAwareness === undefined ? '' : '-nearby'}`,
    );
    const cluster = new ReplicatedCluster(world, scenario, scenario.durableTopics, [
      ...transactors,
      ...readers,
    ]);
    this.#cluster = cluster;
    this.#admin = cluster.createHost('admin');
    this.#auditor = cluster.createHost('auditor');
    this.#creator = new TopicCreator(scenario.newTopics, cluster.createHost('creator'));
    const context = {
      nextId: (): number => ++this.#lastTransactionId,
      newestPartition: (): TopicPartition | null => {
        const topic = this.#creator.created.at(-1);
        return topic === undefined ? null : { topic: topic.name, partition: 0 };
      },
      onCommit: (id: string, stage: CommitStage): void => this.#commitFaults?.onCommit(id, stage),
      onOffsetRace: (): void => this.#offsetRaces?.stallVerifications(),
    };
    this.#transactors = scenario.transactors.map(
      (plan, i) => new Transactor(plan, cluster.createHost(transactors[i] as string), context),
    );
    this.#readers = scenario.readers.map(
      (plan, i) => new Reader(plan, cluster.createHost(readers[i] as string)),
    );
  }

  /** Simulates `events` events, then heals the cluster. Any violation is recorded in `world.failure`. */
  async run(events: number): Promise<void> {
    const { clock } = this.#world;
    const { machines } = this.#cluster;
    await machines.start();
    await this.#cluster.createTopics(this.#admin);
    await this.#seedProducerEpochs();
    for (const client of [...this.#transactors, ...this.#readers]) client.start();
    if (this.#scenario.warmsUp)
      await machines.drive(
        () => this.#transactors.some(({ committed }) => committed > 0),
        WARM_UP_TIMEOUT_MS,
      );
    this.#creator.start();
    machines.scheduleFaults();
    const { commitFault, racingConsumer } = this.#scenario;
    if (commitFault !== undefined)
      this.#commitFaults = new CommitFaults(this.#world, this.#cluster, commitFault);
    if (racingConsumer !== undefined) {
      this.#offsetRaces = new OffsetRaces(this.#cluster.createHost('consumer'), machines.internet);
      this.#offsetRaces.start(racingConsumer);
    }
    const endEventCount = clock.eventsRun + events;
    await machines.drive(() => clock.eventsRun >= endEventCount, Number.POSITIVE_INFINITY);
    if (this.#world.failure === null) await this.#heal();
    const topics = [...this.#scenario.topics, ...this.#creator.created];
    if (this.#world.failure === null) await this.#cluster.audit(this.#auditor, true, topics);
    if (this.#world.failure === null) await this.#auditOffsets();
  }

  async #seedProducerEpochs(): Promise<void> {
    const { initialEpochs, statePartitions } = this.#scenario;
    let isDone = false;
    seedProducerEpochs(this.#admin, initialEpochs, statePartitions).then(
      () => (isDone = true),
      (error: Error) => this.#world.fail(error),
    );
    await this.#cluster.machines.expectEventually(() =>
      isDone ? null : 'the initial producer epochs have not been written',
    );
  }

  // Healing

  async #heal(): Promise<void> {
    const { machines } = this.#cluster;
    this.#creator.stop();
    this.#commitFaults?.stop();
    this.#commitFaults = null;
    this.#offsetRaces?.stop();
    await machines.heal();
    // On slow disks, rivals can keep fencing each other, because a transaction outlasts their backoff.
    for (const rivals of Map.groupBy(this.#transactors, ({ plan }) => plan.transactionalId).values())
      for (const rival of rivals.slice(1)) rival.finish();
    const committedBefore = this.#commitCounts();
    await machines.expectEventually(() => {
      for (const [transactionalId, committed] of this.#commitCounts())
        if (committed === committedBefore.get(transactionalId))
          return `${transactionalId} has not committed a transaction`;
      return null;
    });
    for (const transactor of this.#transactors) transactor.finish();
    await machines.expectEventually(() => {
      const busy = this.#transactors.find(({ isFinished }) => !isFinished);
      if (busy !== undefined) return `${busy.name} has not finished`;
      return (
        this.#cluster.findOutOfSync() ??
        this.#findOpenTransaction() ??
        this.#cluster.findLaggingReader(this.#readers)
      );
    });
    for (const client of [...this.#transactors, ...this.#readers]) client.stop();
    await machines.expectEventually(() => this.#cluster.monitor.findDivergence());
  }

  /** Returns the number of acknowledged commits per transactional ID. */
  #commitCounts(): Map<string, number> {
    const committed = new Map<string, number>();
    for (const { plan, committed: count } of this.#transactors)
      committed.set(plan.transactionalId, (committed.get(plan.transactionalId) ?? 0) + count);
    return committed;
  }

  /**
   * Describes a partition that still has an open transaction or whose leader does not host it. Returns null
   * if there is none.
   */
  #findOpenTransaction(): string | null {
    for (const topic of this.#cluster.monitor.image?.topics.all() ?? [])
      for (const [id, { leader }] of topic.partitions) {
        const node = this.#cluster.machines.nodes.find((candidate) => candidate.id === leader);
        const partition = node?.machine.broker?.partition(topic.name, id) ?? null;
        if (partition === null) return `leader ${leader} does not host ${topic.name}-${id}`;
        const { lastStableOffset, highWatermark } = partition;
        if (lastStableOffset < highWatermark)
          return (
            `${topic.name}-${id} has last stable offset ${lastStableOffset}, below its high watermark ` +
            `${highWatermark}`
          );
      }
    return null;
  }

  async #auditOffsets(): Promise<void> {
    const inputs = new Map<string, GroupTopicPartition>();
    for (const { input } of this.#scenario.transactors) if (input !== null) inputs.set(input.group, input);
    const client = new RetryingClient(this.#auditor);
    const groups = new Map<string, number>();
    for (const [group, input] of inputs)
      committedOffset(client, input).then(
        (offset) => groups.set(group, offset),
        (error: Error) => {
          if (!(error instanceof RequestFailedError)) this.#world.fail(error);
        },
      );
    await this.#cluster.machines.expectEventually(() =>
      groups.size < inputs.size ? 'cannot fetch the committed offsets of all groups' : null,
    );
    client.close();
    if (this.#world.failure === null) this.#world.emit({ kind: 'offsets-audited', groups });
  }
}
