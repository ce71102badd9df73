import { assert } from '../../base/assert.ts';

/** Fraction of the budget for cached pages. The rest is for index tails. */
const PAGE_SHARE = 1 / 4;
/** Tails are bucketed by size, one bucket per power of two. */
const SIZE_CLASSES = 32;

/** An index table that holds some of its entries in memory. */
export interface SpillableTable {
  /**
   * Starts writing the tail to disk so that it can be freed. Reports completion, possibly synchronously,
   * through `onSpillFinished`.
   */
  spill(): void;
  /** Evicts the table's cached pages. */
  evictPages(): void;
}

/**
 * Keeps the memory used by index tables within a budget, by evicting the oldest cached pages and spilling the
 * largest tails. Tails may exceed the budget while they are being written or if their writes fail. The excess
 * is small, because each entry corresponds to kilobytes of log written to the same disk.
 */
export class IndexMemory {
  readonly maxBytes: number;
  #tailBytes = 0;
  #spillingBytes = 0;
  #pageBytes = 0;
  /** Spill candidates by size class, oldest first within each class. */
  readonly #tails: readonly Set<SpillableTable>[] = Array.from({ length: SIZE_CLASSES }, () => new Set());
  /** Size of each table's cached pages, ordered from the least to the most recent page load. */
  readonly #pages = new Map<SpillableTable, number>();
  /** The table with the most recent page load, which is already last in `#pages`. */
  #lastReader: SpillableTable | null = null;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  get usedBytes(): number {
    return this.#tailBytes + this.#pageBytes;
  }

  /** The part of `usedBytes` that will be freed when in-flight spills complete. */
  get spillingBytes(): number {
    return this.#spillingBytes;
  }

  /**
   * Records a change in the size of a tail. Never triggers a spill; see `makeRoom`.
   * @param canSpill whether spilling the tail would free any memory
   */
  onTailResized(table: SpillableTable, oldBytes: number, bytes: number, canSpill: boolean): void {
    this.#tailBytes += bytes - oldBytes;
    if (oldBytes > 0) this.#sizeClassOf(oldBytes).delete(table);
    if (canSpill) this.#sizeClassOf(bytes).add(table);
  }

  /**
   * Spills the largest tails until another `requiredBytes` fit. Every entry added by `grow` must have been
   * filled in, since a spill may write it.
   */
  makeRoom(requiredBytes: number): void {
    const limit = this.maxBytes * (1 - PAGE_SHARE) - requiredBytes;
    for (let sizeClass = SIZE_CLASSES - 1; sizeClass >= 0; sizeClass--) {
      const tails = this.#tails[sizeClass] as Set<SpillableTable>;
      let remaining = tails.size;
      for (const table of tails) {
        if (this.#tailBytes - this.#spillingBytes <= limit) return;
        // A table that fails to spill may be re-added to the set during this iteration.
        if (remaining-- === 0) break;
        table.spill();
      }
    }
  }

  /**
   * Records the start of a spill. The table is not asked to spill again until its tail size is next reported.
   */
  onSpillStarted(table: SpillableTable, bytes: number): void {
    this.#sizeClassOf(bytes).delete(table);
    this.#spillingBytes += bytes;
  }

  /** Records the end of a spill, successful or not. `bytes` must match the `onSpillStarted` call. */
  onSpillFinished(bytes: number): void {
    this.#spillingBytes -= bytes;
    assert(this.#spillingBytes >= 0, 'a spill must finish only once');
  }

  /** Records a page load and evicts the pages of other tables if the cache is over budget. */
  onPageLoaded(table: SpillableTable, bytes: number): void {
    // Skip the update if nothing changes. Deleting and re-adding the key on every read would make V8 keep
    // reallocating the Map's hash table, and the old tables survive young-generation GC.
    if (table === this.#lastReader && this.#pages.get(table) === bytes) return;
    this.onPagesEvicted(table);
    this.#lastReader = table;
    this.#pages.set(table, bytes);
    this.#pageBytes += bytes;
    for (const oldest of this.#pages.keys()) {
      if (this.#pageBytes <= this.maxBytes * PAGE_SHARE || oldest === table) return;
      oldest.evictPages();
    }
  }

  onPagesEvicted(table: SpillableTable): void {
    if (table === this.#lastReader) this.#lastReader = null;
    this.#pageBytes -= this.#pages.get(table) ?? 0;
    this.#pages.delete(table);
  }

  #sizeClassOf(bytes: number): Set<SpillableTable> {
    return this.#tails[SIZE_CLASSES - 1 - Math.clz32(bytes)] as Set<SpillableTable>;
  }
}
