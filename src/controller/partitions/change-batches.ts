/** Splits a change to many partitions into batches, between which the controller handles other requests. */
import type { MetadataRecord } from '../../metadata/metadata-record.ts';
import type { TopicIdPartition } from './replica-index.ts';

export const MAX_CHANGES_PER_BATCH = 512;
/** The limit for a broker that starts. It is higher because the broker's clients wait for the last batch. */
export const MAX_STARTUP_CHANGES = 2048;
/** Maximum partitions examined per batch, including those that need no change. */
const MAX_PARTITIONS_SCANNED = 8192;

/** One batch of partition changes. `isComplete` is false if more batches may be needed. */
export interface ChangeBatch {
  readonly records: MetadataRecord[];
  readonly isComplete: boolean;
}

/** Returns null if the partition needs no change. It may have changed or been deleted since it was listed. */
export type PartitionUpdater = (partition: TopicIdPartition) => MetadataRecord | null;

/** Advances `partitions` by one batch, which may be empty. */
export function nextBatch(
  partitions: Iterator<TopicIdPartition>,
  update: PartitionUpdater,
  maxRecords: number = MAX_CHANGES_PER_BATCH,
  maxScanned: number = MAX_PARTITIONS_SCANNED,
): ChangeBatch {
  const records: MetadataRecord[] = [];
  for (let scanned = 0; scanned < maxScanned && records.length < maxRecords; scanned++) {
    const next = partitions.next();
    if (next.done === true) return { records, isComplete: true };
    const record = update(next.value);
    if (record !== null) records.push(record);
  }
  return { records, isComplete: false };
}

/**
 * Applies an idempotent change to a set of partitions that can grow between batches. Each batch resumes where
 * the previous one stopped, and the change is complete only when a single batch has examined the entire set.
 */
export class ExhaustiveScan {
  #remaining: Iterator<TopicIdPartition> | null = null;

  /** @param current the set as it is now */
  nextBatch(
    current: Iterator<TopicIdPartition>,
    update: PartitionUpdater,
    maxRecords: number = MAX_CHANGES_PER_BATCH,
  ): ChangeBatch {
    const partitions = this.#remaining ?? current;
    const { records, isComplete } = nextBatch(partitions, update, maxRecords, Infinity);
    this.#remaining = isComplete ? null : partitions;
    if (partitions === current) return { records, isComplete };
    return records.length > 0 ? { records, isComplete: false } : this.nextBatch(current, update, maxRecords);
  }
}
