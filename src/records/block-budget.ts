import { assert } from '../base/assert.ts';

/**
 * Broker-wide limit on the memory held by decompressed blocks and by rebuilt batches awaiting their write.
 */
export const MAX_BLOCK_BYTES_HELD = 256 * 1024 * 1024;

interface Waiting {
  readonly bytes: number;
  readonly granted: () => void;
}

/**
 * A memory budget shared by produce validators. Requests that do not fit are queued and granted in FIFO
 * order, so large requests cannot starve. A request must not exceed the whole budget. The queue is bounded
 * because each partition has at most one pending request.
 */
export class BlockBudget {
  readonly #maxBytes: number;
  #heldBytes = 0;
  #waiting: Waiting[] = [];
  #granting = false;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** Bytes acquired and not yet released. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Calls `onGranted`, synchronously or later, once `bytes` have been reserved. */
  acquire(bytes: number, granted: () => void): void {
    assert(bytes <= this.#maxBytes, 'a request must not exceed the budget');
    if (this.#waiting.length === 0 && !this.#granting && this.#fits(bytes)) {
      this.#heldBytes += bytes;
      return granted();
    }
    this.#waiting.push({ bytes, granted });
    return undefined;
  }

  release(bytes: number): void {
    this.#heldBytes -= bytes;
    assert(this.#heldBytes >= 0, 'released more bytes than were acquired');
    this.#grant();
  }

  #fits(bytes: number): boolean {
    return this.#heldBytes + bytes <= this.#maxBytes;
  }

  /**
   * Callbacks may release and acquire re-entrantly. The loop handles that iteratively to avoid deep
   * recursion.
   */
  #grant(): void {
    if (this.#granting) return;
    this.#granting = true;
    for (
      let first = this.#waiting[0];
      first !== undefined && this.#fits(first.bytes);
      first = this.#waiting[0]
    ) {
      this.#waiting.shift();
      this.#heldBytes += first.bytes;
      first.granted();
    }
    this.#granting = false;
  }
}
