import { assert } from '../base/assert.ts';
import { ColdRead, DiskError, type FileRange } from '../io/disk.ts';
import type { LogCore } from './log-core.ts';
import { isOffsetEntryRight } from './offset-lookup.ts';
import type { Segment } from './segment.ts';
import type { SegmentList } from './segment-list.ts';
import type { AbortedTransaction } from './transaction-index.ts';

/** What was read, and by whom. */
interface Reading {
  readonly fetchOffset: number;
  readonly range: FileRange;
  readonly upperBoundOffset: number;
  readonly withoutWaiting: boolean;
}

/** See `PartitionLog.abortedTransactions`. */
export function findAborted(core: LogCore, reading: Reading): AbortedTransaction[] | ColdRead | null {
  const { fetchOffset, range, upperBoundOffset, withoutWaiting } = reading;
  const look = () => abortedTransactionsIn(core, fetchOffset, range, upperBoundOffset);
  try {
    return withoutWaiting ? core.resources.environment.disk.withoutWaiting(look) : look();
  } catch (error) {
    if (error instanceof ColdRead) return error;
    if (!(error instanceof DiskError)) throw error;
    core.readFailed(fetchOffset, error);
    return null;
  }
}

/**
 * The aborted transactions that reach into a range that was just read at `fetchOffset` (formats §11): with
 * them a READ_COMMITTED reader knows which of the batches to leave out. There may be some that only begin
 * after the range: its end is known as well as the offset index tells.
 * @throws DiskError
 */
function abortedTransactionsIn(
  core: LogCore,
  fetchOffset: number,
  range: FileRange,
  upperBoundOffset: number,
): AbortedTransaction[] {
  const { segments } = core;
  const found: AbortedTransaction[] = [];
  let first = Math.max(segments.floor(fetchOffset), 0);
  if (!hasAborted(segments, first)) return found;
  while (first < segments.count && segments.at(first)?.file.path !== range.path) first++;
  assert(first < segments.count, 'what was just read lies in a segment');
  const endOffset = Math.min(upperBoundOffset, endOffsetOf(core, first, range));
  for (let i = first; i < segments.count; i++) {
    if ((segments.at(i) as Segment).txnIndex.collect(fetchOffset, endOffset, found)) break;
  }
  return found;
}

function hasAborted(segments: SegmentList, first: number): boolean {
  for (let i = first; i < segments.count; i++) {
    if ((segments.at(i) as Segment).txnIndex.count > 0) return true;
  }
  return false;
}

/**
 * An offset that no record of the range reaches, the least that is known without reading them. An index entry
 * counts if the batch that it names is there: one that said too little would have a reader take aborted
 * records for committed ones. @throws DiskError
 */
function endOffsetOf(core: LogCore, i: number, range: FileRange): number {
  const segment = core.segments.at(i) as Segment;
  const endPosition = range.position + range.lengthBytes;
  const entry = segment.offsetIndex.firstFromPosition(endPosition);
  if (entry >= 0) {
    if (isOffsetEntryRight(segment, core.scanner, entry)) return segment.offsetIndex.offsetAt(entry);
    core.indexSuspect(segment);
  }
  return core.segments.at(i + 1)?.baseOffset ?? Number.POSITIVE_INFINITY;
}
