import type { PartitionLog } from '../log/partition-log.ts';
import type { Comparison, FetchBatches } from '../log/repair/tail-comparison.ts';

/** With the fetcher's backoff, this leaves several seconds for a repair to start, or a leader to resign. */
const MAX_RETRIES = 10;

/**
 * Tracks whether a follower's uncommitted records have yet to be compared with its leader's (ADR 57). Until
 * then, the follower must keep what triggers the check, so that another epoch or a restart repeats it: its
 * high watermark and the marker of rebuilt epochs.
 */
export class TailCheck {
  readonly #log: PartitionLog;
  readonly #leaderEpoch: number;
  /** The log end offset at the last comparison. */
  #checkedEndOffset = -1;
  #retries = 0;

  constructor(log: PartitionLog, leaderEpoch: number) {
    this.#log = log;
    this.#leaderEpoch = leaderEpoch;
  }

  /**
   * Records of the preceding epoch need no check, because the leader assigned its end itself, unless this log
   * took its epochs from headers that may be corrupt. Neither do those that this leader has added to.
   */
  get isDue(): boolean {
    const log = this.#log;
    if (this.#startOffset >= log.logEndOffset || log.logEndOffset === this.#checkedEndOffset) return false;
    if (log.corruption.hasRebuiltEpochs) return true;
    return (
      log.latestEpoch < this.#leaderEpoch && log.epochOfOffset(this.#startOffset) + 1 < this.#leaderEpoch
    );
  }

  get #startOffset(): number {
    return Math.max(this.#log.highWatermark, this.#log.localStartOffset);
  }

  /** Compares the records below `endOffset`. The check remains due unless the result is null. */
  run(endOffset: number, fetchBatches: FetchBatches, done: (result: Comparison) => void): void {
    const finish = (result: Comparison): void => {
      if (typeof result === 'number' || (result !== null && this.#retries++ < MAX_RETRIES))
        return done(result);
      this.#checkedEndOffset = this.#log.logEndOffset;
      return done(null);
    };
    const startOffset = this.#startOffset;
    if (startOffset >= endOffset) finish(null);
    else this.#log.corruption.findDivergence({ startOffset, endOffset, fetchBatches }, finish);
  }
}
