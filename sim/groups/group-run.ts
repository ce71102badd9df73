import type { Random } from '../../src/base/random.ts';
import type { PeerPorts } from '../actors/peer.ts';
import { Violation } from '../checkers/checker.ts';
import type { CrashKind } from '../machine-disk.ts';
import { MachineDown } from '../virtual/machine-down.ts';
import { BROKER_ADDRESS, SimulatedNode } from '../node.ts';
import { liftTroubles, troubleNetwork } from '../trouble.ts';
import { VirtualCompute } from '../virtual/compute.ts';
import { VirtualInternet } from '../virtual/network.ts';
import type { World } from '../world.ts';
import { GroupAdmin } from './group-admin.ts';
import type { GroupPartition } from './group-events.ts';
import { GroupPeople } from './group-people.ts';
import type { GroupScenario } from './group-scenario.ts';
import { GroupTopics } from './group-topics.ts';
import { troubleGroupDisk } from './group-trouble.ts';
import { GroupLedger } from './ledger.ts';

const DOWN_MS = 60;
const LIMP_MS = 300;
const OPERATIONS_AHEAD = 40;
/** Virtual time within which a healed broker must be up and all topics must exist. */
const UP_LIMIT_MS = 60_000;
/** How long a group must stay unchanged to be considered converged. */
const SETTLED_MS = 1_000;
/**
 * Client timeout for a lost response (see `Peer`). It can expire once in each of the two rounds of a
 * cooperative rebalance.
 */
const LOST_ANSWER_MS = 5_000;
const SLACK_MS = 4_000;
const ROUNDS = 2;
const CALM_CHORES = { checkpointMs: 60_000, highWatermarkMs: 5_000, retentionMs: 60_000 };
const WINDOW_BYTES = 128_000;
/** Maximum lengths of the periods without members, as fractions of the offset retention time. */
const IDLE_SHARES = [0.9, 0.9, 2] as const;
/** How long members return for between those periods. */
const BACK_MS = 2_000;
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
  readonly #people: GroupPeople;
  #healing = false;

  constructor(world: World, scenario: GroupScenario) {
    const { clock } = world;
    this.#world = world;
    this.#scenario = scenario;
    this.#random = world.random.fork();
    this.#internet = new VirtualInternet({ clock, random: world.random.fork(), windowBytes: WINDOW_BYTES });
    const { faults, settings, assignmentWork } = scenario;
    this.#node = new SimulatedNode(
      world,
      this.#internet,
      { faults, settings, chores: CALM_CHORES, groupAssignmentWork: assignmentWork },
      world.random.fork(),
    );
    this.#ledger = new GroupLedger(world);
    this.#admin = new GroupAdmin(this.#ledger, this.#topics, this.#portsFor('admin'));
    this.#people = new GroupPeople(scenario, {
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
    this.#people.makeTopics();
    await this.#drive(() => this.#people.topicsAreThere, UP_LIMIT_MS);
    this.#people.start();
    this.#planFaults();
    const end = clock.eventsRun + events;
    await this.#drive(() => clock.eventsRun >= end, Number.POSITIVE_INFINITY);
    if (this.#scenario.retentionMs !== null && !this.#failed)
      await this.#standIdle(this.#scenario.retentionMs);
    if (!this.#failed) await this.#heal();
    if (!this.#failed) await this.#audit();
    if (this.#failed) return;
    this.#people.loseSome();
    this.#crash(this.#scenario.durable ? 'power' : 'kill');
    if (await this.#settle()) await this.#audit();
  }

  get #failed(): boolean {
    return this.#world.failure !== null;
  }

  #portsFor(host: string): PeerPorts {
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
    const look = (): boolean => {
      const kind = this.#node.fell;
      if (kind !== null) this.#crash(kind);
      else this.#world.inside(() => this.#node.broker?.checkInvariants());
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

  // Fault injection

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
    this.#every(faults.churnEveryMs, () => this.#people.churn());
    this.#every(faults.adminEveryMs, () => this.#people.administrate());
    this.#every(faults.stopEveryMs, () => this.#stopNode());
    this.#every(faults.diskTroubleEveryMs, () => {
      if (troubleGroupDisk(this.#world, this.#node, faults.breaksDisk, random)) this.#restartSoon();
    });
    this.#every(faults.dropConnectionEveryMs, () =>
      random.pick([...this.#people.lives, null])?.dropConnection(),
    );
    this.#every(faults.networkTroubleEveryMs, () => {
      const hosts = this.#people.lives.map(({ host }) => host);
      troubleNetwork(this.#world, this.#internet, hosts, random);
    });
  }

  #stopNode(): void {
    const { killShare, powerShare, atOperationShare } = this.#scenario.faults;
    const random = this.#random;
    const dice = random.below(1000) / 1000;
    const kind = dice < powerShare ? 'power' : dice < powerShare + killShare ? 'kill' : 'clean';
    if (kind === 'clean') this.#stopCleanly();
    else if (random.chance(atOperationShare))
      this.#node.disk.faults.arm(random.between(1, OPERATIONS_AHEAD), kind);
    else if (this.#node.state !== 'down') this.#crash(kind);
  }

  #stopCleanly(): void {
    if (this.#node.state === 'up') this.#node.stop(() => this.#restartLater());
  }

  /** Simulates an operator restarting a broker whose storage may be partially offline. */
  #restartSoon(): void {
    const { clock } = this.#world;
    clock.schedule(clock.monotonicMs() + this.#random.below(LIMP_MS), () => {
      if (this.#healing) return;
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
    clock.schedule(clock.monotonicMs() + this.#random.below(DOWN_MS), () => this.#startNode());
  }

  #startNode(): void {
    const node = this.#node;
    if (node.state !== 'down') return;
    node.spoiled = node.disk.faults.inForce || node.disk.capacityBytes === 0;
    node.start((error) => {
      if (error !== null) this.#restartLater();
      else this.#ledger.started();
    });
  }

  /**
   * Keeps all groups empty for periods shorter and longer than the retention time, to check that offsets
   * expire but not early. Members sometimes stay away between periods, so a group can be empty for longer
   * than one period.
   */
  async #standIdle(retentionMs: number): Promise<void> {
    for (const [i, share] of IDLE_SHARES.entries()) {
      if (i > 0 && this.#random.chance(0.5)) {
        this.#people.allReturn();
        await this.#pass(BACK_MS);
      }
      this.#people.allGo();
      await this.#pass(this.#random.below(share * retentionMs));
      if (!this.#failed && this.#node.state === 'up') await this.#audit();
      if (this.#failed) return;
    }
  }

  async #pass(durationMs: number): Promise<void> {
    const { clock } = this.#world;
    const end = clock.monotonicMs() + durationMs;
    await this.#drive(() => clock.monotonicMs() >= end, Number.POSITIVE_INFINITY);
  }

  // Healing

  async #heal(): Promise<void> {
    this.#healing = true;
    this.#world.note('heal');
    liftTroubles(this.#node, this.#internet);
    this.#people.calm();
    if (this.#node.state === 'down') this.#startNode();
    // Storage that went offline after a disk fault stays offline until a restart.
    else if (this.#node.spoiled) this.#crash('kill');
    await this.#settle();
  }

  /**
   * Waits until the broker is up, then until every group has converged and stayed stable. Both waits have
   * deadlines.
   */
  async #settle(): Promise<boolean> {
    const isUp = await this.#drive(
      () => this.#node.state === 'up' && this.#people.topicsAreThere,
      UP_LIMIT_MS,
    );
    if (this.#failed) return false;
    if (!isUp) return this.#stuck('the broker is not up or some topics are missing');
    const { members, initialRebalanceDelayMs } = this.#scenario;
    const longestMs = (of: 'sessionTimeoutMs' | 'rebalanceTimeoutMs'): number =>
      Math.max(...members.map((member) => member[of]));
    const roundMs =
      longestMs('sessionTimeoutMs') +
      longestMs('rebalanceTimeoutMs') +
      initialRebalanceDelayMs +
      LOST_ANSWER_MS;
    const { clock } = this.#world;
    let was = '';
    let sinceMs = 0;
    const isSettled = await this.#drive(
      () => {
        const now = this.#people.settled();
        if (now === null || now !== was) sinceMs = clock.monotonicMs();
        was = now ?? '';
        return now !== null && clock.monotonicMs() - sinceMs >= SETTLED_MS;
      },
      ROUNDS * roundMs + SLACK_MS,
    );
    if (this.#failed) return false;
    return isSettled || this.#stuck(this.#people.describe());
  }

  #stuck(detail: string): false {
    this.#world.fail(new Violation(LIVENESS, detail));
    return false;
  }

  /** Fetches every committed offset as a non-member, so that the checkers can verify it. */
  async #audit(): Promise<void> {
    const partitions: GroupPartition[] = this.#people.partitions();
    for (const group of this.#people.groups) {
      let done = false;
      this.#admin.fetch(group, partitions, () => {
        done = true;
      });
      if (!(await this.#drive(() => done, UP_LIMIT_MS))) this.#stuck(`cannot fetch the offsets of ${group}`);
      if (this.#failed) return;
    }
  }
}
