/** Derives a partition's write rates from two readings of its offsets and size. */

export interface PartitionReading {
  /** On the monotonic clock. */
  readonly timeMs: number;
  readonly leader: number;
  readonly startOffset: number;
  /** For a tiered partition, the first offset that `sizeBytes` covers. */
  readonly localStartOffset?: number | undefined;
  readonly endOffset: number;
  /** The size of the leader's log, or null if it is unknown. */
  readonly sizeBytes: number | null;
}

export interface Growth {
  readonly recordsPerSecond: number;
  readonly bytesPerSecond: number;
}

export function growthBetween(before: PartitionReading, after: PartitionReading): Growth {
  const seconds = (after.timeMs - before.timeMs) / 1_000;
  // The end offset moves back after an unclean leader election.
  const records = Math.max(after.endOffset - before.endOffset, 0);
  // Retention, compaction or a new leader hides how much was appended, so it is estimated from the records.
  const bytes = appendedBytes(before, after) ?? records * (recordSize(after) ?? recordSize(before) ?? 0);
  return { recordsPerSecond: records / seconds, bytesPerSecond: bytes / seconds };
}

function appendedBytes(before: PartitionReading, after: PartitionReading): number | null {
  if (before.sizeBytes === null || after.sizeBytes === null || after.sizeBytes < before.sizeBytes)
    return null;
  const isSameLog = before.leader === after.leader && localStartOf(before) === localStartOf(after);
  return isSameLog ? after.sizeBytes - before.sizeBytes : null;
}

function recordSize(reading: PartitionReading): number | null {
  const records = reading.endOffset - localStartOf(reading);
  return reading.sizeBytes === null || records <= 0 ? null : reading.sizeBytes / records;
}

function localStartOf({ startOffset, localStartOffset }: PartitionReading): number {
  return localStartOffset ?? startOffset;
}
