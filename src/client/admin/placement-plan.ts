/**
 * Plans replica placement with minimal data movement. A replica stays on its broker unless that broker is
 * excluded or has more than its share, or the replication factor is lowered.
 */
import type { TopicPartition } from '../consumer-protocol.ts';

/** A broker that is eligible to host replicas. */
export interface EligibleBroker {
  readonly id: number;
  readonly rack: string | null;
}

/** A partition and its replicas, preferred leader first. */
export interface PartitionPlacement extends TopicPartition {
  readonly replicas: readonly number[];
}

export interface PlacementGoal {
  /** The eligible brokers. There must be at least as many as the replication factor. */
  readonly brokers: readonly EligibleBroker[];
  /** The target replication factor, or null to keep each partition's current one. */
  readonly replicationFactor: number | null;
}

/** Returns the new replica assignment of each partition that changes. */
export function planPlacement(
  partitions: readonly PartitionPlacement[],
  goal: PlacementGoal,
): PartitionPlacement[] {
  const plan = new PlacementPlan(partitions, goal);
  plan.adjustReplicationFactor();
  plan.balanceReplicas();
  plan.balanceLeaders();
  return plan.changedPartitions();
}

/** A partition's assignment while the plan is being computed. */
interface Draft {
  readonly before: PartitionPlacement;
  replicas: number[];
}

class PlacementPlan {
  readonly #goal: PlacementGoal;
  readonly #drafts: readonly Draft[];
  readonly #racks: ReadonlyMap<number, string | null>;
  /** The partitions hosted by each broker. */
  readonly #partitionsByBroker: ReadonlyMap<number, Set<Draft>>;

  constructor(partitions: readonly PartitionPlacement[], goal: PlacementGoal) {
    this.#goal = goal;
    this.#racks = new Map(goal.brokers.map(({ id, rack }) => [id, rack]));
    this.#partitionsByBroker = new Map(goal.brokers.map(({ id }) => [id, new Set()]));
    this.#drafts = partitions.map((before) => ({
      before,
      replicas: before.replicas.filter((id) => this.#racks.has(id)),
    }));
    for (const draft of this.#drafts) for (const id of draft.replicas) this.#partitionsOn(id).add(draft);
  }

  /** Adds or removes replicas until each partition has the target replication factor. */
  adjustReplicationFactor(): void {
    for (const draft of this.#drafts) {
      const factor = this.#goal.replicationFactor ?? draft.before.replicas.length;
      while (draft.replicas.length > factor) this.#remove(draft, this.#chooseReplicaToRemove(draft));
      while (draft.replicas.length < factor) this.#add(draft, this.#chooseBrokerToAdd(draft, draft.replicas));
    }
  }

  /** Moves replicas from the most loaded to the least loaded brokers until no move improves the balance. */
  balanceReplicas(): void {
    for (;;) {
      const byLoad = [...this.#partitionsByBroker].sort(
        ([a, partitionsA], [b, partitionsB]) => partitionsB.size - partitionsA.size || a - b,
      );
      if (!this.#moveOneReplica(byLoad)) return;
    }
  }

  /** Evens out preferred leadership across brokers by reordering each partition's replicas. */
  balanceLeaders(): void {
    const leaderCounts = new Map(this.#goal.brokers.map(({ id }) => [id, 0]));
    const countOf = (id: number): number => leaderCounts.get(id) ?? 0;
    for (const { replicas } of this.#drafts)
      leaderCounts.set(replicas[0] ?? -1, countOf(replicas[0] ?? -1) + 1);
    // Every swap reduces the imbalance, so the loop terminates.
    for (let isBalanced = false; !isBalanced; ) {
      isBalanced = true;
      for (const { replicas } of this.#drafts) {
        const first = replicas[0] as number;
        const next = replicas.reduce((best, id) => (countOf(id) < countOf(best) ? id : best), first);
        if (countOf(first) <= countOf(next) + 1) continue;
        replicas[replicas.indexOf(next)] = first;
        replicas[0] = next;
        leaderCounts.set(first, countOf(first) - 1);
        leaderCounts.set(next, countOf(next) + 1);
        isBalanced = false;
      }
    }
  }

  changedPartitions(): PartitionPlacement[] {
    return this.#drafts
      .filter(({ before, replicas }) => before.replicas.join() !== replicas.join())
      .map(({ before: { topic, partition }, replicas }) => ({ topic, partition, replicas }));
  }

  /** Moves one replica to a less loaded broker. Returns false if no allowed move improves the balance. */
  #moveOneReplica(byLoad: readonly (readonly [number, ReadonlySet<Draft>])[]): boolean {
    for (const [from, sourcePartitions] of byLoad)
      for (const [to, targetPartitions] of byLoad.toReversed()) {
        // A move helps only if the loads differ by two or more. The remaining targets are even more loaded.
        if (sourcePartitions.size <= targetPartitions.size + 1) break;
        const draft = [...sourcePartitions].find((candidate) => this.#canMove(candidate, from, to));
        if (draft === undefined) continue;
        const index = draft.replicas.indexOf(from);
        this.#remove(draft, from);
        this.#add(draft, to);
        // The new replica takes the old one's position, which preserves the order of preference.
        draft.replicas.splice(index, 0, draft.replicas.pop() as number);
        return true;
      }
    return false;
  }

  /** A move is allowed if `to` has no replica of the partition yet and rack diversity does not decrease. */
  #canMove({ replicas }: Draft, from: number, to: number): boolean {
    if (replicas.includes(to)) return false;
    const others = replicas.filter((id) => id !== from);
    return this.#sharesRack(from, others) || !this.#sharesRack(to, others);
  }

  #sharesRack(id: number, others: readonly number[]): boolean {
    const rack = this.#racks.get(id) ?? null;
    return rack !== null && others.some((other) => this.#racks.get(other) === rack);
  }

  /** Chooses the broker for a new replica, preferring an unused rack and then the lowest load. */
  #chooseBrokerToAdd(draft: Draft, replicas: readonly number[]): number {
    const candidates = this.#goal.brokers.filter(({ id }) => !draft.replicas.includes(id));
    // The rack penalty exceeds any possible load, so rack diversity always takes precedence.
    const cost = (id: number): number =>
      (this.#sharesRack(id, replicas) ? this.#drafts.length + 1 : 0) + this.#partitionsOn(id).size;
    const [first, ...others] = candidates.map(({ id }) => id);
    if (first === undefined) throw new Error('there are fewer brokers than replicas');
    return others.reduce((best, id) => (cost(id) < cost(best) ? id : best), first);
  }

  /**
   * Chooses the replica to remove, preferring one that shares a rack and then the highest load. Never chooses
   * the preferred leader.
   */
  #chooseReplicaToRemove({ replicas }: Draft): number {
    const cost = (id: number): number => {
      const others = replicas.filter((other) => other !== id);
      return (this.#sharesRack(id, others) ? this.#drafts.length + 1 : 0) + this.#partitionsOn(id).size;
    };
    return replicas.slice(1).reduce((worst, id) => (cost(id) >= cost(worst) ? id : worst));
  }

  #add(draft: Draft, id: number): void {
    draft.replicas.push(id);
    this.#partitionsOn(id).add(draft);
  }

  #remove(draft: Draft, id: number): void {
    draft.replicas.splice(draft.replicas.indexOf(id), 1);
    this.#partitionsOn(id).delete(draft);
  }

  #partitionsOn(id: number): Set<Draft> {
    return this.#partitionsByBroker.get(id) as Set<Draft>;
  }
}
