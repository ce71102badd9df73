import type { DiskFile } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { OffsetIndex } from '../index/offset-index.ts';
import type { TimeIndex } from '../index/time-index.ts';

/** Read size for lookups. By default there is an index entry about every 4 KB. */
export const LOOKUP_READ_BYTES = 8192;
/** Corrupt index entries that a lookup skips before it falls back to scanning the segment. */
const MAX_BAD_ENTRIES = 16;

/**
 * The parts of a segment that a lookup needs. Index entries are only hints, and are verified against the
 * file.
 */
export interface IndexedSegment {
  readonly baseOffset: number;
  readonly file: DiskFile;
  /** Size of the published batches. */
  readonly sizeBytes: number;
  readonly offsetIndex: OffsetIndex;
  readonly timeIndex: TimeIndex;
  /** Set when an index entry is found not to match the file. */
  hasCorruptIndex: boolean;
}

/**
 * Moves `scanner` to the first batch whose last offset is >= `offset`, or returns false if there is none.
 * Costs an index lookup and usually one read.
 * @throws DiskError
 */
export function findOffset(segment: IndexedSegment, scanner: BatchScanner, offset: number): boolean {
  if (isAtNextEntry(segment, scanner, offset)) return true;
  let found = seekToFloorEntry(segment, scanner, offset);
  while (found && scanner.lastOffset < offset) found = scanner.next();
  return found;
}

/**
 * Fast path for large batches. A fetch ends at an index entry, so the next fetch often starts with that
 * entry's batch, and scanning from the previous entry would be wasted. Returns true if the batch's header
 * confirms this.
 */
function isAtNextEntry(segment: IndexedSegment, scanner: BatchScanner, offset: number): boolean {
  const { offsetIndex } = segment;
  const next = offsetIndex.floorOfOffset(offset) + 1;
  if (next >= offsetIndex.count || (next > 0 && offsetIndex.offsetAt(next - 1) === offset)) return false;
  const previousPosition = next === 0 ? 0 : offsetIndex.positionAt(next - 1);
  const position = offsetIndex.positionAt(next);
  // Not worthwhile if a single read from the previous entry reaches this batch anyway.
  if (position - previousPosition <= LOOKUP_READ_BYTES - BATCH_HEADER_BYTES || position >= segment.sizeBytes)
    return false;
  // Read only the header, to avoid copying record data.
  scanner.over(segment.file, position, segment.sizeBytes, BATCH_HEADER_BYTES);
  // The batch must end exactly at the entry's offset, or a base offset that is too low would pass.
  const containsOffset =
    scanner.next() && scanner.baseOffset <= offset && scanner.lastOffset === offsetIndex.offsetAt(next);
  scanner.setReadSize(LOOKUP_READ_BYTES);
  return containsOffset;
}

/**
 * Moves `scanner` to an indexed batch at or before the one that contains `offset`, or else to the first
 * batch. Returns false if the segment has no readable batch. Invalid entries are skipped, so a corrupt index
 * costs time but never gives a wrong result. The last offset of a batch may be below the offset in its index
 * entry, because older Kafka versions index the last offset of a multi-batch append.
 */
function seekToFloorEntry(segment: IndexedSegment, scanner: BatchScanner, offset: number): boolean {
  let i = segment.offsetIndex.floorOfOffset(offset);
  for (let skipped = 0; i >= 0 && skipped < MAX_BAD_ENTRIES; i--, skipped++) {
    if (segment.offsetIndex.offsetAt(i) <= offset && verifyOffsetIndexEntry(segment, scanner, i)) return true;
    segment.hasCorruptIndex = true;
  }
  scanner.over(segment.file, 0, segment.sizeBytes, LOOKUP_READ_BYTES);
  const isFound = scanner.next();
  // The first batch has a corrupt offset, and the lookup will skip it.
  if (isFound && scanner.lastOffset < segment.baseOffset) segment.hasCorruptIndex = true;
  return isFound;
}

/**
 * Whether offset index entry `i` matches the file. Moves the scanner to its batch, or marks the index as
 * corrupt.
 * @throws DiskError
 */
export function verifyOffsetIndexEntry(segment: IndexedSegment, scanner: BatchScanner, i: number): boolean {
  const position = segment.offsetIndex.positionAt(i);
  // The first batch is never indexed, so position 0 is invalid too.
  if (position > 0 && position < segment.sizeBytes) {
    scanner.over(segment.file, position, segment.sizeBytes, LOOKUP_READ_BYTES);
    const { baseOffset } = segment;
    if (
      scanner.next() &&
      scanner.baseOffset >= baseOffset &&
      scanner.lastOffset <= segment.offsetIndex.offsetAt(i)
    )
      return true;
  }
  segment.hasCorruptIndex = true;
  return false;
}

/**
 * Whether time index entry `i` matches the file. Moves the scanner, and marks the index as corrupt on a
 * mismatch.
 * @throws DiskError
 */
export function verifyTimeIndexEntry(segment: IndexedSegment, scanner: BatchScanner, i: number): boolean {
  const offset = segment.timeIndex.offsetAt(i);
  const isValid =
    findOffset(segment, scanner, offset) &&
    scanner.baseOffset <= offset &&
    segment.timeIndex.compareAt(i, scanner.maxTimestampHigh, scanner.maxTimestampLow) === 0;
  if (!isValid) segment.hasCorruptIndex = true;
  return isValid;
}
