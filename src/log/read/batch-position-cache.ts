/** Cache capacity, a power of two. It takes 1 MB of memory and covers 512 MB of log with 16 KB batches. */
const ROWS = 32768;
const ROW_BITS = Math.log2(ROWS);
/**
 * A row is half a CPU cache line: the base offset as a double, then the int32 fields below, indexed from the
 * start of the row.
 */
const ROW_BYTES = 32;
const SEGMENT = 2;
const POSITION = 3;
const SIZE_BYTES = 4;
/** The `maxBytes` of the last read from this batch, and the length that it returned. */
const MAX_BYTES = 5;
const LENGTH_BYTES = 6;
/**
 * The length of the last read for which the bytes after it were inspected, negated if they were not zeros. 0
 * if there was no such read.
 */
const TRAILING_ZEROS = 7;
/** 2^32 divided by the golden ratio. Spreads evenly spaced offsets over the rows (Fibonacci hashing). */
const HASH_MULTIPLIER = 0x9e3779b1;
/** Smaller batches are not cached on append: a fetch returns many of them, so few are ever a fetch offset. */
const MIN_CACHED_BATCH_BYTES = 4096;

export interface CachedSegment {
  /**
   * The segment's cache key: 0 until its first batch is cached. Resetting it to 0 invalidates all of the
   * segment's rows.
   */
  positionCacheId: number;
}

/**
 * A direct-mapped cache of the file positions of recently appended or read batches, shared by all logs. A
 * sequential consumer fetches at the base offset of a batch, so a hit saves both the index search and the
 * header read.
 */
export class BatchPositionCache {
  /** Two views of the same buffer, which is allocated lazily. */
  #offsets = new Float64Array(0);
  #fields = new Int32Array(0);
  #lastId = 0;

  /** Called when a batch is published. */
  onAppended(segment: CachedSegment, baseOffset: number, position: number, sizeBytes: number): void {
    if (sizeBytes >= MIN_CACHED_BATCH_BYTES) this.put(segment, baseOffset, position, sizeBytes);
  }

  /** Caches the position of the batch that starts at `baseOffset`, evicting the row's previous batch. */
  put(segment: CachedSegment, baseOffset: number, position: number, sizeBytes: number): void {
    if (this.#fields.length === 0) {
      const memory = new ArrayBuffer(ROWS * ROW_BYTES);
      this.#offsets = new Float64Array(memory);
      this.#fields = new Int32Array(memory);
    }
    if (segment.positionCacheId === 0) segment.positionCacheId = ++this.#lastId;
    const fields = this.#fields;
    const row = rowOf(segment.positionCacheId, baseOffset);
    // `row` counts int32s, so half of it is the index into the doubles.
    this.#offsets[row >> 1] = baseOffset;
    fields[row + SEGMENT] = segment.positionCacheId;
    fields[row + POSITION] = position;
    fields[row + SIZE_BYTES] = sizeBytes;
    fields[row + MAX_BYTES] = 0;
    fields[row + TRAILING_ZEROS] = 0;
  }

  /** Returns the row of the batch that starts at `offset`, or -1 on a miss. Valid until the next `put`. */
  find({ positionCacheId }: CachedSegment, offset: number): number {
    if (positionCacheId === 0) return -1;
    const row = rowOf(positionCacheId, offset);
    return this.#fields[row + SEGMENT] === positionCacheId && this.#offsets[row >> 1] === offset ? row : -1;
  }

  positionAt(row: number): number {
    return this.#fields[row + POSITION] as number;
  }

  sizeAt(row: number): number {
    return this.#fields[row + SIZE_BYTES] as number;
  }

  /** Returns the read length cached for exactly this `maxBytes`, or 0 if there is none. */
  readLength(row: number, maxBytes: number): number {
    const fields = this.#fields;
    return fields[row + MAX_BYTES] === maxBytes ? (fields[row + LENGTH_BYTES] as number) : 0;
  }

  /**
   * Caches the length of a read from this batch that was limited by `maxBytes` rather than by the end of the
   * data.
   */
  putReadLength(row: number, maxBytes: number, lengthBytes: number): void {
    this.#fields[row + MAX_BYTES] = maxBytes;
    this.#fields[row + LENGTH_BYTES] = lengthBytes;
  }

  /**
   * Returns whether zero bytes follow a read of exactly `lengthBytes` from this batch, or null if unknown. If
   * they do, they can be sent as the trailer of the Fetch response.
   */
  hasTrailingZeros(row: number, lengthBytes: number): boolean | null {
    const cached = this.#fields[row + TRAILING_ZEROS] as number;
    return Math.abs(cached) === lengthBytes ? cached > 0 : null;
  }

  putTrailingZeros(row: number, lengthBytes: number, areZeros: boolean): void {
    this.#fields[row + TRAILING_ZEROS] = areZeros ? lengthBytes : -lengthBytes;
  }
}

/**
 * Returns the index of the row's first int32. The second multiplier spreads equal offsets of different
 * segments.
 */
function rowOf(positionCacheId: number, offset: number): number {
  const hash = Math.imul(offset | 0, HASH_MULTIPLIER) + Math.imul(positionCacheId, 0x3c6ef372);
  return (hash >>> (32 - ROW_BITS)) * (ROW_BYTES / 4);
}
