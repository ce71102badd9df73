import type { Compute } from '../../io/compute.ts';
import { compareHalves } from '../../records/int64.ts';
import { newScanner } from '../log-resources.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';
import { completeDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';

/** The offset index entry and time index entry for one batch. */
interface IndexPoint {
  readonly lastOffset: number;
  readonly position: number;
  readonly maxTimestampHigh: number;
  readonly maxTimestampLow: number;
  readonly offsetOfMaxTimestamp: number;
}

/** Both change while the rebuild runs. */
interface SegmentState {
  readonly isSealed: () => boolean;
  readonly endOffset: () => number;
}

/**
 * Rebuilds a segment's offset and time indexes from its batches, while reads and appends continue.
 * @returns false, with the indexes unchanged, if the batches are corrupt or out of order
 * @throws DiskError
 */
export function* rebuildIndexes(
  segment: Segment,
  indexIntervalBytes: number,
  { isSealed, endOffset }: SegmentState,
  compute: Compute,
): Steps<boolean> {
  const scanner = newScanner();
  const points: IndexPoint[] = [];
  // The max timestamp so far, as two 32-bit halves. It starts at -1 (no timestamp).
  const max = { high: -1, low: 0xffffffff, offset: segment.baseOffset };
  let bytesSinceEntry = 0;
  let position = 0;
  let nextOffset = segment.baseOffset;
  // The loop also covers concurrent appends. Nothing yields between its last check and the index update.
  while (position < segment.sizeBytes) {
    scanner.over(segment.file, position, segment.sizeBytes);
    while (scanner.next()) {
      const { maxTimestampHigh, maxTimestampLow, baseOffset, lastOffset, sizeBytes } = scanner;
      // Offsets that overlap or run backward indicate a corrupt header, so no valid index can be built.
      if (baseOffset < nextOffset || lastOffset < baseOffset || lastOffset >= endOffset()) return false;
      if (lastOffset - segment.baseOffset > MAX_INDEX_VALUE) return false;
      // Retention would act on a corrupt max timestamp.
      if (!scanner.isValid(compute)) return false;
      nextOffset = lastOffset + 1;
      if (compareHalves(maxTimestampHigh, maxTimestampLow, max.high, max.low) > 0)
        Object.assign(max, { high: maxTimestampHigh, low: maxTimestampLow, offset: lastOffset });
      if (bytesSinceEntry > indexIntervalBytes) {
        points.push({
          lastOffset,
          position: scanner.position,
          maxTimestampHigh: max.high,
          maxTimestampLow: max.low,
          offsetOfMaxTimestamp: max.offset,
        });
        bytesSinceEntry = 0;
      }
      bytesSinceEntry += sizeBytes;
      position = scanner.endPosition;
      yield;
    }
    if (scanner.stopReason !== 'end') return false;
  }
  segment.offsetIndex.table.truncate(0);
  segment.timeIndex.table.truncate(0);
  for (const point of points) {
    segment.offsetIndex.append(point.lastOffset, point.position);
    segment.timeIndex.maybeAppend(point.maxTimestampHigh, point.maxTimestampLow, point.offsetOfMaxTimestamp);
  }
  segment.maxTimestampHigh = max.high;
  segment.maxTimestampLow = max.low;
  segment.offsetOfMaxTimestamp = max.offset;
  segment.onIndexesRebuilt(bytesSinceEntry);
  if (isSealed()) segment.seal();
  yield* completeDisk((done) => segment.indexes.persist(isSealed(), done));
  return true;
}
