import type { Random } from '../../src/base/random.ts';
import type { ActorPorts } from '../actors/actor-client.ts';
import { Violation } from '../checkers/checker.ts';
import type { CrashKind } from '../core/machine-disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';
import { BROKER_ADDRESS, SimulatedNode } from '../core/simulated-node.ts';
import { clearFaults, injectNetworkFault } from '../broker/fault-injection.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../core/world.ts';
import { GroupAdmin } from './group-admin.ts';
import type { GroupPartition } from './group-events.ts';
import { GroupWorkload } from './group-workload.ts';
import type { GroupScenario } from './group-scenario.ts';
import { GroupTopics } from './group-topics.ts';
import { injectGroupDiskFault } from './group-disk-faults.ts';
import { GroupLedger } from './ledger.ts';

const MAX_DOWNTIME_MS = 60;
const MAX_DEGRADED_MS = 300;
const MAX_OPERATIONS_BEFORE_CRASH = 40;
/**
 * Virtual time allowed for the broker to start and all topics to exist. Also limits each fetch in the audit.
 */
const STARTUP_TIMEOUT_MS = 60_000;
/** How long a group must stay unchanged to be considered converged. */
const STABLE_MS = 1_000;
/**
 * Client timeout for a lost response (see `ActorClient`). It can expire once in each of the two rounds of a
 * cooperative rebalance.
 */
const LOST_RESPONSE_TIMEOUT_MS = 5_000;
const SLACK_MS = 4_000;
const REBALANCE_ROUNDS = 2;
const MAINTENANCE_INTERVALS = { checkpointMs: 60_000, highWatermarkMs: 5_000, retentionMs: 60_000 };
const WINDOW_BYTES = 128_000;
/** Maximum lengths of the periods without members, as fractions of the offset retention time. */
const IDLE_SHARES = [0.9, 0.9, 2] as const;
/** How long the members run when they are restarted between those periods. */
const ACTIVE_PERIOD_MS = 2_000;
const LIVENESS = 'a group converges when churn stops';

/**
 * Simulates consumer groups on one broker. Members join, leave, pause and crash while the broker restarts,
 * crashes, and suffers disk and network faults. After the faults are lifted, the groups must converge in time
 * and the committed offsets must be intact, both before and after one more crash.
 */
export class GroupRun {
  readonly #world: World;
  readonly #scenario: GroupScenario;
  readonly #random: Random;
  readonly #internet: VirtualInternet;
  readonly #node: SimulatedNode;
  readonly #ledger: GroupLedger;
  readonly #topics = new GroupTopics();
  readonly #admin: GroupAdmin;
  readonly #workload: GroupWorkload;
  #isHealing = false;

  constructor(world: World, scenario: GroupScenario) {
    const { clock } = world;
    this.#world = world;
    this.#scenario = scenario;
    this.#random = world.random.fork();
    this.#internet = new VirtualInternet({ clock, random: world.random.fork(), windowBytes: WINDOW_BYTES });
    const { faults, settings, assignmentStepSize } = scenario;
    this.#node = new SimulatedNode(
      world,
      this.#internet,
      { faults, settings, taskIntervals: MAINTENANCE_INTERVALS, groupAssignmentStepSize: assignmentStepSize },
      world.random.fork(),
    );
    this.#ledger = new GroupLedger(world);
    this.#admin = new GroupAdmin(this.#ledger, this.#topics, this.#portsFor('admin'));
    this.#workload = new GroupWorkload(scenario, {
      ledger: this.#ledger,
      topics: this.#topics,
      admin: this.#admin,
      random: world.random.fork(),
      portsFor: (host) => this.#portsFor(host),
    });
  }

  /**
   * Simulates `events` events, then waits for the groups to converge. Any violation is recorded in
   * `world.failure`.
   */
  async run(events: number): Promise<void> {
    const { clock } = this.#world;
    this.#startNode();
    this.#workload.createTopics();
    await this.#drive(() => this.#workload.topicsReady, STARTUP_TIMEOUT_MS);
    this.#workload.start();
    this.#scheduleFaults();
    const end = clock.eventsRun + events;
    await this.#drive(() => clock.eventsRun >= end, Number.POSITIVE_INFINITY);
    if (this.#scenario.retentionMs !== null && !this.#failed)
      await this.#runIdlePeriods(this.#scenario.retentionMs);
    if (!this.#failed) await this.#heal();
    if (!this.#failed) await this.#audit();
    if (this.#failed) return;
    // Crash once more, to check that the groups and their offsets are also recovered from the log.
    this.#workload.killSomeMembers();
    this.#crash(this.#scenario.durable ? 'power' : 'kill');
    if (await this.#awaitConvergence()) await this.#audit();
  }

  get #failed(): boolean {
    return this.#world.failure !== null;
  }

  #portsFor(host: string): ActorPorts {
    const clock = this.#world.clock.forHost();
    return {
      host,
      clock,
      network: this.#internet.find(host) ?? this.#internet.host(host),
      compute: new VirtualCompute(clock),
      random: this.#world.random.fork(),
      address: BROKER_ADDRESS,
      paused: () => false,
    };
  }

  /** Runs events until `condition` holds or the run fails. Returns false if `limitMs` elapses first. */
  async #drive(condition: () => boolean, limitMs: number): Promise<boolean> {
    const { clock } = this.#world;
    const endMs = clock.monotonicMs() + limitMs;
    const isDone = (): boolean => {
      const kind = this.#node.pendingCrash;
      if (kind !== null) this.#crash(kind);
      else this.#world.checkInternal(() => this.#node.broker?.checkInvariants());
      return this.#failed || condition();
    };
    for (;;) {
      try {
        return await clock.driveUntilTrue(isDone, endMs - clock.monotonicMs());
      } catch (error) {
        // `MachineDown` only unwinds the broker. `isDone` completes the crash in the next iteration.
        if (!(error instanceof MachineDown)) throw error;
      }
    }
  }

  // Fault injection

  #repeatUntilHealed(meanMs: number, step: () => void): void {
    if (meanMs === 0) return;
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + 1 + this.#random.below(2 * meanMs), () => {
      if (this.#isHealing) return;
      step();
      this.#repeatUntilHealed(meanMs, step);
    });
  }

  #scheduleFaults(): void {
    const { faults } = this.#scenario;
    const random = this.#random;
    this.#repeatUntilHealed(faults.churnEveryMs, () => this.#workload.churn());
    this.#repeatUntilHealed(faults.adminEveryMs, () => this.#workload.runAdminOperation());
    this.#repeatUntilHealed(faults.stopEveryMs, () => this.#stopNode());
    this.#repeatUntilHealed(faults.diskFaultEveryMs, () => {
      if (injectGroupDiskFault(this.#world, this.#node, faults.allowsFlushFailure, random))
        this.#restartSoon();
    });
    this.#repeatUntilHealed(faults.dropConnectionEveryMs, () =>
      random.pick([...this.#workload.activeMembers, null])?.dropConnection(),
    );
    this.#repeatUntilHealed(faults.networkFaultEveryMs, () => {
      const hosts = this.#workload.activeMembers.map(({ host }) => host);
      injectNetworkFault(this.#world, this.#internet, hosts, random);
    });
  }

  #stopNode(): void {
    const { killShare, powerShare, atOperationShare } = this.#scenario.faults;
    const random = this.#random;
    const roll = random.below(1000) / 1000;
    const kind = roll < powerShare ? 'power' : roll < powerShare + killShare ? 'kill' : 'clean';
    if (kind === 'clean') this.#stopCleanly();
    else if (random.chance(atOperationShare))
      this.#node.disk.faults.arm(random.between(1, MAX_OPERATIONS_BEFORE_CRASH), kind);
    else if (this.#node.state !== 'down') this.#crash(kind);
  }

  #stopCleanly(): void {
    if (this.#node.state === 'up') this.#node.stop(() => this.#restartLater());
  }

  /** Simulates an operator restarting a broker whose storage may be partially offline. */
  #restartSoon(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(MAX_DEGRADED_MS), () => {
      if (this.#isHealing) return;
      if (this.#random.chance(0.5)) this.#stopCleanly();
      else if (this.#node.state !== 'down') this.#crash('kill');
    });
  }

  #crash(kind: CrashKind): void {
    this.#node.crash(kind);
    this.#restartLater();
  }

  #restartLater(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(MAX_DOWNTIME_MS), () => this.#startNode());
  }

  #startNode(): void {
    const node = this.#node;
    if (node.state !== 'down') return;
    node.hadDiskFault = node.disk.faults.hasActiveFaults || node.disk.capacityBytes === 0;
    node.start((error) => {
      if (error !== null) this.#restartLater();
      else this.#ledger.recordBrokerStart();
    });
  }

  /**
   * Keeps all groups empty for periods shorter and longer than the retention time, to check that offsets
   * expire but not early. Members sometimes stay away between periods, so a group can be empty for longer
   * than one period.
   */
  async #runIdlePeriods(retentionMs: number): Promise<void> {
    for (const [i, share] of IDLE_SHARES.entries()) {
      if (i > 0 && this.#random.chance(0.5)) {
        this.#workload.restartAll();
        await this.#runFor(ACTIVE_PERIOD_MS);
      }
      this.#workload.stopAll();
      await this.#runFor(this.#random.below(share * retentionMs));
      if (!this.#failed && this.#node.state === 'up') await this.#audit();
      if (this.#failed) return;
    }
  }

  async #runFor(durationMs: number): Promise<void> {
    const { clock } = this.#world;
    const end = clock.monotonicMs() + durationMs;
    await this.#drive(() => clock.monotonicMs() >= end, Number.POSITIVE_INFINITY);
  }

  // Healing

  async #heal(): Promise<void> {
    this.#isHealing = true;
    this.#world.note('heal');
    clearFaults(this.#node, this.#internet);
    this.#workload.stopChurn();
    if (this.#node.state === 'down') this.#startNode();
    // Storage that went offline after a disk fault stays offline until a restart.
    else if (this.#node.hadDiskFault) this.#crash('kill');
    await this.#awaitConvergence();
  }

  /**
   * Waits until the broker is up, then until every group has converged and stayed stable. Fails the run if
   * either wait times out.
   * @returns false if the run has failed
   */
  async #awaitConvergence(): Promise<boolean> {
    const isUp = await this.#drive(
      () => this.#node.state === 'up' && this.#workload.topicsReady,
      STARTUP_TIMEOUT_MS,
    );
    if (this.#failed) return false;
    if (!isUp) return this.#failLiveness('the broker is not up or some topics are missing');
    const { members, initialRebalanceDelayMs } = this.#scenario;
    const longestMs = (timeout: 'sessionTimeoutMs' | 'rebalanceTimeoutMs'): number =>
      Math.max(...members.map((member) => member[timeout]));
    const roundMs =
      longestMs('sessionTimeoutMs') +
      longestMs('rebalanceTimeoutMs') +
      initialRebalanceDelayMs +
      LOST_RESPONSE_TIMEOUT_MS;
    const { clock } = this.#world;
    let previous = '';
    let sinceMs = 0;
    const hasConverged = await this.#drive(
      () => {
        const current = this.#workload.convergedState();
        if (current === null || current !== previous) sinceMs = clock.monotonicMs();
        previous = current ?? '';
        return current !== null && clock.monotonicMs() - sinceMs >= STABLE_MS;
      },
      REBALANCE_ROUNDS * roundMs + SLACK_MS,
    );
    if (this.#failed) return false;
    return hasConverged || this.#failLiveness(this.#workload.describe());
  }

  #failLiveness(detail: string): false {
    this.#world.fail(new Violation(LIVENESS, detail));
    return false;
  }

  /** Fetches every committed offset as a non-member, so that the checkers can verify it. */
  async #audit(): Promise<void> {
    const partitions: GroupPartition[] = this.#workload.partitions();
    for (const group of this.#workload.groups) {
      let done = false;
      this.#admin.fetch(group, partitions, () => {
        done = true;
      });
      if (!(await this.#drive(() => done, STARTUP_TIMEOUT_MS)))
        this.#failLiveness(`cannot fetch the offsets of ${group}`);
      if (this.#failed) return;
    }
  }
}
