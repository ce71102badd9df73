import { Violation } from '../checkers/checker.ts';
import {
  CATCH_UP,
  EMPTY_BUCKET,
  findBacklog,
  findDivergence,
  findOrphan,
  NO_ORPHANS,
} from '../checkers/tiering/convergence.ts';
import { checkRestoredState } from '../checkers/tiering/restored-state.ts';
import type { TieredPartitionChecker } from '../checkers/tiering/tiered-partition.ts';
import type { World } from '../core/world.ts';
import { CorruptionInjector } from '../replication/corruption-injector.ts';
import { DirectoryMover } from '../replication/directory-mover.ts';
import { PartitionReassigner } from '../replication/partition-reassigner.ts';
import { Reader } from '../replication/reader.ts';
import { ReplicatedCluster } from '../replication/replicated-cluster.ts';
import { Writer } from '../replication/writer.ts';
import { Transactor } from '../transactions/transactor.ts';
import { Prober } from './prober.ts';
import type { ReplicaState } from './replica-tracker.ts';
import { MAX_LATE_WRITE_MS, StoreFaultInjector } from './store-faults.ts';
import { TieringMonitor } from './tiering-monitor.ts';
import type { TieringScenario } from './tiering-scenario.ts';
import { TopicOperator } from './topic-operator.ts';

const WARM_UP_TIMEOUT_MS = 1_000;
const PROBE_PAUSE_MS = 40;
const REREAD_EVERY_MS = 2_000;
/** The conditions of the healing phase walk entire logs, which is too slow to do after every event. */
const POLL_MS = 50;
/** Local retention pauses for this long after tiering is enabled again. */
const REENABLE_PAUSE_MS = 45_000;
/** How long tiering may make no progress once the cluster has recovered. */
const MAX_STALL_MS = 15_000;
const READABLE = 'every retained record is readable after healing';
const COVERED_EVENTS =
  /"event":"(tiering\.\w+|replica\.(?:corrupt|repaired|move_completed)|controller\.unclean\w+)"/;

/**
 * Simulates tiered storage. Clients write, and read from anywhere in the logs, while the cluster and the
 * store fail. After healing, every retained record must be readable, and topic deletion must empty the store.
 */
export class TieringRun {
  readonly #world: World;
  readonly #scenario: TieringScenario;
  readonly #cluster: ReplicatedCluster;
  readonly #monitor: TieringMonitor;
  readonly #writers: readonly Writer[];
  readonly #transactors: readonly Transactor[];
  readonly #readers: readonly Reader[];
  readonly #prober: Prober;
  readonly #operator: TopicOperator;
  readonly #reassigner: PartitionReassigner;
  readonly #mover: DirectoryMover;
  readonly #storeFaults: StoreFaultInjector;

  constructor(world: World, scenario: TieringScenario) {
    const { writers, transactors, readers, topics, nodes } = scenario;
    this.#world = world;
    this.#scenario = scenario;
    const clients = [...writers, ...transactors].map(({ id }) => `writer${id}`);
    const cluster = (this.#cluster = new ReplicatedCluster(world, scenario, scenario.durableTopics, clients));
    const monitor = (this.#monitor = new TieringMonitor(world, cluster.machines.nodes, topics));
    cluster.machines.afterEvent = () => world.guard(() => monitor.refresh());
    world.objectStore.onPut = (key, bytes) => world.guard(() => monitor.onObjectChanged(key, bytes));
    world.objectStore.onDelete = (key) => world.guard(() => monitor.onObjectChanged(key, null));
    world.coveredEvents = COVERED_EVENTS;
    let lastId = 0;
    const context = { nextId: () => ++lastId, newestPartition: () => null, onCommit: () => undefined };
    this.#writers = writers.map((plan) => new Writer(plan, cluster.createHost(`writer${plan.id}`)));
    this.#transactors = transactors.map(
      (plan) => new Transactor(plan, cluster.createHost(`writer${plan.id}`), context),
    );
    this.#readers = readers.map((plan, i) => new Reader(plan, cluster.createHost(`reader${i}`)));
    this.#prober = new Prober(cluster.createHost('prober'), monitor);
    this.#operator = new TopicOperator(cluster.createHost('operator'), monitor);
    const brokers = nodes.filter(({ isBroker }) => isBroker).map(({ id }) => id);
    this.#reassigner = new PartitionReassigner(cluster.createHost('reassigner'), brokers);
    this.#mover = new DirectoryMover(cluster.createHost('directory-mover'));
    this.#storeFaults = new StoreFaultInjector(world, cluster.machines.brokers);
  }

  /** Simulates `events` events, then heals the cluster. Any violation is recorded in `world.failure`. */
  async run(events: number): Promise<void> {
    const world = this.#world;
    const { machines } = this.#cluster;
    await machines.start();
    await this.#cluster.createTopics(this.#cluster.createHost('admin'));
    for (const client of [...this.#writers, ...this.#transactors, ...this.#readers]) client.start();
    this.#prober.start(PROBE_PAUSE_MS);
    if (this.#scenario.warmsUp)
      await machines.drive(() => world.objectStore.objects.size > 0, WARM_UP_TIMEOUT_MS);
    this.#scheduleFaults();
    const endEventCount = world.clock.eventsRun + events;
    await machines.drive(() => world.clock.eventsRun >= endEventCount, Number.POSITIVE_INFINITY);
    if (world.failure === null) await this.#heal();
    if (world.failure === null) await this.#audit();
    if (world.failure === null) await this.#deleteTopics();
    for (const [kind, count] of Object.entries(world.objectStore.faultCounts))
      world.cover(`store ${kind}`, count);
  }

  #scheduleFaults(): void {
    const { machines, monitor } = this.#cluster;
    const scenario = this.#scenario;
    const injector = new CorruptionInjector(this.#world, machines.nodes, monitor);
    machines.scheduleFaults();
    if (scenario.storeFaultEveryMs > 0) this.#storeFaults.inject(scenario.storeFaults);
    machines.repeatUntilHealed(scenario.storeFaultEveryMs, () =>
      this.#storeFaults.inject(scenario.storeFaults),
    );
    machines.repeatUntilHealed(scenario.reassignEveryMs, () => {
      // A replica that returns while its old directory is offline needs an operator (LOG_DUPLICATED).
      const mayDuplicate =
        scenario.directoryMovesEveryMs > 0 &&
        machines.nodes.some(({ machine }) => machine.logCheck.hasStorageFault);
      if (!mayDuplicate) this.#reassigner.move(this.#monitor.image);
    });
    machines.repeatUntilHealed(scenario.directoryMovesEveryMs, () => this.#mover.move(this.#monitor.image));
    machines.repeatUntilHealed(scenario.corruptionEveryMs, () => injector.corruptBatch());
    for (const topic of scenario.topics)
      machines.repeatUntilHealed(scenario.operationEveryMs, () => this.#operator.operate(topic));
    for (const reader of this.#readers) machines.repeatUntilHealed(REREAD_EVERY_MS, () => reader.rewind());
  }

  async #heal(): Promise<void> {
    const { clock, objectStore } = this.#world;
    const { machines } = this.#cluster;
    const operator = this.#operator;
    const lastWriteMs =
      clock.monotonicMs() + (objectStore.faultCounts.lateWrites > 0 ? MAX_LATE_WRITE_MS : 0);
    for (const client of [this.#prober, ...this.#readers]) client.stop();
    for (const writer of this.#writers) writer.drain();
    for (const transactor of this.#transactors) transactor.finish();
    this.#storeFaults.lift();
    // Brokers must be able to start without the store.
    objectStore.faults.isDown = this.#scenario.storeFaults.includes('down');
    await machines.heal();
    this.#storeFaults.lift();
    await this.#expect(() => {
      const deleted = this.#scenario.topics.find((topic) => !operator.exists(topic));
      if (deleted !== undefined && operator.isIdle) operator.create(deleted);
      if (!operator.isIdle) return 'a topic operation is in progress';
      if (!this.#reassigner.unthrottle(this.#monitor.image)) return 'replicas are still throttled';
      const busy =
        this.#writers.find(({ isDrained }) => !isDrained) ??
        this.#transactors.find(({ isFinished }) => !isFinished);
      return busy === undefined ? null : `${busy.name} has not finished`;
    });
    for (const client of [...this.#writers, ...this.#transactors]) client.stop();
    this.#reassigner.close();
    this.#mover.close();
    await this.#expect(() => this.#cluster.findOutOfSync() ?? this.#findInPartitions(findDivergence));
    await machines.runFor(Math.max(lastWriteMs - clock.monotonicMs(), 0));
  }

  async #audit(): Promise<void> {
    const { clock } = this.#world;
    const monitor = this.#monitor;
    const backlogOf = (partition: TieredPartitionChecker, leader: ReplicaState): string | null =>
      this.#operator.isUploading(partition.plan) ? findBacklog(partition, leader, clock.wallMs()) : null;
    const orphanOf = (partition: TieredPartitionChecker): string | null =>
      findOrphan(partition, monitor.isEnabled(partition.plan.name, 'remote.storage.enable'));
    const { topics } = this.#scenario;
    if (topics.some((topic) => this.#operator.mayBeReenabled(topic)))
      await this.#cluster.machines.runFor(REENABLE_PAUSE_MS);
    await this.#expect(() => this.#findInPartitions(backlogOf), CATCH_UP);
    await this.#expect(() => this.#findInPartitions(orphanOf), NO_ORPHANS);
    for (const partition of monitor.livePartitions) {
      const { replicas, history, ledger } = partition;
      let isRead = false;
      this.#prober.audit(partition).then(
        () => (isRead = true),
        (error: Error) => this.#world.fail(error),
      );
      await this.#expect(
        () => (isRead || ledger.isTopicDeleted ? null : `cannot read ${history.name}`),
        READABLE,
      );
      for (const { name, state } of replicas)
        if (state !== null) checkRestoredState(name, state, history.maxStartOffset);
    }
  }

  async #deleteTopics(): Promise<void> {
    const { objectStore } = this.#world;
    const operator = this.#operator;
    await this.#expect(() => {
      const remaining = this.#scenario.topics.find((topic) => operator.exists(topic));
      if (remaining !== undefined && operator.isIdle) operator.delete(remaining);
      if (remaining !== undefined) return `${remaining.name} still exists`;
      const [upload] = objectStore.partialUploads;
      if (upload !== undefined) return `the store has a partial upload of ${upload.key}`;
      const keys = objectStore.keys();
      return keys.length === 0 ? null : `the store has ${keys.length} objects, such as ${keys[0]}`;
    }, EMPTY_BUCKET);
  }

  #findInPartitions(
    find: (partition: TieredPartitionChecker, leader: ReplicaState) => string | null,
  ): string | null {
    for (const partition of this.#monitor.livePartitions) {
      const leader = this.#monitor.leaderOf(partition)?.state ?? null;
      const problem = leader === null ? `${partition.history.name} has no leader` : find(partition, leader);
      if (problem !== null) return problem;
    }
    return null;
  }

  #expect(findProblem: () => string | null, invariant?: string): Promise<void> {
    let problem: string | null = null;
    // While copying is disabled, a leader waits 45 s before it gives up another's upload.
    const mustProgress = invariant !== undefined && invariant !== NO_ORPHANS;
    let sinceMs = 0;
    let nextPollMs = 0;
    return this.#cluster.machines.expectEventually(() => {
      const nowMs = this.#world.clock.monotonicMs();
      if (nowMs < nextPollMs) return problem;
      nextPollMs = nowMs + POLL_MS;
      const previous = problem;
      problem = findProblem();
      if (problem !== previous) sinceMs = nowMs;
      if (problem !== null && mustProgress && nowMs - sinceMs > MAX_STALL_MS)
        throw new Violation(invariant, problem);
      return problem;
    }, invariant);
  }
}
