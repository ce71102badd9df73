/** Bounds the effect of what the broker cannot see: another program that reloads or modifies the file. */
export const TRUST_MS = 10 * 60_000;
/** Each consumer extends a range until it reaches that of the consumer ahead of it. */
export const MAX_CHECKED_RANGES = 16;

interface ByteRange {
  readonly start: number;
  readonly end: number;
}

const NO_RANGES: readonly ByteRange[] = [];

/**
 * The parts of a segment that have stayed in the page cache since they were written or checked. The device
 * cannot have corrupted them, so consumers are sent them unread.
 */
export class TrustedBytes {
  /** The bytes from this position on were written in the current period. */
  #writtenFrom: number;
  /** Unordered. No two of them overlap or touch. */
  #checked = NO_RANGES;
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
    this.#checked = NO_RANGES;
  }

  has(start: number, end: number): boolean {
    if (start >= this.#writtenFrom) return true;
    for (const range of this.#checked) if (start >= range.start && end <= range.end) return true;
    return false;
  }

  /** At the limit, evicts the shortest other range, which is the cheapest to check again. */
  add(start: number, end: number): void {
    const others: ByteRange[] = [];
    let merged: ByteRange = { start, end };
    for (const range of this.#checked) {
      if (range.end < start || range.start > end) others.push(range);
      else merged = { start: Math.min(merged.start, range.start), end: Math.max(merged.end, range.end) };
    }
    if (others.length === MAX_CHECKED_RANGES) others.sort((a, b) => lengthOf(b) - lengthOf(a)).pop();
    this.#checked = others.concat(merged);
  }
}

function lengthOf({ start, end }: ByteRange): number {
  return end - start;
}
