import type { Move, MoveRules } from './count-balancer.ts';
import { DiskSpace } from './disk-space.ts';
import { Distribution } from './distribution.ts';
import {
  type Draft,
  type Goal,
  GOALS,
  isOpen,
  type PlacementBroker,
  type PlacementGoal,
} from './placement.ts';

/** Where the replicas are while a plan is being computed, and where they may go. It edits the drafts. */
export class ReplicaLayout implements MoveRules<Draft> {
  /** The open brokers, most free disk space first. */
  readonly brokers: readonly number[];
  readonly distribution = new Distribution<Draft>(({ replicas }) => replicas);
  readonly space: DiskSpace;
  /** The goal to which changes are attributed. */
  goal: Goal = 'replication';
  readonly #listed: ReadonlyMap<number, PlacementBroker>;
  readonly #machines: PlacementGoal['machines'];

  constructor(goal: PlacementGoal) {
    this.#machines = goal.machines;
    this.#listed = new Map(goal.brokers.map((broker) => [broker.id, broker]));
    this.space = new DiskSpace(goal);
    this.brokers = goal.brokers
      .filter(isOpen)
      .map(({ id }) => id)
      .sort((a, b) => this.space.availableBytes(b) - this.space.availableBytes(a) || a - b);
  }

  /** Adds a partition as it is before the plan. Those that are loaded first are moved first. */
  load(draft: Draft): void {
    this.distribution.load(draft, false);
    for (const id of draft.before.adding ?? []) this.space.add(id, draft.sizeBytes, true);
  }

  isAllowed(draft: Draft, from: number, to: number): boolean {
    return this.isAllowedInExchange(draft, from, to, 0);
  }

  /** @param departingBytes what `to` gives up in return */
  isAllowedInExchange(draft: Draft, from: number, to: number, departingBytes: number): boolean {
    return (
      draft.before.isPinned !== true &&
      this.isSeparate(draft, to, from) &&
      this.hasSpace(draft, to) &&
      (this.machineOf(from) === this.machineOf(to) ||
        draft.sizeBytes - departingBytes <= Math.max(0, -this.space.excessBytes(to))) &&
      this.rackPeers(draft, to, from) <= this.rackPeers(draft, from, from)
    );
  }

  isFree(draft: Draft, from: number, to: number): boolean {
    return isNewReplica(draft, from) || !isNewReplica(draft, to);
  }

  apply({ partition: draft, from, to }: Move<Draft>): void {
    // The new replica takes the old one's position, which preserves the order of preference.
    const position = draft.replicas.indexOf(from);
    this.removeReplica(draft, from);
    this.addReplica(draft, to, position);
  }

  addReplica(draft: Draft, id: number, position: number): void {
    draft.replicas = draft.replicas.toSpliced(position, 0, id);
    const isNew = isNewReplica(draft, id);
    this.distribution.add(draft, id, isNew || draft.replicas.length < draft.before.replicas.length);
    this.space.add(id, draft.sizeBytes, isNew);
    this.#attribute(draft);
  }

  removeReplica(draft: Draft, id: number): void {
    draft.replicas = draft.replicas.toSpliced(draft.replicas.indexOf(id), 1);
    this.distribution.remove(draft, id);
    this.space.add(id, -draft.sizeBytes, isNewReplica(draft, id));
    this.#attribute(draft);
  }

  /** Whether the broker must not host the partition. */
  isExcluded({ before }: Draft, id: number): boolean {
    const broker = this.#listed.get(id);
    return broker === undefined || broker.state === 'leaving' || before.lost?.includes(id) === true;
  }

  /** Whether a replica on this broker would have a machine of its own, ignoring the one on `leaving`. */
  isSeparate(draft: Draft, id: number, leaving: number | null): boolean {
    const machine = this.machineOf(id);
    return (
      id !== leaving &&
      !this.isExcluded(draft, id) &&
      draft.replicas.every((other) => other === leaving || this.machineOf(other) !== machine)
    );
  }

  hasSpace(draft: Draft, id: number): boolean {
    return !isNewReplica(draft, id) || draft.sizeBytes <= this.space.availableBytes(id);
  }

  /** Counts the partition's other replicas in this broker's rack, ignoring the one on `leaving`. */
  rackPeers({ replicas }: Draft, id: number, leaving: number | null): number {
    const rack = this.#listed.get(id)?.rack ?? null;
    if (rack === null) return 0;
    let count = 0;
    for (const other of replicas)
      if (other !== id && other !== leaving && this.#listed.get(other)?.rack === rack) count++;
    return count;
  }

  machineOf(id: number): number {
    return this.#machines?.get(id) ?? id;
  }

  /** Returns the first of `replicas` that is on this broker's machine. */
  replicaOnMachine(replicas: readonly number[], id: number): number | undefined {
    const machine = this.machineOf(id);
    return replicas.find((other) => this.machineOf(other) === machine);
  }

  #attribute(draft: Draft): void {
    if (GOALS.indexOf(this.goal) < GOALS.indexOf(draft.goal)) draft.goal = this.goal;
  }
}

export function isNewReplica({ before }: Draft, id: number): boolean {
  return !before.replicas.includes(id);
}
