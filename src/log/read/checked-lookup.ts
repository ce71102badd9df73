/** Offset lookups that distinguish a legal gap from corrupt headers and lost records. */
import type { Compute } from '../../io/compute.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC } from '../../records/batch.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import type { GapEvidence } from '../segment/gap-evidence.ts';
import type { Segment } from '../segment/segment.ts';
import type { SegmentList } from '../segment/segment-list.ts';
import { findOffset, LOOKUP_READ_BYTES, verifyOffsetIndexEntry } from './offset-lookup.ts';

export interface LookupContext {
  readonly segments: SegmentList;
  readonly scanner: BatchScanner;
  readonly gaps: GapEvidence;
  readonly compute: Compute;
  readonly logEndOffset: number;
  /** Called when the record at `offset` should be in the segment but cannot be located. */
  onRecordsMissing(segment: Segment, offset: number): void;
}

/** `end` means that the rest of the segment is a legal gap. */
export type LookupOutcome = 'found' | 'end' | 'corrupt';

export interface Inspection {
  readonly outcome: LookupOutcome;
  /** Where the consistent batches before the requested offset end. */
  readonly position: number;
  readonly endOffset: number;
}

/**
 * Moves the scanner to the segment's first batch whose last offset is >= `offset`, and reports corruption if
 * that would skip a record.
 * @throws DiskError
 */
export function seekBatch(log: LookupContext, segment: Segment, offset: number): LookupOutcome {
  const { scanner } = log;
  const from = Math.max(offset, segment.baseOffset);
  if (findOffset(segment, scanner, from) && scanner.lastOffset < log.logEndOffset) {
    const expectedOffset = scanner.position === 0 ? segment.baseOffset : scanner.previousEndOffset;
    if (scanner.baseOffset === (expectedOffset < 0 ? from : expectedOffset)) return 'found';
  }
  const { outcome, position } = inspectOffset(log, segment, from);
  if (outcome === 'found') scanner.over(segment.file, position, segment.sizeBytes, LOOKUP_READ_BYTES).next();
  if (outcome === 'corrupt') log.onRecordsMissing(segment, from);
  return outcome;
}

/**
 * Finds the batch that starts at `offset` if `seekBatch` stopped at an earlier corrupt base offset. A
 * follower that has the moved batch must be able to catch up, or no replica could take over and repair it.
 * @throws DiskError
 */
export function seekPastMovedBatch(log: LookupContext, segment: Segment, offset: number): boolean {
  const { position } = inspectOffset(log, segment, offset);
  const scanner = log.scanner.over(segment.file, position, segment.sizeBytes, LOOKUP_READ_BYTES);
  if (!scanner.next() || !scanner.isValid(log.compute)) return false;
  while (scanner.next()) {
    if (scanner.lastOffset < offset) continue;
    // Only an adjacent successor shows that this is not the batch that has moved.
    const nextOffset = scanner.peekNext()?.baseOffset ?? segmentEndOffset(log, segment);
    return scanner.baseOffset === offset && nextOffset === scanner.lastOffset + 1;
  }
  return false;
}

export function segmentEndOffset({ segments, logEndOffset }: LookupContext, segment: Segment): number {
  return segments.at(segments.floor(segment.baseOffset) + 1)?.baseOffset ?? logEndOffset;
}

/**
 * Moves the scanner to the batch at `position`, which a cache may have returned for `offset` without reading
 * its header. Reports corruption and returns false if the header does not match.
 * @throws DiskError
 */
export function confirmBatch(
  log: LookupContext,
  segment: Segment,
  position: number,
  offset: number,
): boolean {
  const scanner = log.scanner.over(segment.file, position, segment.sizeBytes, BATCH_HEADER_BYTES);
  if (scanner.next() && scanner.baseOffset === offset) return true;
  const outcome = seekBatch(log, segment, offset);
  if (outcome === 'found' && scanner.position === position) return true;
  if (outcome !== 'corrupt') log.onRecordsMissing(segment, Math.max(offset, segment.baseOffset));
  return false;
}

/**
 * Checks the batches around `offset` against each other and against the gap evidence. The CRC does not cover
 * the base offset: a corrupt one leaves a gap on one side of its batch and an overlap on the other.
 * @throws DiskError
 */
export function inspectOffset(log: LookupContext, segment: Segment, offset: number): Inspection {
  const { scanner, gaps } = log;
  const { file, sizeBytes, offsetIndex } = segment;
  const segmentEnd = segmentEndOffset(log, segment);
  // Start with a batch that ends below the offset.
  let entry = offsetIndex.floorOfOffset(offset - 1);
  while (entry >= 0 && !reachesIndexedOffset(segment, scanner, entry)) entry--;
  let position = entry < 0 ? 0 : offsetIndex.positionAt(entry);
  let previousPosition = -1;
  let endOffset = segment.baseOffset;
  const result = (outcome: LookupOutcome): Inspection => ({ outcome, position, endOffset });
  // A corrupt length or last offset delta in the previous batch looks like a gap too.
  const isPreviousValid = (): boolean =>
    previousPosition < 0 ||
    (scanner.over(file, previousPosition, sizeBytes, LOOKUP_READ_BYTES).next() &&
      scanner.isValid(log.compute));
  scanner.over(file, position, sizeBytes, LOOKUP_READ_BYTES);
  while (scanner.next()) {
    const { baseOffset, lastOffset } = scanner;
    if (!(baseOffset >= endOffset && lastOffset >= baseOffset && lastOffset < segmentEnd))
      return result('corrupt');
    if (lastOffset >= offset) {
      // A legacy entry records only its last offset.
      if (baseOffset === endOffset || scanner.magic !== CURRENT_MAGIC) return result('found');
      const overlapsNext = (scanner.peekNext()?.baseOffset ?? segmentEnd) <= lastOffset;
      const isLegal =
        !overlapsNext &&
        (baseOffset <= offset || (gaps.explainsInnerGap(offset, baseOffset) && isPreviousValid()));
      return result(isLegal ? 'found' : 'corrupt');
    }
    previousPosition = position;
    position = scanner.endPosition;
    endOffset = lastOffset + 1;
  }
  return result(gaps.explainsTailGap(offset, segmentEnd) ? 'end' : 'corrupt');
}

/**
 * Whether a batch at or after an index entry contains the entry's offset. If none does, the indexed batch may
 * have a base offset that is too low, which only its predecessor reveals. Kafka 3 indexes several batches at
 * once, and its cleaner uses the offset of the last retained record.
 * @throws DiskError
 */
function reachesIndexedOffset(segment: Segment, scanner: BatchScanner, entry: number): boolean {
  const indexedOffset = segment.offsetIndex.offsetAt(entry);
  let isFound = verifyOffsetIndexEntry(segment, scanner, entry);
  while (isFound && scanner.lastOffset < indexedOffset) isFound = scanner.next();
  return isFound && scanner.baseOffset <= indexedOffset;
}
