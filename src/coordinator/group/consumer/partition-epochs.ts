import type { PersistentMap } from '../../../base/timeline/persistent-map.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { Partitions } from '../modern/partitions.ts';

/** Marks a partition that has no owner. */
export const NO_EPOCH = -1;

/**
 * For each topic, an array indexed by partition with the epoch of the member that owns the partition or has
 * yet to revoke it. Partitions past the end of the array have no owner. Updates copy the array, which at a
 * thousand partitions is still cheaper than one tree node per partition.
 */
export type PartitionEpochs = PersistentMap<Uuid, Int32Array>;

/** Maximum length of a topic's epoch array. Epochs of higher partitions are not tracked. */
const MAX_PARTITIONS = 1 << 20;

/** Returns the epoch of the partition's owner, or `NO_EPOCH` if it has none. */
export function epochOf(partitionEpochs: PartitionEpochs, topicId: Uuid, partition: number): number {
  return partitionEpochs.get(topicId)?.[partition] ?? NO_EPOCH;
}

/**
 * Clears the epochs of those `partitions` that are still at `epoch`. A different epoch means that another
 * member has taken over the partition.
 */
export function withoutEpochs(
  partitionEpochs: PartitionEpochs,
  partitions: Partitions,
  epoch: number,
): PartitionEpochs {
  let epochs = partitionEpochs;
  for (const [topicId, partitionIds] of partitions) {
    const previous = epochs.get(topicId);
    if (previous === undefined) continue;
    const updated = previous.slice();
    for (const partition of partitionIds) if (updated[partition] === epoch) updated[partition] = NO_EPOCH;
    const isEmpty = updated.every((value) => value === NO_EPOCH);
    epochs = isEmpty ? epochs.delete(topicId) : epochs.set(topicId, updated);
  }
  return epochs;
}

/**
 * Sets the epochs of `partitions`. In logs written by older versions a partition can briefly have two owners,
 * in which case the higher epoch wins.
 */
export function withEpochs(
  partitionEpochs: PartitionEpochs,
  partitions: Partitions,
  epoch: number,
): PartitionEpochs {
  let epochs = partitionEpochs;
  for (const [topicId, partitionIds] of partitions) {
    const previous = epochs.get(topicId);
    // The ids are sorted, so the last is the highest. The limit keeps an invalid record from causing a huge
    // allocation.
    const length = Math.min((partitionIds.at(-1) ?? 0) + 1, MAX_PARTITIONS);
    let updated: Int32Array;
    if (previous !== undefined && previous.length >= length) updated = previous.slice();
    else {
      updated = new Int32Array(length).fill(NO_EPOCH);
      if (previous !== undefined) updated.set(previous);
    }
    for (const partition of partitionIds) {
      const currentEpoch = updated[partition];
      if (currentEpoch !== undefined && (currentEpoch === NO_EPOCH || currentEpoch < epoch))
        updated[partition] = epoch;
    }
    epochs = epochs.set(topicId, updated);
  }
  return epochs;
}
