import type { DirectoryEntry, Disk } from '../io/disk.ts';
import type { BatchScanner } from './batch-scanner.ts';
import {
  CLEANED_SUFFIX,
  DELETED_SUFFIX,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  offsetOfFileName,
  SWAP_SUFFIX,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from './file-names.ts';
import type { LogEnvironment } from './log-environment.ts';
import { awaitDisk } from '../io/disk-steps.ts';
import { type Steps } from '../base/steps.ts';

/** Files of a segment beside its log. */
const INDEX_SUFFIXES = [OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX] as const;
const SEGMENT_SUFFIXES = [LOG_SUFFIX, ...INDEX_SUFFIXES] as const;
/** Names of files that were on their way in or out. */
const UNFINISHED = /\.(deleted|tmp|cleaned|swap)$/;

/**
 * Finishes or undoes what was under way in a partition's directory when its broker stopped (formats §14,
 * steps 1 to 3), and returns what is there then, by name. Only deletions that were decided on and
 * replacements that were complete are carried out. @param entries what is in the directory now @throws
 * DiskError
 */
export function* clearLeftovers(
  { disk, compute, logger }: Pick<LogEnvironment, 'disk' | 'compute' | 'logger'>,
  path: string,
  scanner: BatchScanner,
  entries: readonly DirectoryEntry[],
): Steps<Map<string, DirectoryEntry>> {
  const names = entries.filter((entry) => entry.kind === 'file').map((entry) => entry.name);
  const isClear = !names.some((name) => UNFINISHED.test(name));
  if (isClear) return withoutOrphans(disk, path, entries);
  for (const name of names) {
    const isSnapshotOfState = name.endsWith(`.checkpoint${DELETED_SUFFIX}`);
    if ((name.endsWith(DELETED_SUFFIX) && !isSnapshotOfState) || name.endsWith('.tmp'))
      disk.remove(`${path}/${name}`);
  }
  yield;
  removeUnfinished(disk, path, names);
  const swaps = disk.list(path).filter((entry) => entry.name.endsWith(SWAP_SUFFIX));
  if (swaps.length > 0) {
    const range = yield* replacedRange({ disk, compute }, path, scanner, swaps);
    // What retention deleted lies below.
    const isBegun = names.some(
      (name) => (offsetOfFileName(name, LOG_SUFFIX + DELETED_SUFFIX) ?? -1) >= range.start,
    );
    if (range.isSound || isBegun) yield* finishSwaps(disk, path, swaps, range);
    else {
      logger.warn('Deleting corrupt cleaned segment; the original segments are intact', {
        event: 'cleaner.corrupt_segment_deleted',
        path,
      });
      for (const { name } of swaps) disk.remove(`${path}/${name}`);
    }
  }
  return withoutOrphans(disk, path, disk.list(path));
}

/** Base offsets of the time indexes that have no segment file, under any suffix. */
export function orphanedBases(entries: readonly DirectoryEntry[]): number[] {
  const names = new Set(entries.map(({ name }) => name.replace(UNFINISHED, '')));
  return entries
    .map(({ name }) => offsetOfFileName(name, TIME_INDEX_SUFFIX))
    .filter((base): base is number => base !== null && !names.has(offsetFileName(base, LOG_SUFFIX)));
}

/** Removes indexes without their log, and returns what else there is. */
function withoutOrphans(
  disk: Disk,
  path: string,
  entries: readonly DirectoryEntry[],
): Map<string, DirectoryEntry> {
  const left = new Map(entries.map((entry) => [entry.name, entry]));
  for (const name of left.keys()) {
    const suffix = INDEX_SUFFIXES.find((one) => offsetOfFileName(name, one) !== null);
    if (suffix === undefined || left.has(name.slice(0, -suffix.length) + LOG_SUFFIX)) continue;
    disk.remove(`${path}/${name}`);
    left.delete(name);
  }
  return left;
}

/** Output of a cleaner that did not come to its end, with what was built on it. */
function removeUnfinished(disk: Disk, path: string, names: readonly string[]): void {
  let least = Number.POSITIVE_INFINITY;
  for (const name of names) {
    if (!name.endsWith(CLEANED_SUFFIX)) continue;
    least = Math.min(least, segmentOffset(name.slice(0, -CLEANED_SUFFIX.length)) ?? Number.POSITIVE_INFINITY);
  }
  for (const name of names) {
    const isLaterSwap =
      name.endsWith(SWAP_SUFFIX) && (segmentOffset(name.slice(0, -SWAP_SUFFIX.length)) ?? -1) >= least;
    if (isLaterSwap || name.endsWith(CLEANED_SUFFIX)) disk.remove(`${path}/${name}`);
  }
}

/** Offsets that replacements stand for. */
interface ReplacedRange {
  readonly start: number;
  readonly end: number;
  /** False if a batch is damaged: what follows it does not count, for its header may say anything. */
  readonly isSound: boolean;
}

function* replacedRange(
  { disk, compute }: Pick<LogEnvironment, 'disk' | 'compute'>,
  path: string,
  scanner: BatchScanner,
  swaps: readonly DirectoryEntry[],
): Steps<ReplacedRange> {
  let start = Number.POSITIVE_INFINITY;
  let end = -1;
  let isSound = true;
  for (const { name } of swaps) {
    const offset = offsetOfFileName(name.slice(0, -SWAP_SUFFIX.length), LOG_SUFFIX);
    if (offset === null) continue;
    start = Math.min(start, offset);
    end = Math.max(end, offset);
    const file = disk.open(`${path}/${name}`, 'read');
    scanner.over(file, 0, file.sizeBytes);
    let next = offset;
    while (isSound && scanner.next()) {
      isSound = scanner.baseOffset >= next && scanner.isValid(compute);
      next = scanner.lastOffset + 1;
      if (isSound) end = Math.max(end, next);
      yield;
    }
    isSound &&= scanner.stopped === 'end';
    file.close();
  }
  return { start, end, isSound };
}

/** Puts complete replacements in the place of the segments they stand for. */
function* finishSwaps(
  disk: Disk,
  path: string,
  swaps: readonly DirectoryEntry[],
  { start, end }: ReplacedRange,
): Steps<void> {
  for (const { name } of disk.list(path)) {
    const offset = segmentOffset(name);
    if (offset !== null && offset >= start && offset < end) disk.remove(`${path}/${name}`);
  }
  yield* flushNames(disk, path);
  // The log first, as the cleaner does: while it has its old name, what stands in its place is taken for that
  // of the segments it replaces.
  const isLog = (name: string): boolean => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX);
  for (const logs of [true, false]) {
    for (const { name } of swaps.filter((swap) => isLog(swap.name) === logs))
      disk.rename(`${path}/${name}`, `${path}/${name.slice(0, -SWAP_SUFFIX.length)}`);
    yield* flushNames(disk, path);
  }
}

function* flushNames(disk: Disk, path: string): Steps<void> {
  const error = yield* awaitDisk((done) => disk.flushDirectory(path, done));
  if (error !== null) throw error;
}

/** Base offset in the name of any file of a segment, null if it is none. */
function segmentOffset(name: string): number | null {
  for (const suffix of SEGMENT_SUFFIXES) {
    const offset = offsetOfFileName(name, suffix);
    if (offset !== null) return offset;
  }
  return null;
}

/** Removes all files of the segment at `baseOffset`. @throws DiskError */
export function removeSegmentFiles(disk: Disk, path: string, baseOffset: number): void {
  for (const suffix of SEGMENT_SUFFIXES) {
    const file = `${path}/${offsetFileName(baseOffset, suffix)}`;
    if (disk.exists(file)) disk.remove(file);
  }
}
