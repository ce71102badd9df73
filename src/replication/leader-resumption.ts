import type { Steps } from '../base/steps.ts';
import type { PartitionLog } from '../log/partition-log.ts';
import type { Assignment } from './leader-state.ts';

/**
 * Delays a leader that may have lost its log, until tiered storage has continued that log after the remote
 * records. It would otherwise discard them and reuse their offsets.
 */
export class LeaderResumption {
  readonly leaderEpoch: number;
  readonly #onSettled: () => void;
  /** Non-null while the log is being changed. */
  #waiters: (() => void)[] | null = null;
  #isEnded = false;
  #isComplete = false;

  constructor(leaderEpoch: number, onSettled: () => void) {
    this.leaderEpoch = leaderEpoch;
    this.#onSettled = onSettled;
  }

  /** Other in-sync replicas would confirm the log's end. */
  static isNeeded(log: PartitionLog, { leaderEpoch, isr }: Assignment): boolean {
    if (log.config.tiering === null || leaderEpoch === 0 || isr.length > 1) return false;
    return log.tier.mayBeLost || log.tier.transactionsWithLostMarkers().length > 0;
  }

  get isWaiting(): boolean {
    return !this.#isEnded;
  }

  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Runs `restore` unless the role has changed. Further role changes wait for it. */
  *run(restore: Steps<void>): Steps<void> {
    if (this.#isEnded) return;
    const waiters = [this.#onSettled];
    this.#waiters = waiters;
    this.#isEnded = true;
    try {
      yield* restore;
      this.#isComplete = true;
    } finally {
      this.#waiters = null;
      for (const done of waiters) done();
    }
  }

  /** Calls `done` once the log is not being changed. */
  end(done: () => void): void {
    this.#isEnded = true;
    if (this.#waiters === null) done();
    else this.#waiters.push(done);
  }
}
