import type { Compute } from '../io/compute.ts';
import { CURRENT_MAGIC } from '../records/batch.ts';
import type { BatchScanner } from './batch-scanner.ts';
import type { LeaderEpochCache } from './leader-epoch-cache.ts';
import { applyScanned } from './producer-replay.ts';
import type { ProducerState } from './producer-state.ts';
import { MAX_RELATIVE } from './roll.ts';
import type { Segment } from './segment.ts';
import type { Steps } from '../base/steps.ts';

/** Of a batch that no leader has taken in. */
const NO_EPOCH = -1;

/** How a segment is gone through. */
export interface RecoveryContext {
  readonly compute: Compute;
  readonly scanner: BatchScanner;
  readonly indexIntervalBytes: number;
  readonly epochs: LeaderEpochCache;
  /** Those of the checkpoint, which may be older or newer than the log. */
  readonly checkpointedEpochs: LeaderEpochCache;
  /** Where the last batch before the segment ends. */
  readonly previousEndOffset: number;
  /** Takes in the batches, null if they are known already. */
  readonly producers: ProducerState<unknown> | null;
  /** Batches that end at or below are durable: only their headers are looked at. */
  readonly durableOffset: number;
  /** Where the next segment begins, -1 without one. */
  readonly nextSegmentOffset: number;
  /** A last batch that follows a gap is trusted if it ends at or below this offset. */
  readonly trustedEndOffset: number;
  /**
   * From this offset on a power loss may have undone a truncation, and a lower leader epoch marks a batch
   * from before it. Elsewhere a lower epoch is legal: the earlier batches were imported from another topic.
   */
  readonly staleFromOffset: number;
  /** True for the metadata log, whose epochs never decrease. */
  readonly hasOrderedEpochs: boolean;
}

/** What was found. */
export interface RecoveredSegment {
  /** Offset after the last good batch; the base offset without one. */
  readonly endOffset: number;
  /** Bytes after it that are no part of the log. */
  readonly tornBytes: number;
  /** Offsets are missing between its batches, or before the first: it was compacted. */
  readonly hasGaps: boolean;
  /**
   * Offset of a durable batch of a transaction that is damaged and was left out of the producers' state, -1
   * without one.
   */
  readonly damagedOffset: number;
}

/**
 * Goes through a segment whose indexes are empty, rebuilds them (that of transactions only along with the
 * producers), and takes in epochs and producers, up to the first batch that is not whole and right. The file
 * is not changed.
 * @throws DiskError
 */
export function* recoverSegment(segment: Segment, context: RecoveryContext): Steps<RecoveredSegment> {
  const { scanner, epochs, checkpointedEpochs, producers } = context;
  const fileBytes = segment.file.sizeBytes;
  let endOffset = segment.baseOffset;
  let { previousEndOffset } = context;
  let hasGaps = false;
  let damagedOffset = -1;
  let lastEpoch = epochs.epochOf(segment.baseOffset - 1);
  scanner.over(segment.file, 0, fileBytes);
  while (scanner.next() && isGood(segment, context, { endOffset, lastEpoch, hasGaps })) {
    segment.add(scanner, context.indexIntervalBytes);
    epochs.recover(scanner.leaderEpoch, scanner.baseOffset, previousEndOffset, checkpointedEpochs);
    if (producers !== null && !takeProducer(segment, producers, context)) damagedOffset = scanner.baseOffset;
    if (scanner.baseOffset > endOffset) hasGaps = true;
    if (scanner.leaderEpoch !== NO_EPOCH) lastEpoch = scanner.leaderEpoch;
    endOffset = scanner.lastOffset + 1;
    previousEndOffset = endOffset;
    yield;
  }
  return { endOffset, tornBytes: fileBytes - segment.sizeBytes, hasGaps, damagedOffset };
}

/**
 * False if the batch is one of a transaction and damaged: taken at its word it might leave one open for ever.
 */
function takeProducer(
  segment: Segment,
  producers: ProducerState<unknown>,
  { scanner, durableOffset, compute }: RecoveryContext,
): boolean {
  const isUnchecked = scanner.lastOffset < durableOffset && scanner.magic === CURRENT_MAGIC;
  if (isUnchecked && scanner.view.isTransactional && !scanner.isValid(compute)) return false;
  const aborted = applyScanned(producers, scanner);
  if (aborted !== null && aborted.lastOffset > segment.txnIndex.lastOffset) segment.addAborted(aborted);
  return true;
}

/** True if the batch under the scanner can follow those before it. */
function isGood(
  segment: Segment,
  context: RecoveryContext,
  { endOffset, lastEpoch, hasGaps }: { endOffset: number; lastEpoch: number; hasGaps: boolean },
): boolean {
  const { scanner } = context;
  const { baseOffset, lastOffset, leaderEpoch } = scanner;
  if (baseOffset < endOffset || lastOffset < baseOffset) return false;
  if (lastOffset - segment.baseOffset > MAX_RELATIVE) return false;
  if (baseOffset > endOffset && !isGapRight(context, hasGaps)) return false;
  const isLower = leaderEpoch < lastEpoch && leaderEpoch !== NO_EPOCH;
  if (isLower && baseOffset >= context.staleFromOffset) return false;
  // No CRC covers the epoch: one that is too high exceeds that of the next batch.
  const isChecked = context.hasOrderedEpochs && leaderEpoch > lastEpoch;
  const nextEpoch = isChecked ? (scanner.following()?.leaderEpoch ?? NO_EPOCH) : NO_EPOCH;
  if (nextEpoch !== NO_EPOCH && nextEpoch < leaderEpoch) return false;
  return lastOffset < context.durableOffset || scanner.isValid(context.compute);
}

/**
 * True if the batch under the scanner may stand apart from the one before it. No crc covers its base offset:
 * one that is too high leaves a gap, and reaches into what follows. Of older formats only the last offset is
 * known.
 */
function isGapRight(
  { scanner, nextSegmentOffset, trustedEndOffset }: RecoveryContext,
  hasGaps: boolean,
): boolean {
  if (scanner.magic !== CURRENT_MAGIC) return true;
  const { lastOffset } = scanner;
  const following = scanner.following()?.baseOffset ?? nextSegmentOffset;
  return following < 0 ? hasGaps || lastOffset < trustedEndOffset : lastOffset < following;
}
