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
const MAX_WAKES_PER_TURN = 100;

/**
 * Collects woken operations and runs them together at the end of the current event loop iteration, or in a
 * separately scheduled one. A hundred appends in one iteration therefore cost a delayed fetch a single check,
 * and producers get their responses first.
 */
export class WakeQueue {
  readonly #requestTurn: () => void;
  readonly #inTurn: () => boolean;
  #woken: DelayedOperation[] = [];
  #requested = false;
  /** Operations run since the queue was last empty or `startIteration` was called. */
  #ran = 0;

  /**
   * @param scheduleIteration arranges for `startIteration` and `run` to be called in a later iteration
   * @param inIteration whether `run` will be called anyway at the end of the current iteration
   */
  constructor(requestTurn: () => void, inTurn: () => boolean) {
    this.#requestTurn = requestTurn;
    this.#inTurn = inTurn;
  }

  wake(sleeper: DelayedOperation): void {
    if (sleeper.wakePending) return;
    sleeper.wakePending = true;
    this.#woken.push(sleeper);
    if (this.#requested || this.#inTurn()) return;
    this.#requested = true;
    this.#requestTurn();
  }

  /**
   * Runs the woken operations, including any that they wake. After `MAX_WAKES_PER_ITERATION` operations, the
   * rest is deferred to a later iteration so that other work is not starved.
   */
  run(): void {
    let at = 0;
    for (; at < this.#woken.length && this.#ran < MAX_WAKES_PER_TURN; at++, this.#ran++) {
      const sleeper = this.#woken[at] as DelayedOperation;
      sleeper.wakePending = false;
      sleeper.onWake();
    }
    if (at === this.#woken.length) {
      this.#woken.length = 0;
      this.#ran = 0;
      return;
    }
    this.#woken.splice(0, at);
    if (this.#requested) return;
    this.#requested = true;
    this.#requestTurn();
  }

  /** Called when the scheduled iteration starts. Resets the budget of `run`. */
  turn(): void {
    this.#requested = false;
    this.#ran = 0;
  }
}
