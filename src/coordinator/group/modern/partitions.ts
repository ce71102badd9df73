import type { Uuid } from '../../../base/uuid.ts';

/** An immutable set of partitions by topic id. Each list is sorted and non-empty. */
export type Partitions = ReadonlyMap<Uuid, readonly number[]>;

/** A topic's partitions as they appear in records and requests. */
export interface TopicPartitions {
  readonly topicId: Uuid;
  readonly partitions: readonly number[];
}

export const NO_PARTITIONS: Partitions = new Map();

/** Builds `Partitions` from the wire format, merging duplicate topics. */
export function partitionsFrom(list: readonly TopicPartitions[]): Partitions {
  if (list.length === 0) return NO_PARTITIONS;
  const partitions = new Map<Uuid, readonly number[]>();
  for (const { topicId, partitions: partitionIds } of list) {
    if (partitionIds.length === 0) continue;
    const existing = partitions.get(topicId) ?? [];
    partitions.set(topicId, sortedUnique([...existing, ...partitionIds]));
  }
  return partitions;
}

/** Converts to the wire format used in records and responses. */
export function topicPartitionsOf(partitions: Partitions): { topicId: Uuid; partitions: number[] }[] {
  return [...partitions].map(([topicId, partitionIds]) => ({ topicId, partitions: [...partitionIds] }));
}

export function samePartitions(a: Partitions, b: Partitions): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, partitionIds] of a) {
    const others = b.get(topicId);
    if (others === undefined || others.length !== partitionIds.length) return false;
    for (let i = 0; i < partitionIds.length; i++) if (partitionIds[i] !== others[i]) return false;
  }
  return true;
}

/** True if `partitions` contains every partition in `list`. */
export function containsAll(partitions: Partitions, list: readonly TopicPartitions[]): boolean {
  return list.every(({ topicId, partitions: partitionIds }) => {
    const contained = partitions.get(topicId) ?? [];
    return partitionIds.every((partition) => contained.includes(partition));
  });
}

/** True if `partitions` contains any partition in `list`. */
export function containsAny(partitions: Partitions, list: readonly TopicPartitions[]): boolean {
  return list.some(({ topicId, partitions: partitionIds }) => {
    const contained = partitions.get(topicId);
    return contained !== undefined && partitionIds.some((partition) => contained.includes(partition));
  });
}

export function partitionCountOf(partitions: Partitions): number {
  let count = 0;
  for (const partitionIds of partitions.values()) count += partitionIds.length;
  return count;
}

function sortedUnique(partitionIds: readonly number[]): number[] {
  return [...new Set(partitionIds)].sort((a, b) => a - b);
}

/**
 * Cost of writing a member's target assignment, in `WorkBudget` units: a fixed cost per record plus one per
 * partition.
 */
export function recordCost(target: Partitions): number {
  return 10 + partitionCountOf(target);
}
