import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';

export interface SegmentEnd {
  /** Offset after the last valid batch. */
  readonly endOffset: number;
  /** Whether the segment's tail is inconsistent with a clean shutdown. */
  readonly isTorn: boolean;
}

/**
 * Finds the end of a segment by scanning from its last offset index entry. Appends will continue at that end,
 * so both the index entries and the batch offsets, which no CRC covers, are validated.
 * @param trustedEndOffset a batch that follows an offset gap must be entirely below this offset
 * @throws DiskError
 */
export function findSegmentEnd(
  segment: Segment,
  scanner: BatchScanner,
  trustedEndOffset: number,
): SegmentEnd {
  const { baseOffset, offsetIndex, timeIndex } = segment;
  segment.rescanTail(scanner);
  const last = offsetIndex.count - 1;
  const indexedOffset = Math.max(
    last < 0 ? -1 : offsetIndex.offsetAt(last),
    timeIndex.count === 0 ? -1 : timeIndex.offsetAt(timeIndex.count - 1),
  );
  scanner.over(segment.file, last < 0 ? 0 : offsetIndex.positionAt(last), segment.sizeBytes);
  let endOffset = baseOffset;
  for (let isIndexedBatch = last >= 0; scanner.next(); isIndexedBatch = false) {
    const isOutOfOrder = scanner.baseOffset < endOffset || scanner.lastOffset < scanner.baseOffset;
    const overflowsIndex = scanner.lastOffset - baseOffset > MAX_INDEX_VALUE;
    const followsGap = scanner.baseOffset > endOffset && scanner.magic === CURRENT_MAGIC;
    // The scan starts at the last index entry, so that batch is checked against the entry instead of its
    // predecessor.
    const isPlausible = isIndexedBatch
      ? scanner.lastOffset <= offsetIndex.offsetAt(last)
      : !followsGap || scanner.lastOffset < trustedEndOffset;
    if (isOutOfOrder || overflowsIndex || !isPlausible) return { endOffset, isTorn: true };
    endOffset = scanner.lastOffset + 1;
  }
  return { endOffset, isTorn: scanner.stopReason !== 'end' || indexedOffset >= endOffset };
}
