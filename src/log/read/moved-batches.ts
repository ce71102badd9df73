/** Checks part of a segment against its gap digest, so that no reader gets a batch at the wrong offset. */
import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import {
  addGap,
  type DigestMark,
  digestsOfSegment,
  EMPTY_GAP_DIGEST,
  type GapDigest,
  gapDigestOf,
  MARK_SPAN_BYTES,
} from '../segment/gap-digests.ts';
import type { Segment } from '../segment/segment.ts';
import { headerReadBytes } from './batch-headers.ts';
import { LOOKUP_READ_BYTES } from './offset-lookup.ts';

export interface CheckedRange {
  readonly fetchOffset: number;
  readonly position: number;
  readonly lengthBytes: number;
  readonly nonBlocking: boolean;
}

/** The batches that start between two points at which the digest is known. */
interface Span {
  readonly start: DigestMark;
  readonly endPosition: number;
  readonly endDigest: number;
  readonly segmentEndOffset: number;
}

/**
 * Whether a batch in or near the range has moved within a legal gap.
 * @throws DiskError, ColdRead
 */
export function hasMovedBatch(core: LogCore, segment: Segment, range: CheckedRange): boolean {
  const { file } = segment;
  const digests = digestsFor(core, segment, range);
  const contradicts = (digest: GapDigest): boolean => {
    const span = spanAround(digest, range);
    const [position] = span.start;
    const lengthBytes = Math.min(span.endPosition + LOOKUP_READ_BYTES, segment.sizeBytes) - position;
    const window = file.lease(position, lengthBytes);
    file.cacheMisses(window);
    window.release();
    let result = false;
    const scan = (): void => void (result = hasOtherGaps(core, segment, span));
    if (range.nonBlocking) file.readWindow(scan, position, lengthBytes);
    else scan();
    return result && hasValidCrcs(core, segment, span);
  };
  return digests.length > 0 && digests.every(contradicts);
}

function digestsFor(
  { segments, gaps, offsets }: LogCore,
  segment: Segment,
  range: CheckedRange,
): GapDigest[] {
  const next = segments.at(segments.floor(segment.baseOffset) + 1);
  if (next !== undefined) return digestsOfSegment(gaps.digests, segment, next.baseOffset);
  const active = gaps.activeDigestOf(segment);
  if (active === null) return [];
  const [, endOffset, endPosition, digest, marks] = active;
  const isAfterAllGaps = range.position >= endPosition && range.fetchOffset >= endOffset;
  return isAfterAllGaps ? [] : [gapDigestOf(segment, offsets.end, digest, marks)];
}

function spanAround(
  [baseOffset, segmentEndOffset, sizeBytes, finalDigest, stored]: GapDigest,
  range: CheckedRange,
): Span {
  const marks: DigestMark[] = [[0, baseOffset, EMPTY_GAP_DIGEST], ...(stored ?? [])];
  const rangeEnd = range.position + range.lengthBytes;
  const first = marks.findLastIndex(([position]) => position <= range.position);
  const last = marks.findLastIndex(([position]) => position < rangeEnd);
  const gapsEnd = (i: number): number => (marks[i] as DigestMark)[0] + MARK_SPAN_BYTES;
  const digestAfter = (i: number): number => marks[i + 1]?.[2] ?? finalDigest;
  return {
    start:
      range.position < gapsEnd(first)
        ? (marks[first] as DigestMark)
        : [range.position, range.fetchOffset, digestAfter(first)],
    endPosition: Math.min(Math.max(rangeEnd, gapsEnd(last)), sizeBytes),
    endDigest: digestAfter(last),
    segmentEndOffset,
  };
}

/** Returns false at a malformed or overlapping batch, which other checks locate more precisely. */
function hasOtherGaps({ scanner }: LogCore, { file, sizeBytes }: Segment, span: Span): boolean {
  let [position, nextOffset, digest] = span.start;
  scanner.over(file, position, sizeBytes, LOOKUP_READ_BYTES);
  while (position < span.endPosition) {
    if (!scanner.next() || !(scanner.baseOffset >= scanner.previousEndOffset)) return false;
    if (scanner.magic === CURRENT_MAGIC) digest = addGap(digest, nextOffset, scanner.baseOffset);
    nextOffset = scanner.lastOffset + 1;
    position = scanner.endPosition;
    scanner.setReadSize(headerReadBytes(scanner.sizeBytes));
  }
  return digest !== span.endDigest && nextOffset <= span.segmentEndOffset;
}

/** A corrupt last offset delta changes a gap too, but does not affect the other batches. */
function hasValidCrcs({ scanner, compute }: LogCore, { file, sizeBytes }: Segment, span: Span): boolean {
  scanner.over(file, span.start[0], sizeBytes);
  while (scanner.next() && scanner.position < span.endPosition) if (!scanner.isValid(compute)) return false;
  return true;
}
