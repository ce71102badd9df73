import { ColdRead, type FileRange } from './disk.ts';
import type { SendPart } from './network.ts';
import { isAsyncRange, ReadAhead, type RangeSlice } from './read-ahead.ts';

/**
 * The unsent data of one connection, in order. Holds a reference to each file range until its bytes have been
 * taken or the queue is closed.
 */
export class SendQueue {
  readonly #revoked: (range: FileRange) => void;
  readonly #loaded: (() => void) | null;
  /** Whether a worker thread is loading the next bytes from disk, or has just finished. */
  #load: 'none' | 'loading' | 'loaded' = 'none';
  /** Created on demand for ranges that must be read asynchronously. */
  #readAhead: ReadAhead | null = null;
  #parts: SendPart[] = [];
  #head = 0;
  /** Bytes already taken from the first part. */
  #taken = 0;
  #unsentBytes = 0;
  #closed = false;

  /**
   * @param onRevoked called when a queued range is revoked
   * @param onLoaded called when `take` can continue after a background read; if null, `take` blocks instead
   */
  constructor(revoked: (range: FileRange) => void, loaded: (() => void) | null = null) {
    this.#loaded = loaded;
    this.#revoked = revoked;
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
      if (!isBytes(part)) part.onRevoked(() => this.#revoked(part));
    }
  }

  /**
   * Returns up to `maxBytes` from the head of the queue: a view for a buffer part, or file data read into a
   * buffer from `scratch`. Returns null if the queue is empty or the data is still loading.
   * @throws DiskError if a range cannot be read
   */
  take(maxBytes: number, scratch: (lengthBytes: number) => Buffer): Buffer | null {
    const part = this.#parts[this.#head];
    if (part === undefined || this.#load === 'loading') return null;
    const partBytes = isBytes(part) ? part.length : part.lengthBytes;
    let count = Math.min(maxBytes, partBytes - this.#taken);
    let bytes: Buffer;
    if (isBytes(part)) {
      bytes = part.subarray(this.#taken, this.#taken + count);
    } else if (this.#loaded !== null && isAsyncRange(part)) {
      const readAhead = (this.#readAhead ??= new ReadAhead(this.#loaded));
      if (readAhead.isEmpty) readAhead.load(this.#asyncSlices());
      const loaded = readAhead.take(count);
      if (loaded === null) return null;
      count = loaded.length;
      bytes = scratch(count).subarray(0, count);
      loaded.copy(bytes);
    } else {
      bytes = scratch(count).subarray(0, count);
      if (!this.#read(part, bytes)) return null;
    }
    this.#taken += count;
    this.#unsentBytes -= count;
    if (this.#taken === partBytes) this.#dropHead(part);
    return bytes;
  }

  /** Yields the unsent portions of the ranges that must be read asynchronously, in order. */
  *#asyncSlices(): Generator<RangeSlice> {
    for (let i = this.#head; i < this.#parts.length; i++) {
      const range = this.#parts[i] as SendPart;
      if (isBytes(range) || !isAsyncRange(range)) continue;
      const offset = i === this.#head ? this.#taken : 0;
      yield { range, offset, lengthBytes: range.lengthBytes - offset };
    }
  }

  /** Returns false on a page cache miss; `#onLoaded` is called later. */
  #read(range: FileRange, target: Buffer): boolean {
    // Block on a second consecutive miss, so that memory pressure cannot stall the connection forever.
    if (this.#loaded === null || this.#load === 'loaded' || range.readWithoutWaiting === undefined) {
      this.#load = 'none';
      range.read(target, 0, this.#taken, target.length);
      return true;
    }
    try {
      range.readWithoutWaiting(target, 0, this.#taken, target.length);
      return true;
    } catch (error) {
      if (!(error instanceof ColdRead)) throw error;
      return this.#startLoading(error) && this.#read(range, target);
    }
  }

  /** Returns true if loading completed synchronously. */
  #startLoading(miss: ColdRead): boolean {
    let isInline = true;
    let isDone = false;
    this.#load = 'loading';
    miss.warm(() => {
      isDone = true;
      this.#load = 'loaded';
      if (!isInline && !this.#closed) this.#loaded?.();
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
    this.#taken = 0;
    this.#unsentBytes = 0;
    releaseParts(parts);
  }

  #dropHead(part: SendPart): void {
    this.#taken = 0;
    this.#head++;
    if (this.#head === this.#parts.length) {
      this.#readAhead = null;
      this.#parts.length = 0;
      this.#head = 0;
    } else if (this.#head >= 64) {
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
 * Tests for `Uint8Array` because `Buffer` is a getter on the global object and costs more than the check
 * itself.
 */
export function isBytes(part: SendPart): part is Buffer {
  return part instanceof Uint8Array;
}
