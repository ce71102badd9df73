/**
 * The steps of a reassignment (KIP-455) of one partition: it gets the new replicas beside the old ones, and
 * loses the old ones when the new ones are in sync.
 */
import type { PartitionRegistration } from '../metadata/partition-registration.ts';

/** The replicas of a partition, and those of them that are on their way in or out. */
export type Assignment = Pick<PartitionRegistration, 'replicas' | 'addingReplicas' | 'removingReplicas'>;

/** Replicas and ISR of a partition once its reassignment is complete. */
export interface CompletedReassignment {
  readonly replicas: readonly number[];
  readonly isr: readonly number[];
}

/** True while replicas are on their way. */
export function isReassigning({ addingReplicas, removingReplicas }: Assignment): boolean {
  return addingReplicas.length > 0 || removingReplicas.length > 0;
}

/**
 * The assignment with which a partition goes to `replicas`. If it is on its way already, it goes there
 * instead: what was being added for the former target is then removed again, and still counts as added, so
 * that a cancellation leaves what there was at first.
 */
export function startReassignment(partition: Assignment, replicas: readonly number[]): Assignment {
  const former = without(partition.replicas, partition.addingReplicas);
  const removingReplicas = without(partition.replicas, replicas).sort((a, b) => a - b);
  const all = [...replicas, ...removingReplicas];
  return { replicas: all, addingReplicas: without(all, former).sort((a, b) => a - b), removingReplicas };
}

/**
 * How a reassignment is taken back. The new replicas go at once if `minIsr` of the former ones are in sync,
 * or no new one is; else they may be the only ones that have what was acknowledged, and go when all former
 * ones are in sync.
 */
export function revertReassignment(
  partition: Pick<PartitionRegistration, keyof Assignment | 'isr'>,
  minIsr: number,
): { readonly assignment: Assignment; readonly isr: readonly number[] } {
  const { replicas, addingReplicas, isr } = partition;
  const former = without(replicas, addingReplicas);
  const left = without(isr, addingReplicas);
  if (left.length < isr.length && left.length < Math.min(minIsr, former.length))
    return { assignment: startReassignment(partition, former), isr };
  return { assignment: { replicas: former, addingReplicas: [], removingReplicas: [] }, isr: left };
}

/**
 * The result of a reassignment that can complete with this ISR; null if it cannot, or none is in progress.
 * The new replicas must be in sync. Replicas that it does not move must be in sync only if fewer replicas are
 * added than removed, because completing could then shrink the ISR (KAFKA-19975).
 */
export function completeReassignment(
  assignment: Assignment,
  isr: readonly number[],
): CompletedReassignment | null {
  if (!isReassigning(assignment)) return null;
  const { replicas, addingReplicas, removingReplicas } = assignment;
  const left = { replicas: without(replicas, removingReplicas), isr: without(isr, removingReplicas) };
  // Replicas of an abandoned target are in both lists, and count as removed only once they are in sync.
  const added = without(addingReplicas, removingReplicas);
  const removed = without(removingReplicas, without(addingReplicas, isr));
  const required = added.length > 0 && added.length >= removed.length ? added : left.replicas;
  const isComplete = required.length > 0 && required.every((replica) => left.isr.includes(replica));
  return isComplete ? left : null;
}

function without(list: readonly number[], others: readonly number[]): number[] {
  return list.filter((each) => !others.includes(each));
}
