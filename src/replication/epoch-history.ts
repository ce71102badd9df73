import { LeaderEpochCache } from '../log/index/leader-epoch-cache.ts';
import type { EpochEnd } from '../log/read/read-types.ts';

/**
 * Copies the leader's epoch cache with OffsetForLeaderEpoch, newest epoch first. Each response gives the
 * start offset of one epoch and the number of its predecessor. Epoch 0 has no predecessor to look up.
 */
export class EpochHistory {
  readonly copy: LeaderEpochCache;
  /** The newest epoch whose start offset is unknown, or -1 if the leader has no more. */
  #epoch: number;

  constructor(leaderEpoch: number, copy = new LeaderEpochCache()) {
    this.#epoch = leaderEpoch;
    this.copy = copy;
  }

  get #startOffset(): number {
    return this.copy.entries[0]?.startOffset ?? Infinity;
  }

  /** The epoch whose end offset is needed next, or null if the copy reaches down to `offset`. */
  nextLookup(offset: number): number | null {
    return this.#epoch > 0 && this.#startOffset > offset ? this.#epoch - 1 : null;
  }

  processEpochEnd({ epoch, endOffset }: EpochEnd): void {
    // The leader knows no epoch this high. Apache Kafka drops its latest epochs, if they have no records,
    // when it moves a log to another directory.
    if (endOffset < 0) {
      this.#epoch--;
      return;
    }
    // Below its first epoch, the leader repeats that epoch's start offset.
    const isEarlier = epoch < this.#epoch && endOffset < this.#startOffset;
    if (isEarlier) this.copy.replace([{ epoch: this.#epoch, startOffset: endOffset }, ...this.copy.entries]);
    this.#epoch = isEarlier ? epoch : -1;
  }
}
