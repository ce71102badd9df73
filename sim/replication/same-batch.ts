import type { LogBatch } from './replication-events.ts';

/** Whether both batches contain the same records at the same offsets. */
export function isSameBatch(one: LogBatch, other: LogBatch): boolean {
  return (
    one.offset === other.offset &&
    one.crc === other.crc &&
    one.endOffset === other.endOffset &&
    one.leaderEpoch === other.leaderEpoch
  );
}
