import type { BatchScanner } from './batch-scanner.ts';
import type { LogConfig } from '../log-config.ts';
import type { Segment } from './segment.ts';

/** The largest relative offset and file position that an index entry can hold. */
export const MAX_INDEX_VALUE = 0x7fffffff;

/** Describes the append that is about to be written. */
export interface RollParams {
  readonly sizeBytes: number;
  readonly lastOffset: number;
  readonly maxTimestampMs: number;
  readonly nowMs: number;
}

/**
 * Whether the append must go to a new segment (formats.md §6). An empty segment accepts any append
 * whose offsets fit into its indexes.
 * @throws DiskError
 */
export function shouldRoll(
  segment: Segment,
  params: RollParams,
  config: LogConfig,
  scanner: BatchScanner,
): boolean {
  if (params.lastOffset - segment.baseOffset > MAX_INDEX_VALUE) return true;
  if (segment.sizeBytes === 0) return false;
  const limitBytes = Math.min(config.segmentBytes, MAX_INDEX_VALUE);
  return (
    segment.sizeBytes > limitBytes - params.sizeBytes ||
    segment.isIndexFull(config.indexSizeMaxBytes) ||
    segmentAgeMs(segment, params, scanner) > rollAfterMs(segment, config)
  );
}

/**
 * Returns the age at which a segment rolls. Only sealed segments are compacted, so `max.compaction.lag.ms`
 * also limits it. The jitter was chosen for `segment.ms` and is reduced modulo the current limit, or the
 * segment could roll on every batch.
 */
function rollAfterMs({ rollJitterMs }: Segment, config: LogConfig): number {
  const { segmentMs, maxCompactionLagMs, cleanupPolicy } = config;
  const limitMs = cleanupPolicy.includes('compact') ? Math.min(maxCompactionLagMs, segmentMs) : segmentMs;
  return limitMs - (rollJitterMs < limitMs ? rollJitterMs : rollJitterMs % limitMs);
}

/** Returns the segment's age by record timestamps, or by the wall clock if its first batch has none. */
function segmentAgeMs(segment: Segment, params: RollParams, scanner: BatchScanner): number {
  const firstTimestampMs = segment.firstBatchTimestamp(scanner);
  return firstTimestampMs >= 0 ? params.maxTimestampMs - firstTimestampMs : params.nowMs - segment.createdMs;
}
