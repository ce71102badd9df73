import type { LogCore } from '../log-core.ts';
import type { Segment } from '../segment/segment.ts';

/** The cleanable section of a log, and the figures that decide whether it needs cleaning. */
export interface CleaningRange {
  /** Everything below this offset has been cleaned. */
  readonly firstDirtyOffset: number;
  /** Base offset of the first segment that must not be cleaned. */
  readonly firstUncleanableOffset: number;
  /** Size of the section that has already been cleaned. */
  readonly cleanBytes: number;
  readonly cleanableBytes: number;
  /** How far the oldest dirty sealed segment is past `max.compaction.lag.ms`, or 0 if none is overdue. */
  readonly overdueMs: number;
  /**
   * The wall-clock time from which a compaction lag may alter this range even if the log does not change, or
   * Infinity.
   */
  readonly validUntilMs: number;
}

/** Returns the cleanable bytes as a fraction of the clean and cleanable bytes. */
export function dirtyRatio({ cleanBytes, cleanableBytes }: CleaningRange): number {
  return cleanableBytes === 0 ? 0 : cleanableBytes / (cleanBytes + cleanableBytes);
}

/** Whether the log is due for cleaning under `min.cleanable.dirty.ratio` or `max.compaction.lag.ms`. */
export function needsCleaning(range: CleaningRange, minRatio: number): boolean {
  return range.cleanableBytes > 0 && (range.overdueMs > 0 || dirtyRatio(range) > minRatio);
}

/**
 * Computes the cleanable range as Kafka does: sealed segments that are entirely below the last stable offset
 * and have no record newer than `min.compaction.lag.ms`.
 * @throws DiskError
 */
export function cleaningRange(core: LogCore, nowMs: number): CleaningRange {
  const { segments, offsets, config, gaps } = core;
  // A record whose abort marker may be lost must not supersede a committed one.
  const lastStableOffset = Math.min(core.lastStableOffset, gaps.firstUndecidedOffset(offsets.localStart));
  const all = segments.all();
  const firstDirtyOffset = offsets.firstDirty;
  const firstDirtyIndex = Math.max(segments.floor(firstDirtyOffset), 0);
  let endIndex = Math.min(segments.count - 1, Math.max(segments.floor(lastStableOffset), 0));
  let minLagEndMs = Number.POSITIVE_INFINITY;
  // Stop at the first segment that has a record newer than `min.compaction.lag.ms`.
  for (let i = firstDirtyIndex; i < endIndex && config.minCompactionLagMs > 0; i++) {
    const cleanableFromMs = largestTimestamp(all[i] as Segment) + config.minCompactionLagMs;
    if (cleanableFromMs <= nowMs) continue;
    endIndex = i;
    minLagEndMs = cleanableFromMs;
  }
  const maxLagEndMs = compactionDeadlineMs(core, firstDirtyIndex, nowMs);
  let cleanBytes = 0;
  let cleanableBytes = 0;
  for (let i = 0; i < segments.count; i++) {
    const { baseOffset, sizeBytes } = all[i] as Segment;
    if (baseOffset < firstDirtyOffset) cleanBytes += sizeBytes;
    if (i >= firstDirtyIndex && i < endIndex) cleanableBytes += sizeBytes;
  }
  const firstUncleanableOffset = Math.max((all[endIndex] as Segment).baseOffset, firstDirtyOffset);
  return {
    firstDirtyOffset,
    firstUncleanableOffset,
    cleanBytes,
    cleanableBytes: firstUncleanableOffset > firstDirtyOffset ? cleanableBytes : 0,
    overdueMs: Math.max(nowMs - maxLagEndMs, 0),
    validUntilMs: Math.min(minLagEndMs, maxLagEndMs),
  };
}

function largestTimestamp(segment: Segment): number {
  return segment.maxTimestampMs >= 0 ? segment.maxTimestampMs : segment.createdMs;
}

/**
 * Returns a time before which no dirty sealed segment exceeds `max.compaction.lag.ms`; it is exact once it
 * has passed. A segment's age is that of its first batch.
 */
function compactionDeadlineMs(core: LogCore, firstDirtyIndex: number, nowMs: number): number {
  const { segments, config, scanner } = core;
  // No timestamp is that old yet, as is the case by default, so avoid reading the segments.
  if (config.maxCompactionLagMs > nowMs) return config.maxCompactionLagMs;
  let deadlineMs = Number.POSITIVE_INFINITY;
  for (let i = firstDirtyIndex; i < segments.count - 1; i++) {
    const firstTimestampMs = (segments.at(i) as Segment).firstBatchTimestamp(scanner);
    if (firstTimestampMs > 0) deadlineMs = Math.min(deadlineMs, firstTimestampMs + config.maxCompactionLagMs);
  }
  return deadlineMs;
}
