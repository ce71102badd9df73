import type { LogBatch } from './replication-events.ts';

/** Whether both batches contain the same records at the same offsets. */
export function isSameBatch(a: LogBatch, b: LogBatch): boolean {
  return (
    a.offset === b.offset && a.crc === b.crc && a.endOffset === b.endOffset && a.leaderEpoch === b.leaderEpoch
  );
}
