import { LastFetchResponses } from './last-fetch-responses.ts';
import { SkippedPartitions } from './range-limit.ts';

/** A fetch that is waiting for records. */
export interface DelayedFetch {
  /** Position in `DelayedFetches`, which manages it. */
  delayedIndex?: number;
  /** Completes the fetch with the data available so far. */
  onDeadline(): void;
}

/** Tracks the broker's delayed fetches so that shutdown can complete them. */
export class DelayedFetches {
  /** The most recent fetch responses sent to consumers. */
  readonly lastResponses: LastFetchResponses = new LastFetchResponses();
  readonly skipped: SkippedPartitions = new SkippedPartitions();
  /** Unordered. A Set would hash every fetch, and reallocate its table every few requests. */
  readonly #fetches: DelayedFetch[] = [];
  #stopped = false;

  get size(): number {
    return this.#fetches.length;
  }

  /** Whether fetches must complete immediately because the broker is shutting down. */
  get stopped(): boolean {
    return this.#stopped;
  }

  add(delayed: DelayedFetch): void {
    if (!isDelayed(delayed)) delayed.delayedIndex = this.#fetches.push(delayed) - 1;
  }

  delete(delayed: DelayedFetch): void {
    const index = delayed.delayedIndex ?? -1;
    if (index < 0) return;
    delayed.delayedIndex = -1;
    const last = this.#fetches.pop() as DelayedFetch;
    if (last === delayed) return;
    this.#fetches[index] = last;
    last.delayedIndex = index;
  }

  /** Completes all delayed fetches with the data available, and prevents new fetches from waiting. */
  stopWaiting(): void {
    this.#stopped = true;
    for (const delayed of this.#fetches.slice()) if (isDelayed(delayed)) delayed.onDeadline();
  }
}

function isDelayed({ delayedIndex = -1 }: DelayedFetch): boolean {
  return delayedIndex >= 0;
}
