import type { Steps } from '../../base/steps.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { mayBeMarker } from '../producer/corrupt-batches.ts';
import { onlyOpenTransactions, replayProducers } from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { ReplayCursor } from '../producer/replay-cursor.ts';
import { findOffset } from '../read/offset-lookup.ts';
import type { OffsetRange } from '../segment/gap-evidence.ts';
import type { Segment } from '../segment/segment.ts';
import type { LoadContext, LoadedSegments } from './load-context.ts';

/** What the search reads. Both a load and a truncation provide it. */
export type LossSource = Pick<
  LoadContext,
  'scanner' | 'resources' | 'snapshots' | 'gaps' | 'localStartOffset'
>;

interface Losses {
  /** The segment's first corrupt or missing offset. */
  firstOffset: number | null;
  /** The offset ranges that may hide a marker, by start offset. */
  readonly ranges: Map<number, number>;
  readonly undecided: OffsetRange[];
  /** The inclusive ranges that a replay skips, because a corrupt header hides their batches. */
  readonly skipped: OffsetRange[];
}

const noLosses = (): Losses => ({ firstOffset: null, ranges: new Map(), undecided: [], skipped: [] });

/**
 * Records the transactions that are open where records are lost. Their transaction index entries may be lost
 * too, so the lack of one does not prove a commit.
 * @throws DiskError
 */
export function* findUndecidedTransactions(
  context: LoadContext,
  { segments, logEndOffset }: LoadedSegments,
): Steps<void> {
  const { scanner, gaps, missingOffsets, corruptTxnIndexes, incompleteReplays } = context;
  const suspectOffsets = gaps.takeUndecidedLosses();
  for (const [i, segment] of segments.entries()) {
    const { baseOffset } = segment;
    const endOffset = segments[i + 1]?.baseOffset ?? logEndOffset;
    const isInSegment = (offset: number): boolean => offset >= baseOffset && offset < endOffset;
    const losses = noLosses();
    for (const offset of i + 1 < segments.length ? missingOffsets : [])
      if (isInSegment(offset) && !findOffset(segment, scanner, offset)) losses.ranges.set(offset, endOffset);
    // An index that this or an earlier load has rebuilt lacks the entries for corrupt markers.
    if (
      corruptTxnIndexes.has(baseOffset) ||
      incompleteReplays.has(baseOffset) ||
      suspectOffsets.some(isInSegment)
    )
      yield* findLosses(context, segment, endOffset, losses);
    if (losses.firstOffset !== null) missingOffsets.push(losses.firstOffset);
    // An interrupted repair must run again to decide these.
    if (gaps.keepsUndecided) missingOffsets.push(...suspectOffsets.filter(isInSegment));
    for (const range of losses.ranges)
      losses.undecided.push(...(yield* openTransactionsAt(context, segments.slice(0, i + 1), range)));
    for (const range of losses.undecided) gaps.addUndecided(...range);
  }
}

/**
 * Returns the undecided transactions for the losses in the last of `segments`.
 * @throws DiskError
 */
export function* undecidedInLastSegment(
  source: LossSource,
  segments: readonly Segment[],
  endOffset: number,
): Steps<Pick<Losses, 'undecided' | 'skipped'>> {
  const losses = noLosses();
  yield* findLosses(source, segments.at(-1) as Segment, endOffset, losses);
  for (const range of losses.ranges)
    losses.undecided.push(...(yield* openTransactionsAt(source, segments, range)));
  return losses;
}

function* findLosses(
  { scanner, resources, gaps, localStartOffset }: LossSource,
  segment: Segment,
  endOffset: number,
  losses: Losses,
): Steps<void> {
  const report = (start: number, end: number, mayHideMarker: boolean): void => {
    if (end <= localStartOffset) return;
    losses.firstOffset ??= start;
    if (mayHideMarker) losses.ranges.set(start, end);
  };
  const cursor = new ReplayCursor({ scanner, compute: resources.environment.compute }, segment, endOffset);
  let skippedOffset: number | null = null;
  const endSkipped = (end: number): void => {
    if (skippedOffset !== null && end > localStartOffset)
      losses.skipped.push([skippedOffset, Math.max(end - 1, skippedOffset)]);
    skippedOffset = null;
  };
  while (cursor.next()) {
    const { offset, status } = cursor;
    const { baseOffset, lastOffset, magic } = scanner;
    if (status === 'corrupt') skippedOffset ??= offset;
    else endSkipped(baseOffset);
    if (status === 'corrupt') report(offset, cursor.nextOffset, true);
    else if (magic === CURRENT_MAGIC && !gaps.explainsInnerGap(offset, baseOffset))
      report(offset, baseOffset, true);
    else if (status !== 'ordered') report(offset, lastOffset + 1, !cursor.isIntact && mayBeMarker(scanner));
    // If the batch began an aborted transaction, a rebuilt index does not cover it.
    if (status === 'bad-crc' && scanner.view.isTransactional && !mayBeMarker(scanner))
      losses.undecided.push([offset, lastOffset]);
    yield;
  }
  endSkipped(endOffset);
  if (!gaps.explainsTailGap(cursor.offset, endOffset)) report(cursor.offset, endOffset, true);
}

/** @param segments the last one contains `offset` */
function* openTransactionsAt(
  { snapshots, scanner, resources }: LossSource,
  segments: readonly Segment[],
  [offset, endOffset]: OffsetRange,
): Steps<OffsetRange[]> {
  const segment = segments.at(-1) as Segment;
  const producers = new ProducerStateManager<never>(resources.producerExpiration);
  const nowMs = resources.environment.clock.wallMs();
  const source = {
    producers,
    snapshots,
    scanner,
    compute: resources.environment.compute,
    nowMs,
    highWatermark: offset,
    filter: onlyOpenTransactions,
  };
  yield* replayProducers(source, segments, offset);
  const aborted: AbortedTransaction[] = [];
  segment.txnIndex.collectAbortedTransactions(offset, offset, aborted);
  // A later abort marker may belong to the producer's next transaction.
  const decided = aborted.filter(({ lastOffset }) => lastOffset < endOffset);
  // The index accounts for every lost offset, so no other marker is missing.
  if (decided.length === endOffset - offset) return [];
  return [...producers.entries()]
    .filter(({ hasOpenTransaction }) => hasOpenTransaction)
    .map(({ currentTxnFirstOffset }): OffsetRange => [currentTxnFirstOffset, offset])
    .filter(([start]) => !decided.some(({ firstOffset }) => firstOffset === start));
}
