import type { Random } from '../../src/base/random.ts';
import type { PeerPorts } from '../actors/peer.ts';
import { ClassicMember } from './classic-member.ts';
import { ConsumerMember } from './consumer-member.ts';
import { splitPartition } from './consumer-protocol.ts';
import type { GroupAdmin } from './group-admin.ts';
import type { GroupPartition } from './group-events.ts';
import type { GroupScenario, GroupTopicPlan, MemberPlan } from './group-scenario.ts';
import type { GroupTopics } from './group-topics.ts';
import type { GroupLedger } from './ledger.ts';
import type { Member } from './member.ts';

/** Upper bounds on how long churn pauses a member. */
const PAUSES_MS = [50, 500, 4_000] as const;
const AWAY_MS = [1, 100, 2_000] as const;
const MOST_PARTITIONS = 8;
/**
 * Probabilities that a member never returns if it is absent when churn stops, or is running at the broker's
 * final crash.
 */
const STAYS_AWAY = 0.3;
const DIES_AT_THE_END = 0.25;
/** Probability that a running member leaves permanently when churn stops, and the window in which it does. */
const LEAVES_LAST = 0.3;
const LEAVES_WITHIN_MS = 10;

export interface GroupPeopleOptions {
  readonly ledger: GroupLedger;
  readonly topics: GroupTopics;
  readonly admin: GroupAdmin;
  readonly random: Random;
  readonly portsFor: (host: string) => PeerPorts;
}

/**
 * Drives the client side of a run: every incarnation of every member, the admin operations, and the topics.
 */
export class GroupPeople {
  readonly #scenario: GroupScenario;
  readonly #options: GroupPeopleOptions;
  readonly #lives = new Map<MemberPlan, Member[]>();
  readonly #counts: Map<string, number>;
  readonly #missing = new Set<string>();
  /** Highest partition count that each topic has ever had. */
  readonly #most = new Map<string, number>();
  readonly groups: readonly string[];
  #life = 0;
  #calm = false;
  /** Whether all members are being kept out of their groups. */
  #idle = false;

  constructor(scenario: GroupScenario, options: GroupPeopleOptions) {
    this.#scenario = scenario;
    this.#options = options;
    this.#counts = new Map(scenario.topics.map(({ name, partitions }) => [name, partitions]));
    this.groups = [...new Set([...scenario.members.map(({ group }) => group), ...scenario.simpleGroups])];
  }

  // Topics

  makeTopics(): void {
    for (const topic of this.#scenario.topics) this.#make(topic);
  }

  #make(topic: GroupTopicPlan): void {
    this.#missing.add(topic.name);
    this.#most.set(topic.name, Math.max(topic.partitions, this.#most.get(topic.name) ?? 0));
    this.#options.admin.createTopic(topic, () => this.#missing.delete(topic.name));
  }

  /** Whether no topic is being created or recreated. */
  get topicsAreThere(): boolean {
    return this.#missing.size === 0;
  }

  /** Returns every partition that has ever existed. */
  partitions(): GroupPartition[] {
    return [...this.#most].flatMap(([name, count]) =>
      Array.from({ length: count }, (_, i) => `${name}-${i}`),
    );
  }

  // Members

  /** All running member incarnations. */
  get lives(): Member[] {
    return [...this.#lives.values()].flat().filter(({ state }) => state !== 'gone');
  }

  /** Starts all members and standalone consumers. */
  start(): void {
    for (const plan of this.#scenario.members) this.#begin(plan);
    this.#commitFromOutside();
  }

  #begin(plan: MemberPlan): void {
    const { ledger, topics, portsFor } = this.#options;
    const Kind = plan.protocol === 'classic' ? ClassicMember : ConsumerMember;
    const member: Member = new Kind(plan, ++this.#life, ledger, topics, portsFor(plan.name));
    const others = (this.#lives.get(plan) ?? []).filter(({ state }) => state !== 'gone');
    this.#lives.set(plan, [...others, member]);
    member.start();
  }

  #later(ms: number, step: () => void): void {
    const { clock } = this.#options.ledger.world;
    clock.schedule(clock.monotonicMs() + this.#options.random.below(ms), () => {
      if (!this.#calm && !this.#idle) step();
    });
  }

  /** Disrupts one random member. */
  churn(): void {
    if (this.#idle) return;
    const { random } = this.#options;
    const plan = random.pick(this.#scenario.members);
    const life = (this.#lives.get(plan) ?? []).findLast(({ state }) => state !== 'gone');
    if (life === undefined) return this.#begin(plan);
    switch (random.pick(['leave', 'die', 'die', 'pause', 'pause', 'drop', 'again'] as const)) {
      case 'leave':
        life.leave();
        return this.#later(random.pick(AWAY_MS), () => this.#ensure(plan));
      case 'die':
        life.die();
        return this.#later(random.pick(AWAY_MS), () => this.#ensure(plan));
      case 'pause':
        life.pause();
        return this.#later(random.pick(PAUSES_MS), () => life.resume());
      case 'drop':
        return life.dropConnection();
      case 'again':
        // A second instance of a static member replaces the first, which keeps running until it is fenced.
        if (plan.instanceId !== null && this.lives.length < 2 * this.#scenario.members.length)
          this.#begin(plan);
        return undefined;
    }
  }

  #ensure(plan: MemberPlan): void {
    if ((this.#lives.get(plan) ?? []).every(({ state }) => state === 'gone')) this.#begin(plan);
  }

  /**
   * Ends churn. At most one incarnation of each member remains, and then some members leave in quick
   * succession.
   */
  calm(): void {
    this.#calm = true;
    for (const plan of this.#scenario.members) {
      const lives = (this.#lives.get(plan) ?? []).filter(({ state }) => state !== 'gone');
      for (const life of lives) life.resume();
      for (const life of lives.slice(0, -1)) life.die();
      if (lives.length > 0 || !this.#mayGo(plan) || !this.#options.random.chance(STAYS_AWAY))
        this.#ensure(plan);
    }
    this.#shrink();
  }

  /** Makes members leave while the assignment triggered by an earlier leave is still being computed. */
  #shrink(): void {
    const { ledger, random } = this.#options;
    const { clock } = ledger.world;
    for (const life of this.lives.filter(() => random.chance(LEAVES_LAST))) {
      clock.schedule(clock.monotonicMs() + random.below(LEAVES_WITHIN_MS), () => {
        if (this.#mayGo(life.plan)) life.leave();
      });
    }
  }

  /** Whether the member's group has other running members. */
  #mayGo(plan: MemberPlan): boolean {
    return this.lives.some((life) => life.plan !== plan && life.plan.group === plan.group);
  }

  /** Kills some members without replacing them. */
  loseSome(): void {
    for (const life of this.lives)
      if (this.#mayGo(life.plan) && this.#options.random.chance(DIES_AT_THE_END)) life.die();
  }

  /** Makes every member leave or crash. None returns until `restartAll` is called. */
  allGo(): void {
    this.#idle = true;
    for (const life of this.lives) {
      life.resume();
      if (this.#options.random.chance(0.5)) life.leave();
      else life.die();
    }
  }

  /** Restarts all stopped members and resumes churn. */
  allReturn(): void {
    this.#idle = false;
    for (const plan of this.#scenario.members) this.#ensure(plan);
    this.#commitFromOutside();
  }

  // Admin operations

  /** Runs a random admin operation on a group, its offsets or a topic. */
  administrate(): void {
    const { random, admin, topics } = this.#options;
    const group = random.pick(this.groups);
    const partitions = this.partitions().filter(() => random.chance(0.5));
    switch (random.pick(['delete-group', 'delete-offsets', 'evict', 'commit', 'grow', 'remake'] as const)) {
      case 'delete-group':
        return admin.deleteGroup(group, this.partitions());
      case 'delete-offsets':
        return partitions.length === 0 ? undefined : admin.deleteOffsets(group, partitions);
      case 'evict': {
        const { instanceId, group: of } = random.pick(this.#scenario.members);
        return instanceId === null ? undefined : admin.evict(of, instanceId);
      }
      case 'commit':
        return admin.commit(
          group,
          partitions.filter((each) => this.#exists(each)),
          random.between(2, 10),
        );
      case 'grow': {
        const [name, count] = random.pick([...this.#counts]);
        if (
          this.#topicsStay ||
          this.#missing.has(name) ||
          count >= MOST_PARTITIONS ||
          topics.counts([name]).size === 0
        )
          return undefined;
        this.#counts.set(name, count + 1);
        this.#most.set(name, Math.max(this.#most.get(name) ?? 0, count + 1));
        return admin.growTopic(name, count + 1);
      }
      case 'remake':
        return this.#remake(random.pick([...this.#counts.keys()]));
    }
  }

  /**
   * Whether topics must stay unchanged. A static member that replaces the leader may not learn that it is the
   * leader, in which case no member watches topic metadata. KIP-814 fixes this from JoinGroup v9, but only
   * for later changes.
   */
  get #topicsStay(): boolean {
    return this.#scenario.members.some(
      ({ protocol, instanceId }) => protocol === 'classic' && instanceId !== null,
    );
  }

  #exists(partition: GroupPartition): boolean {
    const { topic, index } = splitPartition(partition);
    return index < (this.#options.topics.counts([topic]).get(topic) ?? 0);
  }

  #remake(name: string): void {
    if (this.#topicsStay || this.#missing.has(name)) return;
    this.#missing.add(name);
    const partitions = this.partitions().filter((each) => splitPartition(each).topic === name);
    this.#options.admin.deleteTopic(name, this.groups, partitions, () =>
      this.#make({ name, partitions: this.#counts.get(name) ?? 1 }),
    );
  }

  /** Simulates consumers with manually assigned partitions, which commit periodically. */
  #commitFromOutside(): void {
    const { random, admin } = this.#options;
    for (const group of this.#scenario.simpleGroups) {
      const partitions = this.partitions().filter((each) => this.#exists(each) && random.chance(0.3));
      admin.commit(group, partitions, random.between(2, 10));
      if (random.chance(0.3)) admin.fetch(group, this.partitions(), () => undefined);
    }
    if (this.#scenario.simpleGroups.length > 0) this.#later(400, () => this.#commitFromOutside());
  }

  // Convergence

  /**
   * Returns a summary of each group's generation, or null if any group has not converged. A group has
   * converged when all members are stable in the same generation and every partition has exactly one owner.
   */
  settled(): string | null {
    const texts: string[] = [];
    for (const group of this.groups) {
      const lives = this.lives.filter(({ plan }) => plan.group === group);
      const [first] = lives;
      if (first === undefined) continue;
      const owned = lives.flatMap((life) => [...life.owned]).sort();
      if (lives.some((life) => life.state !== 'stable' || life.generation !== first.generation)) return null;
      const subscribed = [...new Set(lives.flatMap(({ plan }) => plan.topics))];
      const wanted = [...this.#options.topics.counts(subscribed)]
        .flatMap(([topic, count]) => Array.from({ length: count }, (_, i) => `${topic}-${i}`))
        .sort();
      if (owned.join(' ') !== wanted.join(' ')) return null;
      texts.push(`${group} in generation ${first.generation}`);
    }
    return texts.join(', ');
  }

  /** Describes every member's state, for failure messages. */
  describe(): string {
    return this.lives
      .map(
        ({ actor, state, generation, owned }) =>
          `${actor} is ${state} in generation ${generation} and owns ${[...owned].join(' ') || 'nothing'}`,
      )
      .join('; ');
  }
}
