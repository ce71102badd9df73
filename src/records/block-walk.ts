import { readVarint, varintEnd } from '../base/varint.ts';
import { type Compute, emptyRecordWalk, type RecordWalk } from '../io/compute.ts';
import type { Steps } from '../base/steps.ts';

/** Maximum bytes scanned per event loop iteration, about 2 ms for minimal records. */
export const MAX_WALK_BYTES = 1024 * 1024;

/**
 * Incremental version of `Compute.walkRecords` for `[start, end)`. It does not compute
 * `offsetDeltaOfMaxTimestamp`. The caller owns the result.
 */
export function* walkLargeBlock(
  compute: Compute,
  block: Buffer,
  range: { readonly start: number; readonly end: number },
  expectedCount: number,
): Steps<RecordWalk> {
  const whole = emptyRecordWalk();
  for (let at = range.start; at < range.end; ) {
    const part = partFrom(block, at, range.end);
    if (part === null || whole.count + part.count > expectedCount) return { ...whole, status: 'corrupt' };
    const walk = compute.walkRecords(block, at, part.end, part.count, whole.count);
    if (walk.status === 'corrupt') return { ...whole, status: 'corrupt' };
    add(whole, walk);
    at = part.end;
    yield;
  }
  if (whole.count !== expectedCount) whole.status = 'corrupt';
  return whole;
}

/**
 * Finds the next chunk of complete records using only their length prefixes. Returns null if a length is
 * invalid.
 */
function partFrom(block: Buffer, start: number, end: number): { end: number; count: number } | null {
  let at = start;
  let count = 0;
  while (at < end && at - start < MAX_WALK_BYTES) {
    const length = readVarint(block, at, end);
    if (!(length > 0) || length > end - varintEnd()) return null;
    at = varintEnd() + length;
    count++;
  }
  return { end: at, count };
}

function add(whole: RecordWalk, part: RecordWalk): void {
  const isFirst = whole.count === 0;
  if (part.status === 'overflow') whole.status = 'overflow';
  if (isFirst || part.maxTimestampDelta > whole.maxTimestampDelta)
    whole.maxTimestampDelta = part.maxTimestampDelta;
  if (isFirst || part.minTimestampDelta < whole.minTimestampDelta)
    whole.minTimestampDelta = part.minTimestampDelta;
  if (!part.sequentialOffsets) whole.sequentialOffsets = false;
  if (part.hasNullKey && !whole.hasNullKey) {
    whole.hasNullKey = true;
    whole.firstNullKeyIndex = whole.count + part.firstNullKeyIndex;
  }
  whole.count += part.count;
}
