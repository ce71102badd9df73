import { OFFSET_ENTRY_BYTES } from '../index/offset-index.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';
import { TIME_ENTRY_BYTES } from '../index/time-index.ts';

/** Beyond this much input, the fsyncs of a swap are a small part of the work. */
const MAX_SHARED_SOURCE_BYTES = 64 * 1024 * 1024;
/** The fraction of `segment.bytes` by which a shared output may exceed it. */
const MAX_OVERSHOOT = 1 / 4;

/** Size limits for the segment that a group is merged into. */
export interface GroupLimits {
  readonly segmentBytes: number;
  readonly indexBytes: number;
  /** Offset after the last segment. */
  readonly endOffset: number;
}

/** Groups adjacent segments that would fit into one segment even if cleaning removed nothing. */
export function groupSegments(segments: readonly Segment[], limits: GroupLimits): Segment[][] {
  const groups: Segment[][] = [];
  let group: Segment[] = [];
  let sizeBytes = 0;
  let offsetIndexBytes = 0;
  let timeIndexBytes = 0;
  for (const [i, segment] of segments.entries()) {
    const endOffset = segments[i + 1]?.baseOffset ?? limits.endOffset;
    sizeBytes += segment.sizeBytes;
    offsetIndexBytes += segment.offsetIndex.count * OFFSET_ENTRY_BYTES;
    timeIndexBytes += segment.timeIndex.count * TIME_ENTRY_BYTES;
    const fits =
      sizeBytes <= limits.segmentBytes &&
      offsetIndexBytes <= limits.indexBytes &&
      timeIndexBytes <= limits.indexBytes &&
      endOffset - 1 - (group[0]?.baseOffset ?? segment.baseOffset) <= MAX_INDEX_VALUE;
    if (group.length > 0 && !fits) {
      groups.push(group);
      group = [];
      sizeBytes = segment.sizeBytes;
      offsetIndexBytes = segment.offsetIndex.count * OFFSET_ENTRY_BYTES;
      timeIndexBytes = segment.timeIndex.count * TIME_ENTRY_BYTES;
    }
    group.push(segment);
  }
  if (group.length > 0) groups.push(group);
  return groups;
}

/** Whether `output` is still small enough to take another group. `sources` includes that group. */
export function canShareOutput(
  sources: readonly Segment[],
  output: Segment,
  limits: Omit<GroupLimits, 'indexBytes'>,
): boolean {
  return (
    output.sizeBytes <= limits.segmentBytes * MAX_OVERSHOOT &&
    sources.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) <= MAX_SHARED_SOURCE_BYTES &&
    limits.endOffset - 1 - output.baseOffset <= MAX_INDEX_VALUE
  );
}
