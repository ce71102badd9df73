import type { Clock } from '../../io/clock.ts';
import type { Steps } from '../../base/steps.ts';

/** A throttled caller wakes up at least this often, in case the rate has changed. */
const MAX_WAIT_MS = 1_000;

/** Limits the combined read and write rate of all cleaners (`log.cleaner.io.max.bytes.per.second`). */
export class IoThrottle {
  readonly #clock: Clock;
  #bytesPerSecond: number;
  /** Total bytes requested so far, and how many of them the rate has allowed. */
  #requestedBytes = 0;
  #allowedBytes = 0;
  #lastRefillMs: number;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#lastRefillMs = clock.monotonicMs();
  }

  /** Changes the rate, including for callers that are already waiting. */
  setRate(bytesPerSecond: number): void {
    this.#refill();
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Waits until the rate allows another `bytes`. */
  *acquire(bytes: number): Steps<void> {
    this.#refill();
    this.#requestedBytes += bytes;
    // Callers are served in order: each proceeds once its own bytes and all earlier requests are allowed.
    const endBytes = this.#requestedBytes;
    for (;;) {
      const waitMs = ((endBytes - this.#allowedBytes) / this.#bytesPerSecond) * 1000;
      if (waitMs < 1) break;
      const untilMs = this.#clock.monotonicMs() + Math.min(waitMs, MAX_WAIT_MS);
      yield (resume) => void this.#clock.schedule(untilMs, resume);
      this.#refill();
    }
    yield;
  }

  /** Credits the elapsed time. Idle time does not accumulate credit. */
  #refill(): void {
    const nowMs = this.#clock.monotonicMs();
    const creditBytes = ((nowMs - this.#lastRefillMs) / 1000) * this.#bytesPerSecond;
    this.#allowedBytes = Math.min(this.#requestedBytes, this.#allowedBytes + creditBytes);
    this.#lastRefillMs = nowMs;
  }
}
