import type { Clock, TimerHandle } from '../io/clock.ts';

/**
 * Makes the active controller append a no-op record after `metadata.max.idle.interval.ms` without a write
 * (KIP-835), so that followers can tell an idle cluster from a network partition. Only an append to a log
 * that has followers starts the timer.
 */
export class IdleRecords {
  readonly #clock: Clock;
  readonly #intervalMs: number;
  readonly #write: () => void;
  #lastAppendMs = 0;
  #timer: TimerHandle | null = null;

  /**
   * @param intervalMs 0 disables idle records
   * @param write appends the record if this node is still the leader
   */
  constructor(clock: Clock, intervalMs: number, write: () => void) {
    this.#clock = clock;
    this.#intervalMs = intervalMs;
    this.#write = write;
  }

  /**
   * Called after each append.
   * @param hasFollowers whether any other node fetches the log
   */
  onAppend(hasFollowers: boolean): void {
    this.#lastAppendMs = this.#clock.monotonicMs();
    if (hasFollowers && this.#intervalMs > 0 && this.#timer === null) this.#armTimer();
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
  }

  #armTimer(): void {
    this.#timer = this.#clock.schedule(this.#lastAppendMs + this.#intervalMs, () => {
      this.#timer = null;
      if (this.#clock.monotonicMs() < this.#lastAppendMs + this.#intervalMs) this.#armTimer();
      else this.#write();
    });
  }
}
