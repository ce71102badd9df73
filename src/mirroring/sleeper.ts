import { assert } from '../base/assert.ts';
import type { Steps } from '../base/steps.ts';
import type { Clock } from '../io/clock.ts';

/** A delay of one task, which others can cut short. */
export class Sleeper {
  readonly #clock: Clock;
  #wake: (() => void) | null = null;
  #isClosed = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  *sleep(durationMs: number): Steps<void> {
    const clock = this.#clock;
    assert(this.#wake === null, 'only one task may sleep');
    yield (resume) => {
      if (this.#isClosed) return resume();
      const timer = clock.schedule(clock.monotonicMs() + durationMs, () => this.wake());
      this.#wake = () => {
        clock.cancel(timer);
        this.#wake = null;
        resume();
      };
    };
  }

  /** Resumes the task synchronously, if it is sleeping. */
  wake(): void {
    this.#wake?.();
  }

  /** Also ends all later sleeps immediately. */
  close(): void {
    this.#isClosed = true;
    this.wake();
  }
}
