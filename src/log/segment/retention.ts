import type { DirectoryEntry } from '../../io/disk.ts';
import { LOG_SUFFIX, offsetFileName } from '../directory/file-names.ts';
import type { LogConfig } from '../log-config.ts';
import type { LogCore } from '../log-core.ts';
import type { Segment } from './segment.ts';
import { retryOnColdRead } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';

/** The properties of a segment that retention depends on. */
export interface RetentionSegment {
  readonly baseOffset: number;
  readonly sizeBytes: number;
  /** Negative if no record has a timestamp. */
  readonly maxTimestampMs: number;
}

export type RetentionLimits = Pick<LogConfig, 'retentionMs' | 'retentionBytes'>;

/** The properties of a log that retention depends on. */
export interface RetentionLog {
  /** In offset order, with the active segment last. */
  readonly segments: readonly RetentionSegment[];
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  readonly highWatermark: number;
  readonly sizeBytes: number;
  /** Returns the modification time of segment `i`. Called only if none of its records has a timestamp. */
  lastModifiedMs(i: number): number;
}

/**
 * Applies `countDeletable` to a log. Timestamps are verified against the batches first, so that a corrupt
 * time index cannot cause a deletion.
 * @throws DiskError
 */
export function countDeletableSegments(core: LogCore, nowMs: number): number {
  for (;;) {
    const { count, unverified } = findDeletable(core, nowMs);
    if (unverified.length === 0) return count;
    for (const segment of unverified) while (!segment.verifyMaxTimestamp(core));
  }
}

/**
 * Verifies the timestamps of the deletable segments incrementally and without blocking, so that
 * `countDeletableSegments` needs no disk reads. Keeps the segments open meanwhile, but gives up if another
 * operation is waiting for the log to become idle.
 * @returns false if it gave up
 * @throws DiskError
 */
export function* verifyDeletableSegments(core: LogCore, nowMs: number): Steps<boolean> {
  const { disk } = core.resources.environment;
  const shouldContinue = (): boolean => !core.offline && !core.background.hasWaiters;
  core.background.begin();
  try {
    while (shouldContinue()) {
      const { unverified } = findDeletable(core, nowMs);
      if (unverified.length === 0) return true;
      for (const segment of unverified) {
        while (shouldContinue() && !(yield* retryOnColdRead(disk, () => segment.verifyMaxTimestamp(core))))
          yield;
        yield;
      }
    }
    return false;
  } finally {
    core.background.end();
  }
}

/**
 * Returns the wall-clock time from which retention may delete a segment even if the log does not change:
 * -Infinity if it can already, and Infinity if it never will.
 * @throws DiskError
 */
export function retentionDeadlineMs(core: LogCore, nowMs: number): number {
  const { config } = core;
  if (!appliesRetention(core)) return Number.POSITIVE_INFINITY;
  const log = retentionView(core);
  if (countDeletable(log, config, nowMs) > 0) return Number.NEGATIVE_INFINITY;
  const expiresByTime = config.cleanupPolicy.includes('delete') && config.retentionMs >= 0;
  // Only the first segment matters, because retention stops at the first segment that it keeps.
  return expiresByTime && isCommitted(log, 0)
    ? newestWriteMs(log, 0) + config.retentionMs
    : Number.POSITIVE_INFINITY;
}

/**
 * Returns the number of deletable segments, and those among them with unverified timestamps. Verifying them
 * may change the number.
 */
function findDeletable(
  core: LogCore,
  nowMs: number,
): { readonly count: number; readonly unverified: readonly Segment[] } {
  const count = appliesRetention(core) ? countDeletable(retentionView(core), core.config, nowMs) : 0;
  const deletable = core.segments.all().slice(0, count);
  return { count, unverified: deletable.filter((segment) => !segment.isMaxTimestampVerified) };
}

/** The retention of a tiered log depends on its remote segments, unless it has none and will get none. */
function appliesRetention({ config: { tiering }, offsets }: LogCore): boolean {
  return tiering === null || (tiering.isCopyDisabled && offsets.start === offsets.localStart);
}

/**
 * Returns the end offset of the leading segments that breach `limits`, which may include the active one.
 * Their timestamps are not verified.
 * @throws DiskError
 */
export function breachedEndOffset(core: LogCore, limits: RetentionLimits, nowMs: number): number {
  const view = retentionView(core);
  // Otherwise one record with a future timestamp would keep all later segments on the local disk.
  const segments = view.segments.map(({ baseOffset, sizeBytes, maxTimestampMs }) => ({
    baseOffset,
    sizeBytes,
    maxTimestampMs: maxTimestampMs > nowMs ? -1 : maxTimestampMs,
  }));
  const log = { ...view, segments };
  return segmentEndOffset(
    log,
    Math.max(countSizeBreached(log, limits), countTimeBreached(log, limits, nowMs)) - 1,
  );
}

function retentionView({ segments, offsets, resources, location }: LogCore): RetentionLog {
  let entries: readonly DirectoryEntry[] | null = null;
  return {
    segments: segments.all(),
    logStartOffset: offsets.start,
    logEndOffset: offsets.end,
    highWatermark: offsets.highWatermark,
    sizeBytes: segments.sizeBytes,
    lastModifiedMs: (i) => {
      const name = offsetFileName((segments.at(i) as Segment).baseOffset, LOG_SUFFIX);
      entries ??= resources.environment.disk.list(location.path);
      const entry = entries.find((candidate) => candidate.name === name);
      // A segment whose file is not listed never expires by time.
      return entry?.modifiedMs ?? Number.POSITIVE_INFINITY;
    },
  };
}

/**
 * Returns how many leading segments retention deletes: those entirely below the log start offset and, if
 * `cleanup.policy` includes `delete`, those that breach `retention.ms` or `retention.bytes`. As in Kafka,
 * each rule stops at the first segment that it keeps.
 *
 * A segment that extends beyond the high watermark and an empty active segment are never deleted. If all
 * segments are deletable, the caller must roll first.
 */
export function countDeletable(log: RetentionLog, config: LogConfig, nowMs: number): number {
  const count = countWhile(
    log,
    (i) => segmentEndOffset(log, i) <= log.logStartOffset && i < log.segments.length - 1,
  );
  if (!config.cleanupPolicy.includes('delete')) return count;
  return Math.max(count, countSizeBreached(log, config), countTimeBreached(log, config, nowMs));
}

function countSizeBreached(log: RetentionLog, { retentionBytes }: RetentionLimits): number {
  if (retentionBytes < 0) return 0;
  let excessBytes = log.sizeBytes - retentionBytes;
  return countWhile(log, (i) => {
    const { sizeBytes } = log.segments[i] as RetentionSegment;
    if (excessBytes < sizeBytes) return false;
    excessBytes -= sizeBytes;
    return true;
  });
}

function countTimeBreached(log: RetentionLog, { retentionMs }: RetentionLimits, nowMs: number): number {
  if (retentionMs < 0) return 0;
  return countWhile(log, (i) => nowMs - newestWriteMs(log, i) > retentionMs);
}

function newestWriteMs(log: RetentionLog, i: number): number {
  const { maxTimestampMs } = log.segments[i] as RetentionSegment;
  return maxTimestampMs >= 0 ? maxTimestampMs : log.lastModifiedMs(i);
}

function countWhile(log: RetentionLog, isDeletable: (i: number) => boolean): number {
  const { segments } = log;
  for (let i = 0; i < segments.length; i++) if (!isCommitted(log, i) || !isDeletable(i)) return i;
  return segments.length;
}

/** Whether segment `i` is entirely below the high watermark and is not an empty active segment. */
function isCommitted(log: RetentionLog, i: number): boolean {
  const { segments } = log;
  const isEmptyActive = i === segments.length - 1 && (segments[i] as RetentionSegment).sizeBytes === 0;
  return !isEmptyActive && segmentEndOffset(log, i) <= log.highWatermark;
}

/** Returns the exclusive upper bound of the offsets in segment `i`. */
function segmentEndOffset(log: RetentionLog, i: number): number {
  return log.segments[i + 1]?.baseOffset ?? log.logEndOffset;
}
