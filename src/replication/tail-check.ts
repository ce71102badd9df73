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
  /** The fetch offset that the last comparison has cleared, or infinity. */
  #checkedOffset = Infinity;
  #retries = 0;

  constructor(log: PartitionLog, leaderEpoch: number) {
    this.#log = log;
    this.#leaderEpoch = leaderEpoch;
  }

  /**
   * Whether the records below `fetchOffset` must be compared before a fetch acknowledges them. The epochs
   * suffice if they are trusted and the records either begin in the preceding epoch, whose end the leader
   * assigned itself, or end in the current one.
   */
  isDue(fetchOffset: number): boolean {
    const log = this.#log;
    if (this.#startOffset >= fetchOffset || fetchOffset === this.#checkedOffset) return false;
    // A refetch compares the batches that it passes.
    if (this.#checkedOffset < fetchOffset && fetchOffset < log.logEndOffset) return false;
    if (log.corruption.hasRebuiltEpochs) return true;
    return (
      log.epochOfOffset(fetchOffset - 1) < this.#leaderEpoch &&
      log.epochOfOffset(this.#startOffset) + 1 < this.#leaderEpoch
    );
  }

  get #startOffset(): number {
    return Math.max(this.#log.highWatermark, this.#log.localStartOffset);
  }

  /**
   * Compares the records below `fetchOffset`. The check remains due unless the result is null.
   * @param divergingOffset where the logs diverge according to the leader's epochs
   */
  run(
    { fetchOffset, divergingOffset }: { readonly fetchOffset: number; readonly divergingOffset: number },
    fetchBatches: FetchBatches,
    done: (result: Comparison) => void,
  ): void {
    const finish = (result: Comparison): void => {
      if (typeof result === 'number' || (result !== null && this.#retries++ < MAX_RETRIES))
        return done(result);
      this.#checkedOffset = fetchOffset;
      return done(null);
    };
    const startOffset = this.#startOffset;
    const endOffset = Math.min(fetchOffset, divergingOffset);
    if (startOffset >= endOffset) finish(null);
    else this.#log.corruption.findDivergence({ startOffset, endOffset, fetchBatches }, finish);
  }
}
