import type { MemoryShare } from '../../base/memory-budget.ts';
import type { Clock } from '../../io/clock.ts';

/**
 * An entry and its map slot take 240 bytes with one batch, and this with five. The full size is charged from
 * the start, because a known producer's batches are never rejected.
 */
const ENTRY_BYTES = 380;
/** A batch that was pipelined behind a rejected one has arrived or timed out after this long. */
const HOLD_MS = 40_000;

/** Accounts for the producer entries of all logs. */
export class ProducerMemory {
  entryCount = 0;
  /** Entries that expired after their log's last snapshot. Recovery may rebuild them. */
  expiredCount = 0;
  readonly share: MemoryShare;
  readonly #clock: Clock;

  constructor(share: MemoryShare, clock: Clock) {
    this.share = share;
    this.#clock = clock;
    share.track(() => this.entryCount * ENTRY_BYTES);
  }

  get wouldRecoveryExceedShare(): boolean {
    return (this.entryCount + this.expiredCount) * ENTRY_BYTES > this.share.limitBytes;
  }

  /** Returns the time until which batches may still arrive that were sent behind one rejected now. */
  holdDeadlineMs(): number {
    return this.#clock.monotonicMs() + HOLD_MS;
  }

  hasPassed(deadlineMs: number): boolean {
    return this.#clock.monotonicMs() >= deadlineMs;
  }
}
