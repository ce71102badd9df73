import { LeaderEpochCache } from '../log/index/leader-epoch-cache.ts';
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
