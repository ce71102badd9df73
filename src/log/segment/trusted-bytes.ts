/** After this long, bytes may have left the page cache and come back corrupt. */
export const TRUST_MS = 10 * 60_000;

/** The parts of a segment that were written or checked recently, which consumers are sent unread. */
export class TrustedBytes {
  /** The bytes from this position on were written in the current period. */
  #writtenFrom: number;
  #checkedStart = 0;
  #checkedEnd = 0;
  #periodStartMs: number;

  constructor(sizeBytes: number, createdMs: number) {
    this.#writtenFrom = sizeBytes;
    this.#periodStartMs = createdMs;
  }

  expire(sizeBytes: number, nowMs: number): void {
    if (Math.abs(nowMs - this.#periodStartMs) < TRUST_MS) return;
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
