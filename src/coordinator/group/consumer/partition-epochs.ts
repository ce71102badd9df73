import type { PersistentMap } from '../../../base/timeline-map.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { Partitions } from './partitions.ts';

/** Marks a partition that has no owner. */
export const NO_EPOCH = -1;

/**
 * For each topic, an array indexed by partition with the epoch of the member that owns the partition or has
 * yet to revoke it. Partitions past the end of the array have no owner. Updates copy the array, which at a
 * thousand partitions is still cheaper than one tree node per partition.
 */
export type PartitionEpochs = PersistentMap<Uuid, Int32Array>;

/** Upper bound on a topic's partition count. */
const MAX_PARTITIONS = 1 << 20;

/** Returns the epoch of the partition's owner, or `NO_EPOCH` if it has none. */
export function epochOf(all: PartitionEpochs, topicId: Uuid, partition: number): number {
  return all.get(topicId)?.[partition] ?? NO_EPOCH;
}

/** Clears the epochs of `partitions`, except those that another member has taken over in the meantime. */
export function withoutEpochs(all: PartitionEpochs, partitions: Partitions, epoch: number): PartitionEpochs {
  let epochs = all;
  for (const [topicId, numbers] of partitions) {
    const before = epochs.get(topicId);
    if (before === undefined) continue;
    const changed = before.slice();
    for (const number of numbers) if (changed[number] === epoch) changed[number] = NO_EPOCH;
    const isEmpty = changed.every((each) => each === NO_EPOCH);
    epochs = isEmpty ? epochs.delete(topicId) : epochs.set(topicId, changed);
  }
  return epochs;
}

/**
 * Sets the epochs of `partitions`. In logs written by older versions a partition can briefly have two owners,
 * in which case the higher epoch wins.
 */
export function withEpochs(all: PartitionEpochs, partitions: Partitions, epoch: number): PartitionEpochs {
  let epochs = all;
  for (const [topicId, numbers] of partitions) {
    const before = epochs.get(topicId);
    const length = Math.min((numbers.at(-1) ?? 0) + 1, MAX_PARTITIONS);
    let changed: Int32Array;
    if (before !== undefined && before.length >= length) changed = before.slice();
    else {
      changed = new Int32Array(length).fill(NO_EPOCH);
      if (before !== undefined) changed.set(before);
    }
    for (const number of numbers) {
      const held = changed[number];
      if (held !== undefined && (held === NO_EPOCH || held < epoch)) changed[number] = epoch;
    }
    epochs = epochs.set(topicId, changed);
  }
  return epochs;
}
