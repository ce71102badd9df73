import type { Steps } from '../../base/steps.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import { onlyOpenTransactions, replayProducers } from '../producer/producer-replay.ts';
import { ProducerStateManager } from '../producer/producer-state-manager.ts';
import { findOffset } from '../read/offset-lookup.ts';
import type { Segment } from '../segment/segment.ts';
import type { LoadContext } from './load-context.ts';

/**
 * Records the transactions that are open where records are lost. Their transaction index entries may be lost
 * too, so the lack of one does not prove a commit.
 * @throws DiskError
 */
export function* findUndecidedTransactions(context: LoadContext, segments: readonly Segment[]): Steps<void> {
  const { scanner, gaps, missingOffsets, corruptTxnIndexes } = context;
  const suspectOffsets = gaps.takeUndecidedLosses();
  for (const [i, segment] of segments.slice(0, -1).entries()) {
    const { baseOffset: endOffset } = segments[i + 1] as Segment;
    const isInSegment = (offset: number): boolean => offset >= segment.baseOffset && offset < endOffset;
    const lostOffsets = new Set(
      missingOffsets.filter((offset) => isInSegment(offset) && !findOffset(segment, scanner, offset)),
    );
    // An index that this or an earlier load has rebuilt lacks the entries for corrupt markers.
    if (corruptTxnIndexes.has(segment.baseOffset) || suspectOffsets.some(isInSegment)) {
      const offset = yield* firstInvalidOffset(context, segment, endOffset);
      if (offset !== null && offset >= context.logStartOffset) lostOffsets.add(offset);
    }
    missingOffsets.push(...lostOffsets);
    for (const offset of lostOffsets) yield* addOpenTransactions(context, segments.slice(0, i + 1), offset);
  }
}

function* firstInvalidOffset(
  { scanner, resources, gaps }: LoadContext,
  segment: Segment,
  endOffset: number,
): Steps<number | null> {
  let offset = segment.baseOffset;
  scanner.over(segment.file, 0, segment.sizeBytes);
  while (scanner.next()) {
    const follows = scanner.magic !== CURRENT_MAGIC || gaps.explainsInnerGap(offset, scanner.baseOffset);
    if (!follows || !scanner.isValid(resources.environment.compute)) return offset;
    offset = scanner.lastOffset + 1;
    yield;
  }
  return gaps.explainsTailGap(offset, endOffset) ? null : offset;
}

/** @param segments the last one contains `offset` */
function* addOpenTransactions(
  { snapshots, scanner, resources, gaps }: LoadContext,
  segments: readonly Segment[],
  offset: number,
): Steps<void> {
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
  for (const { hasOpenTransaction, currentTxnFirstOffset } of producers.entries())
    if (hasOpenTransaction && !aborted.some(({ firstOffset }) => firstOffset === currentTxnFirstOffset))
      gaps.addUndecided(currentTxnFirstOffset, offset);
}
