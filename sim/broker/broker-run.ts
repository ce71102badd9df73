import type { Random } from '../../src/base/random.ts';
import { AdminActor } from '../actors/admin.ts';
import { AuditActor } from '../actors/auditor.ts';
import type { FetchedRecord } from '../actors/parse-batches.ts';
import type { ActorPorts } from '../actors/actor-client.ts';
import { Violation } from '../checkers/checker.ts';
import type { CrashKind } from '../core/machine-disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';
import { BROKER_ADDRESS, SimulatedNode, type StopKind } from '../core/simulated-node.ts';
import type { Scenario } from './scenario.ts';
import { SimulatedTopic } from './simulated-topic.ts';
import { clearFaults, injectDiskFault, injectNetworkFault } from './fault-injection.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';

const MAX_DOWNTIME_MS = 60;
/** Maximum time a broker keeps running after a permanent disk failure before it is restarted. */
const MAX_DEGRADED_MS = 300;
/** An armed crash occurs within this many disk operations. */
const CRASH_WINDOW_OPERATIONS = 40;
/** Approximate number of disk operations needed to recreate a small topic and write its first records. */
const RECREATE_OPERATIONS = 80;
const MAX_RECREATE_DELAY_MS = 100;
/**
 * Approximate number of disk operations in the file replacements that are deferred until a topic's first
 * records.
 */
const OPERATIONS_AFTER_FIRST_ACK = 4;
/** Probability of a power loss right after a clean shutdown. */
const POWER_LOSS_WHILE_DOWN_PROBABILITY = 0.3;
/** Fraction of runs in which faults begin only after all topics exist. */
const FAULT_FREE_START_PROBABILITY = 0.75;
/** Probability that a scheduled stop is skipped if the broker is not up. */
const SKIP_STOP_PROBABILITY = 0.7;
/** Virtual time within which all clients must finish after the faults are healed. */
const HEAL_TIMEOUT_MS = 120_000;

export interface CrashPoint {
  /** One-based index among the operations that modify the disk. */
  readonly operation: number;
  readonly kind: CrashKind;
}

/**
 * Simulates a single broker. Injects faults for a number of events, heals them, lets the producers finish,
 * and then reads every partition from the beginning.
 */
export class BrokerRun {
  readonly #world: World;
  readonly #scenario: Scenario;
  readonly #crashAt: CrashPoint | null | undefined;
  readonly #random: Random;
  readonly #internet: VirtualInternet;
  readonly #node: SimulatedNode;
  readonly #admin: AdminActor;
  readonly #topics: SimulatedTopic[];
  /** True while end offsets are collected after a power loss. Only the admin client may send requests. */
  #isCollectingEndOffsets = false;
  #isHealing = false;
  /** Incremented to invalidate a collection in progress. */
  #collectionEpoch = 0;

  /** @param crashAt see `SimulationOptions.crashAt` */
  constructor(world: World, scenario: Scenario, crashAt?: CrashPoint | null) {
    this.#world = world;
    this.#crashAt = crashAt;
    this.#scenario = scenario;
    this.#random = world.random.fork();
    const { faults } = scenario;
    const { clock } = world;
    this.#internet = new VirtualInternet({
      clock,
      random: world.random.fork(),
      windowBytes: faults.windowBytes,
    });
    this.#node = new SimulatedNode(world, this.#internet, scenario, world.random.fork());
    this.#topics = scenario.topics.map(
      (plan) =>
        new SimulatedTopic(plan, world, scenario, (host) =>
          this.#portsFor(host, () => this.#isCollectingEndOffsets),
        ),
    );
    this.#admin = new AdminActor(
      world,
      this.#portsFor('admin', () => false),
    );
  }

  /** Injects faults for `events` events, then heals and audits. A violation is stored in `world.failure`. */
  async run(events: number): Promise<void> {
    const { clock } = this.#world;
    const crashAt = this.#crashAt;
    if (crashAt) this.#node.disk.faults.arm(crashAt.operation, crashAt.kind);
    this.#startNode();
    for (const topic of this.#topics) this.#createTopic(topic);
    // Most runs delay faults until all topics exist, so that there is data to lose. Runs that specify
    // `crashAt`, even as null, always do.
    if (crashAt !== undefined || this.#random.chance(FAULT_FREE_START_PROBABILITY))
      await this.#drive(() => this.#topics.every(({ state }) => state === 'active'));
    this.#scheduleFaults();
    const end = clock.eventsRun + events;
    await this.#drive(() => clock.eventsRun >= end);
    if (!this.#failed) await this.#heal();
    if (!this.#failed) await this.#audit();
  }

  /** The operations that modified the disk, in order, each with the kind of file it affected. */
  get operations(): readonly string[] {
    return this.#node.disk.faults.operations;
  }

  get #failed(): boolean {
    return this.#world.failure !== null;
  }

  #portsFor(host: string, paused: () => boolean): ActorPorts {
    const clock = this.#world.clock.forHost();
    return {
      host,
      clock,
      network: this.#internet.find(host) ?? this.#internet.host(host),
      compute: new VirtualCompute(clock),
      random: this.#world.random.fork(),
      address: BROKER_ADDRESS,
      paused,
    };
  }

  /**
   * Runs events until `condition` holds or the run fails. Between events, completes any pending crash and
   * checks the broker's invariants.
   * @returns false if neither happened within `HEAL_TIMEOUT_MS`
   */
  async #drive(condition: () => boolean): Promise<boolean> {
    const { clock } = this.#world;
    const endMs = clock.monotonicMs() + HEAL_TIMEOUT_MS;
    const isDone = (): boolean => {
      this.#afterEvent();
      return this.#failed || condition();
    };
    for (;;) {
      try {
        return await clock.driveUntilTrue(isDone, endMs - clock.monotonicMs());
      } catch (error) {
        // `MachineDown` only unwinds the broker. `#afterEvent` completes the crash in the next iteration.
        if (!(error instanceof MachineDown)) throw error;
      }
    }
  }

  #afterEvent(): void {
    const kind = this.#node.pendingCrash;
    if (kind !== null) this.#crash(kind);
    else this.#world.checkInternal(() => this.#node.broker?.checkInvariants());
  }

  // Topic lifecycle.

  #createTopic(topic: SimulatedTopic): void {
    this.#admin.createTopic(topic.plan, (topicId) => topic.onCreated(topicId));
  }

  #recreateTopic(): void {
    const topic = this.#random.pick(this.#topics);
    if (topic.state !== 'active' || this.#isCollectingEndOffsets) return;
    topic.state = 'deleting';
    this.#world.note(`deleting ${topic.plan.name}`);
    const { clock } = this.#world;
    const remove = (): void => {
      this.#admin.deleteTopic(topic.plan.name, () => {
        topic.onDeleted();
        const atMs = clock.monotonicMs() + this.#random.below(this.#random.pick([1, 20, 300]));
        clock.schedule(atMs, () => {
          this.#createTopic(topic);
          this.#armRecreationCrash(topic);
        });
      });
    };
    if (this.#scenario.faults.recreateCrashShare === 0) return remove();
    // Stop DeleteRecords first: one that completes after the topic's deletion would remove the topic from the
    // log start offset checkpoint.
    topic.stopDeleting();
    clock.schedule(clock.monotonicMs() + this.#random.below(MAX_RECREATE_DELAY_MS), remove);
  }

  /**
   * Arms a crash during topic recreation, while changes for both the old and the new topic are unflushed, or
   * shortly after the new topic's first record is acknowledged.
   */
  #armRecreationCrash(topic: SimulatedTopic): void {
    const { recreateCrashShare, powerShare } = this.#scenario.faults;
    const random = this.#random;
    if (recreateCrashShare === 0 || this.#isHealing || !random.chance(recreateCrashShare)) return;
    const { faults } = this.#node.disk;
    if (random.chance(0.3)) {
      faults.arm(random.between(1, RECREATE_OPERATIONS), random.chance(powerShare) ? 'power' : 'kill');
      return;
    }
    const prefix = `${topic.label}-`;
    this.#world.onAcknowledged = (partition) => {
      if (!partition.startsWith(prefix)) return;
      this.#world.onAcknowledged = null;
      if (!this.#isHealing) faults.arm(random.between(1, OPERATIONS_AFTER_FIRST_ACK), 'kill');
    };
  }

  // Fault injection.

  /** Runs `action` at random intervals until healing begins. A `meanMs` of 0 disables the action. */
  #repeat(meanMs: number, action: () => void): void {
    if (meanMs === 0) return;
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + 1 + this.#random.below(2 * meanMs), () => {
      if (this.#isHealing) return;
      action();
      this.#repeat(meanMs, action);
    });
  }

  #scheduleFaults(): void {
    const { faults } = this.#scenario;
    const random = this.#random;
    this.#repeat(faults.stopEveryMs, () => this.#stopNode());
    this.#repeat(faults.recreateTopicEveryMs, () => this.#recreateTopic());
    this.#repeat(faults.diskFaultEveryMs, () => {
      if (injectDiskFault(this.#world, this.#node, faults.diskFaultKinds, random))
        this.#scheduleOperatorRestart();
    });
    this.#repeat(faults.dropConnectionEveryMs, () =>
      random.pick([...this.#actors(), null])?.dropConnection(),
    );
    this.#repeat(faults.networkFaultEveryMs, () => {
      const hosts = this.#actors().map(({ host }) => host);
      injectNetworkFault(this.#world, this.#internet, hosts, random);
    });
  }

  #actors(): { readonly host: string; dropConnection(): void }[] {
    return this.#topics.flatMap(({ producers, readers, deleters }) => [
      ...producers,
      ...readers,
      ...deleters,
    ]);
  }

  #stopNode(): void {
    const { faults } = this.#scenario;
    const random = this.#random;
    // Usually let a restart finish, so that the broker makes progress between crashes.
    if (this.#node.state !== 'up' && random.chance(SKIP_STOP_PROBABILITY)) return undefined;
    const roll = random.below(1000) / 1000;
    const kind: StopKind =
      roll < faults.powerShare ? 'power' : roll < faults.powerShare + faults.killShare ? 'kill' : 'clean';
    if (kind === 'clean') return this.#stopCleanly();
    if (random.chance(faults.atOperationShare)) {
      this.#node.disk.faults.arm(random.between(1, CRASH_WINDOW_OPERATIONS), kind);
      return undefined;
    }
    // A crash may also hit a broker that is starting up or shutting down.
    if (this.#node.state !== 'down') this.#crash(kind);
    return undefined;
  }

  #stopCleanly(): void {
    if (this.#node.state !== 'up') return;
    this.#node.stop(() => {
      if (this.#random.chance(POWER_LOSS_WHILE_DOWN_PROBABILITY)) this.#crash('power');
      else this.#scheduleStartup();
    });
  }

  /** Models an operator who notices a partly offline broker and restarts it, cleanly or not. */
  #scheduleOperatorRestart(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(MAX_DEGRADED_MS), () => {
      if (this.#isHealing) return;
      if (this.#node.state === 'up' && this.#random.chance(0.5)) this.#stopCleanly();
      else if (this.#node.state !== 'down') this.#crash(this.#random.chance(0.3) ? 'power' : 'kill');
    });
  }

  #crash(kind: CrashKind): void {
    const wasClean = this.#node.state === 'down' && this.#node.wasCleanShutdown;
    this.#node.crash(kind);
    // A clean shutdown flushes everything, so a later power loss must not lose records.
    if (kind === 'power' && !wasClean) {
      this.#isCollectingEndOffsets = true;
      this.#collectionEpoch++;
    }
    this.#scheduleStartup();
  }

  #scheduleStartup(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(MAX_DOWNTIME_MS), () => this.#startNode());
  }

  #startNode(): void {
    const node = this.#node;
    if (node.state !== 'down') return;
    node.hadDiskFault = node.disk.faults.hasActiveFaults || node.disk.capacityBytes === 0;
    node.start((error) => {
      if (error !== null) this.#scheduleStartup();
      else if (this.#isCollectingEndOffsets) this.#collectEndOffsets();
    });
  }

  /**
   * Collects each partition's end offset after a power loss, reports it to the checkers and resumes the
   * actors. Starts over if the broker restarts before the collection is complete.
   */
  #collectEndOffsets(): void {
    const epoch = ++this.#collectionEpoch;
    // Topics that were being deleted are no longer checked.
    for (const topic of this.#topics) if (topic.state === 'deleting') topic.stopActors();
    const remaining = this.#topics
      .filter(({ state }) => state === 'active')
      .flatMap((topic) =>
        Array.from({ length: topic.plan.partitions }, (_, partition) => ({ topic, partition })),
      );
    const next = (): void => {
      const target = remaining.pop();
      if (target === undefined) {
        this.#isCollectingEndOffsets = false;
        return;
      }
      const { topic, partition } = target;
      this.#admin.endOffset(topic.plan.name, partition, (end) => {
        if (epoch !== this.#collectionEpoch) return;
        this.#world.emit({
          kind: 'truncated',
          partition: `${topic.label}-${partition}`,
          end,
          cause: 'power',
        });
        for (const reader of topic.readers) if (reader.plan.partition === partition) reader.rewind(end);
        next();
      });
    };
    next();
  }

  // Healing and the final audit.

  async #heal(): Promise<void> {
    this.#isHealing = true;
    this.#world.note('heal');
    clearFaults(this.#node, this.#internet);
    for (const topic of this.#topics) topic.drain();
    if (this.#node.state === 'down') this.#startNode();
    // A permanent disk failure is only cleared by a restart.
    else if (this.#node.hadDiskFault) this.#crash('kill');
    const done = await this.#drive(
      () =>
        this.#node.state === 'up' &&
        !this.#isCollectingEndOffsets &&
        this.#topics.every((topic) => topic.drained),
    );
    if (!done)
      this.#world.fail(
        new Violation('a healed broker serves all clients', 'producers or topic operations did not finish'),
      );
    for (const topic of this.#topics) topic.stopActors();
  }

  async #audit(): Promise<void> {
    for (const topic of this.#topics) {
      for (let partition = 0; partition < topic.plan.partitions; partition++) {
        let fetched: readonly FetchedRecord[] | null = null;
        let start = 0;
        const label = `${topic.label}-${partition}`;
        const auditor = new AuditActor(
          this.#world,
          this.#portsFor('auditor', () => false),
          { topic: topic.plan.name, partition, label },
          (records, from) => {
            fetched = records;
            start = from;
          },
        );
        const done = await this.#drive(() => fetched !== null);
        auditor.stop();
        if (this.#failed) return;
        if (!done || fetched === null) {
          this.#world.fail(
            new Violation('a healed broker serves all clients', `${label} could not be read to the end`),
          );
          return;
        }
        this.#world.emit({ kind: 'audit', partition: label, start, records: fetched });
      }
    }
  }
}
