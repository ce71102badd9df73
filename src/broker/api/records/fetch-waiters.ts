import { LastAnswers } from './last-answers.ts';

/** A fetch that is waiting for records. */
export interface WaitingFetch {
  /** Completes the fetch with the data available so far. */
  onDeadline(): void;
}

/** Tracks the broker's delayed fetches. */
export class FetchWaiters {
  /** The most recent fetch responses sent to consumers. */
  readonly answers: LastAnswers = new LastAnswers();
  readonly #calls = new Set<WaitingFetch>();
  #stopped = false;

  get size(): number {
    return this.#calls.size;
  }

  /** Whether fetches must complete immediately because the broker is shutting down. */
  get stopped(): boolean {
    return this.#stopped;
  }

  add(call: WaitingFetch): void {
    this.#calls.add(call);
  }

  delete(call: WaitingFetch): void {
    this.#calls.delete(call);
  }

  /** Completes all delayed fetches with the data available, and prevents new fetches from waiting. */
  stopWaiting(): void {
    this.#stopped = true;
    for (const call of this.#calls) call.onDeadline();
  }
}
