/** Finds where a truncation cuts a segment, which may have corrupt batches. */
import { CURRENT_MAGIC } from '../../records/batch.ts';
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
  const isValidAt = (start: number): boolean =>
    log.scanner.over(segment.file, start, segment.sizeBytes, LOOKUP_READ_BYTES).next() &&
    log.scanner.isValid(log.compute);
  if (outcome === 'corrupt') {
    // Of two overlapping batches, the first may have moved or have a corrupt last offset delta.
    const previous = inspectOffset(log, segment, endOffset - 1);
    return previous.outcome !== 'corrupt' && isValidAt(previous.position) ? cut : { ...previous, outcome };
  }
  if (endOffset >= offset) return cut;
  // A corrupt length or last offset delta looks like a gap, or makes a batch span later ones.
  const isValid = outcome === 'end' || isValidAt(position);
  const isLegal = isValid && inspectOffset(log, segment, endOffset).outcome !== 'corrupt';
  return isLegal ? cut : { ...cut, outcome: 'corrupt' };
}

/** Moves a cut from the start of a corrupt batch to the end of the valid ones below `offset`, if any. */
function extendCut(log: LookupContext, segment: Segment, offset: number, start: Cut): Cut {
  const { scanner, compute, gaps } = log;
  const { file, sizeBytes, offsetIndex } = segment;
  const nextEntry = offsetIndex.floorOfOffset(offset - 1) + 1;
  const end =
    nextEntry < offsetIndex.count ? Math.min(offsetIndex.positionAt(nextEntry), sizeBytes) : sizeBytes;
  const chunk = Buffer.allocUnsafe(LOOKUP_READ_BYTES);
  let cut = start;
  let disputedEndOffset = 0;
  for (let { position } = start; position < end; position = skipToHeader(segment, position + 1, chunk)) {
    scanner.over(file, position, sizeBytes, LOOKUP_READ_BYTES);
    while (scanner.next() && scanner.magic === CURRENT_MAGIC && scanner.isValid(compute)) {
      const { baseOffset } = scanner;
      const endOffset = scanner.lastOffset + 1;
      position = scanner.endPosition;
      if (scanner.position === start.position) {
        // After a legal gap, either this batch has moved up or the next one has moved down.
        if (gaps.explainsInnerGap(start.endOffset, baseOffset)) disputedEndOffset = endOffset;
      } else {
        if (baseOffset < cut.endOffset || endOffset > offset) return cut;
        // A batch that has moved down may belong above `offset`, but it has no adjacent successor.
        if (baseOffset >= disputedEndOffset || scanner.peekNext()?.baseOffset === endOffset)
          cut = { ...start, position, endOffset };
        disputedEndOffset = 0;
      }
    }
  }
  return cut;
}
