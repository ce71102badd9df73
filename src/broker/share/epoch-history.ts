/** Finds where a leader's log diverges from the one that a share partition's state describes (ADR 45). */
import { type EpochStart, MAX_EPOCH_HISTORY, type StoredState } from '../../coordinator/share/share-state.ts';
import type { PartitionLog } from '../../log/partition-log.ts';

type EpochLookup = Pick<PartitionLog, 'endOffsetForEpoch' | 'logStartOffset'>;

export function epochHistoryOf(log: EpochLookup, leaderEpoch: number): EpochStart[] {
  const history: EpochStart[] = [];
  let epoch = leaderEpoch;
  while (history.length < MAX_EPOCH_HISTORY) {
    const previous = log.endOffsetForEpoch(epoch - 1);
    history.push({ epoch, startOffset: previous?.endOffset ?? log.logStartOffset });
    if (previous === null || previous.endOffset <= log.logStartOffset) break;
    epoch = previous.epoch;
  }
  return history;
}

/**
 * Two logs agree up to the earlier end of their last common epoch. If the history has no such epoch, none of
 * the records is known to have been delivered.
 */
export function divergenceOffset(
  log: EpochLookup,
  { writerEpoch, epochHistory }: Pick<StoredState, 'writerEpoch' | 'epochHistory'>,
): number {
  const oldest = epochHistory.at(-1);
  if (oldest === undefined) return log.endOffsetForEpoch(writerEpoch)?.endOffset ?? Infinity;
  let writerEndOffset = Infinity;
  for (const { epoch, startOffset } of epochHistory) {
    const local = log.endOffsetForEpoch(epoch);
    if (local?.epoch === epoch) return Math.min(local.endOffset, writerEndOffset);
    writerEndOffset = startOffset;
  }
  // An in-sync replica may not have learned that the writer deleted all of their records.
  const isComplete = epochHistory.length < MAX_EPOCH_HISTORY;
  const wasDeleted = isComplete && log.endOffsetForEpoch(oldest.epoch)?.endOffset === oldest.startOffset;
  return wasDeleted ? oldest.startOffset : log.logStartOffset;
}
