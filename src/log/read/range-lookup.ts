import { ErrorCode } from '../../base/errors.ts';
import { ColdRead, DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES } from '../../records/batch.ts';
import type { BatchPositionCache } from './batch-position-cache.ts';
import { LOOKUP_READ_BYTES } from './offset-lookup.ts';
import type { ReadResult, ReadOptions } from './read-types.ts';
import {
  type LookupContext,
  type LookupOutcome,
  inspectOffset,
  seekBatch,
  seekPastMovedBatch,
} from './checked-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import type { TailPositions } from './tail-positions.ts';

/** The log state and callbacks that the read path needs. */
export interface ReadContext extends LookupContext {
  readonly tail: TailPositions;
  readonly positionCache: BatchPositionCache;
  readonly localStartOffset: number;
  /** Rebuilds a corrupt index in the background. Reads bypass the bad entries meanwhile. */
  scheduleIndexRebuild(segment: Segment): void;
  onReadFailed(offset: number, error: DiskError): void;
}

export const EMPTY_RESULT: ReadResult = {
  errorCode: ErrorCode.NONE,
  range: null,
  lengthBytes: 0,
  lookupOffset: -1,
  cold: null,
};
const OUT_OF_RANGE: ReadResult = { ...EMPTY_RESULT, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE };
export const CORRUPT: ReadResult = { ...EMPTY_RESULT, errorCode: ErrorCode.CORRUPT_MESSAGE };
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
  if (fetchOffset < log.localStartOffset || fetchOffset > logEndOffset) return OUT_OF_RANGE;
  const upperBound = Math.min(options.upperBoundOffset, logEndOffset);
  if (fetchOffset >= upperBound) return EMPTY_RESULT;
  let offset = fetchOffset;
  // Compaction may have removed the end of a segment, in which case the read continues in the next one.
  for (let i = Math.max(segments.floor(fetchOffset), 0); i < segments.count; i++) {
    const segment = segments.at(i) as Segment;
    if (segment.baseOffset >= upperBound) return EMPTY_RESULT;
    const outcome = findBatch(log, segment, offset);
    if (outcome === 'corrupt') {
      // The lookup of an upper bound within the log might fail in the same way.
      if (upperBound < logEndOffset || !seekPastMovedBatch(log, segment, offset)) return CORRUPT;
      locateAtScanner(log);
    }
    if (outcome === 'end') continue;
    if (located.baseOffset >= upperBound) return EMPTY_RESULT;
    if (located.sizeBytes === BATCH_HEADER_BYTES && options.skipsEmptyBatches === true) {
      const skippedEnd = skipEmptyBatches(log, i, upperBound);
      if (skippedEnd > offset) {
        offset = skippedEnd;
        // Repeat the lookup, which checks the gap before the next batch.
        i = segments.floor(offset) - 1;
        continue;
      }
    }
    // Take a copy, because `endPositionBelow` overwrites `located`.
    const first = { ...located };
    const endPosition = endPositionBelow(log, i, upperBound);
    const lengthBytes = chooseLength(log, segment, first, endPosition, options);
    if (lengthBytes <= 0) return EMPTY_RESULT;
    const range = segment.file.lease(first.position, lengthBytes);
    if (first.isCached && isFollowedByZeros(log, segment, first, lengthBytes))
      range.trailingZeroBytes = RESPONSE_TRAILER_BYTES;
    return { errorCode: ErrorCode.NONE, range, lengthBytes, lookupOffset: offset, cold: null };
  }
  return EMPTY_RESULT;
}

/**
 * Returns the end offset of the run of empty batches that starts at `located` in segment `i`, or -1 if there
 * is none. The last batch below `upperBound` is never part of it, so that a consumer's position reaches the
 * bound. The run also ends before anything that may be corrupt, since skipping it could hide a loss.
 */
function skipEmptyBatches(
  { segments, scanner, gaps, compute }: ReadContext,
  i: number,
  upperBound: number,
): number {
  const { file, sizeBytes } = segments.at(i) as Segment;
  let skippedEnd = -1;
  scanner.over(file, located.position, sizeBytes, LOOKUP_READ_BYTES);
  while (scanner.next() && scanner.isEmpty && scanner.isValid(compute)) {
    const endOffset = scanner.lastOffset + 1;
    const isLast = scanner.endPosition === sizeBytes;
    const nextOffset = (isLast ? segments.at(i + 1) : scanner.peekNext())?.baseOffset ?? -1;
    const isFollowed = isLast
      ? gaps.explainsTailGap(endOffset, nextOffset) && hasMoreData(segments, i + 1, upperBound)
      : gaps.explainsInnerGap(endOffset, nextOffset) && nextOffset < upperBound;
    if (!isFollowed || nextOffset < endOffset) break;
    skippedEnd = endOffset;
  }
  return skippedEnd;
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

/** Sets `located` to the segment's first batch whose last offset is >= `offset`, if it is found. */
function findBatch(log: ReadContext, segment: Segment, offset: number): LookupOutcome {
  const { tail, scanner, positionCache } = log;
  const row = positionCache.find(segment, offset);
  located.isCached = row >= 0;
  if (located.isCached) {
    located.position = positionCache.positionAt(row);
    located.sizeBytes = positionCache.sizeAt(row);
    located.baseOffset = offset;
    return 'found';
  }
  if (segment === log.segments.active) {
    const age = tail.ageOf(offset);
    // Within a batch, `confirmBatch` could not tell a base offset that has moved to `offset`.
    if (age > 0 && tail.baseOffsetAt(age) >= offset) {
      located.position = tail.positionAt(age);
      located.sizeBytes = (age === 1 ? segment.sizeBytes : tail.positionAt(age - 1)) - located.position;
      located.baseOffset = tail.baseOffsetAt(age);
      return 'found';
    }
  }
  const outcome = seekBatch(log, segment, offset);
  if (segment.hasCorruptIndex) log.scheduleIndexRebuild(segment);
  if (outcome !== 'found') return outcome;
  locateAtScanner(log);
  // Cache only exact matches: in a corrupt log, a search for the batch's own offset may find another batch.
  if (scanner.baseOffset === offset) positionCache.put(segment, offset, scanner.position, scanner.sizeBytes);
  return 'found';
}

function locateAtScanner({ scanner }: ReadContext): void {
  located.position = scanner.position;
  located.sizeBytes = scanner.sizeBytes;
  located.baseOffset = scanner.baseOffset;
}

/** Returns the position after the last batch in segment `i` that is entirely below `upperBound`. */
function endPositionBelow(log: ReadContext, i: number, upperBound: number): number {
  const segment = log.segments.at(i) as Segment;
  const next = log.segments.at(i + 1);
  const isEntirelyBelow = next === undefined ? upperBound >= log.logEndOffset : next.baseOffset <= upperBound;
  if (isEntirelyBelow) return segment.sizeBytes;
  if (findBatch(log, segment, upperBound) === 'found') return located.position;
  // The bytes after a corrupt header may hold records above the bound.
  return inspectOffset(log, segment, upperBound).position;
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
