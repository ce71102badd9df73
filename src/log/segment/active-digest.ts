/** Keeps the gap digest of the active segment valid across restarts and truncations. */
import { finishSteps, type Steps } from '../../base/steps.ts';
import type { Compute } from '../../io/compute.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { LogCore } from '../log-core.ts';
import { hasMovedBatch } from '../read/moved-batches.ts';
import type { BatchScanner } from './batch-scanner.ts';
import {
  type DigestMark,
  type DigestState,
  digestsOfSegment,
  EMPTY_GAP_DIGEST,
  type GapDigest,
  hasDigestedGaps,
  MARK_SPAN_BYTES,
  recordGap,
} from './gap-digests.ts';
import type { GapEvidence } from './gap-evidence.ts';
import type { Segment } from './segment.ts';
import { type Cut, inspectCut } from './truncation-cut.ts';

interface BatchSource {
  readonly scanner: BatchScanner;
  readonly compute: Compute;
}

/** Gives the segment the part of `stored` that it still has batches for, and returns where that part ends. */
export function restoreGapDigest(
  segment: Segment,
  stored: GapDigest | null,
  flushed: DigestMark | null = null,
): DigestMark {
  const { baseOffset, sizeBytes } = segment;
  const [, endOffset, endPosition, digest, marks] = stored ?? [baseOffset, baseOffset, 0, EMPTY_GAP_DIGEST];
  segment.digestMarks = marks?.filter(([position]) => position < sizeBytes) ?? null;
  let end = lastMarkOf(segment);
  if (endPosition <= sizeBytes) end = [endPosition, endOffset, digest];
  else if (flushed !== null && flushed[0] > end[0] && flushed[0] <= sizeBytes) end = flushed;
  segment.gapDigest = end[2];
  return end;
}

function lastMarkOf({ digestMarks, baseOffset }: Segment): DigestMark {
  return digestMarks?.at(-1) ?? [0, baseOffset, EMPTY_GAP_DIGEST];
}

/**
 * Digests the batches that start within `maxBytes` of `from`. A corrupt batch leaves the digest unknown.
 * @throws DiskError
 */
export function* extendGapDigest(
  { scanner, compute }: BatchSource,
  segment: Segment,
  from: DigestMark,
  maxBytes = Number.POSITIVE_INFINITY,
): Steps<void> {
  const { file, sizeBytes, digestMarks } = segment;
  const state: DigestState = { gapDigest: from[2], digestMarks };
  let [position, nextOffset] = from;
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

/** Reconciles the last segment of a loaded log with its stored digest. */
export function loadActiveDigest(gaps: GapEvidence, active: Segment, logEndOffset: number): void {
  const stored = gaps.activeDigestOf(active);
  if (stored !== null && active.gapDigest === stored[3] && stored[2] <= active.sizeBytes) return;
  if (active.sizeBytes === 0) restoreGapDigest(active, null);
  if (hasDigestedGaps(active)) gaps.setActiveDigest(active, logEndOffset);
  else gaps.clearActiveDigest();
}

interface CheckedCut {
  readonly stored: GapDigest | null;
  readonly other: GapDigest | null | undefined;
  readonly keepsAllGaps: boolean;
  readonly hasMoved: boolean;
}

/** @throws DiskError */
function checkCut(core: LogCore, segment: Segment, position: number, endOffset: number): CheckedCut {
  const { segments, gaps } = core;
  const next = segments.at(segments.floor(segment.baseOffset) + 1);
  const [stored = null, other] =
    next === undefined
      ? [gaps.activeDigestOf(segment)]
      : digestsOfSegment(gaps.digests, segment, next.baseOffset);
  // If the last digested batch has moved down, the cut would record its offsets as a legal gap.
  const keepsAllGaps =
    next === undefined &&
    (stored?.[2] ?? 0) <= position &&
    (gaps.digestedOffsetAt(segment, position) ?? endOffset) === endOffset;
  const [markPosition, markOffset] = stored?.[4]?.findLast(([at]) => at < position) ?? [
    0,
    segment.baseOffset,
  ];
  const lastSpan = { fetchOffset: markOffset, position: markPosition, lengthBytes: 1, nonBlocking: false };
  // The first removed batch may start the next span, and may belong below the truncation offset.
  const cutSpan = { ...lastSpan, fetchOffset: endOffset, position };
  const hasMoved =
    !keepsAllGaps &&
    [lastSpan, cutSpan].some(
      (span) => span.position < segment.sizeBytes && hasMovedBatch(core, segment, span),
    );
  return { stored, other, keepsAllGaps, hasMoved };
}

/**
 * Records a moved batch that a truncation would keep, since a crash would leave no digest to reveal it.
 * @returns whether the evidence must be saved before the truncation
 * @throws DiskError
 */
export function markMovedBeforeCut(core: LogCore, offset: number): boolean {
  const { segments, gaps } = core;
  const segment = segments.at(segments.floor(offset));
  if (segment === undefined) return false;
  const { position, endOffset } = inspectCut(core, segment, offset);
  if (position === 0 || !checkCut(core, segment, position, endOffset).hasMoved) return false;
  gaps.markMismatch(segment, position, endOffset);
  return true;
}

/**
 * Runs `truncate`, which makes `segment` the active one and cuts it at `cut`, and updates its digest.
 * @returns false if a batch may have moved; any remaining ones then contradict the digest until a repair
 * @throws DiskError
 */
export function truncateWithDigest(
  core: LogCore,
  segment: Segment,
  { position, endOffset }: Cut,
  truncate: () => void,
): boolean {
  const { gaps } = core;
  const { stored, other, keepsAllGaps, hasMoved } = checkCut(core, segment, position, endOffset);
  truncate();
  if (position === 0) restoreGapDigest(segment, null);
  if (keepsAllGaps) return true;
  if (stored !== null && other === undefined) {
    restoreGapDigest(segment, stored);
    finishSteps(extendGapDigest(core, segment, lastMarkOf(segment), MARK_SPAN_BYTES));
  } else if (segment.gapDigest !== EMPTY_GAP_DIGEST) segment.gapDigest = null;
  if (hasMoved && position > 0) segment.gapDigest = ~(segment.gapDigest ?? EMPTY_GAP_DIGEST);
  if (hasDigestedGaps(segment)) gaps.setActiveDigest(segment, endOffset);
  else gaps.clearActiveDigest();
  return !hasMoved;
}
