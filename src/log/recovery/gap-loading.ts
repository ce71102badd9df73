/** Reconciles a log's gap evidence with its files, before recovery rebuilds or truncates any of them. */
import type { Steps } from '../../base/steps.ts';
import { awaitDisk } from '../../io/disk-steps.ts';
import { LOG_SUFFIX, METADATA_TOPIC, offsetFileName } from '../directory/file-names.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { replayProducers } from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import type { Segment } from '../segment/segment.ts';
import { findOffset, LOOKUP_READ_BYTES } from '../read/offset-lookup.ts';
import { GAP_EVIDENCE_FILE } from '../segment/gap-evidence.ts';
import type { LoadContext } from './load-context.ts';
import type { SegmentEnd } from './segment-end.ts';
import { openIndexes } from './trusted-segments.ts';

/**
 * Accepts the tail gaps of a log without evidence, such as one from Apache Kafka, unless its files show that
 * records were lost there.
 * @param orphans the base offsets of indexes that had no segment
 * @throws DiskError
 */
export function* adoptTailGaps(context: LoadContext, orphans: readonly number[]): Steps<void> {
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
      mayBeUnflushed(request, nextOffset) ||
      irregularities.has(`lost-after ${baseOffset}`) ||
      orphans.some((orphan) => orphan >= endOffset && orphan < nextOffset);
    if (isLoss && !irregularities.has(`gap-after ${baseOffset}`)) {
      context.missingOffsets.push(endOffset);
      continue;
    }
    gaps.allowTailGap(endOffset, nextOffset);
    logger.info('Found an offset gap between segments during log recovery; assuming compaction', {
      event: 'log.recovery_offset_gap',
      baseOffset: nextOffset,
      logEndOffset: endOffset,
    });
  }
  // The loader lowers this to the log end offset.
  gaps.allowInnerGapsBelow(Number.MAX_SAFE_INTEGER);
  if (hasGaps) yield* saveGapEvidence(context, baseOffsets);
}

/** Whether a power loss may have taken the records just below `offset`. */
export function mayBeUnflushed(
  { keepAfterGaps, checkpointed }: LoadContext['request'],
  offset: number,
): boolean {
  return keepAfterGaps === 'flushed' && offset > Math.max(checkpointed.recoveryPoint, checkpointed.cleaned);
}

/**
 * Creates an empty segment in place of each lost one, for a repair to fill.
 * @param expected the base offsets in the evidence, which a crash may have left out of date
 * @throws DiskError
 */
export function* recreateLostSegments(context: LoadContext, expected: readonly number[]): Steps<void> {
  const { baseOffsets, files, gaps, path, logStartOffset } = context;
  const { disk, clock } = context.resources.environment;
  // Otherwise the log was fully truncated after the evidence was saved.
  if (!expected.includes(baseOffsets[0] ?? -1)) return;
  for (const [i, baseOffset] of expected.entries()) {
    const name = offsetFileName(baseOffset, LOG_SUFFIX);
    if (files.has(name)) continue;
    const next = baseOffsets.findIndex((base) => base > baseOffset);
    const nextOffset = baseOffsets[next];
    if (nextOffset === undefined || (expected[i + 1] ?? nextOffset) <= logStartOffset) continue;
    if (gaps.explainsTailGap(baseOffset, nextOffset) || mayBeUnflushed(context.request, nextOffset)) continue;
    if (next > 0) {
      // The cleaner may have merged the segment into the previous one.
      const previous = yield* readTail(context, baseOffsets[next - 1] as number);
      if (previous.isTorn || previous.endOffset > baseOffset) continue;
    }
    disk.open(`${path}/${name}`, 'open-or-create').close();
    files.set(name, { name, kind: 'file', sizeBytes: 0, modifiedMs: clock.wallMs() });
    baseOffsets.splice(next, 0, baseOffset);
  }
}

/**
 * Records the transactions that are open where records are lost. Their transaction index entries may be lost
 * too, so the lack of one does not prove a commit.
 * @throws DiskError
 */
export function* findUndecidedTransactions(context: LoadContext, segments: readonly Segment[]): Steps<void> {
  const { snapshots, scanner, resources, gaps } = context;
  for (const offset of context.missingOffsets) {
    const segment = segments.findLast(({ baseOffset }) => baseOffset <= offset);
    if (segment === undefined || segment === segments.at(-1) || findOffset(segment, scanner, offset))
      continue;
    const producers = new ProducerStateManager<never>(resources.producerExpiration);
    const nowMs = resources.environment.clock.wallMs();
    yield* replayProducers({ producers, snapshots, scanner, nowMs, highWatermark: offset }, segments, offset);
    const aborted: AbortedTransaction[] = [];
    segment.txnIndex.collectAbortedTransactions(offset, offset, aborted);
    for (const { hasOpenTransaction, currentTxnFirstOffset } of producers.entries())
      if (hasOpenTransaction && !aborted.some(({ firstOffset }) => firstOffset === currentTxnFirstOffset))
        gaps.addUndecided(currentTxnFirstOffset, offset);
  }
}

/** A full disk must not prevent loading, so after a failure the write is left to the log's next flush. */
export function* saveGapEvidence(context: LoadContext, baseOffsets: readonly number[]): Steps<void> {
  const { gaps, path, request } = context;
  if (request.topic === METADATA_TOPIC) return;
  const { disk, compute } = context.resources.environment;
  const content = Buffer.from(gaps.format(baseOffsets, compute));
  const error = yield* awaitDisk((done) => disk.replaceFile(`${path}/${GAP_EVIDENCE_FILE}`, content, done));
  gaps.isDirty = error !== null;
}

/** Finds the end of a sealed segment. It is torn if a partial batch or an index entry lies beyond it. */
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
