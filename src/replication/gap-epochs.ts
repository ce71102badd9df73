import { LeaderEpochCache } from '../log/index/leader-epoch-cache.ts';
import { BATCH_HEADER_BYTES, BatchView, CURRENT_MAGIC } from '../records/batch.ts';
import { EpochHistory } from './epoch-history.ts';

/**
 * The leader's epochs that may start in an offset gap, which no batch header shows. A copy that started each
 * epoch at its first remaining batch could not detect, once it leads, that a follower diverged in the gap.
 */
export class GapEpochs {
  readonly epochs = new LeaderEpochCache();
  readonly history: EpochHistory;
  /** The lowest offset whose epoch is needed. */
  offset = Infinity;

  constructor(leaderEpoch: number) {
    this.history = new EpochHistory(leaderEpoch, this.epochs);
  }

  /** The epoch whose end offset is needed before the next append, or null. */
  get nextLookup(): number | null {
    return this.history.nextLookup(this.offset);
  }
}

/** Returns the start of the first gap before a new epoch if `records` are appended to `log`, or null. */
export function findEpochGap(
  records: Buffer,
  log: { readonly logEndOffset: number; readonly latestEpoch: number },
): number | null {
  let { logEndOffset: nextOffset, latestEpoch } = log;
  const view = new BatchView();
  for (let position = 0; position + BATCH_HEADER_BYTES <= records.length; position += view.sizeBytes) {
    const { magic, sizeBytes, baseOffset, endOffset, partitionLeaderEpoch } = view.moveTo(records, position);
    if (!(sizeBytes > 0)) break;
    if (magic !== CURRENT_MAGIC) continue;
    if (baseOffset > nextOffset && partitionLeaderEpoch > latestEpoch) return nextOffset;
    nextOffset = endOffset;
    latestEpoch = partitionLeaderEpoch;
  }
  return null;
}
