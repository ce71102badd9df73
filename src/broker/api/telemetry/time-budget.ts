import type { Clock } from '../../../io/clock.ts';

/** The share of the event loop's time that pushes may use in the long run. */
const MAX_SHARE = 0.2;
const MAX_BURST_MS = 500;

/**
 * Bounds the time that all clients together spend on pushes. The push interval does not, because a client
 * can choose a new instance ID for every push.
 */
export class TimeBudget {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  #balanceMs = MAX_BURST_MS;
  #refilledMs: number;

  constructor(clock: Pick<Clock, 'monotonicMs'>) {
    this.#clock = clock;
    this.#refilledMs = clock.monotonicMs();
  }

  /** Runs `work` and charges its duration. Returns null without running it if the budget is exhausted. */
  run<T>(work: () => T): T | null {
    const startMs = this.#clock.monotonicMs();
    this.#balanceMs = Math.min(MAX_BURST_MS, this.#balanceMs + (startMs - this.#refilledMs) * MAX_SHARE);
    this.#refilledMs = startMs;
    if (this.#balanceMs <= 0) return null;
    const result = work();
    this.#balanceMs -= this.#clock.monotonicMs() - startMs;
    return result;
  }
}
