import type { DirectoryEntry, Disk } from '../../io/disk.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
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
} from '../directory/file-names.ts';
import { GAP_EVIDENCE_FILE } from '../segment/gap-evidence.ts';
import { GAP_MARKER_FILE } from '../segment/gap-marker.ts';
import { isHeaderEvidenceFile } from '../segment/header-evidence.ts';
import type { LogEnvironment } from '../log-environment.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';

const INDEX_SUFFIXES = [OFFSET_INDEX_SUFFIX, TIME_INDEX_SUFFIX, TXN_INDEX_SUFFIX] as const;
const SEGMENT_SUFFIXES = [LOG_SUFFIX, ...INDEX_SUFFIXES] as const;
/** Matches the temporary files of an interrupted write, deletion or compaction. */
const TEMP_SUFFIX_PATTERN = /\.(deleted|tmp|cleaned|swap)$/;

/**
 * Completes or rolls back the file operations that were in progress in a partition directory when the broker
 * stopped. Files marked for deletion are removed. A segment swap is completed if its `.swap` files are valid
 * or it has already begun to delete the source segments.
 * @param entries the current directory listing
 * @returns the remaining entries by name
 * @throws DiskError
 */
export function* completeInterruptedOperations(
  { disk, compute, logger }: Pick<LogEnvironment, 'disk' | 'compute' | 'logger'>,
  path: string,
  scanner: BatchScanner,
  entries: readonly DirectoryEntry[],
): Steps<Map<string, DirectoryEntry>> {
  const names = entries
    .filter(({ kind, name }) => kind === 'file' && name !== GAP_EVIDENCE_FILE && name !== GAP_MARKER_FILE)
    .map((entry) => entry.name)
    .filter((name) => !isHeaderEvidenceFile(name));
  const hasNoTempFiles = !names.some((name) => TEMP_SUFFIX_PATTERN.test(name));
  if (hasNoTempFiles) return removeOrphanedIndexes(disk, path, entries);
  for (const name of names) {
    // Raft snapshots share the metadata log's directory, but are not managed by the log.
    const isRaftSnapshot = name.endsWith(`.checkpoint${DELETED_SUFFIX}`);
    if ((name.endsWith(DELETED_SUFFIX) && !isRaftSnapshot) || name.endsWith('.tmp'))
      disk.remove(`${path}/${name}`);
  }
  yield;
  removeIncompleteCleanerOutput(disk, path, names);
  const swaps = disk.list(path).filter((entry) => entry.name.endsWith(SWAP_SUFFIX));
  if (swaps.length > 0) {
    const range = yield* replacedRange({ disk, compute }, path, scanner, swaps);
    // The swap has begun if a source segment is marked as deleted. Segments deleted by retention are below
    // the range.
    const hasSwapBegun = names.some(
      (name) => (offsetOfFileName(name, LOG_SUFFIX + DELETED_SUFFIX) ?? -1) >= range.start,
    );
    if (range.isValid || hasSwapBegun) yield* finishSwaps(disk, path, swaps, range);
    else {
      logger.warn('Deleting corrupt cleaned segment; the original segments are intact', {
        event: 'cleaner.corrupt_segment_deleted',
        path,
      });
      for (const { name } of swaps) disk.remove(`${path}/${name}`);
    }
  }
  return removeOrphanedIndexes(disk, path, disk.list(path));
}

/**
 * Returns the base offsets of the time indexes that have no `.log` file, not even one with a temporary
 * suffix.
 */
export function orphanedIndexOffsets(entries: readonly DirectoryEntry[]): number[] {
  const names = new Set(entries.map(({ name }) => name.replace(TEMP_SUFFIX_PATTERN, '')));
  return entries
    .map(({ name }) => offsetOfFileName(name, TIME_INDEX_SUFFIX))
    .filter((base): base is number => base !== null && !names.has(offsetFileName(base, LOG_SUFFIX)));
}

/** Deletes the indexes that have no segment file and returns the remaining entries. */
function removeOrphanedIndexes(
  disk: Disk,
  path: string,
  entries: readonly DirectoryEntry[],
): Map<string, DirectoryEntry> {
  const remaining = new Map(entries.map((entry) => [entry.name, entry]));
  for (const name of remaining.keys()) {
    const suffix = INDEX_SUFFIXES.find((candidate) => offsetOfFileName(name, candidate) !== null);
    if (suffix === undefined || remaining.has(name.slice(0, -suffix.length) + LOG_SUFFIX)) continue;
    disk.remove(`${path}/${name}`);
    remaining.delete(name);
  }
  return remaining;
}

/**
 * Deletes incomplete cleaner output (`.cleaned` files), and any `.swap` files at or after its lowest base
 * offset, which may belong to the same unfinished swap.
 */
function removeIncompleteCleanerOutput(disk: Disk, path: string, names: readonly string[]): void {
  let minOffset = Number.POSITIVE_INFINITY;
  for (const name of names) {
    if (!name.endsWith(CLEANED_SUFFIX)) continue;
    minOffset = Math.min(
      minOffset,
      segmentOffset(name.slice(0, -CLEANED_SUFFIX.length)) ?? Number.POSITIVE_INFINITY,
    );
  }
  for (const name of names) {
    const isLaterSwap =
      name.endsWith(SWAP_SUFFIX) && (segmentOffset(name.slice(0, -SWAP_SUFFIX.length)) ?? -1) >= minOffset;
    if (isLaterSwap || name.endsWith(CLEANED_SUFFIX)) disk.remove(`${path}/${name}`);
  }
}

/** The offsets covered by the `.swap` segments. */
interface ReplacedRange {
  readonly start: number;
  readonly end: number;
  /** False if a batch is corrupt. The range then ends before that batch, whose header cannot be trusted. */
  readonly isValid: boolean;
}

function* replacedRange(
  { disk, compute }: Pick<LogEnvironment, 'disk' | 'compute'>,
  path: string,
  scanner: BatchScanner,
  swaps: readonly DirectoryEntry[],
): Steps<ReplacedRange> {
  let start = Number.POSITIVE_INFINITY;
  let end = -1;
  let isValid = true;
  for (const { name } of swaps) {
    const offset = offsetOfFileName(name.slice(0, -SWAP_SUFFIX.length), LOG_SUFFIX);
    if (offset === null) continue;
    start = Math.min(start, offset);
    end = Math.max(end, offset);
    const file = disk.open(`${path}/${name}`, 'read');
    scanner.over(file, 0, file.sizeBytes);
    let nextOffset = offset;
    while (isValid && scanner.next()) {
      isValid = scanner.baseOffset >= nextOffset && scanner.isValid(compute);
      nextOffset = scanner.lastOffset + 1;
      if (isValid) end = Math.max(end, nextOffset);
      yield;
    }
    isValid &&= scanner.stopReason === 'end';
    file.close();
  }
  return { start, end, isValid };
}

/** Replaces the segments in the range with the `.swap` segments. */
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
  yield* flushDirectory(disk, path);
  // Rename the log files first, as the cleaner does: while a `.log.swap` exists, files with the final names
  // are assumed to belong to the source segments.
  const isLog = (name: string): boolean => name.endsWith(LOG_SUFFIX + SWAP_SUFFIX);
  for (const isLogPass of [true, false]) {
    for (const { name } of swaps.filter((swap) => isLog(swap.name) === isLogPass))
      disk.rename(`${path}/${name}`, `${path}/${name.slice(0, -SWAP_SUFFIX.length)}`);
    yield* flushDirectory(disk, path);
  }
}

function* flushDirectory(disk: Disk, path: string): Steps<void> {
  yield* completeDisk((done) => disk.flushDirectory(path, done));
}

/** Returns the base offset in the name of a segment's log or index file, or null for any other name. */
function segmentOffset(name: string): number | null {
  for (const suffix of SEGMENT_SUFFIXES) {
    const offset = offsetOfFileName(name, suffix);
    if (offset !== null) return offset;
  }
  return null;
}

/**
 * Removes all files of the segment at `baseOffset`.
 * @throws DiskError
 */
export function removeSegmentFiles(disk: Disk, path: string, baseOffset: number): void {
  for (const suffix of SEGMENT_SUFFIXES) {
    const file = `${path}/${offsetFileName(baseOffset, suffix)}`;
    if (disk.exists(file)) disk.remove(file);
  }
}
