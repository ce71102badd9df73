import { ErrorCode } from '../../base/errors.ts';
import type { LogCore } from '../log-core.ts';
import type { Segment } from '../segment/segment.ts';
import { checkedRead } from './checked-read.ts';

/** Implements `PartitionLog.backlogBytes`. */
export function backlogBytes(core: LogCore, fetchOffset: number, upperBoundOffset: number): number {
  if (fetchOffset >= upperBoundOffset) return 0;
  if (fetchOffset < core.localStartOffset) return Infinity;
  const { segments, unreadableSegments } = core;
  const index = segments.floor(fetchOffset);
  // Reads of a segment that has had a read error are shortened, so they do not measure it.
  if (
    index !== segments.floor(upperBoundOffset - 1) ||
    unreadableSegments?.has(segments.at(index) as Segment)
  )
    return Infinity;
  const { errorCode, range, cold, lengthBytes } = checkedRead(core, fetchOffset, {
    maxBytes: Number.MAX_SAFE_INTEGER,
    upperBoundOffset,
    minOneBatch: true,
    measureOnly: true,
    nonBlocking: true,
  });
  range?.release();
  return errorCode === ErrorCode.NONE && cold === null ? lengthBytes : Infinity;
}
