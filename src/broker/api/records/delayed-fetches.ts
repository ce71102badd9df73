import { LastFetchResponses } from './last-fetch-responses.ts';
import { SkippedPartitions } from './range-limit.ts';

/** A fetch that is waiting for records. */
export interface DelayedFetch {
  /** Completes the fetch with the data available so far. */
  onDeadline(): void;
}

/** Tracks the broker's delayed fetches so that shutdown can complete them. */
export class DelayedFetches {
  /** The most recent fetch responses sent to consumers. */
  readonly lastResponses: LastFetchResponses = new LastFetchResponses();
  readonly skipped: SkippedPartitions = new SkippedPartitions();
  readonly #fetches = new Set<DelayedFetch>();
  #stopped = false;

  get size(): number {
    return this.#fetches.size;
  }

  /** Whether fetches must complete immediately because the broker is shutting down. */
  get stopped(): boolean {
    return this.#stopped;
  }

  add(delayed: DelayedFetch): void {
    this.#fetches.add(delayed);
  }

  delete(delayed: DelayedFetch): void {
    this.#fetches.delete(delayed);
  }

  /** Completes all delayed fetches with the data available, and prevents new fetches from waiting. */
  stopWaiting(): void {
    this.#stopped = true;
    for (const delayed of this.#fetches) delayed.onDeadline();
  }
}
