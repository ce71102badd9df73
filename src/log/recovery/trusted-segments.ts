import type { DirectoryEntry, Disk } from '../../io/disk.ts';
import {
  CORRUPTION_MARKER_FILE,
  LOG_SUFFIX,
  OFFSET_INDEX_SUFFIX,
  offsetFileName,
  TIME_INDEX_SUFFIX,
  TXN_INDEX_SUFFIX,
} from '../directory/file-names.ts';
import { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import { findOffset } from '../read/offset-lookup.ts';
import {
  recoveryOptions,
  partitionFiles,
  type LoadContext,
  openUnindexed,
  writeRebuiltIndexes,
  trustedEndOffset,
} from './load-context.ts';
import { OffsetIndex } from '../index/offset-index.ts';
import { findSegmentEnd, type SegmentEnd } from './segment-end.ts';
import { recoverSegment } from './segment-recovery.ts';
import { restoreGapDigest } from '../segment/active-digest.ts';
import { Segment } from '../segment/segment.ts';
import type { Steps } from '../../base/steps.ts';
import { TimeIndex } from '../index/time-index.ts';
import { openTransactionIndex, rebuildTransactionIndex } from './transaction-index-recovery.ts';
import type { TransactionIndex } from '../index/transaction-index.ts';

/** Reports a loss if a sealed segment ends before `nextOffset` without evidence for the gap. */
export function checkSealedEnd(
  context: LoadContext,
  segment: Segment,
  endOffset: number,
  nextOffset: number,
): void {
  const offset = Math.max(endOffset, context.localStartOffset);
  if (context.gaps.explainsTailGap(offset, nextOffset)) return;
  context.missingOffsets.push(offset);
  context.logger.error('Records are missing between two segments; check the disk', {
    event: 'log.records_missing_between_segments',
    segment: segment.file.path,
    offset,
    nextOffset,
  });
}

/** Finds the gaps again that were unrepaired at shutdown. */
export function recheckSealedEnd(context: LoadContext, segment: Segment, nextOffset: number): void {
  if (!context.files.has(CORRUPTION_MARKER_FILE)) return;
  const { endOffset } = findSegmentEnd(segment, context.scanner, nextOffset);
  checkSealedEnd(context, segment, endOffset, nextOffset);
}

/**
 * Each index is null if its file is missing or invalid.
 * @throws DiskError
 */
export function openIndexes(
  { files, path, resources, opened }: LoadContext,
  baseOffset: number,
): { offsetIndex: OffsetIndex | null; timeIndex: TimeIndex | null } {
  const { disk } = resources.environment;
  const open = <Index extends OffsetIndex | TimeIndex>(
    kind: { open(disk: Disk, path: string, baseOffset: number, sizeBytes: number): Index | null },
    suffix: string,
  ): Index | null => {
    const entry = files.get(offsetFileName(baseOffset, suffix));
    if (entry === undefined) return null;
    const index = kind.open(disk, `${path}/${entry.name}`, baseOffset, entry.sizeBytes);
    if (index !== null) opened.push(index.table);
    return index;
  };
  return {
    offsetIndex: open(OffsetIndex, OFFSET_INDEX_SUFFIX),
    timeIndex: open(TimeIndex, TIME_INDEX_SUFFIX),
  };
}

/** Whether the indexes are plausible for a segment of this size. */
function areIndexesPlausible(offsetIndex: OffsetIndex, timeIndex: TimeIndex, logSizeBytes: number): boolean {
  const last = offsetIndex.count - 1;
  const position = last < 0 ? 0 : offsetIndex.positionAt(last);
  if (position < 0 || (last >= 0 && position >= logSizeBytes)) return false;
  // Sealing or closing a segment with timestamped records always adds a time index entry.
  return timeIndex.count > 0 || logSizeBytes === 0;
}

/**
 * Opens a segment with its existing indexes. Returns null if they are missing or implausible.
 * @throws DiskError
 */
function openSegment(context: LoadContext, baseOffset: number): Segment | null {
  const { files, path, resources, opened } = context;
  const { disk } = resources.environment;
  const logName = offsetFileName(baseOffset, LOG_SUFFIX);
  const logEntry = files.get(logName) as DirectoryEntry;
  const { offsetIndex, timeIndex } = openIndexes(context, baseOffset);
  if (
    offsetIndex === null ||
    timeIndex === null ||
    !areIndexesPlausible(offsetIndex, timeIndex, logEntry.sizeBytes)
  ) {
    offsetIndex?.table.close();
    timeIndex?.table.close();
    return null;
  }
  // Passing the directory entry defers the open, since most segments on an idle broker are never read.
  const file = disk.open(`${path}/${logName}`, 'read-write', logEntry.kind === 'file' ? logEntry : undefined);
  opened.push(file);
  const createdMs = logEntry.modifiedMs;
  const txnIndex = openTrustedTransactionIndex(context, baseOffset);
  const segment = new Segment({ baseOffset, file, offsetIndex, timeIndex, txnIndex, createdMs });
  opened.push(segment);
  segment.restore(file.sizeBytes);
  segment.markFlushed();
  // Free the index pages that were read for validation.
  offsetIndex.table.release();
  timeIndex.table.release();
  txnIndex.release();
  return segment;
}

/**
 * Like `openSegment`, but also returns null if segment `i` ends at a known loss. A split may move it below
 * the recovery point before its truncation and its rebuilt indexes are durable.
 * @throws DiskError
 */
export function openUnlessSplit(context: LoadContext, i: number): Segment | null {
  const { baseOffsets, gaps, scanner } = context;
  const segment = openSegment(context, baseOffsets[i] as number);
  const nextOffset = baseOffsets[i + 1] ?? Infinity;
  if (segment === null || nextOffset > gaps.knownLossEnd) return segment;
  const { endOffset, isTorn } = findSegmentEnd(segment, scanner, nextOffset);
  if (!isTorn && endOffset <= nextOffset && gaps.explainsTailGap(endOffset, nextOffset)) return segment;
  segment.close();
  return null;
}

interface ScannedSegment extends SegmentEnd {
  readonly segment: Segment;
}

/**
 * Scans trusted segment `i` to find its end, or to rebuild missing indexes or leader epochs.
 * @param indexed the segment if it could be opened with its existing indexes, otherwise null
 * @param previousEndOffset see `RecoveryOptions.previousEndOffset`
 */
export function* scanSegment(
  context: LoadContext,
  i: number,
  indexed: Segment | null,
  previousEndOffset: number,
): Steps<ScannedSegment> {
  const baseOffset = context.baseOffsets[i] as number;
  const isLast = i === context.baseOffsets.length - 1;
  if (indexed !== null && !context.needsEpochRebuild) {
    const { endOffset, isTorn } = findSegmentEnd(indexed, context.scanner, trustedEndOffset(context));
    const stored = context.gaps.activeDigestOf(indexed);
    if (stored !== null && stored[2] <= indexed.sizeBytes) restoreGapDigest(indexed, stored);
    return {
      segment: indexed,
      endOffset,
      isTorn: isTorn || (isLast && hasCorruptEnd(context, indexed, endOffset)),
    };
  }
  indexed?.close();
  const segment = openUnindexed(context, baseOffset, openTrustedTransactionIndex(context, baseOffset));
  const { endOffset, tornBytes, hasMarkers } = yield* recoverSegment(segment, {
    ...recoveryOptions(context, i, previousEndOffset),
    // Replaying a sealed segment into a complete cache would remove the epochs of the later segments.
    epochs:
      isLast || context.needsEpochRebuild ? context.epochs : new LeaderEpochCache(context.epochs.entries),
    producers: null,
    durableOffset: Number.POSITIVE_INFINITY,
  });
  // The transaction index may have been lost with the others.
  if (indexed === null && hasMarkers && segment.txnIndex.count === 0) {
    context.corruptTxnIndexes.add(baseOffset);
    // An empty file counts as corrupt, so the next load rebuilds it if this one is interrupted.
    context.resources.environment.disk.open(segment.txnIndex.path, 'open-or-create').close();
  }
  if (!isLast) yield* writeRebuiltIndexes(context, segment);
  return {
    segment,
    endOffset,
    isTorn: tornBytes > 0 || (isLast && hasCorruptEnd(context, segment, endOffset)),
  };
}

/** A cleanly closed log ends at its recovery point. If it does not, its last offset delta may be corrupt. */
function hasCorruptEnd(
  { request, scanner, resources, gaps }: LoadContext,
  segment: Segment,
  endOffset: number,
): boolean {
  const { recoveryPoint } = request.checkpointed;
  if ((gaps.digestedOffsetAt(segment, segment.sizeBytes) ?? endOffset) !== endOffset) return true;
  if (endOffset === recoveryPoint || !findOffset(segment, scanner, endOffset - 1)) return false;
  return scanner.baseOffset < recoveryPoint && !scanner.isValid(resources.environment.compute);
}

function openTrustedTransactionIndex(context: LoadContext, baseOffset: number): TransactionIndex {
  const expected = context.txnChecksums.get(baseOffset);
  const onCorrupt = (): unknown => context.corruptTxnIndexes.add(baseOffset);
  return openTransactionIndex(partitionFiles(context), baseOffset, expected, onCorrupt);
}

/** Rebuilds the transaction indexes that were found to be corrupt. */
export function* rebuildCorruptTransactionIndexes(
  context: LoadContext,
  segments: readonly Segment[],
): Steps<void> {
  const { corruptTxnIndexes, snapshots, scanner, logger, resources } = context;
  for (const [i, { baseOffset, txnIndex }] of segments.entries()) {
    if (!corruptTxnIndexes.has(baseOffset)) continue;
    const { clock, compute } = resources.environment;
    const source = { snapshots, scanner, compute, nowMs: clock.wallMs() };
    const error = yield* rebuildTransactionIndex(source, segments, i, context.baseOffsets[i + 1] ?? Infinity);
    // A truncation that removes every entry leaves an empty file, which the rebuild has now confirmed.
    const wasEmpty = context.files.get(offsetFileName(baseOffset, TXN_INDEX_SUFFIX))?.sizeBytes === 0;
    if (!wasEmpty || txnIndex.count > 0 || context.txnChecksums.has(baseOffset))
      logger.warn('Rebuilt missing or corrupt transaction index', {
        event: 'index.transaction_index_corrupt',
        path: txnIndex.path,
      });
    if (error !== null)
      logger.warn('Failed to write rebuilt transaction index; check the disk', {
        event: 'index.transaction_index_write_failed',
        path: txnIndex.path,
        error,
      });
  }
}
