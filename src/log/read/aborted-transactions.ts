import { assert } from '../../base/assert.ts';
import { ColdRead, DiskError, type FileRange } from '../../io/disk.ts';
import type { LogCore } from '../log-core.ts';
import { verifyOffsetIndexEntry } from './offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';

interface FetchedRange {
  readonly fetchOffset: number;
  readonly range: FileRange;
  readonly upperBoundOffset: number;
  readonly nonBlocking: boolean;
}

/** The offsets `[fetchOffset, endOffset)`, which may precede the local log. */
export interface MarkerQuery {
  readonly fetchOffset: number;
  readonly endOffset: number;
  /** Earlier markers are omitted. At least the local start offset. */
  readonly markerOffset: number;
  readonly nonBlocking: boolean;
}

/** Implements `PartitionLog.abortedTransactions`. */
export function findAbortedTransactions(
  core: LogCore,
  fetched: FetchedRange,
): AbortedTransaction[] | ColdRead | null {
  const { fetchOffset, range, upperBoundOffset, nonBlocking } = fetched;
  return runLookup(core, fetchOffset, nonBlocking, () =>
    abortedTransactionsIn(core, fetchOffset, range, upperBoundOffset),
  );
}

/** Implements `PartitionLog.abortedTransactionsBetween`. */
export function findLocalMarkers(core: LogCore, query: MarkerQuery): AbortedTransaction[] | ColdRead | null {
  const { fetchOffset, endOffset, markerOffset, nonBlocking } = query;
  if (core.offline || core.gaps.firstUndecidedOffset(fetchOffset) < endOffset) return null;
  const first = Math.max(core.segments.floor(markerOffset), 0);
  return runLookup(core, markerOffset, nonBlocking, () =>
    collect(core.segments, first, markerOffset, endOffset),
  );
}

function runLookup(
  core: LogCore,
  fetchOffset: number,
  nonBlocking: boolean,
  lookUp: () => AbortedTransaction[] | null,
): AbortedTransaction[] | ColdRead | null {
  try {
    return nonBlocking ? core.resources.environment.disk.nonBlocking(lookUp) : lookUp();
  } catch (error) {
    if (error instanceof ColdRead) return error;
    if (!(error instanceof DiskError)) throw error;
    core.onReadFailed(fetchOffset, error);
    return null;
  }
}

/**
 * Returns the aborted transactions that overlap a range just read at `fetchOffset`, so that a READ_COMMITTED
 * consumer can skip their batches (formats.md §7). The end of the range is estimated from the offset
 * index, so the result may include transactions that start after it. Returns null if the range may include a
 * transaction whose marker is lost.
 * @throws DiskError
 */
function abortedTransactionsIn(
  core: LogCore,
  fetchOffset: number,
  range: FileRange,
  upperBoundOffset: number,
): AbortedTransaction[] | null {
  const { segments } = core;
  let first = Math.max(segments.floor(fetchOffset), 0);
  const undecidedOffset = core.gaps.firstUndecidedOffset(fetchOffset);
  if (undecidedOffset >= upperBoundOffset && !hasAbortedTransactions(segments, first)) return [];
  // The range is in a later segment if the read skipped a gap at the end of this one.
  while (first < segments.count && segments.at(first)?.file.isSourceOf(range) !== true) first++;
  assert(first < segments.count, 'the fetched range must belong to a segment');
  const endOffset = Math.min(upperBoundOffset, endOffsetOf(core, first, range));
  if (undecidedOffset < endOffset) return null;
  return collect(segments, first, fetchOffset, endOffset);
}

/** @throws DiskError */
function collect(
  segments: SegmentList,
  first: number,
  fetchOffset: number,
  endOffset: number,
): AbortedTransaction[] {
  const found: AbortedTransaction[] = [];
  for (let i = first; i < segments.count; i++) {
    const { indexes } = segments.at(i) as Segment;
    if (!indexes.hasAbortedTransactions) continue;
    if (indexes.transactions.collectAbortedTransactions(fetchOffset, endOffset, found)) break;
  }
  return found;
}

function hasAbortedTransactions(segments: SegmentList, first: number): boolean {
  for (let i = first; i < segments.count; i++) {
    if ((segments.at(i) as Segment).indexes.hasAbortedTransactions) return true;
  }
  return false;
}

/**
 * Returns an exclusive upper bound for the offsets in the range, without reading its records. The index entry
 * is validated first, because a bound that is too low would expose aborted records as committed.
 * @throws DiskError
 */
function endOffsetOf(core: LogCore, i: number, range: FileRange): number {
  const segment = core.segments.at(i) as Segment;
  const endPosition = range.position + range.lengthBytes;
  const entry = segment.offsetIndex.firstFromPosition(endPosition);
  if (entry >= 0) {
    if (verifyOffsetIndexEntry(segment, core.scanner, entry)) return segment.offsetIndex.offsetAt(entry);
    core.scheduleIndexRebuild(segment);
  }
  return core.segments.at(i + 1)?.baseOffset ?? Number.POSITIVE_INFINITY;
}
