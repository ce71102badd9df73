/** Bounds the effect of what the broker cannot see: another program that reloads or modifies the file. */
export const TRUST_MS = 10 * 60_000;

/**
 * The parts of a segment that have stayed in the page cache since they were written or checked. The device
 * cannot have corrupted them, so consumers are sent them unread.
 */
export class TrustedBytes {
  /** The bytes from this position on were written in the current period. */
  #writtenFrom: number;
  #checkedStart = 0;
  #checkedEnd = 0;
  #periodStartMs: number;
  #cacheMisses = 0;

  constructor(sizeBytes: number, createdMs: number) {
    this.#writtenFrom = sizeBytes;
    this.#periodStartMs = createdMs;
  }

  /** @param cacheMisses see `DiskFile.cacheMisses` */
  expire(sizeBytes: number, nowMs: number, cacheMisses: number): void {
    if (cacheMisses === this.#cacheMisses && Math.abs(nowMs - this.#periodStartMs) < TRUST_MS) return;
    this.#cacheMisses = cacheMisses;
    this.#periodStartMs = nowMs;
    this.clear(sizeBytes);
  }

  /** Trusts only what is appended after `sizeBytes`. */
  clear(sizeBytes: number): void {
    this.#writtenFrom = sizeBytes;
    this.#checkedStart = 0;
    this.#checkedEnd = 0;
  }

  has(start: number, end: number): boolean {
    return start >= this.#writtenFrom || (start >= this.#checkedStart && end <= this.#checkedEnd);
  }

  /** Keeps a single range, which grows as a consumer advances. */
  add(start: number, end: number): void {
    const touches = start <= this.#checkedEnd && end >= this.#checkedStart;
    this.#checkedStart = touches ? Math.min(start, this.#checkedStart) : start;
    this.#checkedEnd = touches ? Math.max(end, this.#checkedEnd) : end;
  }
}
