import { FaultEpisodes } from '../availability/fault-episodes.ts';
import { RackLoss } from '../availability/rack-loss.ts';
import { GroupLedger } from '../groups/ledger.ts';
import type { World } from '../core/world.ts';
import type { ClientHost } from './client-host.ts';
import { CorruptionInjector } from './corruption-injector.ts';
import { EpochReader } from './epoch-reader.ts';
import { GroupReader } from './group-reader.ts';
import { DirectoryMover } from './directory-mover.ts';
import { PartitionReassigner } from './partition-reassigner.ts';
import { OffsetCommitter } from './offset-committer.ts';
import { Reader } from './reader.ts';
import { ReplicatedCluster } from './replicated-cluster.ts';
import { durableTopicsOf, type ReplicationScenario } from './replication-scenario.ts';
import { Writer } from './writer.ts';

/**
 * Simulates replicated partitions. Producers, standalone consumers and consumer groups run while nodes stop,
 * lose data, freeze and are partitioned. After the faults are lifted, all replicas must become in sync and
 * identical, and the clients must make progress.
 */
export class ReplicationRun {
  readonly #world: World;
  readonly #scenario: ReplicationScenario;
  readonly #cluster: ReplicatedCluster;
  readonly #writers: readonly Writer[];
  readonly #readers: readonly Reader[];
  readonly #groupReaders: readonly GroupReader[];
  readonly #epochReaders: readonly EpochReader[];
  readonly #offsetCommitters: readonly OffsetCommitter[];
  readonly #admin: ClientHost;
  readonly #auditor: ClientHost;
  readonly #reassigner: PartitionReassigner | null;
  readonly #reassignEveryMs: number;
  readonly #directoryMover: DirectoryMover | null;
  readonly #directoryMovesEveryMs: number;
  readonly #corruptionEveryMs: number;

  constructor(world: World, scenario: ReplicationScenario) {
    this.#world = world;
    this.#scenario = scenario;
    const namesOf = (kind: string, plans: readonly unknown[]): string[] => plans.map((_, i) => `${kind}${i}`);
    const writers = namesOf('writer', scenario.writers);
    const readers = namesOf('reader', scenario.readers);
    const epochReaders = namesOf('epochs', scenario.epochReaders);
    const committers = namesOf('keeper', scenario.offsetCommitters);
    const members = namesOf('member', scenario.groupReaders);
    const clients = [...writers, ...readers, ...epochReaders, ...members, ...committers];
    const cluster = (this.#cluster = new ReplicatedCluster(
      world,
      scenario,
      durableTopicsOf(scenario),
      clients,
    ));
    const host = (name: string): ClientHost => cluster.createHost(name);
    const ledger = new GroupLedger(world);
    this.#admin = host('admin');
    this.#auditor = host('auditor');
    const brokers = scenario.nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id);
    this.#reassignEveryMs = scenario.reassignEveryMs;
    this.#corruptionEveryMs = scenario.corruptionEveryMs;
    this.#reassigner =
      scenario.reassignEveryMs === 0 ? null : new PartitionReassigner(host('mover'), brokers);
    this.#directoryMovesEveryMs = scenario.directoryMovesEveryMs;
    this.#directoryMover =
      scenario.directoryMovesEveryMs === 0 ? null : new DirectoryMover(host('directory-mover'));
    this.#writers = scenario.writers.map((plan, i) => new Writer(plan, host(writers[i] as string)));
    this.#readers = scenario.readers.map((plan, i) => new Reader(plan, host(readers[i] as string)));
    this.#epochReaders = scenario.epochReaders.map(
      (plan, i) => new EpochReader(plan, host(epochReaders[i] as string)),
    );
    this.#offsetCommitters = scenario.offsetCommitters.map(
      (plan, i) => new OffsetCommitter(plan, host(committers[i] as string), ledger),
    );
    this.#groupReaders = scenario.groupReaders.map(
      (plan, i) => new GroupReader(plan, host(members[i] as string), ledger),
    );
  }

  get #clients(): readonly { start(): void; stop(): void }[] {
    return [
      ...this.#writers,
      ...this.#readers,
      ...this.#epochReaders,
      ...this.#groupReaders,
      ...this.#offsetCommitters,
    ];
  }

  /**
   * Simulates `events` events or the scenario's rack loss, then heals the cluster. Any violation is recorded
   * in `world.failure`.
   */
  async run(events: number): Promise<void> {
    const { episodes, rackLoss, topics } = this.#scenario;
    await this.#cluster.machines.start();
    await this.#cluster.createTopics(this.#admin);
    for (const client of this.#clients) client.start();
    if (rackLoss !== undefined) await new RackLoss(this.#world, this.#cluster, topics).run(rackLoss);
    else if (episodes === undefined) await this.#injectRandomFaults(events);
    else await new FaultEpisodes(this.#world, this.#cluster, topics).run(episodes, events);
    if (this.#world.failure === null) await this.#heal();
    if (this.#world.failure === null) await this.#cluster.audit(this.#auditor);
  }

  async #injectRandomFaults(events: number): Promise<void> {
    const { clock } = this.#world;
    const { machines } = this.#cluster;
    machines.scheduleFaults();
    machines.repeatUntilHealed(this.#reassignEveryMs, () => {
      const { image } = this.#cluster.monitor;
      if (image !== null) this.#reassigner?.move(image);
    });
    machines.repeatUntilHealed(this.#directoryMovesEveryMs, () => {
      const { image } = this.#cluster.monitor;
      if (image !== null) this.#directoryMover?.move(image);
    });
    const injector = new CorruptionInjector(this.#world, machines.nodes, this.#cluster.monitor);
    machines.repeatUntilHealed(this.#corruptionEveryMs, () => injector.corruptBatch());
    const endEventCount = clock.eventsRun + events;
    await machines.drive(() => clock.eventsRun >= endEventCount, Number.POSITIVE_INFINITY);
  }

  // Healing

  async #heal(): Promise<void> {
    const { machines } = this.#cluster;
    await machines.heal();
    await machines.expectEventually(() => {
      const { image } = this.#cluster.monitor;
      return image === null || this.#reassigner?.unthrottle(image) === false
        ? 'replicas are still throttled'
        : null;
    });
    this.#reassigner?.close();
    this.#directoryMover?.close();
    const acknowledgedBefore = this.#writers.map(({ acknowledged }) => acknowledged);
    const committedBefore = this.#groupReaders.reduce((sum, reader) => sum + reader.committed, 0);
    await machines.expectEventually(() => {
      const stalled = this.#writers.find(({ acknowledged }, i) => acknowledged === acknowledgedBefore[i]);
      if (stalled !== undefined) return `no write from ${stalled.name} has been acknowledged`;
      const committedNow = this.#groupReaders.reduce((sum, reader) => sum + reader.committed, 0);
      return this.#groupReaders.length > 0 && committedNow === committedBefore
        ? 'no group member has committed an offset'
        : null;
    });
    for (const writer of this.#writers) writer.drain();
    for (const committer of this.#offsetCommitters) committer.finish();
    await machines.expectEventually(() => {
      const busy = this.#writers.find(({ isDrained }) => !isDrained);
      if (busy !== undefined) return `${busy.name} still has outstanding writes`;
      const unfinished = this.#offsetCommitters.find(({ isFinished }) => !isFinished);
      if (unfinished !== undefined) return `${unfinished.name} cannot fetch its committed offsets`;
      return this.#cluster.findOutOfSync() ?? this.#cluster.findLaggingReader(this.#readers);
    });
    for (const client of this.#clients) client.stop();
    await machines.expectEventually(() => this.#cluster.monitor.findDivergence());
  }
}
