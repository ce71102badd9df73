import { assert } from '../base/assert.ts';

/**
 * The most memory that may be held by decompressed blocks and by rebuilt batches awaiting their write.
 */
export const BLOCK_BUDGET_BYTES = 256 * 1024 * 1024;

interface Waiter {
  readonly bytes: number;
  readonly onGranted: () => void;
}

/**
 * A memory budget shared by produce validators. Requests that do not fit are queued and granted in FIFO
 * order, so large requests cannot starve. A request above the whole budget runs alone. The queue is bounded
 * because each partition has at most one pending request.
 */
export class BlockBudget {
  readonly maxBytes: number;
  #usedBytes = 0;
  #waiters: Waiter[] = [];
  #granting = false;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
  }

  /** Bytes acquired and not yet released. */
  get usedBytes(): number {
    return this.#usedBytes;
  }

  /** Calls `onGranted`, synchronously or later, once `bytes` have been reserved. */
  acquire(bytes: number, onGranted: () => void): void {
    // While `#grant` runs, queue the request even if it fits, so that its loop grants it without recursion.
    if (this.#waiters.length === 0 && !this.#granting && this.#fits(bytes)) {
      this.#usedBytes += bytes;
      return onGranted();
    }
    this.#waiters.push({ bytes, onGranted });
    return undefined;
  }

  release(bytes: number): void {
    this.#usedBytes -= bytes;
    assert(this.#usedBytes >= 0, 'released more bytes than were acquired');
    this.#grant();
  }

  #fits(bytes: number): boolean {
    return this.#usedBytes === 0 || this.#usedBytes + bytes <= this.maxBytes;
  }

  /**
   * Callbacks may release and acquire re-entrantly. The loop handles that iteratively to avoid deep
   * recursion.
   */
  #grant(): void {
    if (this.#granting) return;
    this.#granting = true;
    for (
      let first = this.#waiters[0];
      first !== undefined && this.#fits(first.bytes);
      first = this.#waiters[0]
    ) {
      this.#waiters.shift();
      this.#usedBytes += first.bytes;
      first.onGranted();
    }
    this.#granting = false;
  }
}
