/** Reconciles the gaps that recovery found in a segment with its stored digest. */
import type { Steps } from '../../base/steps.ts';
import { extendGapDigest, restoreGapDigest } from '../segment/active-digest.ts';
import type { GapDigest } from '../segment/gap-digests.ts';
import type { Segment } from '../segment/segment.ts';
import type { RecoveryOptions } from './recovery-options.ts';

interface ScannedGaps {
  readonly digest: number;
  readonly lastGapEnd: number;
  /** The start of the last batch before the first unflushed gap, which that batch may have caused. */
  readonly unflushedGapOffset: number | null;
  /** The end of the batches before the last one. */
  readonly lastBatchOffset: number;
  readonly endOffset: number;
}

/**
 * Gives the segment its digest, and returns `RecoveredSegment.undigestedOffset`.
 * @throws DiskError
 */
export function* recoverGapDigest(
  segment: Segment,
  { digest, lastGapEnd, unflushedGapOffset, lastBatchOffset, endOffset }: ScannedGaps,
  options: RecoveryOptions,
): Steps<number> {
  const active = options.gaps.activeDigestOf(segment);
  const stored =
    active ?? digestOfUncutSegment(segment, digest, options) ?? digestOfUnflushedRoll(segment, options);
  let digestedOffset = segment.baseOffset;
  if (stored !== null || lastGapEnd > 0) {
    const digested = restoreGapDigest(segment, stored, active === null ? null : options.gaps.flushedMark);
    [, digestedOffset] = digested;
    if (lastGapEnd > digestedOffset) yield* extendGapDigest(options, segment, digested);
    if ((segment.gapDigest ?? digest) !== digest) options.onCorruptHeader(segment.baseOffset);
  }
  if (lastGapEnd > digestedOffset) {
    // A digest of lost batches may have replaced that of flushed ones.
    if ((stored?.[2] ?? 0) > segment.sizeBytes) return digestedOffset;
    if (unflushedGapOffset !== null) return Math.max(digestedOffset, unflushedGapOffset);
  }
  const mayHideGap = options.nextSegmentOffset !== endOffset && options.mayHideGap(endOffset);
  return mayHideGap ? Math.max(digestedOffset, lastBatchOffset) : endOffset;
}

/** An interrupted truncation may have deleted only the segments after a sealed one. */
function digestOfUncutSegment(segment: Segment, actual: number, options: RecoveryOptions): GapDigest | null {
  if (options.nextSegmentOffset >= 0) return null;
  const versions = options.gaps.digests.filter(
    ([baseOffset, , sizeBytes]) => baseOffset === segment.baseOffset && sizeBytes === segment.sizeBytes,
  );
  return versions.find(([, , , digest]) => digest === actual) ?? versions[0] ?? null;
}

/** The digest of a sealed segment may reach the disk before its last batches do. */
function digestOfUnflushedRoll(segment: Segment, { gaps, durableOffset }: RecoveryOptions): GapDigest | null {
  const [digest, other] = gaps.digests.filter(([baseOffset]) => baseOffset === segment.baseOffset);
  if (digest === undefined || other !== undefined) return null;
  const [, endOffset, sizeBytes] = digest;
  return endOffset > durableOffset && sizeBytes > segment.sizeBytes ? digest : null;
}
