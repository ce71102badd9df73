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
/** A read length: positive if zero bytes follow that range, negative if other bytes do. */
const ZEROS_BEHIND = 7;
/** 2^32 divided by the golden ratio. Spreads evenly spaced offsets over the rows (Fibonacci hashing). */
const SPREAD = 0x9e3779b1;
/** Smaller batches are not cached on append: a fetch returns many of them, so few are ever a fetch offset. */
const LEAST_BYTES = 4096;

export interface PlacedSegment {
  /**
   * The segment's cache key: 0 until its first batch is cached. Resetting it to 0 invalidates all of the
   * segment's rows.
   */
  placesId: number;
}

/**
 * A direct-mapped cache of the file positions of recently appended or read batches, shared by all logs. A
 * sequential consumer fetches at the base offset of a batch, so a hit saves both the index search and the
 * header read.
 */
export class BatchPlaces {
  /** Two views of the same buffer, which is allocated lazily. */
  #offsets = new Float64Array(0);
  #numbers = new Int32Array(0);
  #lastId = 0;

  /** Called when a batch is published. */
  appended(segment: PlacedSegment, baseOffset: number, position: number, sizeBytes: number): void {
    if (sizeBytes >= LEAST_BYTES) this.note(segment, baseOffset, position, sizeBytes);
  }

  /** Caches the position of the batch that starts at `baseOffset`, evicting the row's previous batch. */
  note(segment: PlacedSegment, baseOffset: number, position: number, sizeBytes: number): void {
    if (this.#numbers.length === 0) {
      const memory = new ArrayBuffer(ROWS * ROW_BYTES);
      this.#offsets = new Float64Array(memory);
      this.#numbers = new Int32Array(memory);
    }
    if (segment.placesId === 0) segment.placesId = ++this.#lastId;
    const numbers = this.#numbers;
    const row = rowOf(segment.placesId, baseOffset);
    this.#offsets[row >> 1] = baseOffset;
    numbers[row + SEGMENT] = segment.placesId;
    numbers[row + POSITION] = position;
    numbers[row + SIZE_BYTES] = sizeBytes;
    numbers[row + MAX_BYTES] = 0;
    numbers[row + ZEROS_BEHIND] = 0;
  }

  /** Returns the row of the batch that starts at `offset`, or -1 on a miss. Valid until the next `put`. */
  find({ placesId }: PlacedSegment, offset: number): number {
    if (placesId === 0) return -1;
    const row = rowOf(placesId, offset);
    return this.#numbers[row + SEGMENT] === placesId && this.#offsets[row >> 1] === offset ? row : -1;
  }

  positionAt(row: number): number {
    return this.#numbers[row + POSITION] as number;
  }

  sizeAt(row: number): number {
    return this.#numbers[row + SIZE_BYTES] as number;
  }

  /** Returns the read length cached for exactly this `maxBytes`, or 0 if there is none. */
  lengthWithin(row: number, maxBytes: number): number {
    const numbers = this.#numbers;
    return numbers[row + MAX_BYTES] === maxBytes ? (numbers[row + LENGTH_BYTES] as number) : 0;
  }

  /**
   * Caches the length of a read from this batch that was limited by `maxBytes` rather than by the end of the
   * data.
   */
  noteLength(row: number, maxBytes: number, lengthBytes: number): void {
    this.#numbers[row + MAX_BYTES] = maxBytes;
    this.#numbers[row + LENGTH_BYTES] = lengthBytes;
  }

  /**
   * Returns whether zero bytes follow a read of exactly `lengthBytes` from this batch, or null if unknown.
   */
  hasZerosBehind(row: number, lengthBytes: number): boolean | null {
    const known = this.#numbers[row + ZEROS_BEHIND] as number;
    return Math.abs(known) === lengthBytes ? known > 0 : null;
  }

  noteZeros(row: number, lengthBytes: number, areZeros: boolean): void {
    this.#numbers[row + ZEROS_BEHIND] = areZeros ? lengthBytes : -lengthBytes;
  }
}

/** Returns the index of the row's first int32. */
function rowOf(placesId: number, offset: number): number {
  const spread = Math.imul(offset | 0, SPREAD) + Math.imul(placesId, 0x3c6ef372);
  return (spread >>> (32 - ROW_BITS)) * (ROW_BYTES / 4);
}
