/** Derives from leader epochs where a follower must truncate its log. */
import type { PartitionLog } from '../log/partition-log.ts';
import type { EpochEnd } from '../log/read/read-types.ts';

/**
 * Returns an upper bound for the common prefix of both logs: the lower of their end offsets for `epoch`,
 * which is the leader's latest epoch that is not above the follower's.
 */
export function divergingOffset(log: PartitionLog, { epoch, endOffset }: EpochEnd): number {
  const localEnd = log.endOffsetForEpoch(epoch);
  return Math.min(endOffset, localEnd?.endOffset ?? endOffset, log.logEndOffset);
}

/**
 * The offset of the last batch if it alone has an epoch that has not begun yet. No CRC covers the epoch.
 * Several such batches indicate an imported log instead, which must be kept.
 */
export function corruptEpochOffset(log: PartitionLog, leaderEpoch: number): number | null {
  if (log.latestEpoch <= leaderEpoch) return null;
  const fetchOffset = log.endOffsetForEpoch(leaderEpoch)?.endOffset ?? log.logEndOffset;
  const upperBoundOffset = log.logEndOffset;
  const { range } = log.read(fetchOffset, { maxBytes: 1, upperBoundOffset, minOneBatch: true });
  if (range === null) return null;
  const headers = log.batchHeaders({
    fetchOffset,
    range,
    upperBoundOffset,
    untilOffset: upperBoundOffset,
    nonBlocking: false,
  });
  range.release();
  return Array.isArray(headers) && headers[0]?.endOffset === upperBoundOffset ? fetchOffset : null;
}
