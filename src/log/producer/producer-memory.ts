import { MemoryShare } from '../../base/memory-budget.ts';

/** An entry and its map slot take 260 bytes with one batch, and 390 with five. */
const ENTRY_BYTES = 320;
/** Eviction starts before the share is full, so that a steady turnover of producers is not rejected. */
const EVICTION_THRESHOLD = 0.75;
export const PRODUCER_TICK_MS = 10_000;

/** Accounts for the producer entries of all logs. */
export class ProducerMemory {
  readonly share: MemoryShare;
  entryCount = 0;
  /**
   * A coarse clock that advances at most once per `PRODUCER_TICK_MS`. Record timestamps cannot show that a
   * producer is idle, because the client chooses them.
   */
  tick = 0;

  constructor(share = new MemoryShare()) {
    this.share = share;
    share.track(() => this.entryCount * ENTRY_BYTES);
  }

  get needsEviction(): boolean {
    return this.entryCount > 0 && this.share.usedBytes >= this.share.limitBytes * EVICTION_THRESHOLD;
  }
}

/** A batch that was pipelined behind a rejected one has arrived or timed out after this many ticks. */
const HOLD_TICKS = 4;

/** The part of the accounting that only logs under memory pressure need. */
export class ProducerPressure {
  /** Evicted entries that recovery would rebuild from the active segment. */
  unsavedEvictions = 0;
  lastRejectionTick = Number.NEGATIVE_INFINITY;

  /**
   * Whether a batch of an unknown producer could overtake one that was rejected. Rejected producers are not
   * tracked individually, since there is no memory for them.
   */
  mayOvertake(baseSequence: number, tick: number): boolean {
    return baseSequence !== 0 && tick - this.lastRejectionTick < HOLD_TICKS;
  }
}
