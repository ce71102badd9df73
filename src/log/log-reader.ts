import { ErrorCode } from '../base/errors.ts';
import { ColdRead, DiskError } from '../io/disk.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC } from '../records/batch.ts';
import type { BatchPlaces } from './batch-places.ts';
import type { BatchScanner } from './batch-scanner.ts';
import type { LogRead, ReadOptions } from './log-read.ts';
import { type CompactionFacts, hasCorruptOffsets, hasLostEnd, isCompacted } from './offset-gaps.ts';
import { findOffset } from './offset-lookup.ts';
import type { Segment } from './segment.ts';
import type { SegmentList } from './segment-list.ts';
import type { TailPositions } from './tail-positions.ts';

/** What reading needs of a log. */
export interface ReadableLog extends CompactionFacts {
  readonly segments: SegmentList;
  readonly tail: TailPositions;
  readonly scanner: BatchScanner;
  readonly places: BatchPlaces;
  readonly logStartOffset: number;
  readonly logEndOffset: number;
  /** An index of the segment is wrong: it is rebuilt beside the reads, which do without what it says. */
  indexSuspect(segment: Segment): void;
  /** The segment has nothing at `offset`, and compaction does not explain it. */
  recordsMissing(segment: Segment, offset: number): void;
  /** Offsets are missing between the segments, and nothing shows whether records were lost. */
  gapFound(segment: Segment, next: Segment): void;
  readFailed(offset: number, error: DiskError): void;
}

const EMPTY: LogRead = { errorCode: ErrorCode.NONE, range: null, lengthBytes: 0, cold: null };
const OUT_OF_RANGE: LogRead = { ...EMPTY, errorCode: ErrorCode.OFFSET_OUT_OF_RANGE };
/** The answer of a log that cannot be read. */
export const STORAGE_ERROR: LogRead = { ...EMPTY, errorCode: ErrorCode.KAFKA_STORAGE_ERROR };

/**
 * Where a batch lies, and whether that was known without a search. One object, overwritten by the next
 * search.
 */
const place = { position: 0, sizeBytes: 0, baseOffset: 0, isKnown: false };

/** Zeros that end a Fetch answer of one partition: three empty sections of tagged fields. */
const ANSWER_END_BYTES = 3;
const behind = Buffer.alloc(ANSWER_END_BYTES);

/**
 * See `PartitionLog.read`. Touches the disk only when the batches asked for are not among the last few.
 * @throws DiskError
 */
export function readLog(log: ReadableLog, fetchOffset: number, options: ReadOptions): LogRead {
  const { segments, logEndOffset } = log;
  if (fetchOffset < log.logStartOffset || fetchOffset > logEndOffset) return OUT_OF_RANGE;
  const upperBound = Math.min(options.upperBoundOffset, logEndOffset);
  if (fetchOffset >= upperBound) return EMPTY;
  // A batch may have been compacted away at the end of a segment: the next one then has what follows.
  for (let i = Math.max(segments.floor(fetchOffset), 0); i < segments.count; i++) {
    const segment = segments.at(i) as Segment;
    if (segment.baseOffset >= upperBound) return EMPTY;
    if (!findBatch(log, segment, fetchOffset)) {
      checkSegmentEnd(log, segment, segments.at(i + 1), fetchOffset);
      continue;
    }
    if (place.baseOffset >= upperBound) return EMPTY;
    if (options.skipsEmptyEnd === true && isBareEnd(segment) && goesOn(segments, i + 1, upperBound)) continue;
    const first = { ...place };
    const endPosition = endPositionBelow(log, i, upperBound);
    const lengthBytes = chooseLength(log, segment, first, endPosition, options);
    if (lengthBytes <= 0) return EMPTY;
    const range = segment.file.lease(first.position, lengthBytes);
    if (first.isKnown && areZerosBehind(log, segment, first, lengthBytes))
      range.zerosBehind = ANSWER_END_BYTES;
    return { errorCode: ErrorCode.NONE, range, lengthBytes, cold: null };
  }
  return EMPTY;
}

/** Reports a segment that has no batch at or above `offset` although it should. */
function checkSegmentEnd(
  log: ReadableLog,
  segment: Segment,
  next: Segment | undefined,
  offset: number,
): void {
  const { scanner } = log;
  if (next === undefined) {
    const mayLackEnd = segment.mayEndEarly || isCompacted(log);
    if (segment.sizeBytes > 0 && (scanner.stopped === 'malformed' || !mayLackEnd))
      log.recordsMissing(segment, offset);
    return;
  }
  if (offset >= next.baseOffset || isCompacted(log)) return;
  if (hasCorruptOffsets(segment, scanner, offset, next.baseOffset) || hasLostEnd(segment, scanner))
    log.recordsMissing(segment, offset);
  else if (!segment.mayEndEarly) log.gapFound(segment, next);
}

/** Reports a gap at `offset` inside a segment if a corrupt header causes it. */
function checkGap(log: ReadableLog, segment: Segment, offset: number): void {
  if (isCompacted(log)) return;
  const { segments, scanner } = log;
  const endOffset = segments.at(segments.floor(segment.baseOffset) + 1)?.baseOffset ?? log.logEndOffset;
  if (hasCorruptOffsets(segment, scanner, offset, endOffset)) log.recordsMissing(segment, offset);
}

/**
 * True if `place` is the header without records that a cleaner leaves at the end of a segment. A reader who
 * gets nothing else may take it for the end of the log (Java's consumer answers a poll with nothing then), so
 * it is passed over where there is more.
 */
function isBareEnd(segment: Segment): boolean {
  return place.sizeBytes === BATCH_HEADER_BYTES && place.position + place.sizeBytes === segment.sizeBytes;
}

/** True if a batch below `upperBound` may stand in segment `from` or a later one. */
function goesOn(segments: SegmentList, from: number, upperBound: number): boolean {
  for (let i = from; i < segments.count; i++) {
    const { baseOffset, sizeBytes } = segments.at(i) as Segment;
    if (baseOffset >= upperBound) return false;
    if (sizeBytes > 0) return true;
  }
  return false;
}

/** Sets `place` to the first batch of the segment that ends above `offset`; false if it has none. */
function findBatch(log: ReadableLog, segment: Segment, offset: number): boolean {
  const { tail, scanner, places } = log;
  const row = places.find(segment, offset);
  place.isKnown = row >= 0;
  if (place.isKnown) {
    place.position = places.positionAt(row);
    place.sizeBytes = places.sizeAt(row);
    place.baseOffset = offset;
    return true;
  }
  if (segment === log.segments.active) {
    const age = tail.ageOf(offset);
    if (age > 0) {
      place.position = tail.positionAt(age);
      place.sizeBytes = (age === 1 ? segment.sizeBytes : tail.positionAt(age - 1)) - place.position;
      place.baseOffset = tail.baseOffsetAt(age);
      return true;
    }
  }
  const isFound = findOffset(segment, scanner, offset);
  if (segment.isSuspect) log.indexSuspect(segment);
  if (!isFound) return false;
  const isApart =
    scanner.magic === CURRENT_MAGIC && scanner.baseOffset > Math.max(offset, segment.baseOffset);
  place.position = scanner.position;
  place.sizeBytes = scanner.sizeBytes;
  place.baseOffset = scanner.baseOffset;
  // Only what was asked for: of a damaged log another offset may lead elsewhere.
  if (scanner.baseOffset === offset) places.note(segment, offset, scanner.position, scanner.sizeBytes);
  if (isApart) checkGap(log, segment, offset);
  return true;
}

/** Position after the last batch of segment `i` that lies wholly below `upperBound`. */
function endPositionBelow(log: ReadableLog, i: number, upperBound: number): number {
  const segment = log.segments.at(i) as Segment;
  const next = log.segments.at(i + 1);
  const isWhole = next === undefined ? upperBound >= log.logEndOffset : next.baseOffset <= upperBound;
  if (isWhole || !findBatch(log, segment, upperBound)) return segment.sizeBytes;
  return place.position;
}

/**
 * How many bytes from the `first` batch on to give: whole batches where that is cheap to tell. 0 if not even
 * that one may be given.
 */
function chooseLength(
  log: ReadableLog,
  segment: Segment,
  first: Readonly<typeof place>,
  endPosition: number,
  options: ReadOptions,
): number {
  const { position, sizeBytes, baseOffset } = first;
  const available = endPosition - position;
  const { maxBytes } = options;
  if (available < sizeBytes) return 0;
  if (available <= maxBytes) return available;
  if (sizeBytes >= maxBytes) return sizeBytes === maxBytes || options.minOneBatch ? sizeBytes : 0;
  const { places } = log;
  const row = places.find(segment, baseOffset);
  const known = row < 0 ? 0 : places.lengthWithin(row, maxBytes);
  if (known > 0) return known;
  const boundary = segment.offsetIndex.floorOfPosition(position + maxBytes);
  const lengthBytes = boundary >= position + sizeBytes ? boundary - position : maxBytes;
  if (row >= 0) places.noteLength(row, maxBytes, lengthBytes);
  return lengthBytes;
}

/**
 * True if zeros follow what is given. They mostly do: a batch begins with its first offset, an int64. What
 * the broker has to send behind the records can then be taken from the file. Looked at once, for batches that
 * were appended or read before: those are in memory in general.
 */
function areZerosBehind(
  log: ReadableLog,
  segment: Segment,
  first: Readonly<typeof place>,
  lengthBytes: number,
): boolean {
  const { places } = log;
  const end = first.position + lengthBytes;
  const row = places.find(segment, first.baseOffset);
  if (row < 0 || end + ANSWER_END_BYTES > segment.sizeBytes) return false;
  const known = places.hasZerosBehind(row, lengthBytes);
  if (known !== null) return known;
  try {
    const read = segment.file.read(end, behind, 0, ANSWER_END_BYTES);
    const areZeros = read === ANSWER_END_BYTES && behind.every((byte) => byte === 0);
    places.noteZeros(row, lengthBytes, areZeros);
    return areZeros;
  } catch (error) {
    if (!(error instanceof DiskError || error instanceof ColdRead)) throw error;
    return false;
  }
}

/** Runs a lookup; a disk that fails under it is the answer's matter, not the caller's. */
export function guardRead(read: () => LogRead, failed: (error: DiskError) => void): LogRead {
  try {
    return read();
  } catch (error) {
    if (error instanceof ColdRead) return { ...EMPTY, cold: error };
    if (!(error instanceof DiskError)) throw error;
    failed(error);
    return STORAGE_ERROR;
  }
}
