import type { Steps } from '../../base/steps.ts';
import { DiskError } from '../../io/disk.ts';
import { BATCH_HEADER_BYTES, type BatchView, CURRENT_MAGIC } from '../../records/batch.ts';
import { CleanedSegment } from '../cleaner/cleaned-segment.ts';
import { isResourceExhausted } from '../disk-errors.ts';
import type { LeaderEpochCache } from '../index/leader-epoch-cache.ts';
import type { LogCore } from '../log-core.ts';
import { newScanner } from '../log-resources.ts';
import { segmentEndOffset } from '../read/checked-lookup.ts';
import { addGap, digestsOfSegment, EMPTY_GAP_DIGEST } from '../segment/gap-digests.ts';
import type { OffsetRange } from '../segment/gap-evidence.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';
import type { ResumePoint } from './valid-batches.ts';

/** The state of a segment that is being rewritten. */
export interface Rewrite {
  readonly source: Segment;
  readonly output: CleanedSegment;
  /** Base offset of the next segment. */
  readonly endOffset: number;
  /** Whether all batches come from the leader, because it is unknown which one has a corrupt offset. */
  readonly replacesAll: boolean;
  /** The current position in the source segment. */
  position: number;
  /** End offset of the last batch added to the output. */
  nextOffset: number;
  /** Start offset of the corrupt range being replaced. */
  corruptOffset: number;
  /** Size of the leader's batches that have been added for that range. */
  replacedBytes: number;
  /** The end of the last gap that the leader has confirmed, or 0. */
  sparseEndOffset: number;
  /** Whether the leader has supplied a transaction marker. */
  hasNewMarkers: boolean;
  /**
   * The inclusive ranges of the leader's transactional records that were compacted or lost here, and so
   * may lack an index entry for their abort, by `corruptOffset`.
   */
  readonly restoredTransactions: Map<number, OffsetRange>;
  /** Where valid local batches resume. Null unless the repair is waiting for the leader's batches. */
  resumePoint: ResumePoint | null;
}

export function newRewrite(core: LogCore, source: Segment, replacesAll: boolean): Rewrite {
  const endOffset = segmentEndOffset(core, source);
  return {
    source,
    output: new CleanedSegment(core, [source]),
    endOffset,
    replacesAll,
    position: 0,
    nextOffset: source.baseOffset,
    corruptOffset: source.baseOffset,
    replacedBytes: 0,
    sparseEndOffset: 0,
    hasNewMarkers: false,
    restoredTransactions: new Map(),
    resumePoint: replacesAll ? { position: source.sizeBytes, offset: endOffset } : null,
  };
}

/**
 * Checks an output that lacks the source's tail, whose copied batches only the digest of the whole source can
 * confirm. Returns that digest if one of them may have moved, and otherwise null.
 * @param check throws if the log has changed
 * @throws DiskError
 */
export function* unconfirmedDigest(
  { gaps }: LogCore,
  rewrite: Rewrite,
  check: () => void,
): Steps<number | null> {
  const { source, output, endOffset, replacesAll } = rewrite;
  const [, , , recorded] = digestsOfSegment(gaps.digests, source, endOffset)[0] ?? [];
  if (recorded === undefined || replacesAll || (output.segment.gapDigest ?? recorded) === recorded)
    return null;
  const scanner = newScanner().over(source.file, 0, source.sizeBytes);
  let digest = EMPTY_GAP_DIGEST;
  try {
    for (let nextOffset = source.baseOffset; scanner.next(); nextOffset = scanner.lastOffset + 1) {
      if (scanner.magic === CURRENT_MAGIC) digest = addGap(digest, nextOffset, scanner.baseOffset);
      yield;
      check();
    }
  } catch (error) {
    if (!(error instanceof DiskError) || isResourceExhausted(error)) throw error;
  }
  return digest === recorded ? null : recorded;
}

/**
 * Locates the corrupt local batch at `nextOffset` by its header. Returns its start, end position and end
 * offset, or null if there is no plausible header.
 */
export function findLocalBatch({
  source,
  position,
  nextOffset,
  resumePoint,
}: Rewrite): (ResumePoint & { start: number }) | null {
  const scanner = newScanner().over(source.file, position, (resumePoint as ResumePoint).position);
  while (scanner.next() && scanner.baseOffset <= nextOffset) {
    const { baseOffset, lastOffset, position: start, endPosition } = scanner;
    if (baseOffset < nextOffset) continue;
    const isPlausible = lastOffset >= baseOffset && lastOffset < (resumePoint as ResumePoint).offset;
    return isPlausible ? { start, position: endPosition, offset: lastOffset + 1 } : null;
  }
  return null;
}

/** Thrown if the leader has more data for a segment's offsets than an index can address. */
export class SegmentOverflowError extends Error {
  constructor(path: string) {
    super(`${path} would exceed 2 GiB; stop the broker and remove this replica's partition directory`);
  }
}

/**
 * Like `addBatch`, for the leader's batch at `view`.
 * @throws SegmentOverflowError, DiskError
 */
export function addLeaderBatch(core: LogCore, rewrite: Rewrite, view: BatchView): void {
  addBatch(rewrite, view);
  const localPosition = rewrite.position + rewrite.replacedBytes;
  rewrite.replacedBytes += view.sizeBytes;
  if (view.magic !== CURRENT_MAGIC) return;
  const { baseOffset, lastOffset, isControl, isTransactional } = view;
  rewrite.hasNewMarkers ||= isControl;
  if (!isTransactional || isControl || hasLocalCopy(core, rewrite.source, localPosition, view)) return;
  const { restoredTransactions, corruptOffset } = rewrite;
  const [firstOffset = baseOffset] = restoredTransactions.get(corruptOffset) ?? [];
  restoredTransactions.set(corruptOffset, [firstOffset, lastOffset]);
}

/**
 * Adds the epoch of a leader's batch to the local cache, which lacks it if it started in a lost batch. It
 * comes from the leader's cache, because a header's epoch may be corrupt or imported. Only epoch 0 comes from
 * the header, since no lookup returns its start offset.
 */
export function restoreEpoch(core: LogCore, leaderEpochs: LeaderEpochCache, view: BatchView): void {
  if (view.magic !== CURRENT_MAGIC) return;
  const epoch = Math.max(leaderEpochs.epochOf(view.lastOffset), view.partitionLeaderEpoch === 0 ? 0 : -1);
  // An epoch that starts below the log start offset would lower that offset at the next startup.
  if (core.epochs.restore(epoch, Math.max(view.baseOffset, core.offsets.start))) core.resetHeaderEvidence();
}

/** Whether the corrupt segment has a batch with the same offset and producer at `position`. */
function hasLocalCopy(
  { scanner }: LogCore,
  source: Segment,
  position: number,
  { baseOffset, producerId }: BatchView,
): boolean {
  try {
    scanner.over(source.file, position, source.sizeBytes, BATCH_HEADER_BYTES);
    if (position >= source.sizeBytes || !scanner.next() || scanner.magic !== CURRENT_MAGIC) return false;
    return scanner.baseOffset === baseOffset && scanner.view.producerId === producerId;
  } catch (error) {
    if (!(error instanceof DiskError) || isResourceExhausted(error)) throw error;
    return false;
  }
}

/** @throws SegmentOverflowError */
export function addBatch(rewrite: Rewrite, view: BatchView): void {
  const { buffer, start, sizeBytes } = view;
  const { source, output } = rewrite;
  if (output.segment.sizeBytes + sizeBytes > MAX_INDEX_VALUE)
    throw new SegmentOverflowError(source.file.path);
  output.addBatch(buffer, start, sizeBytes);
  rewrite.nextOffset = output.endOffset;
}
