import type { Clock, TimerHandle } from '../../io/clock.ts';

/** Maximum time a request waits for the previous transaction to complete. */
const MAX_WAIT_MS = 50;

/**
 * Holds requests that arrive while their producer's previous transaction is completing, which usually takes a
 * few milliseconds.
 */
export class TransactionCompletionWaiters {
  readonly #clock: Clock;
  /** Waiters by transactional id. */
  readonly #waiting = new Map<string, Set<() => void>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `callback` once, when the transaction completes or after `MAX_WAIT_MS`. */
  wait(transactionalId: string, callback: () => void): void {
    const waiting = this.#waiting.get(transactionalId) ?? new Set();
    this.#waiting.set(transactionalId, waiting);
    const resume = (): void => {
      this.#clock.cancel(timer);
      waiting.delete(resume);
      if (waiting.size === 0 && this.#waiting.get(transactionalId) === waiting)
        this.#waiting.delete(transactionalId);
      callback();
    };
    const timer: TimerHandle = this.#clock.schedule(this.#clock.monotonicMs() + MAX_WAIT_MS, resume);
    waiting.add(resume);
  }

  /** Resumes the requests that are waiting for the transaction. */
  notifyCompleted(transactionalId: string): void {
    for (const resume of this.#waiting.get(transactionalId) ?? []) resume();
  }
}
