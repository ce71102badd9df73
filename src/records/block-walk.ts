import { readVarint, varintEnd } from '../base/varint.ts';
import { type Compute, emptyRecordWalk, type RecordWalk } from '../io/compute.ts';
import type { Steps } from '../base/steps.ts';

/**
 * Bytes scanned per event loop iteration, rounded up to a whole record. Takes about 2 ms for minimal records.
 */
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
  const total = emptyRecordWalk();
  for (let position = range.start; position < range.end;) {
    const chunk = nextChunk(block, position, range.end);
    if (chunk === null || total.count + chunk.count > expectedCount) return { ...total, status: 'corrupt' };
    const walk = compute.walkRecords(block, position, chunk.end, chunk.count, total.count);
    if (walk.status === 'corrupt') return { ...total, status: 'corrupt' };
    mergeWalk(total, walk);
    position = chunk.end;
    yield;
  }
  if (total.count !== expectedCount) total.status = 'corrupt';
  return total;
}

/** Returns the size of the largest record, excluding its length prefix. The block must be well formed. */
export function* largestRecordBytes(block: Buffer): Steps<number> {
  let largest = 0;
  let stepStart = 0;
  for (let position = 0; position < block.length;) {
    const length = readVarint(block, position, block.length);
    largest = Math.max(largest, length);
    position = varintEnd() + length;
    if (position - stepStart < MAX_WALK_BYTES) continue;
    stepStart = position;
    yield;
  }
  return largest;
}

/**
 * Finds the next chunk of complete records using only their length prefixes. Returns null if a length is
 * invalid.
 */
function nextChunk(block: Buffer, start: number, end: number): { end: number; count: number } | null {
  let position = start;
  let count = 0;
  while (position < end && position - start < MAX_WALK_BYTES) {
    const length = readVarint(block, position, end);
    // The negated comparison also rejects NaN, which `readVarint` returns for a malformed varint.
    if (!(length > 0) || length > end - varintEnd()) return null;
    position = varintEnd() + length;
    count++;
  }
  return { end: position, count };
}

function mergeWalk(total: RecordWalk, chunk: RecordWalk): void {
  const isFirst = total.count === 0;
  // An overflow in any chunk makes the timestamp deltas of the whole block unusable.
  if (chunk.status === 'overflow') total.status = 'overflow';
  if (isFirst || chunk.maxTimestampDelta > total.maxTimestampDelta)
    total.maxTimestampDelta = chunk.maxTimestampDelta;
  if (isFirst || chunk.minTimestampDelta < total.minTimestampDelta)
    total.minTimestampDelta = chunk.minTimestampDelta;
  if (!chunk.sequentialOffsets) total.sequentialOffsets = false;
  if (chunk.hasNullKey && !total.hasNullKey) {
    total.hasNullKey = true;
    total.firstNullKeyIndex = total.count + chunk.firstNullKeyIndex;
  }
  total.count += chunk.count;
}
