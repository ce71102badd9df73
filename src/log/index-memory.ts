import { assert } from '../base/assert.ts';

/** Default memory budget for the indexes of all logs. */
export const MAX_INDEX_BYTES = 64 * 1024 * 1024;
/** Fraction of the budget for cached pages. The rest is for index tails. */
const PAGE_SHARE = 1 / 4;
/** Tails are bucketed by size, one bucket per power of two. */
const CLASSES = 32;

/** An index table that holds some of its entries in memory. */
export interface MemoryHolder {
  /**
   * Starts writing the tail to disk so that it can be freed. Reports completion, possibly synchronously,
   * through `onSpillFinished`.
   */
  spill(): void;
  /** Evicts the table's cached pages. */
  dropPage(): void;
}

/**
 * Keeps the memory used by index tables within a budget, by evicting the oldest cached pages and spilling the
 * largest tails. Tails that are being written, or cannot be, may exceed the budget. The excess is small,
 * because each entry corresponds to kilobytes of log written to the same disk.
 */
export class IndexMemory {
  readonly maxBytes: number;
  #tailBytes = 0;
  #leavingBytes = 0;
  #pageBytes = 0;
  /** Spill candidates by size class, oldest first within each class. */
  readonly #tails: readonly Set<MemoryHolder>[] = Array.from({ length: CLASSES }, () => new Set());
  /** Size of each table's cached pages, ordered from the least to the most recent page load. */
  readonly #pages = new Map<MemoryHolder, number>();
  #lastReader: MemoryHolder | null = null;

  constructor(maxBytes = MAX_INDEX_BYTES) {
    this.maxBytes = maxBytes;
  }

  get heldBytes(): number {
    return this.#tailBytes + this.#pageBytes;
  }

  /** The part of `usedBytes` that will be freed when in-flight spills complete. */
  get leavingBytes(): number {
    return this.#leavingBytes;
  }

  /**
   * Records a change in the size of a tail. Never triggers a spill; see `makeRoom`.
   * @param canSpill whether spilling the tail would free any memory
   */
  resized(holder: MemoryHolder, formerBytes: number, bytes: number, canSpill: boolean): void {
    this.#tailBytes += bytes - formerBytes;
    if (formerBytes > 0) this.#classOf(formerBytes).delete(holder);
    if (canSpill) this.#classOf(bytes).add(holder);
  }

  /** Spills the largest tails until another `requiredBytes` fit. No table may have an unfilled entry. */
  makeRoom(wantedBytes: number): void {
    const limit = this.maxBytes * (1 - PAGE_SHARE) - wantedBytes;
    for (let c = CLASSES - 1; c >= 0; c--) {
      const tails = this.#tails[c] as Set<MemoryHolder>;
      let left = tails.size;
      for (const holder of tails) {
        if (this.#tailBytes - this.#leavingBytes <= limit) return;
        // A table that fails to spill may be re-added to the set during this iteration.
        if (left-- === 0) break;
        holder.spill();
      }
    }
  }

  /**
   * Records the start of a spill. The table is not asked to spill again until its tail size is next reported.
   */
  spilling(holder: MemoryHolder, bytes: number): void {
    this.#classOf(bytes).delete(holder);
    this.#leavingBytes += bytes;
  }

  /** Records the end of a spill, successful or not. `bytes` must match the `onSpillStarted` call. */
  spilled(bytes: number): void {
    this.#leavingBytes -= bytes;
    assert(this.#leavingBytes >= 0, 'a spill must finish only once');
  }

  /** Records a page load and evicts the pages of other tables if the cache is over budget. */
  pageRead(holder: MemoryHolder, bytes: number): void {
    // Deleting and re-adding the key on every read would leave a chain of old Map tables that survives
    // young-generation GC.
    if (holder === this.#lastReader && this.#pages.get(holder) === bytes) return;
    this.pageDropped(holder);
    this.#lastReader = holder;
    this.#pages.set(holder, bytes);
    this.#pageBytes += bytes;
    for (const oldest of this.#pages.keys()) {
      if (this.#pageBytes <= this.maxBytes * PAGE_SHARE || oldest === holder) return;
      oldest.dropPage();
    }
  }

  pageDropped(holder: MemoryHolder): void {
    if (holder === this.#lastReader) this.#lastReader = null;
    this.#pageBytes -= this.#pages.get(holder) ?? 0;
    this.#pages.delete(holder);
  }

  #classOf(bytes: number): Set<MemoryHolder> {
    return this.#tails[CLASSES - 1 - Math.clz32(bytes)] as Set<MemoryHolder>;
  }
}
