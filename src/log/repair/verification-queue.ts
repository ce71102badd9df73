import { runSteps, type Steps, type StepClock } from '../../base/steps.ts';

/**
 * Maximum queued verifications. Further ones are dropped; a consumer that is really stuck will trigger
 * another.
 */
const MAX_QUEUED = 1024;

/** Runs a broker's verifications one at a time, and never inside the request that triggered one. */
export class VerificationQueue {
  readonly #clock: StepClock;
  /** The first element is the running verification. */
  readonly #queue: Steps<void>[] = [];

  constructor(clock: StepClock) {
    this.#clock = clock;
  }

  /**
   * Queues a verification, or drops it if the queue is full. `steps` must handle expected errors such as
   * `DiskError` itself, because anything that it throws is rethrown.
   */
  add(steps: Steps<void>): void {
    if (this.#queue.length < MAX_QUEUED && this.#queue.push(steps) === 1) this.#runFirst();
  }

  #runFirst(): void {
    this.#clock.defer(() =>
      runSteps(this.#clock, this.#queue[0] as Steps<void>, (error) => {
        this.#queue.shift();
        if (this.#queue.length > 0) this.#runFirst();
        if (error !== null) throw error;
      }),
    );
  }
}
