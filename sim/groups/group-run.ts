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
/** Virtual time in which a healed broker must be up, and topics be there. */
const UP_LIMIT_MS = 60_000;
/** How long a group must stay as it is to count as settled, ms. */
const SETTLED_MS = 1_000;
/**
 * A client's request whose answer was lost is given up after this time (see `Peer`); it happens once on each
 * of the two ways into a cooperative group.
 */
const LOST_ANSWER_MS = 5_000;
const SLACK_MS = 4_000;
const ROUNDS = 2;
const CALM_CHORES = { checkpointMs: 60_000, highWatermarkMs: 5_000, retentionMs: 60_000 };
const WINDOW_BYTES = 128_000;
/** Times without members, as shares of the retention time. */
const IDLE_SHARES = [0.9, 0.9, 2] as const;
/** Between those times members are there for so long, ms. */
const BACK_MS = 2_000;
const LIVENESS = 'a group settles when churn stops';

/**
 * A run of the whole broker with groups: members come, go, pause and die while the broker is stopped,
 * crashes, and its disk and network fail. Then all that ends: the groups must settle in time, the committed
 * offsets must be there, and again after one more crash.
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

  /** Runs until `events` have happened and everything has settled. What is broken is in `world.failure`. */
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

  /** Runs events until `condition` holds, time is over (false) or the run has failed. */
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

  // Trouble.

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

  /** The broker may be offline in part: somebody starts it anew. */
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
   * All members stay away for parts of the retention time, and for longer, so that offsets expire, and not
   * before. In between they come back, or nobody does, so that a group without members is older than one
   * part.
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

  // The end.

  async #heal(): Promise<void> {
    this.#healing = true;
    this.#world.note('heal');
    liftTroubles(this.#node, this.#internet);
    this.#people.calm();
    if (this.#node.state === 'down') this.#startNode();
    // What the disk broke stays broken until the next start.
    else if (this.#node.spoiled) this.#crash('kill');
    await this.#settle();
  }

  /** Waits until the broker is up, then until every group is settled and stays so, which has its time. */
  async #settle(): Promise<boolean> {
    const isUp = await this.#drive(
      () => this.#node.state === 'up' && this.#people.topicsAreThere,
      UP_LIMIT_MS,
    );
    if (this.#failed) return false;
    if (!isUp) return this.#stuck('the broker is not up, or topics are not there');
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

  /** Every committed offset, as somebody from outside gets it. */
  async #audit(): Promise<void> {
    const partitions: GroupPartition[] = this.#people.partitions();
    for (const group of this.#people.groups) {
      let done = false;
      this.#admin.fetch(group, partitions, () => {
        done = true;
      });
      if (!(await this.#drive(() => done, UP_LIMIT_MS))) this.#stuck(`offsets of ${group} cannot be read`);
      if (this.#failed) return;
    }
  }
}
