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
  readonly clock: Clock;

  constructor(share: MemoryShare, clock: Clock) {
    this.share = share;
    this.clock = clock;
    share.track(() => this.entryCount * ENTRY_BYTES);
  }

  get wouldRecoveryExceedShare(): boolean {
    return (this.entryCount + this.expiredCount) * ENTRY_BYTES > this.share.limitBytes;
  }

  wouldExhaustHeap(extraEntries: number): boolean {
    return this.share.isHeapExhausted(extraEntries * ENTRY_BYTES);
  }
}

/** One log's part of the `ProducerMemory`. */
export class ProducerAccount {
  readonly #memory: ProducerMemory;
  #entryCount = 0;
  #expiredCount = 0;
  /** Until then, unknown producers must start at sequence 0, because rejected ones are not tracked. */
  #holdDeadlineMs: number | null = null;

  constructor(memory: ProducerMemory, entryCount: number) {
    this.#memory = memory;
    this.charge(entryCount);
  }

  get isBlank(): boolean {
    return this.#entryCount === 0 && this.#expiredCount === 0 && this.#holdDeadlineMs === null;
  }

  get needsSnapshot(): boolean {
    return this.#expiredCount > this.#entryCount / 10 && this.#memory.wouldRecoveryExceedShare;
  }

  /** Decides on the batch of an unknown producer. It is `held` if it might overtake a rejected batch. */
  admit(baseSequence: number): 'admitted' | 'held' | 'full' {
    const { share, clock } = this.#memory;
    if (!share.admitGrowth()) {
      this.#holdDeadlineMs = clock.monotonicMs() + HOLD_MS;
      return 'full';
    }
    const isHeld = this.#holdDeadlineMs !== null && clock.monotonicMs() < this.#holdDeadlineMs;
    return isHeld && baseSequence !== 0 ? 'held' : 'admitted';
  }

  /** A negative count releases entries. */
  charge(entryCount: number): void {
    this.#entryCount += entryCount;
    this.#memory.entryCount += entryCount;
  }

  onExpired(): void {
    this.charge(-1);
    this.#expiredCount++;
    this.#memory.expiredCount++;
  }

  onSnapshot(): void {
    this.#memory.expiredCount -= this.#expiredCount;
    this.#expiredCount = 0;
  }

  close(): void {
    this.charge(-this.#entryCount);
    this.onSnapshot();
  }
}
