/**
 * Snapshots and transaction indexes reflect batches that compaction has since removed, but may not reflect
 * those that a repair has restored. These functions combine them with a replay of the remaining batches.
 */
import type { Steps } from '../../base/steps.ts';
import { NONE } from '../../records/batch.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';
import type { LogCore } from '../log-core.ts';
import type { ProducerEntry } from '../producer/producer-entry.ts';
import type { ReplaySource } from '../producer/producer-replay.ts';
import type { Segment } from '../segment/segment.ts';

/**
 * Returns the producers at the base offset of `segment`, or null if a replay cannot start there.
 * @throws DiskError
 */
export function* startingState(
  core: LogCore,
  { baseOffset }: Segment,
  { highWatermark, filter }: Required<ReplaySource>,
): Steps<ProducerEntry[] | null> {
  const isFirst = baseOffset <= core.segments.first.baseOffset;
  // A snapshot above the high watermark omits transactions that still limit the last stable offset.
  if (!isFirst && baseOffset > highWatermark) return null;
  const snapshot = yield* core.snapshots.at(baseOffset, filter);
  if (snapshot === null) return isFirst ? [] : null;
  if (!core.gaps.mayBeSparse(baseOffset)) return snapshot.entries;
  // A transaction that has ended since may have been compacted away with its marker, and would stay open.
  for (const entry of snapshot.entries) {
    const { producerId, hasOpenTransaction, currentTxnFirstOffset } = entry;
    if (!hasOpenTransaction) continue;
    if (!isFirst) return null;
    if (
      core.producers.get(producerId)?.currentTxnFirstOffset !== currentTxnFirstOffset &&
      !abortsRemoteRecords(core, currentTxnFirstOffset)
    )
      entry.currentTxnFirstOffset = NONE;
  }
  return snapshot.entries;
}

/** Whether a local marker aborts the transaction at `firstOffset`, which has remote batches. */
function abortsRemoteRecords({ offsets, segments }: LogCore, firstOffset: number): boolean {
  if (offsets.start === offsets.localStart) return false;
  return segments.all().some(({ txnIndex }) => {
    const aborted: AbortedTransaction[] = [];
    txnIndex.collectAbortedTransactions(firstOffset, firstOffset + 1, aborted);
    return aborted.some((entry) => entry.firstOffset === firstOffset);
  });
}

/**
 * Takes over the entries of the snapshot at `offset` that are ahead of the replay.
 * @throws DiskError
 */
export function* mergeSnapshot(
  { producers, snapshots, highWatermark, nowMs, filter }: Required<ReplaySource>,
  offset: number,
): Steps<void> {
  if (offset > highWatermark) return;
  const snapshot = yield* snapshots.at(offset, (stored) => {
    if (stored.hasOpenTransaction) return null;
    const replayed = producers.get(stored.producerId);
    if (replayed === null) return filter(stored);
    // Even an expired entry supersedes the replayed one.
    return isAhead(stored, replayed) ? (filter(stored) ?? stored) : null;
  });
  if (snapshot === null) return;
  const superseded = new Set(snapshot.entries.map(({ producerId }) => producerId));
  const others = [...producers.entries()].filter(({ producerId }) => !superseded.has(producerId));
  yield* producers.load(others.concat(snapshot.entries), nowMs);
}

/** @param stored has no open transaction */
function isAhead(stored: ProducerEntry, replayed: ProducerEntry): boolean {
  if (stored.epoch !== replayed.epoch) return stored.epoch > replayed.epoch;
  const lead = (stored.lastBatch?.lastOffset ?? NONE) - (replayed.lastBatch?.lastOffset ?? NONE);
  return lead > 0 || (lead === 0 && replayed.hasOpenTransaction);
}

/**
 * Adds the replayed transactions to the `existing` ones. An entry is extended only to batches from
 * `repairOffset` on: earlier ones may belong to a transaction whose commit marker the leader has removed.
 */
export function mergeAborted(
  existing: Iterable<AbortedTransaction>,
  replayed: AbortedTransaction[],
  repairOffset: number,
): AbortedTransaction[] {
  // Both are sorted by last offset. `replayed` is updated in place, because a copy may not fit the heap.
  const { length } = replayed;
  let i = 0;
  for (const known of existing) {
    while (i < length && (replayed[i] as AbortedTransaction).lastOffset < known.lastOffset) i++;
    const entry = replayed[i];
    if (entry?.lastOffset !== known.lastOffset) {
      // An entry that spans an abort marker of its producer was derived while that marker had moved.
      const previous = replayed[i - 1];
      const isStale = previous?.producerId === known.producerId && previous.lastOffset > known.firstOffset;
      if (!isStale) replayed.push(known);
      continue;
    }
    const firstOffset = Math.min(known.firstOffset, Math.max(entry.firstOffset, repairOffset));
    const lastStableOffset = Math.min(known.lastStableOffset, entry.lastStableOffset);
    if (firstOffset !== entry.firstOffset || lastStableOffset !== entry.lastStableOffset)
      replayed[i] = { ...entry, firstOffset, lastStableOffset };
  }
  return replayed.length === length ? replayed : replayed.sort((a, b) => a.lastOffset - b.lastOffset);
}
