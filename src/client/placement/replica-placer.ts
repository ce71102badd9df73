import { BrokerError } from '../../base/broker-error.ts';
import { Balancer, type Move, type MoveRules } from './balancer.ts';
import { Distribution } from './distribution.ts';
import type { Draft, PlacementGoal } from './placement.ts';

/** The share of a broker's free disk space that a plan may fill. The rest is left for new records. */
const MAX_FREE_SPACE_SHARE = 0.9;

/** Decides which brokers host the replicas of each partition, by editing the drafts in place. */
export class ReplicaPlacer implements MoveRules<Draft> {
  readonly #drafts: readonly Draft[];
  /** Most free disk space first. */
  readonly #brokers: readonly number[];
  readonly #racks: ReadonlyMap<number, string | null>;
  readonly #machines: PlacementGoal['machines'];
  /** Bytes that each machine can still receive. Departing replicas do not count: they are deleted last. */
  readonly #availableBytes = new Map<number, number>();
  readonly #distribution = new Distribution<Draft>();

  /** @param drafts in the order in which their replicas should be moved */
  constructor(drafts: readonly Draft[], { brokers, machines }: PlacementGoal) {
    this.#machines = machines;
    this.#drafts = drafts;
    this.#racks = new Map(brokers.map(({ id, rack }) => [id, rack]));
    for (const { id, freeBytes = Number.MAX_SAFE_INTEGER } of brokers) {
      const machine = this.#machineOf(id);
      const bytes = Math.floor(freeBytes * MAX_FREE_SPACE_SHARE);
      this.#availableBytes.set(machine, Math.min(bytes, this.#availableBytes.get(machine) ?? bytes));
    }
    for (const draft of drafts) {
      draft.replicas = draft.replicas
        .filter((id) => this.#racks.has(id))
        .filter((id, _, eligible) => this.#replicaOnMachine(eligible, id) === id);
      for (const id of draft.replicas) this.#distribution.add(draft, id, false);
      for (const id of draft.before.adding ?? []) this.#reserve(id, draft.sizeBytes);
    }
    this.#brokers = brokers
      .map(({ id }) => id)
      .sort((a, b) => this.#available(b) - this.#available(a) || a - b);
  }

  /**
   * @param replicationFactor null to keep each partition's current one
   * @throws BrokerError `REFUSED` if no broker has the disk space for a required replica
   */
  place(replicationFactor: number | null): void {
    // Large partitions go first, while there is still space for them.
    for (const draft of this.#drafts.toReversed()) {
      const factor = replicationFactor ?? draft.before.replicas.length;
      while (draft.replicas.length > factor) this.#removeReplica(draft);
      while (draft.replicas.length < factor) this.#addReplica(draft);
      this.#spreadAcrossRacks(draft);
    }
    // Balancing each machine first leaves only the moves that have to cross the network.
    for (const workers of Map.groupBy(this.#brokers, (id) => this.#machineOf(id)).values())
      if (workers.length > 1) new Balancer(this.#distribution, workers, this).run();
    new Balancer(this.#distribution, this.#brokers, this).run();
  }

  isAllowed(draft: Draft, from: number, to: number): boolean {
    return (
      this.#canHost(draft, to, from) && this.#rackPeers(draft, to, from) <= this.#rackPeers(draft, from, from)
    );
  }

  isFree(draft: Draft, from: number, to: number): boolean {
    return isNewReplica(draft, from) || !isNewReplica(draft, to);
  }

  apply({ partition: draft, from, to }: Move<Draft>): void {
    // The new replica takes the old one's position, which preserves the order of preference.
    draft.replicas[draft.replicas.indexOf(from)] = to;
    this.#distribution.remove(draft, from);
    if (isNewReplica(draft, from)) this.#reserve(from, -draft.sizeBytes);
    this.#track(draft, to);
  }

  #addReplica(draft: Draft): void {
    const id = this.#chooseBroker(draft, null);
    if (id === null)
      throw new BrokerError(
        'REFUSED',
        `no broker has enough free disk space for another replica of ${draft.topic}:${draft.before.partition} ` +
          `(${draft.sizeBytes} bytes); free some space or add a broker`,
      );
    // A move within a machine keeps the replica's position, and thus the preferred leader's machine.
    const position = draft.before.replicas.indexOf(this.#replicaOnMachine(draft.before.replicas, id) ?? -1);
    draft.replicas.splice(position < 0 ? draft.replicas.length : position, 0, id);
    this.#track(draft, id);
  }

  /** Removes the replica on the most crowded rack and broker, but never the preferred leader. */
  #removeReplica(draft: Draft): void {
    const id = draft.replicas
      .slice(1)
      .reduce((worst, other) => (this.#compare(draft, other, worst, null) >= 0 ? other : worst));
    draft.replicas.splice(draft.replicas.indexOf(id), 1);
    this.#distribution.remove(draft, id);
    // The balancer may exchange a remaining replica for the removed one without copying anything.
    for (const remaining of draft.replicas) this.#distribution.add(draft, remaining, true);
  }

  /** Moves replicas that share a rack to racks with fewer replicas of the partition. */
  #spreadAcrossRacks(draft: Draft): void {
    for (const from of draft.replicas.toReversed()) {
      const peers = this.#rackPeers(draft, from, from);
      const to = peers === 0 ? null : this.#chooseBroker(draft, from);
      if (to !== null && this.#rackPeers(draft, to, from) < peers) this.apply({ partition: draft, from, to });
    }
  }

  /** Returns the best broker for a new replica, which replaces the one on `leaving` unless that is null. */
  #chooseBroker(draft: Draft, leaving: number | null): number | null {
    let best: number | null = null;
    for (const id of this.#brokers)
      if (this.#canHost(draft, id, leaving) && (best === null || this.#compare(draft, id, best, leaving) < 0))
        best = id;
    return best;
  }

  /** Negative if `a` is the better place for a replica: by rack, locality, topic count and total. */
  #compare(draft: Draft, a: number, b: number, leaving: number | null): number {
    const distribution = this.#distribution;
    return (
      this.#rackPeers(draft, a, leaving) - this.#rackPeers(draft, b, leaving) ||
      Number(this.#isLocal(draft, b)) - Number(this.#isLocal(draft, a)) ||
      distribution.count(draft.topic, a) - distribution.count(draft.topic, b) ||
      distribution.count(null, a) - distribution.count(null, b)
    );
  }

  /** Counts the partition's other replicas in this broker's rack, ignoring the one on `leaving`. */
  #rackPeers({ replicas }: Draft, id: number, leaving: number | null): number {
    const rack = this.#racks.get(id) ?? null;
    if (rack === null) return 0;
    return replicas.filter((other) => other !== id && other !== leaving && this.#racks.get(other) === rack)
      .length;
  }

  #machineOf(id: number): number {
    return this.#machines?.get(id) ?? id;
  }

  /** Returns the first of `replicas` that is on this broker's machine. */
  #replicaOnMachine(replicas: readonly number[], id: number): number | undefined {
    const machine = this.#machineOf(id);
    return replicas.find((other) => this.#machineOf(other) === machine);
  }

  /** Whether another worker of this broker's machine has the partition before the plan. */
  #isLocal({ before }: Draft, id: number): boolean {
    return (this.#replicaOnMachine(before.replicas, id) ?? id) !== id;
  }

  #canHost(draft: Draft, id: number, leaving: number | null): boolean {
    if (id === leaving || (this.#replicaOnMachine(draft.replicas, id) ?? leaving) !== leaving) return false;
    return !isNewReplica(draft, id) || draft.sizeBytes <= Math.max(0, this.#available(id));
  }

  #track(draft: Draft, id: number): void {
    const isNew = isNewReplica(draft, id);
    this.#distribution.add(draft, id, isNew || draft.replicas.length < draft.before.replicas.length);
    if (isNew) this.#reserve(id, draft.sizeBytes);
  }

  #available(id: number): number {
    return this.#availableBytes.get(this.#machineOf(id)) ?? 0;
  }

  #reserve(id: number, sizeBytes: number): void {
    this.#availableBytes.set(this.#machineOf(id), this.#available(id) - sizeBytes);
  }
}

function isNewReplica({ before }: Draft, id: number): boolean {
  return !before.replicas.includes(id);
}
