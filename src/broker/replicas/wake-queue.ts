/**
 * An operation that waits for progress. Multiple wake-ups before it runs are coalesced into one `onWake`
 * call.
 */
export interface DelayedOperation {
  /** Set by the queue while the operation is enqueued. */
  wakePending: boolean;
  /** Checks whether the operation can complete. */
  onWake(): void;
}

/** Each operation takes about 20 µs to check its partitions and possibly respond. */
const MAX_WAKES_PER_ITERATION = 100;

/**
 * Collects woken operations and runs them together at the end of the current event loop iteration, or in a
 * separately scheduled one. A hundred appends in one iteration therefore cost a delayed fetch a single check,
 * and producers get their responses first.
 */
export class WakeQueue {
  readonly #scheduleIteration: () => void;
  readonly #isInIteration: () => boolean;
  #woken: DelayedOperation[] = [];
  #isScheduled = false;
  /** Operations run since the queue was last empty or `startIteration` was called. */
  #runCount = 0;

  /**
   * @param scheduleIteration arranges for `startIteration` and `run` to be called in a later iteration
   * @param isInIteration whether `run` will be called anyway at the end of the current iteration
   */
  constructor(scheduleIteration: () => void, isInIteration: () => boolean) {
    this.#scheduleIteration = scheduleIteration;
    this.#isInIteration = isInIteration;
  }

  wake(operation: DelayedOperation): void {
    if (operation.wakePending) return;
    operation.wakePending = true;
    this.#woken.push(operation);
    if (this.#isScheduled || this.#isInIteration()) return;
    this.#isScheduled = true;
    this.#scheduleIteration();
  }

  /**
   * Runs the woken operations, including any that they wake. After `MAX_WAKES_PER_ITERATION` operations, the
   * rest is deferred to a later iteration so that other work is not starved.
   */
  run(): void {
    let index = 0;
    for (
      ;
      index < this.#woken.length && this.#runCount < MAX_WAKES_PER_ITERATION;
      index++, this.#runCount++
    ) {
      const operation = this.#woken[index] as DelayedOperation;
      operation.wakePending = false;
      operation.onWake();
    }
    if (index === this.#woken.length) {
      if (index > 0) this.#woken = [];
      this.#runCount = 0;
      return;
    }
    this.#woken.splice(0, index);
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    this.#scheduleIteration();
  }

  /** Called when the scheduled iteration starts. Resets the budget of `run`. */
  startIteration(): void {
    this.#isScheduled = false;
    this.#runCount = 0;
  }
}
