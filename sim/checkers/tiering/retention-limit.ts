import type { HistoryBatch } from '../../tiering/partition-history.ts';

/** Total retention. -1 is unlimited. */
export interface Retention {
  readonly retentionMs: number;
  readonly retentionBytes: number;
}

/** Returns the offset below which retention may delete a log, given its batches from any offset on. */
export function retentionLimit(
  batches: readonly HistoryBatch[],
  retention: Retention,
  nowMs: number,
): number {
  const { retentionMs, retentionBytes } = retention;
  let remainingBytes = batches.reduce((sum, { bytes }) => sum + bytes.length, 0);
  let limit = 0;
  for (const { bytes, header, endOffset } of batches) {
    remainingBytes -= bytes.length;
    const isExpired = retentionMs >= 0 && nowMs - header.maxTimestamp >= retentionMs;
    const isExcess = retentionBytes >= 0 && remainingBytes >= retentionBytes;
    if (!isExpired && !isExcess) break;
    limit = endOffset;
  }
  return limit;
}
