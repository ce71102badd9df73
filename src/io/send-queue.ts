import { ColdRead, type FileRange } from './disk.ts';
import type { SendPart } from './network.ts';
import { isAsyncRange, ReadAhead, type RangeSlice } from './read-ahead.ts';

/** The parts array is compacted once it starts with this many sent parts. */
const COMPACTION_THRESHOLD = 64;

/**
 * The unsent data of one connection, in order. Holds a reference to each file range until its bytes have been
 * taken or the queue is closed.
 */
export class SendQueue {
  readonly #onRevoked: (range: FileRange) => void;
  readonly #onLoaded: (() => void) | null;
  /**
   * `loading` while a worker thread loads the next bytes after a page cache miss, and `loaded` from then
   * until they are read.
   */
  #loadState: 'none' | 'loading' | 'loaded' = 'none';
  /** Created on demand for ranges that must be read asynchronously. */
  #readAhead: ReadAhead | null = null;
  #parts: SendPart[] = [];
  #head = 0;
  /** Bytes already taken from the first part. */
  #takenBytes = 0;
  #unsentBytes = 0;
  #closed = false;

  /**
   * @param onRevoked called when a queued range is revoked
   * @param onLoaded called when `take` can continue after a background read; if null, `take` blocks instead
   */
  constructor(onRevoked: (range: FileRange) => void, onLoaded: (() => void) | null = null) {
    this.#onLoaded = onLoaded;
    this.#onRevoked = onRevoked;
  }

  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  /**
   * Appends parts. If the queue is closed, possibly because one of these ranges was already revoked, the
   * remaining parts are released.
   */
  push(parts: readonly SendPart[]): void {
    for (const [index, part] of parts.entries()) {
      if (this.#closed) {
        releaseParts(parts.slice(index));
        return;
      }
      const partBytes = isBytes(part) ? part.length : part.lengthBytes;
      if (partBytes === 0) continue;
      this.#unsentBytes += partBytes;
      this.#parts.push(part);
      if (!isBytes(part)) part.onRevoked(() => this.#onRevoked(part));
    }
  }

  /**
   * Returns up to `maxBytes` from the head of the queue: a view for a buffer part, or file data in a new
   * buffer or one from `scratch`. Returns null if the queue is empty or the data is still loading.
   * @throws DiskError if a range cannot be read
   */
  take(maxBytes: number, scratch: (lengthBytes: number) => Buffer): Buffer | null {
    const part = this.#parts[this.#head];
    if (part === undefined || this.#loadState === 'loading') return null;
    const partBytes = isBytes(part) ? part.length : part.lengthBytes;
    let count = Math.min(maxBytes, partBytes - this.#takenBytes);
    let bytes: Buffer;
    if (isBytes(part)) {
      bytes = part.subarray(this.#takenBytes, this.#takenBytes + count);
    } else if (this.#onLoaded !== null && isAsyncRange(part)) {
      const readAhead = (this.#readAhead ??= new ReadAhead(this.#onLoaded));
      if (readAhead.isEmpty) readAhead.load(this.#asyncSlices());
      const prefetched = readAhead.take(count);
      if (prefetched === null) return null;
      count = prefetched.length;
      bytes = readAhead.reusesWindow ? scratch(count).subarray(0, count) : prefetched;
      if (bytes !== prefetched) prefetched.copy(bytes);
    } else {
      bytes = scratch(count).subarray(0, count);
      if (!this.#read(part, bytes)) return null;
    }
    this.#takenBytes += count;
    this.#unsentBytes -= count;
    if (this.#takenBytes === partBytes) this.#dropHead(part);
    return bytes;
  }

  /** Yields the unsent portions of the ranges that must be read asynchronously, in order. */
  *#asyncSlices(): Generator<RangeSlice> {
    for (let i = this.#head; i < this.#parts.length; i++) {
      const range = this.#parts[i] as SendPart;
      if (isBytes(range) || !isAsyncRange(range)) continue;
      const offset = i === this.#head ? this.#takenBytes : 0;
      yield { range, offset, lengthBytes: range.lengthBytes - offset };
    }
  }

  /**
   * Reads the next bytes of `range` into `target`. Returns false if they must first be loaded in the
   * background, in which case `#onLoaded` is called later.
   */
  #read(range: FileRange, target: Buffer): boolean {
    // Use a blocking read after a background load. The pages may have been evicted again, and retrying could
    // stall the connection forever.
    if (this.#onLoaded === null || this.#loadState === 'loaded' || range.readNonBlocking === undefined) {
      this.#loadState = 'none';
      range.read(target, 0, this.#takenBytes, target.length);
      return true;
    }
    try {
      range.readNonBlocking(target, 0, this.#takenBytes, target.length);
      return true;
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      return this.#startLoading(error) && this.#read(range, target);
    }
  }

  /** Starts loading the bytes that missed the page cache. Returns true if loading completed synchronously. */
  #startLoading(miss: ColdRead): boolean {
    let isInline = true;
    let isDone = false;
    this.#loadState = 'loading';
    miss.warm(() => {
      isDone = true;
      this.#loadState = 'loaded';
      if (!isInline && !this.#closed) this.#onLoaded?.();
    });
    isInline = false;
    return isDone;
  }

  /** Releases all queued parts and any pushed later. Called when the connection closes. */
  close(): void {
    this.#closed = true;
    this.#readAhead?.cancel();
    this.#readAhead = null;
    const parts = this.#parts.slice(this.#head);
    this.#parts = [];
    this.#head = 0;
    this.#takenBytes = 0;
    this.#unsentBytes = 0;
    releaseParts(parts);
  }

  #dropHead(part: SendPart): void {
    this.#takenBytes = 0;
    this.#head++;
    if (this.#head === this.#parts.length) {
      this.#readAhead = null;
      this.#parts.length = 0;
      this.#head = 0;
    } else if (this.#head >= COMPACTION_THRESHOLD) {
      this.#parts.splice(0, this.#head);
      this.#head = 0;
    }
    if (isBytes(part)) return;
    part.onRevoked(null);
    part.release();
  }
}

/** Releases the file ranges among parts that will not be sent. */
export function releaseParts(parts: readonly SendPart[]): void {
  for (const part of parts) {
    if (isBytes(part)) continue;
    part.onRevoked(null);
    part.release();
  }
}

/**
 * Whether the part is a buffer. Tests for `Uint8Array` because looking up the global `Buffer`, which is a
 * getter, costs more than the check itself.
 */
export function isBytes(part: SendPart): part is Buffer {
  return part instanceof Uint8Array;
}
