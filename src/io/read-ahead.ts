import { assert } from '../base/assert.ts';
import type { DiskError, FileRange } from './disk.ts';

/** Maximum bytes that are read ahead for one connection. */
export const READ_AHEAD_BYTES = 256 * 1024;

/** A range whose disk cannot detect page cache misses, so that every read must go through a worker thread. */
export type AsyncRange = FileRange & Required<Pick<FileRange, 'readAsync'>>;

/** Part of a range; `offset` is relative to the range. */
export interface RangeSlice {
  readonly range: AsyncRange;
  readonly offset: number;
  readonly lengthBytes: number;
}

export function isAsyncRange(range: FileRange): range is AsyncRange {
  return range.readAsync !== undefined;
}

/**
 * Prefetches the next bytes of a connection's file ranges into one buffer. A window can span many small
 * ranges, so that a response with many partitions needs few socket writes. Reads are sequential, so a
 * connection occupies at most one thread and waits for at most one read from each other connection.
 */
export class ReadAhead {
  readonly #onLoaded: () => void;
  #window: Buffer = Buffer.alloc(0);
  #start = 0;
  #end = 0;
  #state: 'idle' | 'loading' | 'canceled' = 'idle';
  #error: DiskError | null = null;

  /** @param onLoaded called when a `load` completes or fails */
  constructor(onLoaded: () => void) {
    this.#onLoaded = onLoaded;
  }

  /** Whether all loaded bytes have been taken and no read is in flight. */
  get isEmpty(): boolean {
    return this.#state === 'idle' && this.#start === this.#end;
  }

  /** Whether a later `load` may overwrite the current window. Only a window of the maximum size is reused. */
  get reusesWindow(): boolean {
    return this.#window.length === READ_AHEAD_BYTES;
  }

  /**
   * Reads as many slices as fit in the window. The caller must hold the ranges until it takes their bytes or
   * cancels.
   */
  load(slices: Iterable<RangeSlice>): void {
    assert(this.isEmpty, 'the previous window has not been consumed');
    const reads: RangeSlice[] = [];
    let totalBytes = 0;
    for (const slice of slices) {
      const lengthBytes = Math.min(slice.lengthBytes, READ_AHEAD_BYTES - totalBytes);
      reads.push({ ...slice, lengthBytes });
      totalBytes += lengthBytes;
      if (totalBytes === READ_AHEAD_BYTES) break;
    }
    if (!this.reusesWindow || totalBytes < READ_AHEAD_BYTES)
      this.#window = Buffer.allocUnsafeSlow(totalBytes);
    this.#start = 0;
    this.#end = 0;
    this.#state = 'loading';
    this.#readNext(reads.values());
  }

  /**
   * Returns up to `maxBytes` from the window, or null while it is loading. If `reusesWindow`, the view is
   * valid only until the next `load`.
   * @throws DiskError if a read failed
   */
  take(maxBytes: number): Buffer | null {
    if (this.#error !== null) throw this.#error;
    if (this.#state !== 'idle') return null;
    const bytes = this.#window.subarray(this.#start, Math.min(this.#start + maxBytes, this.#end));
    this.#start += bytes.length;
    return bytes;
  }

  /** Stops further reads and suppresses the callback. */
  cancel(): void {
    this.#state = 'canceled';
  }

  #readNext(reads: Iterator<RangeSlice>): void {
    const next = reads.next();
    if (next.done === true) {
      this.#state = 'idle';
      this.#onLoaded();
      return;
    }
    const { range, offset, lengthBytes } = next.value;
    range.readAsync(this.#window.subarray(this.#end, this.#end + lengthBytes), offset, (error) => {
      if (this.#state === 'canceled') return;
      this.#end += lengthBytes;
      this.#error = error;
      if (error === null) this.#readNext(reads);
      else this.#onLoaded();
    });
  }
}
