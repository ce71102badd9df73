import type { DirectoryEntry } from '../io/disk.ts';
import { LOG_SUFFIX, offsetFileName } from './file-names.ts';
import type { LogConfig } from './log-config.ts';
import type { LogCore } from './log-core.ts';
import type { Segment } from './segment.ts';
import { whenWarm } from '../io/disk-steps.ts';
import { type Steps } from '../base/steps.ts';

/** The properties of a segment that retention depends on. */
export interface RetainedSegment {
  readonly baseOffset: number;
  readonly sizeBytes: number;
  /** Negative if no record has a timestamp. */
  readonly maxTimestampMs: number;
}

/** The properties of a log that retention depends on. */
export interface RetainedLog {
  /** In offset order, with the active segment last. */
  readonly segments: readonly RetainedSegment[];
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
export function countDeletableOf(core: LogCore, nowMs: number): number {
  for (;;) {
    const { count, unchecked } = look(core, nowMs);
    if (unchecked.length === 0) return count;
    for (const segment of unchecked) while (!segment.checkTimes(core.scanner));
  }
}

/**
 * Verifies the timestamps of the deletable segments incrementally and without blocking, so that
 * `countDeletableSegments` needs no disk reads. Keeps the segments open meanwhile, but gives up if another
 * operation is waiting for the log to become idle.
 * @returns false if it gave up
 * @throws DiskError
 */
export function* checkDeletable(core: LogCore, nowMs: number): Steps<boolean> {
  const { disk } = core.resources.environment;
  const isWanted = (): boolean => !core.offline && !core.background.isAwaited;
  core.background.begin();
  try {
    while (isWanted()) {
      const { unchecked } = look(core, nowMs);
      if (unchecked.length === 0) return true;
      for (const segment of unchecked) {
        while (isWanted() && !(yield* whenWarm(disk, () => segment.checkTimes(core.scanner)))) yield;
        yield;
      }
    }
    return false;
  } finally {
    core.background.end();
  }
}

/**
 * Returns the number of deletable segments, and those among them with unverified timestamps. Verifying them
 * may change the number.
 */
function look(
  core: LogCore,
  nowMs: number,
): { readonly count: number; readonly unchecked: readonly Segment[] } {
  const count = countDeletable(retained(core), core.config, nowMs);
  const deletable = core.segments.all().slice(0, count);
  return { count, unchecked: deletable.filter((segment) => !segment.areTimesChecked) };
}

function retained({ segments, offsets, resources, place }: LogCore): RetainedLog {
  let entries: readonly DirectoryEntry[] | null = null;
  return {
    segments: segments.all(),
    logStartOffset: offsets.start,
    logEndOffset: offsets.end,
    highWatermark: offsets.highWatermark,
    sizeBytes: segments.sizeBytes,
    lastModifiedMs: (i) => {
      const name = offsetFileName((segments.at(i) as Segment).baseOffset, LOG_SUFFIX);
      entries ??= resources.environment.disk.list(place.path);
      const entry = entries.find((one) => one.name === name);
      return entry?.modifiedMs ?? Number.POSITIVE_INFINITY;
    },
  };
}

/**
 * Returns how many leading segments retention deletes: those entirely below the log start offset and, if
 * `cleanup.policy` includes `delete`, those that breach `retention.ms` or `retention.bytes`. As in Kafka,
 * each rule stops at the first segment that it keeps.
 *
 * Segments above the high watermark and an empty active segment are never deleted. If all segments are
 * deletable, the caller must roll first.
 */
export function countDeletable(log: RetainedLog, config: LogConfig, nowMs: number): number {
  const count = countWhile(log, (i) => endOf(log, i) <= log.logStartOffset && i < log.segments.length - 1);
  if (!config.cleanupPolicy.includes('delete')) return count;
  return Math.max(count, countTooMany(log, config), countTooOld(log, config, nowMs));
}

function countTooMany(log: RetainedLog, { retentionBytes }: LogConfig): number {
  if (retentionBytes < 0) return 0;
  let excessBytes = log.sizeBytes - retentionBytes;
  return countWhile(log, (i) => {
    const { sizeBytes } = log.segments[i] as RetainedSegment;
    if (excessBytes < sizeBytes) return false;
    excessBytes -= sizeBytes;
    return true;
  });
}

function countTooOld(log: RetainedLog, { retentionMs }: LogConfig, nowMs: number): number {
  if (retentionMs < 0) return 0;
  return countWhile(log, (i) => {
    const { maxTimestampMs } = log.segments[i] as RetainedSegment;
    return nowMs - (maxTimestampMs >= 0 ? maxTimestampMs : log.lastModifiedMs(i)) > retentionMs;
  });
}

function countWhile(log: RetainedLog, isDeletable: (i: number) => boolean): number {
  const { segments } = log;
  for (let i = 0; i < segments.length; i++) {
    const isEmptyActive = i === segments.length - 1 && (segments[i] as RetainedSegment).sizeBytes === 0;
    if (isEmptyActive || endOf(log, i) > log.highWatermark || !isDeletable(i)) return i;
  }
  return segments.length;
}

/** Returns the exclusive upper bound of the offsets in segment `i`. */
function endOf(log: RetainedLog, i: number): number {
  return log.segments[i + 1]?.baseOffset ?? log.logEndOffset;
}
