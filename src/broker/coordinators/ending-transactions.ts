import type { Clock, TimerHandle } from '../../io/clock.ts';

/** Maximum time a request waits for the previous transaction to complete. */
const PATIENCE_MS = 50;

/**
 * Holds requests that arrive while their producer's previous transaction is completing, which usually takes a
 * few milliseconds.
 */
export class EndingTransactions {
  readonly #clock: Clock;
  /** Waiters by transactional id. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `callback` once, when the transaction completes or after `MAX_WAIT_MS`. */
  wait(transactionalId: string, then: () => void): void {
    const waiting = this.#waiting.get(transactionalId) ?? new Set();
    this.#waiting.set(transactionalId, waiting);
    const go = (): void => {
      this.#clock.cancel(timer);
      waiting.delete(go);
      if (waiting.size === 0 && this.#waiting.get(transactionalId) === waiting)
        this.#waiting.delete(transactionalId);
      then();
    };
    const timer: TimerHandle = this.#clock.schedule(this.#clock.monotonicMs() + PATIENCE_MS, go);
    waiting.add(go);
  }

  /** Resumes the requests that are waiting for the transaction. */
  ended(transactionalId: string): void {
    for (const go of this.#waiting.get(transactionalId) ?? []) go();
  }
}
