import type { DirectoryEntry } from '../io/disk.ts';
import { LOG_SUFFIX, OFFSET_INDEX_SUFFIX, offsetFileName, TIME_INDEX_SUFFIX } from './file-names.ts';
import {
  contextOf,
  filesOf,
  type Loading,
  openUnindexed,
  replaceIndexes,
  trustedEndOffset,
} from './log-loading.ts';
import { isCompacted, showsCompaction } from './offset-gaps.ts';
import { OffsetIndex } from './offset-index.ts';
import { findSegmentEnd, type SegmentEnd } from './segment-end.ts';
import { recoverSegment } from './segment-recovery.ts';
import { Segment } from './segment.ts';
import type { Steps } from '../base/steps.ts';
import { TimeIndex } from './time-index.ts';
import { openTransactionIndex, rebuildTransactionIndex } from './transaction-index-loading.ts';
import type { TransactionIndex } from './transaction-index.ts';

/**
 * Of a trusted segment that is seen to end before the next one begins. What is sound of it and what follows
 * is served.
 */
export function tellOfHole(
  loading: Loading,
  segment: Segment,
  endOffset: number | null,
  nextOffset: number,
): void {
  const { request, logger, irregularities } = loading;
  const { config, checkpointed } = request;
  const end = segment.sizeBytes === 0 ? segment.baseOffset : endOffset;
  if (end === null || end >= nextOffset || isCompacted({ config, offsets: checkpointed })) return;
  if (irregularities.has(`gap-after ${segment.baseOffset}`) || showsCompaction(segment, loading.scanner))
    return;
  logger.error('Records are missing before the next segment', { segment: segment.file.path, offset: end });
}

/** True if indexes may be those of a log of that size. */
function fit(offsetIndex: OffsetIndex, timeIndex: TimeIndex, logSizeBytes: number): boolean {
  const last = offsetIndex.count - 1;
  const position = last < 0 ? 0 : offsetIndex.positionAt(last);
  if (position < 0 || (last >= 0 && position >= logSizeBytes)) return false;
  // Every segment that was sealed or closed with records has an entry, if they have timestamps.
  return timeIndex.count > 0 || logSizeBytes === 0;
}

/** The segment with indexes that look right, null if they do not. @throws DiskError */
export function openSegment(loading: Loading, baseOffset: number): Segment | null {
  const { files, path, resources, opened } = loading;
  const { disk } = resources.environment;
  const offsetName = offsetFileName(baseOffset, OFFSET_INDEX_SUFFIX);
  const timeName = offsetFileName(baseOffset, TIME_INDEX_SUFFIX);
  const offsetEntry = files.get(offsetName);
  const timeEntry = files.get(timeName);
  if (offsetEntry === undefined || timeEntry === undefined) return null;
  const logName = offsetFileName(baseOffset, LOG_SUFFIX);
  const logEntry = files.get(logName) as DirectoryEntry;
  const offsetIndex = OffsetIndex.open(disk, `${path}/${offsetName}`, baseOffset, offsetEntry.sizeBytes);
  if (offsetIndex !== null) opened.push(offsetIndex.table);
  const timeIndex = TimeIndex.open(disk, `${path}/${timeName}`, baseOffset, timeEntry.sizeBytes);
  if (timeIndex !== null) opened.push(timeIndex.table);
  if (offsetIndex === null || timeIndex === null || !fit(offsetIndex, timeIndex, logEntry.sizeBytes)) {
    offsetIndex?.table.close();
    timeIndex?.table.close();
    return null;
  }
  // Of most segments of an idle broker nothing is wanted but that they are there.
  const file = disk.open(`${path}/${logName}`, 'read-write', logEntry.kind === 'file' ? logEntry : undefined);
  opened.push(file);
  const createdMs = logEntry.modifiedMs;
  const txnIndex = trustedTransactions(loading, baseOffset);
  const segment = new Segment({ baseOffset, file, offsetIndex, timeIndex, txnIndex, createdMs });
  opened.push(segment);
  segment.restore(file.sizeBytes);
  segment.markFlushed();
  offsetIndex.table.release();
  timeIndex.table.release();
  txnIndex.release();
  return segment;
}

interface WholeSegment extends SegmentEnd {
  readonly segment: Segment;
}

/**
 * A trusted segment of which more must be known than its indexes say: its end, its epochs, or indexes that
 * are missing. The last batch before it ends at `previousEndOffset`.
 */
export function* openWhole(
  loading: Loading,
  i: number,
  opened: Segment | null,
  previousEndOffset: number,
): Steps<WholeSegment> {
  const baseOffset = loading.bases[i] as number;
  if (opened !== null && !loading.epochsLost)
    return { segment: opened, ...findSegmentEnd(opened, loading.scanner, trustedEndOffset(loading)) };
  opened?.close();
  const segment = openUnindexed(loading, baseOffset, trustedTransactions(loading, baseOffset));
  const { endOffset, tornBytes } = yield* recoverSegment(segment, {
    ...contextOf(loading, i, previousEndOffset),
    producers: null,
    durableOffset: Number.POSITIVE_INFINITY,
  });
  if (i < loading.bases.length - 1) yield* replaceIndexes(loading, segment);
  return { segment, endOffset, torn: tornBytes > 0 };
}

function trustedTransactions(loading: Loading, baseOffset: number): TransactionIndex {
  const expected = loading.abortedChecksums.get(baseOffset);
  const lost = (): unknown => loading.lostTransactions.add(baseOffset);
  return openTransactionIndex(filesOf(loading), baseOffset, expected, lost);
}

/** Fills the transaction indexes that were not what they should be. */
export function* rebuildTransactions(loading: Loading, segments: readonly Segment[]): Steps<void> {
  const { lostTransactions, snapshots, scanner, logger, resources } = loading;
  for (const [i, { baseOffset, txnIndex }] of segments.entries()) {
    if (!lostTransactions.has(baseOffset)) continue;
    logger.warn('An index of aborted transactions is not sound and is rebuilt', { path: txnIndex.path });
    const source = { snapshots, scanner, nowMs: resources.environment.clock.wallMs() };
    const error = yield* rebuildTransactionIndex(source, segments, i);
    if (error !== null) logger.warn('A rebuilt index could not be written', { path: txnIndex.path, error });
  }
}
