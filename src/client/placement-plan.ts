/**
 * Plans replica placement with minimal data movement. A replica stays on its broker unless that broker is
 * excluded or has more than its share.
 */
import type { TopicPartition } from './consumer-protocol.ts';

/** A broker that is eligible to host replicas. */
export interface PlannedBroker {
  readonly id: number;
  readonly rack: string | null;
}

/** A partition and its replicas, preferred leader first. */
export interface PlacedPartition extends TopicPartition {
  readonly replicas: readonly number[];
}

export interface PlacementGoal {
  /** The eligible brokers. There must be at least as many as the replication factor. */
  readonly brokers: readonly PlannedBroker[];
  /** The target replication factor, or null to keep each partition's current one. */
  readonly replicationFactor: number | null;
}

/** Returns the new replica assignment of each partition that changes. */
export function planPlacement(
  partitions: readonly PlacedPartition[],
  goal: PlacementGoal,
): PlacedPartition[] {
  const plan = new PlacementPlan(partitions, goal);
  plan.fill();
  plan.level();
  plan.spreadLeaders();
  return plan.changed();
}

/** A partition's assignment while the plan is being computed. */
interface Draft {
  readonly before: PlacedPartition;
  replicas: number[];
}

class PlacementPlan {
  readonly #goal: PlacementGoal;
  readonly #drafts: readonly Draft[];
  readonly #racks: ReadonlyMap<number, string | null>;
  /** The partitions hosted by each broker. */
  readonly #held: ReadonlyMap<number, Set<Draft>>;

  constructor(partitions: readonly PlacedPartition[], goal: PlacementGoal) {
    this.#goal = goal;
    this.#racks = new Map(goal.brokers.map(({ id, rack }) => [id, rack]));
    this.#held = new Map(goal.brokers.map(({ id }) => [id, new Set()]));
    this.#drafts = partitions.map((before) => ({
      before,
      replicas: before.replicas.filter((id) => this.#racks.has(id)),
    }));
    for (const draft of this.#drafts) for (const id of draft.replicas) this.#heldBy(id).add(draft);
  }

  /** Adds or removes replicas until each partition has the target replication factor. */
  fill(): void {
    for (const draft of this.#drafts) {
      const factor = this.#goal.replicationFactor ?? draft.before.replicas.length;
      while (draft.replicas.length > factor) this.#remove(draft, this.#leastNeeded(draft));
      while (draft.replicas.length < factor) this.#add(draft, this.#best(draft, draft.replicas));
    }
  }

  /** Moves replicas from the most loaded to the least loaded brokers until no move improves the balance. */
  level(): void {
    for (;;) {
      const byLoad = [...this.#held].sort(([a, ofA], [b, ofB]) => ofB.size - ofA.size || a - b);
      if (!this.#moveOne(byLoad)) return;
    }
  }

  /** Evens out preferred leadership across brokers by reordering each partition's replicas. */
  spreadLeaders(): void {
    const leads = new Map(this.#goal.brokers.map(({ id }) => [id, 0]));
    const countOf = (id: number): number => leads.get(id) ?? 0;
    for (const { replicas } of this.#drafts) leads.set(replicas[0] ?? -1, countOf(replicas[0] ?? -1) + 1);
    // Every swap reduces the imbalance, so the loop terminates.
    for (let isEven = false; !isEven; ) {
      isEven = true;
      for (const { replicas } of this.#drafts) {
        const first = replicas[0] as number;
        const next = replicas.reduce((best, id) => (countOf(id) < countOf(best) ? id : best), first);
        if (countOf(first) <= countOf(next) + 1) continue;
        replicas[replicas.indexOf(next)] = first;
        replicas[0] = next;
        leads.set(first, countOf(first) - 1);
        leads.set(next, countOf(next) + 1);
        isEven = false;
      }
    }
  }

  changed(): PlacedPartition[] {
    return this.#drafts
      .filter(({ before, replicas }) => before.replicas.join() !== replicas.join())
      .map(({ before: { topic, partition }, replicas }) => ({ topic, partition, replicas }));
  }

  #moveOne(byLoad: readonly (readonly [number, ReadonlySet<Draft>])[]): boolean {
    for (const [from, held] of byLoad)
      for (const [to, fewer] of byLoad.toReversed()) {
        if (held.size <= fewer.size + 1) break;
        const draft = [...held].find((one) => this.#mayMove(one, from, to));
        if (draft === undefined) continue;
        const place = draft.replicas.indexOf(from);
        this.#remove(draft, from);
        this.#add(draft, to);
        draft.replicas.splice(place, 0, draft.replicas.pop() as number);
        return true;
      }
    return false;
  }

  /** A move is allowed if `to` has no replica of the partition yet and rack diversity does not decrease. */
  #mayMove({ replicas }: Draft, from: number, to: number): boolean {
    if (replicas.includes(to)) return false;
    const others = replicas.filter((id) => id !== from);
    return this.#sharesRack(from, others) || !this.#sharesRack(to, others);
  }

  #sharesRack(id: number, others: readonly number[]): boolean {
    const rack = this.#racks.get(id) ?? null;
    return rack !== null && others.some((other) => this.#racks.get(other) === rack);
  }

  /** Chooses the broker for a new replica, preferring an unused rack and then the lowest load. */
  #best(draft: Draft, replicas: readonly number[]): number {
    const free = this.#goal.brokers.filter(({ id }) => !draft.replicas.includes(id));
    const cost = (id: number): number =>
      (this.#sharesRack(id, replicas) ? this.#drafts.length + 1 : 0) + this.#heldBy(id).size;
    const [first, ...others] = free.map(({ id }) => id);
    if (first === undefined) throw new Error('there are fewer brokers than replicas');
    return others.reduce((best, id) => (cost(id) < cost(best) ? id : best), first);
  }

  /**
   * Chooses the replica to remove, preferring one that shares a rack and then the highest load. Never chooses
   * the preferred leader.
   */
  #leastNeeded({ replicas }: Draft): number {
    const cost = (id: number): number => {
      const others = replicas.filter((other) => other !== id);
      return (this.#sharesRack(id, others) ? this.#drafts.length + 1 : 0) + this.#heldBy(id).size;
    };
    return replicas.slice(1).reduce((worst, id) => (cost(id) >= cost(worst) ? id : worst));
  }

  #add(draft: Draft, id: number): void {
    draft.replicas.push(id);
    this.#heldBy(id).add(draft);
  }

  #remove(draft: Draft, id: number): void {
    draft.replicas.splice(draft.replicas.indexOf(id), 1);
    this.#heldBy(id).delete(draft);
  }

  #heldBy(id: number): Set<Draft> {
    return this.#held.get(id) as Set<Draft>;
  }
}
