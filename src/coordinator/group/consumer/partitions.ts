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
  for (const { topicId, partitions: numbers } of list) {
    if (numbers.length === 0) continue;
    const before = partitions.get(topicId) ?? [];
    partitions.set(topicId, sortedUnique([...before, ...numbers]));
  }
  return partitions;
}

/** Converts to the wire format used in records and responses. */
export function topicPartitionsOf(partitions: Partitions): { topicId: Uuid; partitions: number[] }[] {
  return [...partitions].map(([topicId, numbers]) => ({ topicId, partitions: [...numbers] }));
}

export function samePartitions(a: Partitions, b: Partitions): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [topicId, numbers] of a) {
    const others = b.get(topicId);
    if (others === undefined || others.length !== numbers.length) return false;
    for (let i = 0; i < numbers.length; i++) if (numbers[i] !== others[i]) return false;
  }
  return true;
}

/** True if `partitions` contains every partition in `list`. */
export function holdsAll(partitions: Partitions, list: readonly TopicPartitions[]): boolean {
  return list.every(({ topicId, partitions: numbers }) => {
    const held = partitions.get(topicId) ?? [];
    return numbers.every((number) => held.includes(number));
  });
}

/** True if `partitions` contains any partition in `list`. */
export function holdsAny(partitions: Partitions, list: readonly TopicPartitions[]): boolean {
  return list.some(({ topicId, partitions: numbers }) => {
    const held = partitions.get(topicId);
    return held !== undefined && numbers.some((number) => held.includes(number));
  });
}

export function partitionCountOf(partitions: Partitions): number {
  let count = 0;
  for (const numbers of partitions.values()) count += numbers.length;
  return count;
}

function sortedUnique(numbers: readonly number[]): number[] {
  return [...new Set(numbers)].sort((a, b) => a - b);
}
