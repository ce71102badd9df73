import { assert } from '../../../base/assert.ts';
import { Fifo } from '../../../base/fifo.ts';
import type { BudgetedCache, DescriptorBudget } from '../descriptor-budget.ts';

/** Writes and flushes that a device may always have in flight, however many hang on another. */
const MIN_IO_PER_QUEUE = 4;
/** Directory flushes and file replacements each hold a descriptor outside the cache. */
const MAX_IO = 512;

/**
 * A file whose descriptor the cache may close and reopen at any time, unless it is pinned by a lease or an
 * in-flight call.
 *
 *     closed ── acquire ──> open ── pin ──> open, pinned
 *        └─ eviction, drop ──┘ └─── last unpin ───┘
 */
export abstract class CachedDescriptor {
  /** -1 while closed. Only the cache may modify this field and those below. */
  descriptor = -1;
  pins = 0;
  /** Whether the file was used since eviction last considered it. */
  isReferenced = false;
  older: CachedDescriptor | null = null;
  newer: CachedDescriptor | null = null;

  /**
   * Opens the file.
   * @throws a system error; on `EMFILE` or `ENFILE` the cache closes other files and retries
   */
  abstract openDescriptor(): number;
  abstract closeDescriptor(descriptor: number): void;
}

/**
 * Limits the number of open files. Pinned files are never closed, so the limit can be exceeded
 * until they are unpinned.
 *
 * Eviction approximates LRU with the second-chance algorithm, so that using a file modifies only that file.
 * Moving it within a list would cause cache misses on three others for every write and lease.
 */
export class DescriptorCache implements BudgetedCache {
  readonly #budget: DescriptorBudget;
  readonly #fixedSize: number | undefined;
  #openCount = 0;
  /** The eviction queue. It has all open files, except pinned ones that eviction has already passed. */
  #oldest: CachedDescriptor | null = null;
  #newest: CachedDescriptor | null = null;

  readonly #total = new InFlight();
  readonly #byQueue: InFlight[] = [];

  /** @param fixedSize replaces the cache's share of the budget */
  constructor(budget: DescriptorBudget, fixedSize?: number) {
    assert(fixedSize === undefined || fixedSize > 0, 'maxDescriptors must be positive');
    this.#budget = budget;
    this.#fixedSize = fixedSize;
  }

  get maxDescriptors(): number {
    return this.#fixedSize ?? this.#budget.filesPerCache;
  }

  get openDescriptors(): number {
    return this.#openCount;
  }

  /**
   * Returns the file's descriptor, opening the file if necessary. Unless the file is pinned, the descriptor
   * is only valid until the next call to the cache.
   */
  acquire(file: CachedDescriptor): number {
    if (file.descriptor < 0) this.#openFile(file);
    else file.isReferenced = true;
    return file.descriptor;
  }

  /** Returns the file's descriptor and keeps it open until `unpin`. */
  pin(file: CachedDescriptor): number {
    const descriptor = this.acquire(file);
    file.pins++;
    return descriptor;
  }

  unpin(file: CachedDescriptor): void {
    assert(file.pins > 0 && file.descriptor >= 0, 'file unpinned more often than pinned');
    if (--file.pins > 0) return;
    if (file.older === null && this.#oldest !== file) this.#link(file);
    this.trim();
  }

  trim(): void {
    this.#evict(this.maxDescriptors);
  }

  /** Closes the file if it is open. It must not be pinned. */
  drop(file: CachedDescriptor): void {
    assert(file.pins === 0, 'cannot close a pinned file');
    if (file.descriptor >= 0) this.#close(file);
  }

  closeUnpinned(): void {
    this.#evict(0);
  }

  /**
   * Calls `open`, evicting cached files and retrying while it fails for lack of descriptors. Rethrows other
   * errors, and the last one if nothing is left to evict.
   */
  openWithEviction<T>(open: () => T): T {
    for (;;) {
      try {
        return open();
      } catch (error) {
        if (!isOutOfDescriptors(error) || this.#oldest === null) throw error;
        // Evict half, because other code in this process needs descriptors too.
        this.#evict(this.#openCount >> 1);
      }
    }
  }

  /**
   * Whether another write or flush may take a descriptor while leaving enough for opening other files. If
   * not, `retry` is called after other operations of the same I/O queue finish.
   */
  admitIo(queueId: number, retry: () => void): boolean {
    if (this.#total.count < Math.min(this.maxDescriptors / 2, MAX_IO)) return true;
    const queue = this.#inFlightOf(queueId);
    if (queue.count < MIN_IO_PER_QUEUE) return true;
    queue.waiters.push(retry);
    return false;
  }

  /** Called when a write or flush has pinned its descriptor. Must be paired with `endIo`. */
  beginIo(queueId: number): void {
    this.#total.count++;
    this.#inFlightOf(queueId).count++;
  }

  endIo(queueId: number): void {
    this.#total.end();
    this.#inFlightOf(queueId).end();
  }

  #inFlightOf(queueId: number): InFlight {
    return (this.#byQueue[queueId] ??= new InFlight());
  }

  /**
   * If `error` is a descriptor shortage and other I/O is in flight, schedules `retry` for when that finishes
   * and returns true.
   */
  retryOnShortage(error: unknown, retry: () => void): boolean {
    if (!isOutOfDescriptors(error) || this.#total.count === 0) return false;
    this.#total.waiters.push(retry);
    return true;
  }

  #openFile(file: CachedDescriptor): void {
    this.#evict(this.maxDescriptors - 1);
    file.descriptor = this.openWithEviction(() => file.openDescriptor());
    if (++this.#openCount === 1) this.#budget.addCache(this);
    this.#link(file);
  }

  #evict(maxOpen: number): void {
    while (this.#openCount > maxOpen && this.#oldest !== null) {
      const file = this.#oldest;
      if (file.pins === 0 && !file.isReferenced) {
        this.#close(file);
        continue;
      }
      this.#unlink(file);
      file.isReferenced = false;
      if (file.pins === 0) this.#link(file);
    }
  }

  #close(file: CachedDescriptor): void {
    this.#unlink(file);
    const { descriptor } = file;
    file.descriptor = -1;
    file.isReferenced = false;
    if (--this.#openCount === 0) this.#budget.removeCache(this);
    file.closeDescriptor(descriptor);
  }

  #link(file: CachedDescriptor): void {
    file.older = this.#newest;
    if (this.#newest === null) this.#oldest = file;
    else this.#newest.newer = file;
    this.#newest = file;
  }

  #unlink(file: CachedDescriptor): void {
    if (file.older === null) this.#oldest = file.newer;
    else file.older.newer = file.newer;
    if (file.newer === null) this.#newest = file.older;
    else file.newer.older = file.older;
    file.older = null;
    file.newer = null;
  }
}

/** Writes and flushes in flight, and the operations waiting for one to finish. */
class InFlight {
  count = 0;
  readonly waiters = new Fifo<() => void>();

  end(): void {
    // A completion frees about one descriptor, so only a few waiters are woken. The last completion wakes all
    // of them, since no later one will.
    const wakeCount = --this.count === 0 ? Number.POSITIVE_INFINITY : 2;
    for (let i = 0; i < wakeCount; i++) {
      const retry = this.waiters.shift();
      if (retry === undefined) return;
      setImmediate(retry);
    }
  }
}

/** Whether the error means that the process or system has run out of file descriptors. */
function isOutOfDescriptors(error: unknown): boolean {
  const code = error instanceof Error ? (error as NodeJS.ErrnoException).code : undefined;
  return code === 'EMFILE' || code === 'ENFILE';
}
