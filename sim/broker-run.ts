import type { Random } from '../src/base/random.ts';
import { AdminActor } from './actors/admin.ts';
import { AuditActor } from './actors/audit.ts';
import type { FoundRecord } from './actors/batches.ts';
import type { PeerPorts } from './actors/peer.ts';
import { Violation } from './checkers/checker.ts';
import type { CrashKind } from './machine-disk.ts';
import { MachineDown } from './virtual/machine-down.ts';
import { BROKER_ADDRESS, SimulatedNode, type StopKind } from './node.ts';
import type { Scenario } from './scenario.ts';
import { TopicRun } from './topic-run.ts';
import { liftTroubles, troubleDisk, troubleNetwork } from './trouble.ts';
import { VirtualCompute } from './virtual/compute.ts';
import { VirtualInternet } from './virtual/network.ts';
import type { World } from './world.ts';

const DOWN_MS = 60;
/** Maximum time a broker keeps running after a permanent disk failure before it is restarted. */
const LIMP_MS = 300;
/** A crash at a disk operation hits one of the next this many operations. */
const OPERATIONS_AHEAD = 40;
/** Approximate number of disk operations needed to recreate a small topic and write its first records. */
const OPERATIONS_AFTER_REMAKING = 80;
const QUIET_BEFORE_REMAKING_MS = 100;
/**
 * Approximate number of disk operations needed to replace the files that wait for a topic's first records.
 */
const OPERATIONS_AFTER_ACKNOWLEDGING = 4;
/** Probability of a power loss right after a clean shutdown. */
const DARK_WHILE_DOWN = 0.3;
/** Fraction of runs in which faults begin only after all topics exist. */
const CALM_BEGINNING = 0.75;
/** Probability that a scheduled stop is skipped if the broker is not up. */
const SPARED = 0.7;
/** Virtual time within which all clients must finish after the faults are healed. */
const HEAL_LIMIT_MS = 120_000;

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
  readonly #topics: TopicRun[];
  /** True while end offsets are collected after a power loss. Only the admin client may send requests. */
  #surveying = false;
  #healing = false;
  /** Incremented to invalidate a collection in progress. */
  #survey = 0;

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
      (plan) => new TopicRun(plan, world, scenario, (host) => this.#portsFor(host, () => this.#surveying)),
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
    for (const topic of this.#topics) this.#make(topic);
    // Most runs delay faults until there is data to lose. Runs with a crash point always do, and count events
    // from there.
    if (crashAt !== undefined || this.#random.chance(CALM_BEGINNING))
      await this.#drive(() => this.#topics.every(({ state }) => state === 'active'));
    this.#planFaults();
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

  #portsFor(host: string, paused: () => boolean): PeerPorts {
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
   */
  async #drive(condition: () => boolean): Promise<boolean> {
    const { clock } = this.#world;
    const endMs = clock.monotonicMs() + HEAL_LIMIT_MS;
    const look = (): boolean => {
      this.#lookAfter();
      return this.#failed || condition();
    };
    for (;;) {
      try {
        return await clock.driveUntilTrue(look, endMs - clock.monotonicMs());
      } catch (error) {
        if (!(error instanceof MachineDown)) throw error;
      }
    }
  }

  #lookAfter(): void {
    const kind = this.#node.fell;
    if (kind !== null) this.#crash(kind);
    else this.#world.inside(() => this.#node.broker?.checkInvariants());
  }

  // Topic lifecycle.

  #make(topic: TopicRun): void {
    this.#admin.createTopic(topic.plan, (topicId) => topic.made(topicId));
  }

  #remakeTopic(): void {
    const topic = this.#random.pick(this.#topics);
    if (topic.state !== 'active' || this.#surveying) return;
    topic.state = 'deleting';
    this.#world.note(`deleting ${topic.plan.name}`);
    const { clock } = this.#world;
    const remove = (): void => {
      this.#admin.deleteTopic(topic.plan.name, () => {
        topic.gone();
        const atMs = clock.monotonicMs() + this.#random.below(this.#random.pick([1, 20, 300]));
        clock.schedule(atMs, () => {
          this.#make(topic);
          this.#crashSoon(topic);
        });
      });
    };
    if (this.#scenario.faults.remakeCrashShare === 0) return remove();
    // Stop DeleteRecords first: one that completes after the topic's deletion would remove the topic from the
    // log start offset checkpoint.
    topic.stopDeleting();
    clock.schedule(clock.monotonicMs() + this.#random.below(QUIET_BEFORE_REMAKING_MS), remove);
  }

  /**
   * Arms a crash during topic recreation, while changes for both the old and the new topic are unflushed, or
   * shortly after the new topic's first record is acknowledged.
   */
  #crashSoon(topic: TopicRun): void {
    const { remakeCrashShare, powerShare } = this.#scenario.faults;
    const random = this.#random;
    if (remakeCrashShare === 0 || this.#healing || !random.chance(remakeCrashShare)) return;
    const { faults } = this.#node.disk;
    if (random.chance(0.3)) {
      faults.arm(random.between(1, OPERATIONS_AFTER_REMAKING), random.chance(powerShare) ? 'power' : 'kill');
      return;
    }
    const prefix = `${topic.label}-`;
    this.#world.onAcknowledged = (partition) => {
      if (!partition.startsWith(prefix)) return;
      this.#world.onAcknowledged = null;
      if (!this.#healing) faults.arm(random.between(1, OPERATIONS_AFTER_ACKNOWLEDGING), 'kill');
    };
  }

  // Fault injection.

  #every(meanMs: number, step: () => void): void {
    if (meanMs === 0) return;
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + 1 + this.#random.below(2 * meanMs), () => {
      if (this.#healing) return;
      step();
      this.#every(meanMs, step);
    });
  }

  #planFaults(): void {
    const { faults } = this.#scenario;
    const random = this.#random;
    this.#every(faults.stopEveryMs, () => this.#stopNode());
    this.#every(faults.remakeTopicEveryMs, () => this.#remakeTopic());
    this.#every(faults.diskTroubleEveryMs, () => {
      if (troubleDisk(this.#world, this.#node, faults.diskTroubles, random)) this.#restartSoon();
    });
    this.#every(faults.dropConnectionEveryMs, () => random.pick([...this.#actors(), null])?.dropConnection());
    this.#every(faults.networkTroubleEveryMs, () => {
      const hosts = this.#actors().map(({ host }) => host);
      troubleNetwork(this.#world, this.#internet, hosts, random);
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
    if (this.#node.state !== 'up' && random.chance(SPARED)) return undefined;
    const dice = random.below(1000) / 1000;
    const kind: StopKind =
      dice < faults.powerShare ? 'power' : dice < faults.powerShare + faults.killShare ? 'kill' : 'clean';
    if (kind === 'clean') return this.#stopCleanly();
    if (random.chance(faults.atOperationShare)) {
      this.#node.disk.faults.arm(random.between(1, OPERATIONS_AHEAD), kind);
      return undefined;
    }
    // A crash may also hit a broker that is starting up or shutting down.
    if (this.#node.state !== 'down') this.#crash(kind);
    return undefined;
  }

  #stopCleanly(): void {
    if (this.#node.state !== 'up') return;
    this.#node.stop(() => {
      if (this.#random.chance(DARK_WHILE_DOWN)) this.#crash('power');
      else this.#restartLater();
    });
  }

  /** Models an operator who notices a partly offline broker and restarts it, cleanly or not. */
  #restartSoon(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(LIMP_MS), () => {
      if (this.#healing) return;
      if (this.#node.state === 'up' && this.#random.chance(0.5)) this.#stopCleanly();
      else if (this.#node.state !== 'down') this.#crash(this.#random.chance(0.3) ? 'power' : 'kill');
    });
  }

  #crash(kind: CrashKind): void {
    const wasClean = this.#node.state === 'down' && this.#node.leftClean;
    this.#node.crash(kind);
    // A clean shutdown flushes everything, so a later power loss must not lose records.
    if (kind === 'power' && !wasClean) {
      this.#surveying = true;
      this.#survey++;
    }
    this.#restartLater();
  }

  #restartLater(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(DOWN_MS), () => this.#startNode());
  }

  #startNode(): void {
    const node = this.#node;
    if (node.state !== 'down') return;
    node.spoiled = node.disk.faults.inForce || node.disk.capacityBytes === 0;
    node.start((error) => {
      if (error !== null) this.#restartLater();
      else if (this.#surveying) this.#surveyAll();
    });
  }

  /**
   * Collects each partition's end offset after a power loss, reports it to the checkers and resumes the
   * actors. Starts over after another power loss.
   */
  #surveyAll(): void {
    const survey = ++this.#survey;
    // Topics that were being deleted are no longer checked.
    for (const topic of this.#topics) if (topic.state === 'deleting') topic.leave();
    const left = this.#topics
      .filter(({ state }) => state === 'active')
      .flatMap((topic) =>
        Array.from({ length: topic.plan.partitions }, (_, partition) => ({ topic, partition })),
      );
    const next = (): void => {
      const at = left.pop();
      if (at === undefined) {
        this.#surveying = false;
        return;
      }
      const { topic, partition } = at;
      this.#admin.endOffset(topic.plan.name, partition, (end) => {
        if (survey !== this.#survey) return;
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
    this.#healing = true;
    this.#world.note('heal');
    liftTroubles(this.#node, this.#internet);
    for (const topic of this.#topics) topic.drain();
    if (this.#node.state === 'down') this.#startNode();
    // A permanent disk failure is only cleared by a restart.
    else if (this.#node.spoiled) this.#crash('kill');
    const done = await this.#drive(
      () => this.#node.state === 'up' && !this.#surveying && this.#topics.every((topic) => topic.drained),
    );
    if (!done)
      this.#world.fail(
        new Violation('a healed broker serves all clients', 'producers or topic operations did not finish'),
      );
    for (const topic of this.#topics) topic.leave();
  }

  async #audit(): Promise<void> {
    for (const topic of this.#topics) {
      for (let partition = 0; partition < topic.plan.partitions; partition++) {
        let found: readonly FoundRecord[] | null = null;
        let start = 0;
        const label = `${topic.label}-${partition}`;
        const auditor = new AuditActor(
          this.#world,
          this.#portsFor('auditor', () => false),
          { topic: topic.plan.name, partition, label },
          (records, from) => {
            found = records;
            start = from;
          },
        );
        const done = await this.#drive(() => found !== null);
        auditor.stop();
        if (this.#failed) return;
        if (!done || found === null) {
          this.#world.fail(
            new Violation('a healed broker serves all clients', `${label} could not be read to the end`),
          );
          return;
        }
        this.#world.emit({ kind: 'audit', partition: label, start, records: found });
      }
    }
  }
}
