/**
 * Partition reassignment (KIP-455). The new replicas are added first, and the old ones are removed once the
 * new ones are in sync.
 */
import type { PartitionRegistration } from '../../metadata/topics/partition-registration.ts';

/** A partition's replicas, including those being added or removed. */
export type Assignment = Pick<PartitionRegistration, 'replicas' | 'addingReplicas' | 'removingReplicas'>;

/** Replicas and ISR of a partition once its reassignment is complete. */
interface CompletedReassignment {
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

export interface AssignmentAndIsr {
  readonly assignment: Assignment;
  readonly isr: readonly number[];
}

/** The replicas that the partition has once any reassignment is complete. */
export function targetReplicas({ replicas, removingReplicas }: Assignment): number[] {
  return without(replicas, removingReplicas);
}

export function isReassigning({ addingReplicas, removingReplicas }: Assignment): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0;
}

/**
 * Returns the intermediate assignment for moving a partition to `replicas`, replacing any reassignment in
 * progress. Replicas that only the previous target needed are listed as both adding and removing, so that a
 * cancellation restores the original assignment.
 */
export function startReassignment(partition: Assignment, replicas: readonly number[]): Assignment {
  const original = without(partition.replicas, partition.addingReplicas);
  const removingReplicas = without(partition.replicas, replicas).sort((a, b) => a - b);
  const merged = [...replicas, ...removingReplicas];
  return {
    replicas: merged,
    addingReplicas: without(merged, original).sort((a, b) => a - b),
    removingReplicas,
  };
}

/**
 * Cancels a reassignment. The new replicas are removed immediately if none of them is in sync, or if enough
 * original replicas are (`minIsr`, capped at their number). Otherwise the new replicas may hold the only copy
 * of acknowledged records, so they stay until all original replicas are in sync.
 */
export function revertReassignment(
  partition: Pick<PartitionRegistration, keyof Assignment | 'isr'>,
  minIsr: number,
): AssignmentAndIsr {
  const { replicas, addingReplicas, isr } = partition;
  const original = without(replicas, addingReplicas);
  const remaining = without(isr, addingReplicas);
  if (remaining.length < isr.length && remaining.length < Math.min(minIsr, original.length))
    return { assignment: startReassignment(partition, original), isr };
  return { assignment: { replicas: original, addingReplicas: [], removingReplicas: [] }, isr: remaining };
}

/** Completes as much of a reassignment in progress as this ISR allows. */
export function advanceReassignment(
  assignment: Assignment,
  isr: readonly number[],
  machineOf: (brokerId: number) => number,
): AssignmentAndIsr {
  let next: AssignmentAndIsr = { assignment, isr };
  for (const leaving of assignment.removingReplicas) next = completeLocalMove(next, leaving, machineOf);
  const completed = completeReassignment(next.assignment, next.isr);
  if (completed === null) return next;
  return {
    assignment: { replicas: completed.replicas, addingReplicas: [], removingReplicas: [] },
    isr: completed.isr,
  };
}

/**
 * Removes `leaving` as soon as another worker of its machine is in sync, without waiting for the rest of the
 * reassignment. The ISR thus never gains a second member on one machine, and any leader can compare its size
 * with `min.insync.replicas`. A later cancellation does not undo the move.
 */
function completeLocalMove(
  current: AssignmentAndIsr,
  leaving: number,
  machineOf: (brokerId: number) => number,
): AssignmentAndIsr {
  const { replicas, addingReplicas, removingReplicas } = current.assignment;
  const successor = current.isr.find((id) => id !== leaving && machineOf(id) === machineOf(leaving));
  if (successor === undefined) return current;
  // If an original replica leaves, its successor becomes one.
  const noLongerAdding = addingReplicas.includes(leaving) ? leaving : successor;
  // Both are original, so another controller placed them. Shrinking that ISR early could block writes.
  if (!addingReplicas.includes(noLongerAdding)) return current;
  return {
    assignment: {
      replicas: without(replicas, [leaving]),
      addingReplicas: without(addingReplicas, [noLongerAdding]),
      removingReplicas: without(removingReplicas, [leaving]),
    },
    isr: without(current.isr, [leaving]),
  };
}

/**
 * Returns the result of a reassignment that can complete with this ISR, or null if it cannot or none is in
 * progress. The new replicas must be in sync. The replicas that stay must also be in sync if no replica is
 * added or more are removed than added, because completing could then shrink the ISR (KAFKA-19975).
 */
function completeReassignment(assignment: Assignment, isr: readonly number[]): CompletedReassignment | null {
  if (!isReassigning(assignment)) return null;
  const { replicas, addingReplicas, removingReplicas } = assignment;
  const remaining = { replicas: without(replicas, removingReplicas), isr: without(isr, removingReplicas) };
  // Replicas that only a replaced reassignment needed are in both lists (see `startReassignment`). They count
  // as removals only if they are in sync.
  const added = without(addingReplicas, removingReplicas);
  const removed = without(removingReplicas, without(addingReplicas, isr));
  const required = added.length > 0 && added.length >= removed.length ? added : remaining.replicas;
  const isComplete = required.length > 0 && required.every((replica) => remaining.isr.includes(replica));
  return isComplete ? remaining : null;
}

function without(list: readonly number[], others: readonly number[]): number[] {
  return list.filter((id) => !others.includes(id));
}
