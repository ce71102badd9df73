/** The goals that take precedence over balance: replication, machines, racks and disk space. */
import type { Steps } from '../base/steps.ts';
import type { WorkBudget } from '../base/work-budget.ts';
import type { Draft, UnplacedPartition } from './placement.ts';
import type { ReplicaLayout } from './replica-layout.ts';
import { sortInSteps } from './sort-in-steps.ts';

/** Relief moves no replica that is smaller than this share of the excess per replica. */
const MIN_RELIEF_SHARE = 0.1;

/**
 * Gives a partition `factor` replicas on separate machines, spread across racks.
 * @returns why that is not possible, or null
 */
export function repairPartition(
  layout: ReplicaLayout,
  draft: Draft,
  factor: number,
): UnplacedPartition['cause'] | null {
  const { replicas } = draft.before;
  const excluded = replicas.filter((id) => layout.isExcluded(draft, id));
  const crowded = replicas
    .filter((id) => !excluded.includes(id))
    .filter((id, _, staying) => layout.replicaOnMachine(staying, id) !== id);
  layout.goal = excluded.length === 0 && crowded.length > 0 ? 'machines' : 'replication';
  const removed = [...crowded, ...excluded];
  for (const id of removed) layout.removeReplica(draft, id);
  while (draft.replicas.length > factor) removeSurplusReplica(layout, draft);
  while (draft.replicas.length < factor) {
    const id = chooseBroker(layout, draft, null, (other) => canHost(layout, draft, other, null));
    if (id === null) {
      const cause = layout.brokers.some((other) => layout.isSeparate(draft, other, null))
        ? 'disk-space'
        : 'machines';
      keepReplicas(layout, draft, removed, factor);
      return cause;
    }
    // A move within a machine keeps the replica's position, and thus the preferred leader's machine.
    const position = replicas.indexOf(layout.replicaOnMachine(replicas, id) ?? -1);
    layout.addReplica(draft, id, position < 0 ? draft.replicas.length : position);
  }
  spreadAcrossRacks(layout, draft);
  return null;
}

/** Moves the largest replicas off each machine that is above the maximum, until it is below its ceiling. */
export function* relieveFullDisks(layout: ReplicaLayout, budget: WorkBudget): Steps<void> {
  const { space, distribution } = layout;
  layout.goal = 'disk-space';
  for (const from of layout.brokers.filter((id) => space.isFull(id))) {
    const held = [...distribution.partitions(null, from)];
    const minBytes = (MIN_RELIEF_SHARE * space.excessBytes(from)) / held.length;
    for (const draft of yield* sortInSteps(held, (a, b) => b.sizeBytes - a.sizeBytes)) {
      if (space.excessBytes(from) <= 0 || draft.sizeBytes < minBytes) break;
      const isTarget = (id: number): boolean =>
        layout.machineOf(id) !== layout.machineOf(from) && layout.isAllowed(draft, from, id);
      const to = chooseBroker(layout, draft, from, isTarget);
      if (to !== null) layout.apply({ partition: draft, from, to });
      if (budget.shouldYield(layout.brokers.length)) yield;
    }
  }
}

/** Puts back the removed replicas that found no replacement, so that the replication factor never drops. */
function keepReplicas(layout: ReplicaLayout, draft: Draft, removed: readonly number[], factor: number): void {
  const { replicas } = draft.before;
  const hasLocalSuccessor = (id: number): boolean =>
    !replicas.includes(layout.replicaOnMachine(draft.replicas, id) ?? id);
  const kept = removed
    .toSorted((a, b) => Number(hasLocalSuccessor(a)) - Number(hasLocalSuccessor(b)))
    .slice(0, factor - draft.replicas.length);
  for (const [position, id] of replicas.entries())
    if (kept.includes(id)) layout.addReplica(draft, id, position);
}

/** Removes the replica on the most crowded rack and broker, but never the preferred leader. */
function removeSurplusReplica(layout: ReplicaLayout, draft: Draft): void {
  const compare = brokerComparator(layout, draft, null);
  layout.removeReplica(
    draft,
    draft.replicas.slice(1).reduce((worst, other) => (compare(other, worst) >= 0 ? other : worst)),
  );
  // Balancing may exchange a remaining replica for the removed one without copying anything.
  for (const remaining of draft.replicas) layout.distribution.add(draft, remaining, true);
}

/** Moves replicas that share a rack to racks with fewer replicas of the partition. */
function spreadAcrossRacks(layout: ReplicaLayout, draft: Draft): void {
  layout.goal = 'racks';
  for (const from of draft.replicas.toReversed()) {
    const peers = layout.rackPeers(draft, from, from);
    const to =
      peers === 0 ? null : chooseBroker(layout, draft, from, (id) => canHost(layout, draft, id, from));
    if (to !== null && layout.rackPeers(draft, to, from) < peers)
      layout.apply({ partition: draft, from, to });
  }
}

function canHost(layout: ReplicaLayout, draft: Draft, id: number, leaving: number | null): boolean {
  return layout.isSeparate(draft, id, leaving) && layout.hasSpace(draft, id);
}

/** Returns the best broker for a new replica, which replaces the one on `leaving` unless that is null. */
function chooseBroker(
  layout: ReplicaLayout,
  draft: Draft,
  leaving: number | null,
  isCandidate: (id: number) => boolean,
): number | null {
  const compare = brokerComparator(layout, draft, leaving);
  let best: number | null = null;
  for (const id of layout.brokers) if (isCandidate(id) && (best === null || compare(id, best) < 0)) best = id;
  return best;
}

/** Orders the better place for a replica first: by rack, locality, disk space, topic count and total. */
function brokerComparator(
  layout: ReplicaLayout,
  draft: Draft,
  leaving: number | null,
): (a: number, b: number) => number {
  const { distribution, space } = layout;
  const isLocal = (id: number): boolean => (layout.replicaOnMachine(draft.before.replicas, id) ?? id) !== id;
  const isCramped = (id: number): boolean => space.excessBytes(id) + draft.sizeBytes > 0;
  return (a, b) =>
    layout.rackPeers(draft, a, leaving) - layout.rackPeers(draft, b, leaving) ||
    Number(isLocal(b)) - Number(isLocal(a)) ||
    Number(isCramped(a)) - Number(isCramped(b)) ||
    distribution.count(draft.topic, a) - distribution.count(draft.topic, b) ||
    distribution.count(null, a) - distribution.count(null, b);
}
