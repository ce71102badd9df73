import type { Random } from '../../src/base/random.ts';
import type { ActorPorts } from '../actors/actor-client.ts';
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
/** Upper bounds on how long a member stays away after leaving or crashing. */
const ABSENCES_MS = [1, 100, 2_000] as const;
const MAX_PARTITIONS = 8;
/**
 * Probabilities that a member stays away for good if it is absent when churn stops, and that
 * `killSomeMembers` kills a running member.
 */
const STAY_ABSENT_PROBABILITY = 0.3;
const FINAL_CRASH_PROBABILITY = 0.25;
/** Probability that a running member leaves permanently when churn stops, and the window in which it does. */
const FINAL_LEAVE_PROBABILITY = 0.3;
const FINAL_LEAVE_WINDOW_MS = 10;

export interface GroupWorkloadOptions {
  readonly ledger: GroupLedger;
  readonly topics: GroupTopics;
  readonly admin: GroupAdmin;
  readonly random: Random;
  readonly portsFor: (host: string) => ActorPorts;
}

/**
 * Drives the client side of a run: every incarnation of every member, the admin operations, and the topics.
 */
export class GroupWorkload {
  readonly #scenario: GroupScenario;
  readonly #options: GroupWorkloadOptions;
  readonly #incarnations = new Map<MemberPlan, Member[]>();
  readonly #partitionCounts: Map<string, number>;
  readonly #pendingTopics = new Set<string>();
  /** Highest partition count that each topic has ever had. */
  readonly #maxPartitionCounts = new Map<string, number>();
  readonly groups: readonly string[];
  #lastIncarnation = 0;
  #churnStopped = false;
  /** Whether all members are being kept out of their groups. */
  #idle = false;

  constructor(scenario: GroupScenario, options: GroupWorkloadOptions) {
    this.#scenario = scenario;
    this.#options = options;
    this.#partitionCounts = new Map(scenario.topics.map(({ name, partitions }) => [name, partitions]));
    this.groups = [...new Set([...scenario.members.map(({ group }) => group), ...scenario.simpleGroups])];
  }

  // Topics

  createTopics(): void {
    for (const topic of this.#scenario.topics) this.#createTopic(topic);
  }

  #createTopic(topic: GroupTopicPlan): void {
    this.#pendingTopics.add(topic.name);
    this.#maxPartitionCounts.set(
      topic.name,
      Math.max(topic.partitions, this.#maxPartitionCounts.get(topic.name) ?? 0),
    );
    this.#options.admin.createTopic(topic, () => this.#pendingTopics.delete(topic.name));
  }

  /** Whether no topic is being created or recreated. */
  get topicsReady(): boolean {
    return this.#pendingTopics.size === 0;
  }

  /** Returns every partition that has ever existed. */
  partitions(): GroupPartition[] {
    return [...this.#maxPartitionCounts].flatMap(([name, count]) =>
      Array.from({ length: count }, (_, i) => `${name}-${i}`),
    );
  }

  // Members

  /** All member incarnations that have not stopped, including paused ones. */
  get activeMembers(): Member[] {
    return [...this.#incarnations.values()].flat().filter(({ state }) => state !== 'stopped');
  }

  /** Starts all members and standalone consumers. */
  start(): void {
    for (const plan of this.#scenario.members) this.#startMember(plan);
    this.#commitStandalone();
  }

  #startMember(plan: MemberPlan): void {
    const { ledger, topics, portsFor } = this.#options;
    const MemberClass = plan.protocol === 'classic' ? ClassicMember : ConsumerMember;
    const member: Member = new MemberClass(
      plan,
      ++this.#lastIncarnation,
      ledger,
      topics,
      portsFor(plan.name),
    );
    const others = (this.#incarnations.get(plan) ?? []).filter(({ state }) => state !== 'stopped');
    this.#incarnations.set(plan, [...others, member]);
    member.start();
  }

  #schedule(ms: number, step: () => void): void {
    const { clock } = this.#options.ledger.world;
    clock.schedule(clock.monotonicMs() + this.#options.random.below(ms), () => {
      if (!this.#churnStopped && !this.#idle) step();
    });
  }

  /** Disrupts one random member, or restarts it if it is stopped. */
  churn(): void {
    if (this.#idle) return;
    const { random } = this.#options;
    const plan = random.pick(this.#scenario.members);
    const member = (this.#incarnations.get(plan) ?? []).findLast(({ state }) => state !== 'stopped');
    if (member === undefined) return this.#startMember(plan);
    switch (random.pick(['leave', 'crash', 'crash', 'pause', 'pause', 'disconnect', 'duplicate'] as const)) {
      case 'leave':
        member.leave();
        return this.#schedule(random.pick(ABSENCES_MS), () => this.#ensureRunning(plan));
      case 'crash':
        member.crash();
        return this.#schedule(random.pick(ABSENCES_MS), () => this.#ensureRunning(plan));
      case 'pause':
        member.pause();
        return this.#schedule(random.pick(PAUSES_MS), () => member.resume());
      case 'disconnect':
        return member.dropConnection();
      case 'duplicate':
        // A second instance of a static member replaces the first, which keeps running until it is fenced.
        if (plan.instanceId !== null && this.activeMembers.length < 2 * this.#scenario.members.length)
          this.#startMember(plan);
        return undefined;
    }
  }

  #ensureRunning(plan: MemberPlan): void {
    if ((this.#incarnations.get(plan) ?? []).every(({ state }) => state === 'stopped'))
      this.#startMember(plan);
  }

  /**
   * Ends churn. At most one incarnation of each member remains, and then some members leave in quick
   * succession.
   */
  stopChurn(): void {
    this.#churnStopped = true;
    for (const plan of this.#scenario.members) {
      const activeMembers = (this.#incarnations.get(plan) ?? []).filter(({ state }) => state !== 'stopped');
      for (const member of activeMembers) member.resume();
      for (const member of activeMembers.slice(0, -1)) member.crash();
      if (
        activeMembers.length > 0 ||
        !this.#hasOtherMembers(plan) ||
        !this.#options.random.chance(STAY_ABSENT_PROBABILITY)
      )
        this.#ensureRunning(plan);
    }
    this.#scheduleFinalLeaves();
  }

  /**
   * Makes some members leave within a few milliseconds, so that a leave can arrive while the assignment
   * triggered by an earlier leave is still being computed.
   */
  #scheduleFinalLeaves(): void {
    const { ledger, random } = this.#options;
    const { clock } = ledger.world;
    for (const member of this.activeMembers.filter(() => random.chance(FINAL_LEAVE_PROBABILITY))) {
      clock.schedule(clock.monotonicMs() + random.below(FINAL_LEAVE_WINDOW_MS), () => {
        if (this.#hasOtherMembers(member.plan)) member.leave();
      });
    }
  }

  /** Whether the member's group has other running members. */
  #hasOtherMembers(plan: MemberPlan): boolean {
    return this.activeMembers.some((member) => member.plan !== plan && member.plan.group === plan.group);
  }

  /** Kills some members without replacing them. The last running member of a group is spared. */
  killSomeMembers(): void {
    for (const member of this.activeMembers)
      if (this.#hasOtherMembers(member.plan) && this.#options.random.chance(FINAL_CRASH_PROBABILITY))
        member.crash();
  }

  /** Makes every member leave or crash. None returns until `restartAll` is called. */
  stopAll(): void {
    this.#idle = true;
    for (const member of this.activeMembers) {
      member.resume();
      if (this.#options.random.chance(0.5)) member.leave();
      else member.crash();
    }
  }

  /** Restarts all stopped members and resumes churn. */
  restartAll(): void {
    this.#idle = false;
    for (const plan of this.#scenario.members) this.#ensureRunning(plan);
    this.#commitStandalone();
  }

  // Admin operations

  /** Runs a random admin operation on a group, its offsets or a topic. */
  runAdminOperation(): void {
    const { random, admin, topics } = this.#options;
    const group = random.pick(this.groups);
    const partitions = this.partitions().filter(() => random.chance(0.5));
    switch (
      random.pick([
        'delete-group',
        'delete-offsets',
        'remove-static-member',
        'commit',
        'add-partition',
        'recreate-topic',
      ] as const)
    ) {
      case 'delete-group':
        return admin.deleteGroup(group, this.partitions());
      case 'delete-offsets':
        return partitions.length === 0 ? undefined : admin.deleteOffsets(group, partitions);
      case 'remove-static-member': {
        const { instanceId, group: groupId } = random.pick(this.#scenario.members);
        return instanceId === null ? undefined : admin.removeStaticMember(groupId, instanceId);
      }
      case 'commit':
        return admin.commit(
          group,
          partitions.filter((partition) => this.#exists(partition)),
          random.between(2, 10),
        );
      case 'add-partition': {
        const [name, count] = random.pick([...this.#partitionCounts]);
        if (
          this.#areTopicsFrozen ||
          this.#pendingTopics.has(name) ||
          count >= MAX_PARTITIONS ||
          topics.counts([name]).size === 0
        )
          return undefined;
        this.#partitionCounts.set(name, count + 1);
        this.#maxPartitionCounts.set(name, Math.max(this.#maxPartitionCounts.get(name) ?? 0, count + 1));
        return admin.addPartitions(name, count + 1);
      }
      case 'recreate-topic':
        return this.#recreateTopic(random.pick([...this.#partitionCounts.keys()]));
    }
  }

  /**
   * Whether topics must stay unchanged. A static member that replaces the leader may not learn that it is the
   * leader, in which case no member watches topic metadata. KIP-814 fixes this from JoinGroup v9, but only
   * for later changes.
   */
  get #areTopicsFrozen(): boolean {
    return this.#scenario.members.some(
      ({ protocol, instanceId }) => protocol === 'classic' && instanceId !== null,
    );
  }

  #exists(partition: GroupPartition): boolean {
    const { topic, index } = splitPartition(partition);
    return index < (this.#options.topics.counts([topic]).get(topic) ?? 0);
  }

  #recreateTopic(name: string): void {
    if (this.#areTopicsFrozen || this.#pendingTopics.has(name)) return;
    this.#pendingTopics.add(name);
    const partitions = this.partitions().filter((partition) => splitPartition(partition).topic === name);
    this.#options.admin.deleteTopic(name, this.groups, partitions, () =>
      this.#createTopic({ name, partitions: this.#partitionCounts.get(name) ?? 1 }),
    );
  }

  /** Simulates consumers with manually assigned partitions, which commit periodically. */
  #commitStandalone(): void {
    const { random, admin } = this.#options;
    for (const group of this.#scenario.simpleGroups) {
      const partitions = this.partitions().filter(
        (partition) => this.#exists(partition) && random.chance(0.3),
      );
      admin.commit(group, partitions, random.between(2, 10));
      if (random.chance(0.3)) admin.fetch(group, this.partitions(), () => undefined);
    }
    if (this.#scenario.simpleGroups.length > 0) this.#schedule(400, () => this.#commitStandalone());
  }

  // Convergence

  /**
   * Returns a summary of each group's generation, or null if any group has not converged. A group has
   * converged when all running members are stable in the same generation and every subscribed partition has
   * exactly one owner.
   */
  convergedState(): string | null {
    const summaries: string[] = [];
    for (const group of this.groups) {
      const activeMembers = this.activeMembers.filter(({ plan }) => plan.group === group);
      const [first] = activeMembers;
      if (first === undefined) continue;
      const owned = activeMembers.flatMap((member) => [...member.owned]).sort();
      if (activeMembers.some((member) => member.state !== 'stable' || member.generation !== first.generation))
        return null;
      const subscribed = [...new Set(activeMembers.flatMap(({ plan }) => plan.topics))];
      const expected = [...this.#options.topics.counts(subscribed)]
        .flatMap(([topic, count]) => Array.from({ length: count }, (_, i) => `${topic}-${i}`))
        .sort();
      if (owned.join(' ') !== expected.join(' ')) return null;
      summaries.push(`${group} in generation ${first.generation}`);
    }
    return summaries.join(', ');
  }

  /** Describes the state of every running member, for failure messages. */
  describe(): string {
    return this.activeMembers
      .map(
        ({ actor, state, generation, owned }) =>
          `${actor} is ${state} in generation ${generation} and owns ${[...owned].join(' ') || 'nothing'}`,
      )
      .join('; ');
  }
}
