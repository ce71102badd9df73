/** Derives the gap digest of a segment that was recovered or truncated. */
import { finishSteps, type Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { BatchScanner } from './batch-scanner.ts';
import {
  type DigestState,
  digestsOfSegment,
  EMPTY_GAP_DIGEST,
  gapDigestOf,
  hasDigestedGaps,
  MARK_SPAN_BYTES,
  recordGap,
} from './gap-digests.ts';
import type { GapEvidence } from './gap-evidence.ts';
import type { Segment } from './segment.ts';

interface BatchSource {
  readonly scanner: BatchScanner;
  readonly compute: Compute;
}

/**
 * Digests the batches that start within `maxBytes` of the segment's last mark. A corrupt batch leaves the
 * digest unknown.
 * @throws DiskError
 */
export function* rebuildGapDigest(
  { scanner, compute }: BatchSource,
  segment: Segment,
  maxBytes = Number.POSITIVE_INFINITY,
): Steps<void> {
  const { file, sizeBytes, baseOffset, digestMarks } = segment;
  const mark = digestMarks?.at(-1) ?? [0, baseOffset, EMPTY_GAP_DIGEST];
  const state: DigestState = { gapDigest: mark[2], digestMarks };
  let [position, nextOffset] = mark;
  const endPosition = Math.min(position + maxBytes, sizeBytes);
  segment.gapDigest = null;
  for (scanner.over(file, position, sizeBytes); position < endPosition; position = scanner.endPosition) {
    if (!(scanner.next() && scanner.baseOffset >= nextOffset && scanner.isValid(compute))) return;
    if (scanner.magic === CURRENT_MAGIC) recordGap(state, position, nextOffset, scanner.baseOffset);
    nextOffset = scanner.lastOffset + 1;
    yield;
  }
  Object.assign(segment, state);
}

/** Restores the stored digest of a sealed segment that is about to become active. */
export function restoreGapDigest(gaps: GapEvidence, segment: Segment, nextBaseOffset: number): void {
  const [stored, other] = digestsOfSegment(
    gaps.digests,
    gapDigestOf(segment, nextBaseOffset, EMPTY_GAP_DIGEST),
  );
  if (stored === undefined || other !== undefined) return;
  const [, , , digest, marks] = stored;
  segment.gapDigest = digest;
  segment.digestMarks = marks?.slice() ?? null;
}

/**
 * Removes the gaps of truncated batches from the digest.
 * @throws DiskError
 */
export function truncateGapDigest(source: BatchSource, segment: Segment): void {
  if (segment.sizeBytes > 0 && !hasDigestedGaps(segment)) return;
  segment.digestMarks = segment.digestMarks?.filter(([position]) => position < segment.sizeBytes) ?? null;
  finishSteps(rebuildGapDigest(source, segment, MARK_SPAN_BYTES));
}
