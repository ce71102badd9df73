import type { LogBatch } from './replication-events.ts';

/** Whether both batches have the same offsets, CRC and leader epoch, and therefore the same records. */
export function isSameBatch(a: LogBatch, b: LogBatch): boolean {
  return (
    a.offset === b.offset && a.crc === b.crc && a.endOffset === b.endOffset && a.leaderEpoch === b.leaderEpoch
  );
}
