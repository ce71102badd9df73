import type { Clock } from '../../io/clock.ts';
import type { Steps } from '../../base/steps.ts';

/** A throttled caller wakes up at least this often, in case the rate has changed. */
const MAX_WAIT_MS = 1_000;

/** Limits the combined read and write rate of all cleaners (`log.cleaner.io.max.bytes.per.second`). */
export class IoThrottle {
  readonly #clock: Clock;
  #bytesPerSecond: number;
  /** Total bytes requested so far, and how many of them the rate has allowed. */
  #usedBytes = 0;
  #paidBytes = 0;
  #paidAtMs: number;

  constructor(clock: Clock, bytesPerSecond: number) {
    this.#clock = clock;
    this.#bytesPerSecond = bytesPerSecond;
    this.#paidAtMs = clock.monotonicMs();
  }

  /** Changes the rate, including for callers that are already waiting. */
  changeRate(bytesPerSecond: number): void {
    this.#pay();
    this.#bytesPerSecond = bytesPerSecond;
  }

  /** Waits until the rate allows another `bytes`. */
  *pass(bytes: number): Steps<void> {
    this.#pay();
    this.#usedBytes += bytes;
    const endBytes = this.#usedBytes;
    for (;;) {
      const waitMs = ((endBytes - this.#paidBytes) / this.#bytesPerSecond) * 1000;
      if (waitMs < 1) break;
      const untilMs = this.#clock.monotonicMs() + Math.min(waitMs, MAX_WAIT_MS);
      yield (resume) => void this.#clock.schedule(untilMs, resume);
      this.#pay();
    }
    yield;
  }

  /** Credits the elapsed time. Idle time does not accumulate credit. */
  #pay(): void {
    const nowMs = this.#clock.monotonicMs();
    const dueBytes = ((nowMs - this.#paidAtMs) / 1000) * this.#bytesPerSecond;
    this.#paidBytes = Math.min(this.#usedBytes, this.#paidBytes + dueBytes);
    this.#paidAtMs = nowMs;
  }
}
