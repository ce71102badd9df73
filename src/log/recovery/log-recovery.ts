import { LOG_SUFFIX, METADATA_TOPIC, offsetFileName } from '../directory/file-names.ts';
import { removeSegmentFiles } from './interrupted-operations.ts';
import {
  recoveryOptions,
  partitionFiles,
  type LoadedSegments,
  type LoadContext,
  openUnindexed,
  writeRebuiltIndexes,
} from './load-context.ts';
import { dropExpiredProducers, replayProducers } from '../producer/producer-replay.ts';
import { type RecoveredSegment, recoverSegment } from './segment-recovery.ts';
import { digestsOfSegment } from '../segment/gap-digests.ts';
import type { Segment } from '../segment/segment.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { type Steps } from '../../base/steps.ts';
import { openTransactionIndexForRecovery } from './transaction-index-recovery.ts';
import { mayBeTorn, mayBeUnflushed } from './gap-loading.ts';
import { salvageTail } from './salvage.ts';
import { checkSealedEnd } from './trusted-segments.ts';
import { skipLostBatches } from './tiered-loading.ts';

/** Recovers segment `i`, which follows `logEndOffset`, and applies its batches to the producer state. */
function* recoverSegmentAt(
  context: LoadContext,
  i: number,
  logEndOffset: number,
  gapOffset: number,
): Steps<RecoveredSegment & { readonly segment: Segment }> {
  const { request, producers, txnChecksums, logger, baseOffsets } = context;
  const baseOffset = baseOffsets[i] as number;
  const durableOffset = request.checkpointed.recoveryPoint;
  const expected = txnChecksums.get(baseOffset);
  // If only the process crashed, no write was lost, so keep all entries of a sealed segment's transaction
  // index if its checksum matches. They may describe markers that are now corrupt or missing in the segment.
  const keepsWholeIndex = request.keepAfterGaps === 'all' && i + 1 < baseOffsets.length;
  const keepEntriesBelow = keepsWholeIndex ? (baseOffsets[i + 1] as number) : durableOffset;
  const txnIndex = openTransactionIndexForRecovery(
    partitionFiles(context),
    baseOffset,
    expected,
    keepEntriesBelow,
  );
  const segment = openUnindexed(context, baseOffset, txnIndex);
  const options = { ...recoveryOptions(context, i, logEndOffset), producers, durableOffset, gapOffset };
  const recovered = yield* recoverSegment(segment, options);
  const { corruptOffset, lastGapEnd } = recovered;
  // The evidence for a replicated gap becomes durable only with the next flush.
  if (lastGapEnd >= durableOffset) context.gaps.allowInnerGapsBelow(lastGapEnd);
  if (corruptOffset >= 0) {
    context.incompleteReplays.add(baseOffset);
    logger.error(
      'Found a corrupt idempotent or transactional batch during log recovery; the producer state may be incomplete',
      {
        event: 'log.transactional_batch_corrupt',
        segment: segment.file.path,
        damagedOffset: corruptOffset,
      },
    );
  }
  return { segment, ...recovered };
}

function markUnverified(
  context: LoadContext,
  { segment, undigestedOffset, endOffset }: RecoveredSegment & { readonly segment: Segment },
  nextOffset: number | undefined,
): void {
  const { request, gaps, headers } = context;
  const { recoveryPoint, cleaned } = request.checkpointed;
  const offset = Math.max(undigestedOffset, cleaned);
  if (request.trusted || request.topic === METADATA_TOPIC || offset >= endOffset) return;
  // A loss of flushed batches is left to a repair, which truncates none of the later ones.
  if (nextOffset !== undefined && endOffset < recoveryPoint && !mayBeUnflushed(context, nextOffset)) return;
  // The sealed segments of a log from another broker never had digests.
  if (
    nextOffset !== undefined &&
    (!headers.exists || digestsOfSegment(gaps.digests, segment, nextOffset).length > 0)
  )
    return;
  gaps.unverifiedOffset = Math.min(gaps.unverifiedOffset ?? offset, offset);
}

/**
 * Recovers the segments that follow the trusted ones in `loaded`, and truncates the log at a torn write.
 * Brings the producer state and epochs up to the log end.
 */
export function* recoverFrom(context: LoadContext, loaded: LoadedSegments): Steps<LoadedSegments> {
  const { request, producers, snapshots, scanner, resources, logger, path, baseOffsets } = context;
  const { clock, compute } = resources.environment;
  const { highWatermark } = request.checkpointed;
  const source = { producers, snapshots, scanner, compute, nowMs: clock.wallMs(), highWatermark };
  const segments = [...loaded.segments];
  const first = segments.length;
  let { logEndOffset } = loaded;
  let gapOffset = logEndOffset;
  let hasLoss = false;
  const corruptOffset = yield* replayProducers(source, segments, logEndOffset);
  if (corruptOffset !== null) reportCorruptReplay(context, loaded, corruptOffset);
  // The checkpoint may be newer or older than the log after a crash, so rebuild the epochs from the batches.
  if (first < baseOffsets.length) context.epochs.truncateFromEnd(baseOffsets[first] as number);
  for (let i = first; i < baseOffsets.length; i++) {
    const baseOffset = baseOffsets[i] as number;
    // An empty overlapping segment has no stale batches, so the segments after it may still be valid.
    if (i > 0 && baseOffset < logEndOffset && isSegmentEmpty(context, baseOffset)) {
      removeSegments(context, [baseOffset]);
      continue;
    }
    if (i > 0 && !canFollow(context, segments.at(-1) as Segment, baseOffset, logEndOffset)) {
      context.request.beforeTruncation?.(
        logEndOffset,
        `${context.path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`,
        `the segment is not contiguous with the previous one, which ends at offset ${logEndOffset}`,
      );
      logger.warn('Deleting segments that are not contiguous with the log end offset', {
        event: 'log.noncontiguous_segments_deleted',
        path,
        baseOffset,
        logEndOffset,
      });
      removeSegments(context, baseOffsets.slice(i));
      break;
    }
    if (i > first) checkSealedEnd(context, segments.at(-1) as Segment, logEndOffset, baseOffset);
    // A salvaged segment has no snapshot from before the loss, so this also applies to the later ones.
    hasLoss ||= i > first && logEndOffset < baseOffset;
    if (hasLoss) yield* skipLostBatches(context, baseOffset);
    if (i > first && baseOffset <= request.checkpointed.recoveryPoint)
      yield* dropExpiredProducers(source, baseOffset);
    const recovered = yield* recoverSegmentAt(context, i, logEndOffset, gapOffset);
    const { segment, endOffset, tornBytes } = recovered;
    segments.push(segment);
    logEndOffset = endOffset;
    if (endOffset > baseOffset) gapOffset = endOffset;
    hasLoss ||= recovered.corruptOffset >= 0;
    request.onChecked?.(segment.file.sizeBytes);
    if (tornBytes > 0) yield* truncateInvalidTail(context, segment, logEndOffset, tornBytes);
    const next = baseOffsets[i + 1];
    markUnverified(context, recovered, next);
    if (next === undefined) break;
    // The later segments stay if no records were cut off, or if a repair must fill the gap.
    if (tornBytes > 0 && next !== logEndOffset && endsLog(context, next)) {
      removeSegments(context, baseOffsets.slice(i + 1));
      break;
    }
    yield* sealRecoveredSegment(context, segment, Math.max(next, logEndOffset));
  }
  if (first < baseOffsets.length)
    logger.debug('Recovered log', {
      event: 'log.recovered',
      path,
      logEndOffset,
      segments: baseOffsets.length - first,
    });
  return { segments, logEndOffset };
}

/** Whether an invalid batch just below `offset` ends the log, rather than leaving a gap for a repair. */
function endsLog(context: LoadContext, offset: number): boolean {
  return context.request.keepAfterGaps === undefined || mayBeTorn(context, offset);
}

function reportCorruptReplay(context: LoadContext, loaded: LoadedSegments, corruptOffset: number): void {
  const { segments, logEndOffset } = loaded;
  context.missingOffsets.push(corruptOffset);
  // A later snapshot replaces what the replay could not apply.
  const snapshotOffset = context.snapshots.offsets.findLast((offset) => offset <= logEndOffset) ?? 0;
  for (const [i, { baseOffset }] of segments.entries())
    if ((segments[i + 1]?.baseOffset ?? logEndOffset) > Math.max(snapshotOffset, corruptOffset))
      context.incompleteReplays.add(baseOffset);
}

function* truncateInvalidTail(
  context: LoadContext,
  segment: Segment,
  logEndOffset: number,
  tornBytes: number,
): Steps<void> {
  const { baseOffset } = segment;
  context.request.beforeTruncation?.(
    logEndOffset,
    `${context.path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`,
    `the last ${tornBytes} bytes, starting at offset ${logEndOffset}, are not valid batches`,
  );
  context.logger.warn('Truncating segment at the first invalid batch', {
    event: 'log.truncated',
    baseOffset,
    logEndOffset,
    tornBytes,
  });
  if (!endsLog(context, logEndOffset + 1)) yield* salvageTail(context, segment, logEndOffset);
  truncateFile(context, segment, logEndOffset);
  context.headers.hasUnflushedTruncation = true;
}

/** Drops the bytes beyond the segment's size. Index entries for markers in a resulting gap are kept. */
export function truncateFile({ baseOffsets }: LoadContext, segment: Segment, endOffset: number): void {
  segment.file.truncate(segment.sizeBytes);
  segment.txnIndex.loadLastEntry();
  segment.txnIndex.truncateTo(baseOffsets.find((baseOffset) => baseOffset > segment.baseOffset) ?? endOffset);
  segment.markDirty();
}

/**
 * Whether a segment at `baseOffset` may follow `logEndOffset`. An overlapping segment may not: it is left
 * over from a truncation that a crash undid.
 *
 * After a power loss, a gap without evidence is the unflushed tail of the previous segment, so the log ends
 * there. Any other loss is left for a repair.
 */
function canFollow(
  context: LoadContext,
  previous: Segment,
  baseOffset: number,
  logEndOffset: number,
): boolean {
  const { request, gaps, missingOffsets } = context;
  if (baseOffset <= logEndOffset) return baseOffset === logEndOffset;
  if (request.keepAfterGaps === undefined) return false;
  if (missingOffsets.includes(logEndOffset)) return true;
  // A segment that still has the size at which it was sealed has lost no tail.
  if (digestsOfSegment(gaps.digests, previous, baseOffset).length > 0) return true;
  return gaps.explainsTailGap(logEndOffset, baseOffset) || !mayBeUnflushed(context, baseOffset);
}

function isSegmentEmpty(context: LoadContext, baseOffset: number): boolean {
  return context.files.get(offsetFileName(baseOffset, LOG_SUFFIX))?.sizeBytes === 0;
}

function removeSegments(context: LoadContext, baseOffsets: readonly number[]): void {
  for (const base of baseOffsets.toReversed())
    removeSegmentFiles(context.resources.environment.disk, context.path, base);
}

/**
 * Finishes a recovered segment as a roll would: writes its indexes and a producer snapshot at `nextOffset`.
 */
function* sealRecoveredSegment(context: LoadContext, segment: Segment, nextOffset: number): Steps<void> {
  yield* writeRebuiltIndexes(context, segment);
  const { producers, snapshots, logger } = context;
  const { clock } = context.resources.environment;
  if (producers.size === 0 || snapshots.offsets.includes(nextOffset)) return;
  const error = yield* awaitDisk((done) => snapshots.write(nextOffset, producers, clock, done));
  if (error !== null)
    logger.warn('Failed to write producer state snapshot; the state can be rebuilt from the log', {
      event: 'log.producer_snapshot_write_failed',
      error,
    });
}
