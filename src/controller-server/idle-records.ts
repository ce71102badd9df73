import type { Clock, TimerHandle } from '../io/clock.ts';

/**
 * Makes the active controller append a no-op record after `metadata.max.idle.interval.ms` without a write
 * (KIP-835), so that followers can tell an idle cluster from a network partition. The timer runs only
 * while the log has followers.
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

  onAppend(): void {
    this.#lastAppendMs = this.#clock.monotonicMs();
  }

  /** Called whenever the active controller finds that another node fetches the log. */
  start(): void {
    if (this.#intervalMs > 0 && this.#timer === null) this.#armTimer();
  }

  stop(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
  }

  #armTimer(): void {
    this.#timer = this.#clock.schedule(this.#lastAppendMs + this.#intervalMs, () => {
      this.#timer = null;
      if (this.#clock.monotonicMs() < this.#lastAppendMs + this.#intervalMs) return this.#armTimer();
      this.onAppend();
      this.#write();
    });
  }
}
