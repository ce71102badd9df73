import { ErrorCode } from '../../base/errors.ts';
import { ColdRead, DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC } from '../../records/batch.ts';
import type { BatchPositionCache } from './batch-position-cache.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { ReadResult, ReadOptions } from './read-types.ts';
import {
  type CompactionState,
  hasCorruptOffsets,
  detectLostTail,
  isCompacted,
} from '../segment/offset-gaps.ts';
import { findOffset } from './offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import type { TailPositions } from './tail-positions.ts';

/** The log state and callbacks that the read path needs. */
export interface ReadContext extends CompactionState {
  readonly segments: SegmentList;
  readonly tail: TailPositions;
  readonly scanner: BatchScanner;
  readonly positionCache: BatchPositionCache;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** Rebuilds a corrupt index in the background. Reads bypass the bad entries meanwhile. */
  scheduleIndexRebuild(segment: Segment): void;
  /** Called when the segment has no batch at `offset` and compaction does not explain the gap. */
  onRecordsMissing(segment: Segment, offset: number): void;
  /** Called for an offset gap between two segments when there is no evidence of data loss. */
  onOffsetGap(segment: Segment, next: Segment, missingOffset: number): void;
  onReadFailed(offset: number, error: DiskError): void;
}

export const EMPTY_RESULT: ReadResult = {
  errorCode: ErrorCode.NONE,
  range: null,
  lengthBytes: 0,
  cold: null,
};
const OUT_OF_RANGE: ReadResult = { ...EMPTY_RESULT, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE };
export const STORAGE_ERROR: ReadResult = { ...EMPTY_RESULT, errorCode: ErrorCode.KAFKA_STORAGE_ERROR };

/**
 * The batch located by the last `findBatch` call, and whether it came from the position cache. Reused to
 * avoid allocation.
 */
const located = { position: 0, sizeBytes: 0, baseOffset: 0, isCached: false };

/** A single-partition Fetch response ends with three zero bytes: three empty tagged field sections. */
const RESPONSE_TRAILER_BYTES = 3;
const trailerBuffer = Buffer.alloc(RESPONSE_TRAILER_BYTES);

/**
 * Implements `PartitionLog.read`. Recently appended or read batches are located without disk access.
 * @throws DiskError
 */
export function readLog(log: ReadContext, fetchOffset: number, options: ReadOptions): ReadResult {
  const { segments, logEndOffset } = log;
  if (fetchOffset < log.logStartOffset || fetchOffset > logEndOffset) return OUT_OF_RANGE;
  const upperBound = Math.min(options.upperBoundOffset, logEndOffset);
  if (fetchOffset >= upperBound) return EMPTY_RESULT;
  // Compaction may have removed the end of a segment, in which case the read continues in the next one.
  for (let i = Math.max(segments.floor(fetchOffset), 0); i < segments.count; i++) {
    const segment = segments.at(i) as Segment;
    if (segment.baseOffset >= upperBound) return EMPTY_RESULT;
    if (!findBatch(log, segment, fetchOffset)) {
      checkSegmentEnd(log, segment, segments.at(i + 1), fetchOffset);
      continue;
    }
    if (located.baseOffset >= upperBound) return EMPTY_RESULT;
    if (
      options.skipEmptyLastBatch === true &&
      isEmptyLastBatch(segment) &&
      hasMoreData(segments, i + 1, upperBound)
    )
      continue;
    // Take a copy, because `endPositionBelow` overwrites `located`.
    const first = { ...located };
    const endPosition = endPositionBelow(log, i, upperBound);
    const lengthBytes = chooseLength(log, segment, first, endPosition, options);
    if (lengthBytes <= 0) return EMPTY_RESULT;
    const range = segment.file.lease(first.position, lengthBytes);
    if (first.isCached && isFollowedByZeros(log, segment, first, lengthBytes))
      range.trailingZeroBytes = RESPONSE_TRAILER_BYTES;
    return { errorCode: ErrorCode.NONE, range, lengthBytes, cold: null };
  }
  return EMPTY_RESULT;
}

/** Reports a segment that has no batch at or above `offset` although it should. */
function checkSegmentEnd(
  log: ReadContext,
  segment: Segment,
  next: Segment | undefined,
  offset: number,
): void {
  const { scanner } = log;
  if (next === undefined) {
    const isGapExpected = segment.hasLegalTailGap || isCompacted(log);
    if (segment.sizeBytes > 0 && (scanner.stopReason === 'malformed' || !isGapExpected))
      log.onRecordsMissing(segment, offset);
    return;
  }
  if (offset >= next.baseOffset || isCompacted(log)) return;
  if (hasCorruptOffsets(segment, scanner, offset, next.baseOffset) || detectLostTail(segment, scanner))
    log.onRecordsMissing(segment, offset);
  else if (!segment.hasLegalTailGap) log.onOffsetGap(segment, next, offset);
}

/** Reports a gap at `offset` within a segment if it is caused by a corrupt batch header. */
function checkGap(log: ReadContext, segment: Segment, offset: number): void {
  if (isCompacted(log)) return;
  const { segments, scanner } = log;
  const endOffset = segments.at(segments.floor(segment.baseOffset) + 1)?.baseOffset ?? log.logEndOffset;
  if (hasCorruptOffsets(segment, scanner, offset, endOffset)) log.onRecordsMissing(segment, offset);
}

/**
 * Whether `located` is the empty batch that the cleaner leaves at the end of a segment. It is skipped if more
 * data follows, because a consumer may mistake it for the end of the log (the Java consumer returns an empty
 * poll).
 */
function isEmptyLastBatch(segment: Segment): boolean {
  return (
    located.sizeBytes === BATCH_HEADER_BYTES && located.position + located.sizeBytes === segment.sizeBytes
  );
}

/** Whether the segment at index `from` or a later one may have a batch below `upperBound`. */
function hasMoreData(segments: SegmentList, from: number, upperBound: number): boolean {
  for (let i = from; i < segments.count; i++) {
    const { baseOffset, sizeBytes } = segments.at(i) as Segment;
    if (baseOffset >= upperBound) return false;
    if (sizeBytes > 0) return true;
  }
  return false;
}

/**
 * Sets `located` to the segment's first batch whose last offset is >= `offset`. Returns false if there is
 * none.
 */
function findBatch(log: ReadContext, segment: Segment, offset: number): boolean {
  const { tail, scanner, positionCache } = log;
  const row = positionCache.find(segment, offset);
  located.isCached = row >= 0;
  if (located.isCached) {
    located.position = positionCache.positionAt(row);
    located.sizeBytes = positionCache.sizeAt(row);
    located.baseOffset = offset;
    return true;
  }
  if (segment === log.segments.active) {
    const age = tail.ageOf(offset);
    if (age > 0) {
      located.position = tail.positionAt(age);
      located.sizeBytes = (age === 1 ? segment.sizeBytes : tail.positionAt(age - 1)) - located.position;
      located.baseOffset = tail.baseOffsetAt(age);
      return true;
    }
  }
  const isFound = findOffset(segment, scanner, offset);
  if (segment.hasCorruptIndex) log.scheduleIndexRebuild(segment);
  if (!isFound) return false;
  const followsGap =
    scanner.magic === CURRENT_MAGIC && scanner.baseOffset > Math.max(offset, segment.baseOffset);
  located.position = scanner.position;
  located.sizeBytes = scanner.sizeBytes;
  located.baseOffset = scanner.baseOffset;
  // Cache only exact matches: in a corrupt log, a search for the batch's own offset may find another batch.
  if (scanner.baseOffset === offset) positionCache.put(segment, offset, scanner.position, scanner.sizeBytes);
  if (followsGap) checkGap(log, segment, offset);
  return true;
}

/** Returns the position after the last batch in segment `i` that is entirely below `upperBound`. */
function endPositionBelow(log: ReadContext, i: number, upperBound: number): number {
  const segment = log.segments.at(i) as Segment;
  const next = log.segments.at(i + 1);
  const isEntirelyBelow = next === undefined ? upperBound >= log.logEndOffset : next.baseOffset <= upperBound;
  if (isEntirelyBelow || !findBatch(log, segment, upperBound)) return segment.sizeBytes;
  return located.position;
}

/**
 * Returns the number of bytes to read from `first` on, ending at a batch boundary if one is cheap to find.
 * Returns 0 if even the first batch must not be returned.
 */
function chooseLength(
  log: ReadContext,
  segment: Segment,
  first: Readonly<typeof located>,
  endPosition: number,
  options: ReadOptions,
): number {
  const { position, sizeBytes, baseOffset } = first;
  const available = endPosition - position;
  const { maxBytes } = options;
  if (available < sizeBytes) return 0;
  if (available <= maxBytes) return available;
  if (sizeBytes >= maxBytes) return sizeBytes === maxBytes || options.minOneBatch ? sizeBytes : 0;
  const { positionCache } = log;
  const row = positionCache.find(segment, baseOffset);
  const cached = row < 0 ? 0 : positionCache.readLength(row, maxBytes);
  if (cached > 0) return cached;
  // End at the last indexed batch boundary within `maxBytes`, or else in the middle of a batch.
  const boundary = segment.offsetIndex.floorOfPosition(position + maxBytes);
  const lengthBytes = boundary >= position + sizeBytes ? boundary - position : maxBytes;
  if (row >= 0) positionCache.putReadLength(row, maxBytes, lengthBytes);
  return lengthBytes;
}

/**
 * Whether zero bytes follow the range in the file, so that the response trailer can be sent along with the
 * records. They usually do, since the next batch starts with an int64 offset. Checked once per range, and
 * only for cached batches, which are likely to be in the page cache.
 */
function isFollowedByZeros(
  log: ReadContext,
  segment: Segment,
  first: Readonly<typeof located>,
  lengthBytes: number,
): boolean {
  const { positionCache } = log;
  const end = first.position + lengthBytes;
  const row = positionCache.find(segment, first.baseOffset);
  if (row < 0 || end + RESPONSE_TRAILER_BYTES > segment.sizeBytes) return false;
  const cached = positionCache.hasTrailingZeros(row, lengthBytes);
  if (cached !== null) return cached;
  try {
    const read = segment.file.read(end, trailerBuffer, 0, RESPONSE_TRAILER_BYTES);
    const areZeros = read === RESPONSE_TRAILER_BYTES && trailerBuffer.every((byte) => byte === 0);
    positionCache.putTrailingZeros(row, lengthBytes, areZeros);
    return areZeros;
  } catch (error) {
    // This is only an optimization, so it must neither fail nor delay the read.
    if (!(error instanceof DiskError || error instanceof ColdRead)) throw error;
    return false;
  }
}
