import type { Compute } from '../../io/compute.ts';
import { CURRENT_MAGIC } from '../../records/batch.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import type { BatchScanner } from '../segment/batch-scanner.ts';
import { continuesSequence } from './corrupt-batches.ts';
import type { EntryFilter } from './producer-entry.ts';
import type { ProducerStateManager } from './producer-state-manager.ts';
import { ReplayCursor } from './replay-cursor.ts';
import type { Segment } from '../segment/segment.ts';
import type { SnapshotStore } from './snapshot-store.ts';
import type { Steps } from '../../base/steps.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';

/** The inputs for rebuilding a log's producer state from its files. */
export interface ReplaySource {
  readonly producers: ProducerStateManager<unknown>;
  readonly snapshots: SnapshotStore;
  readonly scanner: BatchScanner;
  readonly compute: Compute;
  /** Wall clock time, used to drop expired producers. */
  readonly nowMs: number;
  /**
   * Transactions that ended at or above this offset are tracked, because they limit the last stable offset.
   * Pass Infinity if that is not needed.
   */
  readonly highWatermark: number;
  readonly filter?: EntryFilter;
}

export const onlyOpenTransactions: EntryFilter = (entry) => (entry.hasOpenTransaction ? entry : null);

/**
 * Applies the scanner's current batch. Returns the transaction that it aborts, if any.
 * @throws DiskError
 */
export function applyCurrentBatch(
  producers: ProducerStateManager<unknown>,
  scanner: BatchScanner,
  filter?: EntryFilter,
): AbortedTransaction | null {
  if (scanner.magic !== CURRENT_MAGIC || !scanner.view.hasProducerId) return null;
  if (filter === undefined) return applyBatch(producers, scanner);
  const { producerId } = scanner.view;
  // The filter may have returned an entry that belongs to another state.
  producers.substitute(producerId, (entry) => entry.copy(entry.generation));
  const aborted = applyBatch(producers, scanner);
  producers.substitute(producerId, filter);
  return aborted;
}

function applyBatch(
  producers: ProducerStateManager<unknown>,
  scanner: BatchScanner,
): AbortedTransaction | null {
  if (!scanner.view.isControl) return producers.apply(scanner.view, null);
  // The marker type is in the record, so the whole batch must be read. Control batches are small.
  return scanner.loadBatch() < 0 ? null : producers.apply(scanner.view, readTransactionMarker(scanner.view));
}

/**
 * Removes the producers that a replay up to `offset` has rebuilt, although they had expired by then.
 * @throws DiskError
 */
export function* dropExpiredProducers({ producers, snapshots }: ReplaySource, offset: number): Steps<void> {
  if (producers.size === 0) return;
  const retained = new Set<number>();
  const snapshot = yield* snapshots.at(offset, ({ producerId }) => {
    retained.add(producerId);
    return null;
  });
  if (snapshot === null) return;
  yield* producers.removeIf((entry) => !entry.hasOpenTransaction && !retained.has(entry.producerId));
}

/**
 * Rebuilds the producer state as of `endOffset` from a snapshot and the batch headers after it. A snapshot at
 * or below the high watermark is preferred, because snapshots omit completed transactions, and those with a
 * marker at or above the high watermark still limit the last stable offset.
 * @param segments all segments below `endOffset`, in order
 * @returns the offset of the first corrupt batch that was found, or null. It needs a repair even if it is
 * below the log start offset, because it may be the marker of a transaction that now appears to be open.
 * @throws DiskError
 */
export function* replayProducers(
  source: ReplaySource,
  segments: readonly Segment[],
  endOffset: number,
  onCorruptBatch?: (offset: number) => void,
): Steps<number | null> {
  const { producers, snapshots, scanner, nowMs, filter } = source;
  // An earlier snapshot would reopen the transactions whose markers were in the deleted segments.
  const startOffset = segments[0]?.baseOffset ?? endOffset;
  const committedOffset = Math.min(endOffset, Math.max(source.highWatermark, startOffset));
  // If there is no snapshot at or below the high watermark, replay the whole log if the high watermark is in
  // the first segment. Otherwise fall back to the newest snapshot.
  const isCommittedInFirstSegment = committedOffset < (segments[1]?.baseOffset ?? Number.POSITIVE_INFINITY);
  const committedSnapshot = yield* snapshots.newest(startOffset, committedOffset, filter);
  const snapshot =
    committedSnapshot ??
    (isCommittedInFirstSegment ? null : yield* snapshots.newest(startOffset, endOffset, filter));
  producers.transactions.setHighWatermark(source.highWatermark);
  yield* producers.load(snapshot?.entries ?? [], nowMs);
  let replayFromOffset = snapshot?.offset ?? 0;
  let corruptOffset: number | null = null;
  for (const [i, segment] of segments.entries()) {
    const segmentEnd = Math.min(segments[i + 1]?.baseOffset ?? endOffset, endOffset);
    if (segmentEnd <= replayFromOffset) continue;
    const cursor = new ReplayCursor(source, segment, segmentEnd);
    cursor.trySkipTo(replayFromOffset);
    while (replayFromOffset < segmentEnd && cursor.next()) {
      const { status, isIntact } = cursor;
      if (status !== 'ordered') {
        corruptOffset ??= cursor.offset;
        onCorruptBatch?.(cursor.offset);
      }
      if (!isIntact) {
        const offset = Math.max(cursor.offset, replayFromOffset);
        replayFromOffset = (yield* loadSnapshotAbove(source, offset, endOffset)) ?? replayFromOffset;
      }
      const isUsable = isIntact || (status === 'bad-crc' && continuesSequence(producers, scanner));
      if (isUsable && scanner.lastOffset >= replayFromOffset) applyCurrentBatch(producers, scanner, filter);
      yield;
    }
  }
  return corruptOffset;
}

/** Replaces the state with the newest snapshot in `(offset, endOffset]`, if any, and returns its offset. */
function* loadSnapshotAbove(
  { producers, snapshots, nowMs, filter }: ReplaySource,
  offset: number,
  endOffset: number,
): Steps<number | null> {
  const snapshot = yield* snapshots.newest(offset + 1, endOffset, filter);
  if (snapshot === null) return null;
  yield* producers.load(snapshot.entries, nowMs);
  return snapshot.offset;
}
