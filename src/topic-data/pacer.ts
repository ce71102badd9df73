/** Time slicing for requests that run for a long time. */
import type { Clock } from '../io/clock.ts';

/** How long a request may occupy the event loop before it yields to the others. */
const TIME_SLICE_MS = 10;

export class Pacer {
  readonly #clock: Clock;
  #deadlineMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#deadlineMs = clock.monotonicMs() + TIME_SLICE_MS;
  }

  get isDue(): boolean {
    return this.#clock.monotonicMs() >= this.#deadlineMs;
  }

  /** Resolves in a later event loop iteration, with a new time slice. */
  pause(): Promise<void> {
    return new Promise((resolve) => {
      this.#clock.defer(() => {
        this.#deadlineMs = this.#clock.monotonicMs() + TIME_SLICE_MS;
        resolve();
      });
    });
  }
}
