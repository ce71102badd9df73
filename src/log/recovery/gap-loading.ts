/** Reconciles a log's gap evidence with its files when the log is loaded. */
import type { Steps } from '../../base/steps.ts';
import type { DirectoryEntry } from '../../io/disk.ts';
import { awaitDisk, completeDisk } from '../../io/disk-steps.ts';
import { LOG_SUFFIX, METADATA_TOPIC, offsetFileName } from '../directory/file-names.ts';
import { LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import { loadActiveDigest } from '../segment/active-digest.ts';
import { gapDigestOf, hasDigestedGaps } from '../segment/gap-digests.ts';
import { GAP_EVIDENCE_FILE } from '../segment/gap-evidence.ts';
import { createGapMarker, GAP_MARKER_FILE, removeGapEvidence } from '../segment/gap-marker.ts';
import type { Segment } from '../segment/segment.ts';
import { orphanedIndexOffsets } from './interrupted-operations.ts';
import type { LoadContext, LoadedSegments } from './load-context.ts';
import type { SegmentEnd } from './segment-end.ts';
import { openIndexes } from './trusted-segments.ts';

/**
 * Must run before recovery rebuilds or truncates any file.
 * @param entries the directory listing from before orphaned indexes were removed
 * @throws DiskError
 */
export function* reconcileGapEvidence(context: LoadContext, entries: readonly DirectoryEntry[]): Steps<void> {
  const { expectedBaseOffsets, files, request, resources, path, headers } = context;
  const hasMarker = files.has(GAP_MARKER_FILE);
  if (expectedBaseOffsets !== null) {
    if (hasMarker) headers.hasGapEvidence = true;
    else createGapMarker(resources.environment.disk, path, headers);
    yield* recreateLostSegments(context, expectedBaseOffsets);
  } else if (hasMarker || headers.hasGapEvidence) yield* distrustTailGaps(context);
  else if (request.topic !== METADATA_TOPIC) {
    yield* adoptTailGaps(context, orphanedIndexOffsets(entries));
    if (hasLostFirstSegment(context))
      yield* recreateLostSegments(context, [context.localStartOffset, ...context.baseOffsets]);
  }
}

/** Until a log's first roll is flushed, only the header evidence shows that it had earlier records. */
function hasLostFirstSegment({
  baseOffsets: [first = 0],
  localStartOffset,
  request,
  headers,
}: LoadContext): boolean {
  if (request.trusted || request.checkpointed.recoveryPoint > first) return false;
  return localStartOffset < first && headers.epochOf(first - 1) >= 0;
}

/** Treats every tail gap as a loss after the evidence was lost. A repair confirms those that are legal. */
function* distrustTailGaps(context: LoadContext): Steps<void> {
  const { baseOffsets, checkpointedEpochs, snapshots, gaps, logger, path } = context;
  logger.warn('The gap evidence is missing or corrupt; treating gaps between segments as lost records', {
    event: 'log.gap_evidence_lost',
    path,
  });
  const expected = new Set(baseOffsets);
  const expectSegmentsIn = (start: number, end: number): void => {
    // Each roll writes a snapshot.
    for (const offset of [start, ...snapshots.offsets])
      if (offset >= start && offset < end) expected.add(offset);
  };
  // The first epoch starts at the log start offset. After a crash, it may predate a deletion.
  const [firstEpoch] = checkpointedEpochs.entries;
  if (firstEpoch !== undefined && context.request.config.tiering === null)
    expectSegmentsIn(firstEpoch.startOffset, baseOffsets[0] ?? 0);
  for (let i = 0; i + 1 < baseOffsets.length; i++) {
    const nextOffset = baseOffsets[i + 1] as number;
    const { endOffset } = yield* readTail(context, baseOffsets[i] as number);
    if (endOffset >= nextOffset || mayBeUnflushed(context, nextOffset)) continue;
    context.missingOffsets.push(endOffset);
    expectSegmentsIn(endOffset, nextOffset);
  }
  gaps.allowInnerGapsBelow(Number.MAX_SAFE_INTEGER);
  yield* recreateLostSegments(
    context,
    [...expected].sort((a, b) => a - b),
  );
}

/**
 * Accepts the tail gaps of a log without evidence, such as one from Apache Kafka, unless its files show that
 * records were lost there.
 * @param orphans the base offsets of indexes that had no segment
 * @throws DiskError
 */
function* adoptTailGaps(context: LoadContext, orphans: readonly number[]): Steps<void> {
  const { baseOffsets, gaps, irregularities, request, logger } = context;
  let hasGaps = false;
  for (let i = 0; i + 1 < baseOffsets.length; i++) {
    const baseOffset = baseOffsets[i] as number;
    const nextOffset = baseOffsets[i + 1] as number;
    const { endOffset, isTorn } = yield* readTail(context, baseOffset);
    if (endOffset >= nextOffset) continue;
    hasGaps = true;
    const isLoss =
      isTorn ||
      irregularities.has(`lost-after ${baseOffset}`) ||
      orphans.some((orphan) => orphan >= endOffset && orphan < nextOffset);
    const isLegal = irregularities.has(`gap-after ${baseOffset}`);
    // Recovery truncates the log here.
    if (!isLegal && mayBeUnflushed(context, nextOffset)) continue;
    if (isLoss && !isLegal) {
      context.missingOffsets.push(endOffset);
      continue;
    }
    gaps.allowTailGap(endOffset, nextOffset);
    logger.info('Found an offset gap between segments during log recovery; assuming compaction', {
      event: 'log.recovery_offset_gap',
      baseOffset: nextOffset,
      logEndOffset: endOffset,
    });
    // A replica of a formerly compacted topic looks the same, so the gap cannot be treated as a loss.
    if (
      !isLegal &&
      !request.config.cleanupPolicy.includes('compact') &&
      nextOffset > request.checkpointed.cleaned
    )
      logger.warn('Accepting an offset gap; the records were lost unless the topic was once compacted', {
        event: 'log.unexplained_gap_accepted',
        offset: endOffset,
        nextOffset,
      });
  }
  // The loader lowers this to the log end offset.
  gaps.allowInnerGapsBelow(Number.MAX_SAFE_INTEGER);
  if (hasGaps) yield* saveGapEvidence(context, baseOffsets);
}

/** Whether a power loss may have damaged the records just below `offset`. */
export function mayBeTorn({ request, gaps }: LoadContext, offset: number): boolean {
  const { keepAfterGaps, checkpointed, directory } = request;
  const mayHaveLostWrites = keepAfterGaps === 'flushed' || directory.mayHaveLostWrites === null;
  return (
    !request.trusted &&
    mayHaveLostWrites &&
    offset > Math.max(checkpointed.recoveryPoint, checkpointed.cleaned, gaps.knownLossEnd)
  );
}

/** Whether a gap just below `offset` counts as an unflushed tail. */
export function mayBeUnflushed(context: LoadContext, offset: number): boolean {
  return context.request.keepAfterGaps === 'flushed' && mayBeTorn(context, offset);
}

/**
 * Keeps the next startup from taking the gap below `endOffset` for compaction or an unflushed tail.
 * @throws DiskError
 */
export function* recordLoss(context: LoadContext, endOffset: number): Steps<void> {
  context.gaps.knownLossEnd = Math.max(context.gaps.knownLossEnd, endOffset);
  yield* saveGapEvidence(context, context.baseOffsets);
  // The marker needs no space, and without evidence it makes every tail gap count as a loss.
  if (context.gaps.isDirty && context.request.topic !== METADATA_TOPIC)
    context.resources.environment.disk.open(`${context.path}/${GAP_MARKER_FILE}`, 'open-or-create').close();
}

/**
 * Creates an empty segment in place of each lost one, for a repair to fill.
 * @param expected the base offsets in the evidence, which a crash may have left out of date
 * @throws DiskError
 */
function* recreateLostSegments(context: LoadContext, expected: readonly number[]): Steps<void> {
  const { baseOffsets, files, gaps, path, localStartOffset } = context;
  const { disk, clock } = context.resources.environment;
  const [firstOffset = -1] = baseOffsets;
  // Otherwise the log was fully truncated after the evidence was saved.
  if (!expected.includes(firstOffset)) return;
  for (const [i, baseOffset] of expected.entries()) {
    const name = offsetFileName(baseOffset, LOG_SUFFIX);
    if (files.has(name)) continue;
    const next = baseOffsets.findIndex((base) => base > baseOffset);
    const nextOffset = baseOffsets[next];
    if (nextOffset === undefined || (expected[i + 1] ?? nextOffset) <= localStartOffset) continue;
    if (gaps.explainsTailGap(baseOffset, nextOffset)) continue;
    // Recovery finds an unflushed gap only between segments. Before the first, it would pass for retention.
    if (baseOffset < firstOffset) context.missingOffsets.push(baseOffset);
    else if (mayBeUnflushed(context, nextOffset)) continue;
    if (next > 0) {
      // The cleaner may have merged the segment into the previous one.
      const previous = yield* readTail(context, baseOffsets[next - 1] as number);
      if (previous.isTorn || previous.endOffset > baseOffset) continue;
    }
    if (baseOffset < firstOffset && gaps.knownLossEnd < firstOffset) {
      gaps.knownLossEnd = firstOffset;
      yield* saveGapEvidence(context, expected);
    }
    disk.open(`${path}/${name}`, 'open-or-create').close();
    files.set(name, { name, kind: 'file', sizeBytes: 0, modifiedMs: clock.wallMs() });
    baseOffsets.splice(next, 0, baseOffset);
  }
}

/**
 * Brings the evidence up to date with the recovered log.
 * @throws DiskError
 */
export function* finishGapEvidence(
  context: LoadContext,
  { segments, logEndOffset }: LoadedSegments,
  hasLostRecords: boolean,
): Steps<void> {
  const { gaps, request, expectedBaseOffsets: expected, files, headers } = context;
  const baseOffsets = segments.map(({ baseOffset }) => baseOffset);
  const [firstOffset = 0] = baseOffsets;
  gaps.truncateFromStart(firstOffset);
  gaps.truncateFromEnd(logEndOffset);
  // A log with one segment has no tail gaps, and adopting it again is cheaper than writing the file.
  if (expected === null)
    gaps.isDirty = context.baseOffsets.length > 1 || files.has(GAP_MARKER_FILE) || headers.hasGapEvidence;
  else gaps.isDirty ||= expected.join() !== baseOffsets.join();
  const active = segments.at(-1) as Segment;
  const storedDigest = gaps.activeDigestOf(active);
  loadActiveDigest(gaps, active, logEndOffset);
  const hasNewDigest = gaps.activeDigestOf(active) !== storedDigest || gaps.unverifiedOffset !== null;
  for (const [i, segment] of segments.slice(0, -1).entries()) {
    if (!hasDigestedGaps(segment)) continue;
    const digest = gapDigestOf(segment, baseOffsets[i + 1] as number, segment.gapDigest, segment.digestMarks);
    if (!gaps.contradicts(digest)) gaps.addDigest(digest);
  }
  // After an unclean shutdown, the controller already assumes that records may be missing.
  const hasLostEnd = hasLostRecords && request.trusted;
  if (hasLostEnd) gaps.hasLostEnd = true;
  const isStale = gaps.hasStaleDigests || (expected?.[0] ?? firstOffset) < firstOffset;
  // A power loss must not bring back a moved batch once the digest that revealed it is gone.
  for (const segment of gaps.hasStaleDigests ? segments : [])
    if (segment.needsFlush(segment !== active)) yield* completeDisk((done) => segment.file.flush(done));
  gaps.hasStaleDigests = false;
  const wasDeleting = !request.trusted && firstOffset > 0 && context.localStartOffset === firstOffset;
  if (!hasLostEnd && !isStale && !wasDeleting && !hasNewDigest) return;
  // The next checkpoints no longer show the loss or the deletion. The write also flushes the directory.
  yield* saveGapEvidence(context, baseOffsets);
  if (!gaps.isDirty || !isStale) return;
  const hasFoundLoss = context.missingOffsets.length > 0;
  yield* removeGapEvidence({ ...context, location: request.location, hasFoundLoss }, segments);
}

/** A full disk must not prevent loading, so after a failure the write is left to the log's next flush. */
function* saveGapEvidence(context: LoadContext, baseOffsets: readonly number[]): Steps<void> {
  const { gaps, path, request } = context;
  if (request.topic === METADATA_TOPIC) return;
  const { disk, compute } = context.resources.environment;
  const content = Buffer.from(gaps.format(baseOffsets, compute));
  const error = yield* awaitDisk((done) => disk.replaceFile(`${path}/${GAP_EVIDENCE_FILE}`, content, done));
  gaps.isDirty = error !== null;
  if (error === null) createGapMarker(disk, path, context.headers);
}

/** Finds the end of a sealed segment. It is torn if an invalid batch or an index entry lies beyond it. */
function* readTail(context: LoadContext, baseOffset: number): Steps<SegmentEnd> {
  const { scanner, path, resources } = context;
  const { offsetIndex, timeIndex } = openIndexes(context, baseOffset);
  const indexedOffset = Math.max(
    ...[offsetIndex, timeIndex].map((index) => (index?.count ? index.offsetAt(index.count - 1) : -1)),
  );
  const indexedPosition = offsetIndex?.count ? offsetIndex.positionAt(offsetIndex.count - 1) : 0;
  offsetIndex?.table.close();
  timeIndex?.table.close();
  const file = resources.environment.disk.open(`${path}/${offsetFileName(baseOffset, LOG_SUFFIX)}`, 'read');
  function* scanFrom(position: number): Steps<SegmentEnd> {
    let endOffset = baseOffset;
    scanner.over(file, position, file.sizeBytes, LOOKUP_READ_BYTES);
    while (scanner.next()) {
      if (scanner.baseOffset < endOffset) return { endOffset, isTorn: true };
      endOffset = scanner.lastOffset + 1;
      yield;
    }
    return { endOffset, isTorn: scanner.stopReason !== 'end' || indexedOffset >= endOffset };
  }
  try {
    const end = indexedPosition > 0 ? yield* scanFrom(indexedPosition) : null;
    // The index entry may be what is corrupt.
    return end === null || end.isTorn ? yield* scanFrom(0) : end;
  } finally {
    file.close();
  }
}
