import { assert } from '../../base/assert.ts';
import { ColdRead, DiskError, type FileRange } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC, isCrcValid } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import type { Segment } from '../segment/segment.ts';
import { confirmBatch } from './checked-lookup.ts';
import { LOOKUP_READ_BYTES } from './offset-lookup.ts';

export interface BatchHeader {
  readonly baseOffset: number;
  readonly endOffset: number;
  /** Position in the segment file. */
  readonly position: number;
  readonly sizeBytes: number;
  /** False for a transaction marker, and for a batch that compaction has emptied. */
  readonly hasData: boolean;
  /** -1 unless the batch belongs to a transaction. */
  readonly transactionalProducerId: number;
}

/** A range that `read` has just returned for `fetchOffset`. The log must not have changed since. */
export interface FetchedRange {
  readonly fetchOffset: number;
  readonly range: FileRange;
}

export interface HeaderScan extends FetchedRange {
  /** The scan ends with the first batch that reaches this offset. */
  readonly untilOffset: number;
  /** The bound that was passed to `read`. */
  readonly upperBoundOffset: number;
  readonly nonBlocking: boolean;
}

/** After a batch of at least this size, only the next header is read. */
const LARGE_BATCH_BYTES = LOOKUP_READ_BYTES / 2;
/** Bounds the allocation that a corrupt batch length can cause. */
const MAX_SINGLE_READ_BYTES = 32 << 20;

export function headerReadBytes(previousBatchBytes: number): number {
  return previousBatchBytes >= LARGE_BATCH_BYTES ? BATCH_HEADER_BYTES : LOOKUP_READ_BYTES;
}

/** Implements `PartitionLog.batchHeaders`. */
export function readBatchHeaders(core: LogCore, scan: HeaderScan): BatchHeader[] | ColdRead | null {
  try {
    const read = (): BatchHeader[] => scanHeaders(core, scan);
    const headers = scan.nonBlocking ? core.resources.environment.disk.nonBlocking(read) : read();
    if (headers.length > 0) return headers;
    core.reportCorruption(scan.fetchOffset, 'a batch header is invalid');
    return null;
  } catch (error) {
    if (error instanceof ColdRead) return error;
    if (!(error instanceof DiskError)) throw error;
    core.onReadFailed(scan.fetchOffset, error);
    return null;
  }
}

/**
 * The caller permanently skips offsets based on these headers, so the scan ends before anything
 * implausible. The next read then starts there, and checks the segment.
 * @throws DiskError, ColdRead
 */
function scanHeaders(core: LogCore, scan: HeaderScan): BatchHeader[] {
  const { range, untilOffset, upperBoundOffset } = scan;
  const segment = segmentOf(core, scan);
  const scanner = core.scanner.over(
    segment.file,
    range.position,
    range.position + range.lengthBytes,
    BATCH_HEADER_BYTES,
  );
  const headers: BatchHeader[] = [];
  for (
    let offset = scan.fetchOffset;
    offset < untilOffset && scanner.next();
    offset = scanner.lastOffset + 1
  ) {
    const { position, sizeBytes, view } = scanner;
    const isLegacy = scanner.magic !== CURRENT_MAGIC;
    // The header of a compressed legacy message has only its last offset.
    const baseOffset = isLegacy ? offset : scanner.baseOffset;
    const endOffset = scanner.lastOffset + 1;
    const follows =
      headers.length === 0 ||
      baseOffset === offset ||
      (baseOffset > offset &&
        core.gaps.explainsInnerGap(offset, baseOffset) &&
        (scanner.peekNext()?.baseOffset ?? -1) >= endOffset);
    if (!follows || endOffset <= Math.max(offset, baseOffset) || endOffset > upperBoundOffset) break;
    const hasData = isLegacy || (!view.isControl && view.recordCount > 0);
    const transactionalProducerId = !isLegacy && view.isTransactional ? view.producerId : -1;
    // No consumer will check the CRC of a batch that is skipped.
    if (!hasData && !scanner.isValid(core.compute)) break;
    if (hasData && !isLegacy && !isLastOffsetConfirmed(core) && hasInvalidCrc(core)) break;
    headers.push({ baseOffset, endOffset, position, sizeBytes, hasData, transactionalProducerId });
    scanner.setReadSize(headerReadBytes(sizeBytes));
  }
  const isExact = headers[0]?.baseOffset === scan.fetchOffset;
  return isExact || confirmBatch(core, segment, range.position, scan.fetchOffset) ? headers : [];
}

/**
 * Whether the record count or the next batch confirms the last offset of the scanner's batch. One that is too
 * low looks like a compaction gap, and one that is too high covers the records of other batches.
 * @throws DiskError, ColdRead
 */
function isLastOffsetConfirmed({ scanner, gaps }: LogCore): boolean {
  const endOffset = scanner.lastOffset + 1;
  const isDense = scanner.view.recordCount === endOffset - scanner.baseOffset;
  if (isDense && !gaps.explainsInnerGap(endOffset, endOffset + 1)) return true;
  return scanner.peekNext()?.baseOffset === endOffset;
}

/**
 * Whether the scanner's batch has magic 2 and an invalid CRC. Raises the scanner's read size, because every
 * read that misses the page cache restarts a non-blocking scan.
 * @throws DiskError, ColdRead
 */
export function hasInvalidCrc({ scanner, compute }: Pick<LogCore, 'scanner' | 'compute'>): boolean {
  if (scanner.magic !== CURRENT_MAGIC) return false;
  if (scanner.sizeBytes > MAX_SINGLE_READ_BYTES) return !scanner.isValid(compute);
  scanner.setReadSize(scanner.chunk.length);
  const batch = scanner.readBatch();
  return batch === null || !isCrcValid(compute, batch.buffer, batch.batchStart, scanner.sizeBytes);
}

/** Implements `PartitionLog.leaseBatches`. */
export function leaseBatches(
  core: LogCore,
  fetched: FetchedRange,
  first: BatchHeader,
  last: BatchHeader,
): FileRange {
  return segmentOf(core, fetched).file.lease(first.position, last.position + last.sizeBytes - first.position);
}

export function segmentOf({ segments }: LogCore, { fetchOffset, range }: FetchedRange): Segment {
  let index = Math.max(segments.floor(fetchOffset), 0);
  // The range is in a later segment if the read skipped a gap at the end of this one.
  while (index < segments.count && segments.at(index)?.file.isSourceOf(range) !== true) index++;
  assert(index < segments.count, 'the fetched range must belong to a segment');
  return segments.at(index) as Segment;
}
