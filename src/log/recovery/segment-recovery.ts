import { CURRENT_MAGIC } from '../../records/batch.ts';
import { highHalf, lowHalf } from '../../records/int64.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import { continuesSequence, isCorruptProducerBatch } from '../producer/corrupt-batches.ts';
import { applyCurrentBatch } from '../producer/producer-replay.ts';
import type { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { addGap, EMPTY_GAP_DIGEST } from '../segment/gap-digests.ts';
import { MAX_INDEX_VALUE } from '../segment/roll-policy.ts';
import type { Segment } from '../segment/segment.ts';
import type { Steps } from '../../base/steps.ts';
import { BackgroundVerifier } from './background-verifier.ts';
import { recoverGapDigest } from './digest-recovery.ts';
import type { RecoveryOptions } from './recovery-options.ts';

/** The epoch of a batch that was never appended by a leader. */
const NO_EPOCH = -1;
const NO_TIMESTAMP = { maxTimestampHigh: highHalf(-1), maxTimestampLow: lowHalf(-1) };

export interface RecoveredSegment {
  /** Offset after the last valid batch, or the base offset if there is none. */
  readonly endOffset: number;
  /** Number of invalid bytes after the last valid batch. */
  readonly tornBytes: number;
  /** The end of the last offset gap before or between the batches, or 0 if there is none. */
  readonly lastGapEnd: number;
  /** Batches from here on may have moved without contradicting the stored digest of the active segment. */
  readonly undigestedOffset: number;
  /** Base offset of the first flushed batch of a producer that is corrupt, or -1 if there is none. */
  readonly corruptOffset: number;
  readonly hasMarkers: boolean;
}

/**
 * Scans a segment up to its first invalid batch, filling its empty indexes and updating the leader epochs. If
 * `producers` is set, also updates the producer state and the transaction index. Writes to the file only
 * to restore a corrupt leader epoch.
 * @throws DiskError
 */
export function* recoverSegment(segment: Segment, options: RecoveryOptions): Steps<RecoveredSegment> {
  const { scanner, epochs, checkpointedEpochs, producers, headers } = options;
  const fileBytes = segment.file.sizeBytes;
  let endOffset = segment.baseOffset;
  let { previousEndOffset, gapOffset = previousEndOffset } = options;
  let lastGapEnd = 0;
  let contiguousOffset = endOffset;
  let lastBatchOffset = endOffset;
  let hasUnflushedGap = false;
  let digest = EMPTY_GAP_DIGEST;
  let corruptOffset = -1;
  let invalidCrcOffset = -1;
  let hasMarkers = false;
  let lastEpoch = epochs.epochOf(segment.baseOffset - 1);
  const verifier = new BackgroundVerifier(segment.file, scanner.over(segment.file, 0, fileBytes));
  if (verifier.isActive) yield* verifier.refill();
  while (
    scanner.next() &&
    isValidNextBatch(segment, options, { endOffset, lastEpoch, hasGaps: lastGapEnd > 0 })
  ) {
    // Later appends show that an unconfirmed batch was accepted or replaced.
    if (previousEndOffset > (headers.unconfirmedOffset ?? Infinity)) headers.unconfirmedOffset = null;
    const leaderEpoch = correctedEpoch(options, lastEpoch, previousEndOffset);
    if (leaderEpoch === null) break;
    const isEpochLower = leaderEpoch < lastEpoch && leaderEpoch !== NO_EPOCH;
    if (isEpochLower && scanner.baseOffset >= options.staleFromOffset) break;
    if (leaderEpoch !== scanner.leaderEpoch) restoreEpoch(segment, leaderEpoch, options);
    if (!indexBatch(segment, options) && invalidCrcOffset < 0) invalidCrcOffset = scanner.baseOffset;
    hasMarkers ||= scanner.magic === CURRENT_MAGIC && scanner.view.isControl;
    if (scanner.baseOffset > gapOffset) recoverEpochsInGap(options, leaderEpoch, gapOffset);
    epochs.recover(leaderEpoch, scanner.baseOffset, gapOffset, checkpointedEpochs);
    if (producers !== null && !applyToProducerState(segment, producers, options) && corruptOffset < 0)
      corruptOffset = scanner.baseOffset;
    if (scanner.baseOffset > endOffset) {
      lastGapEnd = scanner.baseOffset;
      hasUnflushedGap = scanner.lastOffset >= options.durableOffset;
      if (scanner.magic === CURRENT_MAGIC) digest = addGap(digest, endOffset, lastGapEnd);
      headers.trustBelow(scanner.lastOffset + 1);
    }
    lastBatchOffset = endOffset;
    if (!hasUnflushedGap) contiguousOffset = endOffset;
    if (leaderEpoch !== NO_EPOCH) lastEpoch = leaderEpoch;
    endOffset = scanner.lastOffset + 1;
    previousEndOffset = gapOffset = endOffset;
    if (scanner.isNextVerified) continue;
    yield;
    if (verifier.isActive) yield* verifier.refill();
  }
  if (invalidCrcOffset >= 0) {
    options.onCorruptHeader(invalidCrcOffset);
    raiseMaxTimestamp(segment, endOffset - 1);
  }
  const unflushedGapOffset = hasUnflushedGap ? contiguousOffset : null;
  const scanned = { digest, lastGapEnd, unflushedGapOffset, lastBatchOffset, endOffset };
  const undigestedOffset = yield* recoverGapDigest(segment, scanned, options);
  const tornBytes = fileBytes - segment.sizeBytes;
  return { endOffset, tornBytes, lastGapEnd, undigestedOffset, corruptOffset, hasMarkers };
}

/** Returns false if the batch is corrupt. Its timestamp is then left out of the time index. */
function indexBatch(segment: Segment, options: RecoveryOptions): boolean {
  const { scanner, indexIntervalBytes } = options;
  const { lastOffset, position, sizeBytes } = scanner;
  const isValid = lastOffset >= options.durableOffset || scanner.isValid(options.compute);
  segment.add(isValid ? scanner : { lastOffset, position, sizeBytes, ...NO_TIMESTAMP }, indexIntervalBytes);
  return isValid;
}

/**
 * For retention, the file's modification time stands in for the timestamps of corrupt batches. It is assigned
 * to the last offset, because it would keep later batches out of the time index.
 */
function raiseMaxTimestamp(segment: Segment, lastOffset: number): void {
  const timeMs = Math.floor(segment.createdMs);
  if (timeMs <= segment.maxTimestampMs) return;
  segment.maxTimestampHigh = highHalf(timeMs);
  segment.maxTimestampLow = lowHalf(timeMs);
  segment.offsetOfMaxTimestamp = lastOffset;
}

/** A lost batch may have started an epoch that is newer than the checkpoint. */
function recoverEpochsInGap(options: RecoveryOptions, leaderEpoch: number, start: number): void {
  const { scanner, epochs, checkpointedEpochs, headers } = options;
  const end = scanner.baseOffset;
  if (checkpointedEpochs.epochOf(end) === leaderEpoch || headers.epochOf(end) !== leaderEpoch) return;
  for (const { epoch, startOffset } of headers.epochsIn(start, end))
    if (epoch > epochs.latestEpoch && epoch <= leaderEpoch) epochs.assign(epoch, startOffset);
}

/**
 * Returns the leader epoch of the scanner's current batch, which no CRC covers, or null if the batch may be
 * stale and the log must end before it. A last batch whose epoch stays in doubt is marked as unconfirmed.
 */
function correctedEpoch(
  options: RecoveryOptions,
  lastEpoch: number,
  previousEndOffset: number,
): number | null {
  const { scanner, headers } = options;
  const { leaderEpoch, baseOffset, lastOffset } = scanner;
  const expected = headers.epochOf(baseOffset);
  if (leaderEpoch === expected || leaderEpoch === NO_EPOCH) return leaderEpoch;
  if (expected === NO_EPOCH) return majorityEpoch(options, lastEpoch);
  // A live backup may have copied the evidence before the epoch began.
  const isCheckpointed = leaderEpoch === options.checkpointedEpochs.epochOf(baseOffset);
  if (isCheckpointed && leaderEpoch > headers.epochOf(Infinity) && !headers.hasUnflushedTruncation)
    return leaderEpoch;
  // Evidence that also contradicts an adjacent batch is out of date.
  const next = peekSuccessor(options);
  const expectedBefore = headers.epochOf(previousEndOffset - 1);
  const fitsPrevious = expectedBefore === lastEpoch || expectedBefore === NO_EPOCH || lastEpoch === NO_EPOCH;
  const fitsNext = next === null || next.leaderEpoch === headers.epochOf(next.baseOffset);
  if (!fitsPrevious && leaderEpoch === lastEpoch) return leaderEpoch;
  if (next === null && lastOffset >= options.durableOffset) {
    // The batch may be newer than the evidence, unless its epoch is out of order.
    if (leaderEpoch >= Math.max(options.hasEpochDecrease ? 0 : lastEpoch, 0)) {
      headers.unconfirmedOffset = previousEndOffset;
      return leaderEpoch;
    }
    if (!fitsPrevious || baseOffset >= options.staleFromOffset) return null;
  }
  if (!fitsPrevious || !fitsNext) return majorityEpoch(options, lastEpoch);
  return mayBeStale(options, baseOffset) ? null : expected;
}

/**
 * Without header evidence, the epoch of a batch is outvoted if two of the previous batch, the next batch and
 * the checkpoint agree on another one.
 */
function majorityEpoch(options: RecoveryOptions, lastEpoch: number): number {
  const { scanner, checkpointedEpochs, hasEpochDecrease } = options;
  const { leaderEpoch, baseOffset, lastOffset } = scanner;
  if (leaderEpoch === lastEpoch || hasEpochDecrease) return leaderEpoch;
  const nextEpoch = peekSuccessor(options)?.leaderEpoch ?? NO_EPOCH;
  const checkpointedEpoch = checkpointedEpochs.epochOf(baseOffset);
  const isInOrder = lastEpoch < leaderEpoch && leaderEpoch < nextEpoch;
  if (isInOrder || leaderEpoch === nextEpoch || leaderEpoch === checkpointedEpoch) return leaderEpoch;
  // The checkpoint may not cover an unflushed batch, and the next batch may be left over from a truncation.
  const votes = [
    lastEpoch,
    lastOffset < options.durableOffset ? checkpointedEpoch : NO_EPOCH,
    mayBeStale(options, lastOffset + 1) ? NO_EPOCH : nextEpoch,
  ];
  return votes.find((epoch, i) => epoch >= 0 && votes.includes(epoch, i + 1)) ?? leaderEpoch;
}

/** Ignores a next segment that is not contiguous, if a power loss may have undone its deletion. */
function peekSuccessor(options: RecoveryOptions): ReturnType<BatchScanner['peekNext']> {
  const { scanner, staleFromOffset, nextSegmentOffset } = options;
  const isDetached = scanner.baseOffset >= staleFromOffset && nextSegmentOffset !== scanner.lastOffset + 1;
  return scanner.peekNext() ?? (isDetached ? null : options.peekNextSegment());
}

/** Whether the batch at `offset` may be left over from a truncation that a power loss undid. */
function mayBeStale({ staleFromOffset, headers }: RecoveryOptions, offset: number): boolean {
  return offset >= staleFromOffset && (headers.hasUnflushedTruncation || !headers.exists);
}

/** Followers reject or copy a corrupt epoch, and this replica may have the only copy of the batch. */
function restoreEpoch(
  segment: Segment,
  epoch: number,
  { scanner, headers, onCorruptHeader }: RecoveryOptions,
): void {
  onCorruptHeader(scanner.baseOffset);
  // A vote without the evidence may have relied on a corrupt checkpoint.
  if (headers.exists) segment.writeEpoch(scanner.position, epoch);
}

/**
 * Applies the scanner's current batch to the producer state and the transaction index. Returns false if the
 * batch is corrupt.
 */
function applyToProducerState(
  segment: Segment,
  producers: ProducerStateManager<unknown>,
  { scanner, durableOffset, compute }: RecoveryOptions,
): boolean {
  // `isValidNextBatch` skips the CRC of flushed batches.
  const isCorrupt = scanner.lastOffset < durableOffset && isCorruptProducerBatch(scanner, compute);
  if (isCorrupt && !continuesSequence(producers, scanner)) return false;
  const aborted = applyCurrentBatch(producers, scanner);
  // The index may already have the transaction, if its flushed entries were kept.
  if (aborted !== null && aborted.lastOffset > segment.txnIndex.lastOffset) segment.addAborted(aborted);
  return !isCorrupt;
}

/** Whether the scanner's current batch is valid and may follow the previous ones. */
function isValidNextBatch(
  segment: Segment,
  options: RecoveryOptions,
  { endOffset, lastEpoch, hasGaps }: { endOffset: number; lastEpoch: number; hasGaps: boolean },
): boolean {
  const { scanner } = options;
  const { baseOffset, lastOffset, leaderEpoch } = scanner;
  if (baseOffset < endOffset || lastOffset < baseOffset) return false;
  if (lastOffset - segment.baseOffset > MAX_INDEX_VALUE) return false;
  const digestedOffset = options.gaps.digestedOffsetAt(segment, scanner.endPosition);
  if (digestedOffset !== null && digestedOffset !== lastOffset + 1) return false;
  const followsUnknownGap = baseOffset > endOffset && digestedOffset === null;
  if (followsUnknownGap && (options.isMetadataLog || !acceptGap(options, endOffset, hasGaps))) return false;
  if (options.isMetadataLog && leaderEpoch < lastEpoch && leaderEpoch !== NO_EPOCH) return false;
  // No CRC covers the epoch. If epochs never decrease, a corrupt epoch that is too high can be detected by
  // comparing it with that of the next batch.
  const shouldCheckEpoch = options.isMetadataLog && leaderEpoch > lastEpoch;
  const nextEpoch = shouldCheckEpoch ? (scanner.peekNext()?.leaderEpoch ?? NO_EPOCH) : NO_EPOCH;
  if (nextEpoch !== NO_EPOCH && nextEpoch < leaderEpoch) return false;
  const mayHaveCorruptMagic =
    scanner.magic !== CURRENT_MAGIC && options.headers.epochOf(baseOffset) !== NO_EPOCH;
  const isTrusted =
    lastOffset < options.durableOffset && !mayHaveCorruptMagic && fitsSuccessor(segment, options);
  return isTrusted || scanner.isValid(options.compute);
}

/** If not, the length or the last offset of the scanner's current batch may be corrupt. */
function fitsSuccessor(
  segment: Segment,
  { scanner, nextSegmentOffset, durableOffset }: RecoveryOptions,
): boolean {
  const { endPosition, lastOffset } = scanner;
  if (endPosition === segment.file.sizeBytes) {
    if (nextSegmentOffset >= 0) return lastOffset < nextSegmentOffset;
    return lastOffset + 1 === durableOffset || durableOffset === Number.POSITIVE_INFINITY;
  }
  const next = scanner.peekNext();
  if (next === null) return scanner.magic !== CURRENT_MAGIC;
  return next.baseOffset > lastOffset && next.baseOffset - segment.baseOffset <= MAX_INDEX_VALUE;
}

/**
 * Whether the gap before the scanner's current batch is legal. No CRC covers the base offset, but a corrupt
 * one that is too high makes the batch overlap the next. The log's last batch has no successor, so it must be
 * below `trustedEndOffset` or is marked as unconfirmed; without header evidence, earlier gaps in the segment
 * suffice. Legacy entries only record their last offset and always pass.
 */
function acceptGap(
  { scanner, nextSegmentOffset, trustedEndOffset, headers, gaps, mayBeNewGap }: RecoveryOptions,
  start: number,
  hasGaps: boolean,
): boolean {
  if (scanner.magic !== CURRENT_MAGIC) return true;
  const { lastOffset } = scanner;
  const nextBaseOffset = scanner.peekNext()?.baseOffset ?? nextSegmentOffset;
  // A successor that would overlap the batch even without the gap is corrupt itself.
  const isNextCorrupt = nextBaseOffset <= start + lastOffset - scanner.baseOffset;
  if (isNextCorrupt && headers.exists && lastOffset < trustedEndOffset) return true;
  if (nextBaseOffset >= 0 && nextBaseOffset <= lastOffset + 1) return lastOffset < nextBaseOffset;
  if (lastOffset < trustedEndOffset) return true;
  if (nextBaseOffset >= 0) {
    // A successor that follows a gap itself may be corrupt too.
    const isExplained = lastOffset < nextSegmentOffset && gaps.explainsInnerGap(start, scanner.baseOffset);
    return isExplained || !headers.exists || mayBeNewGap(start);
  }
  if (!headers.exists) return hasGaps;
  if (!mayBeNewGap(start)) return false;
  headers.unconfirmedOffset = start;
  return true;
}
