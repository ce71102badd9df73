import type { Clock } from '../io/clock.ts';
import { runSteps, type Steps } from '../base/steps.ts';

/**
 * Runs tasks one at a time, even if a task spans several event loop iterations. If the queue is idle, a task
 * starts synchronously.
 */
export class SerialQueue {
  readonly #clock: Clock;
  readonly #maxWaiting: number;
  readonly #waiting: (() => Steps<void>)[] = [];
  #isBusy = false;

  constructor(clock: Clock, maxWaiting: number) {
    this.#clock = clock;
    this.#maxWaiting = maxWaiting;
  }

  get isFull(): boolean {
    return this.#waiting.length >= this.#maxWaiting;
  }

  /** Runs `task` after all earlier tasks. An exception from a task is a bug and is rethrown. */
  add(task: () => Steps<void>): void {
    this.#waiting.push(task);
    this.#drain();
  }

  #drain(): void {
    // A task that completes synchronously continues this loop instead of recursing.
    while (!this.#isBusy) {
      const task = this.#waiting.shift();
      if (task === undefined) return;
      this.#isBusy = true;
      let isInline = true;
      runSteps(this.#clock, task(), (error) => {
        this.#isBusy = false;
        if (error !== null) throw error;
        if (!isInline) this.#drain();
      });
      isInline = false;
    }
  }
}
