/** Finds where a truncation cuts a segment, which may have corrupt batches. */
import { type Inspection, inspectOffset, type LookupContext } from '../read/checked-lookup.ts';
import { LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import { skipToHeader } from './header-search.ts';
import type { Segment } from './segment.ts';

export interface Cut {
  readonly position: number;
  /** The end offset of the last batch that is kept. */
  readonly endOffset: number;
  /** Where the consistent batches end, if a corrupt one was met. It may be below `endOffset`. */
  readonly corruptOffset: number | null;
}

/**
 * Valid batches below `offset` are kept even after a corrupt one, since they may be the only intact copies.
 * @throws DiskError
 */
export function inspectCut(log: LookupContext, segment: Segment, offset: number): Cut {
  const { outcome, position, endOffset } = inspectStrictly(log, segment, offset);
  if (outcome !== 'corrupt' || endOffset >= offset) return { position, endOffset, corruptOffset: null };
  return extendCut(log, segment, offset, { position, endOffset, corruptOffset: endOffset });
}

/** Stricter than a lookup, because the cut removes the batches that would reveal corruption later. */
function inspectStrictly(log: LookupContext, segment: Segment, offset: number): Inspection {
  const cut = inspectOffset(log, segment, offset);
  const { outcome, position, endOffset } = cut;
  if (outcome === 'corrupt') {
    // Of two overlapping batches, the first may have moved or have a corrupt last offset delta.
    const previous = inspectOffset(log, segment, endOffset - 1);
    const isValid = previous.outcome !== 'corrupt' && isValidAt(log, segment, previous.position);
    return isValid ? cut : { ...previous, outcome };
  }
  if (endOffset >= offset) return cut;
  // A corrupt length or last offset delta looks like a gap, or makes a batch span later ones.
  const isValid = outcome === 'end' || isValidAt(log, segment, position);
  const isLegal = isValid && inspectOffset(log, segment, endOffset).outcome !== 'corrupt';
  return isLegal ? cut : { ...cut, outcome: 'corrupt' };
}

/** Moves a cut from the start of a corrupt batch to the end of the valid ones below `offset`, if any. */
function extendCut(log: LookupContext, segment: Segment, offset: number, start: Cut): Cut {
  const { scanner, compute, gaps } = log;
  const { file, sizeBytes } = segment;
  const isValid = isValidAt(log, segment, start.position);
  // After a legal gap, either this batch has moved up or the next one has moved down.
  const mayBeIntact = isValid && gaps.explainsInnerGap(start.endOffset, scanner.baseOffset);
  let disputedEndOffset = mayBeIntact ? scanner.lastOffset + 1 : 0;
  let cut = start;
  const position = isValid ? scanner.endPosition : findBatchAfter(log, segment, start.position, offset);
  scanner.over(file, position, sizeBytes, LOOKUP_READ_BYTES);
  while (scanner.next() && scanner.baseOffset >= cut.endOffset && scanner.lastOffset < offset) {
    const endOffset = scanner.lastOffset + 1;
    // A batch that has moved down may belong above `offset`, but it has no adjacent successor.
    const isInPlace = scanner.baseOffset >= disputedEndOffset || scanner.peekNext()?.baseOffset === endOffset;
    if (isInPlace && scanner.isValid(compute)) cut = { ...start, position: scanner.endPosition, endOffset };
    disputedEndOffset = 0;
  }
  return cut;
}

/**
 * Returns the position of the batch after a corrupt one, or else the segment size. A record value may itself
 * contain batches, so the lengths must lead to the first index entry from `offset` on, or to the end.
 */
function findBatchAfter(
  { scanner }: LookupContext,
  segment: Segment,
  position: number,
  offset: number,
): number {
  const { file, sizeBytes, offsetIndex } = segment;
  const entry = offsetIndex.floorOfOffset(offset - 1) + 1;
  const end = entry < offsetIndex.count ? Math.min(offsetIndex.positionAt(entry), sizeBytes) : sizeBytes;
  const chunk = Buffer.allocUnsafe(LOOKUP_READ_BYTES);
  for (let candidate = position; ;) {
    candidate = skipToHeader(segment, candidate + 1, chunk);
    if (candidate >= end) return sizeBytes;
    scanner.over(file, candidate, end, LOOKUP_READ_BYTES);
    while (scanner.next()) if (scanner.endPosition === end) return candidate;
  }
}

/** Leaves the scanner at the batch if it is valid. */
function isValidAt({ scanner, compute }: LookupContext, segment: Segment, position: number): boolean {
  return (
    scanner.over(segment.file, position, segment.sizeBytes, LOOKUP_READ_BYTES).next() &&
    scanner.isValid(compute)
  );
}
