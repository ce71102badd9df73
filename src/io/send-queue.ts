import { ColdRead, type FileRange } from './disk.ts';
import type { SendPart } from './network.ts';
import { isAsyncRange, ReadAhead, type RangeSlice } from './read-ahead.ts';

/**
 * What one connection has still to send, in order. Each file range holds the reference that was given over
 * until its bytes were taken or the queue is cleared.
 */
export class SendQueue {
  readonly #revoked: (range: FileRange) => void;
  readonly #loaded: (() => void) | null;
  /** Whether a thread is loading the next bytes from disk, or has just done so. */
  #load: 'none' | 'loading' | 'loaded' = 'none';
  /** Exists while ranges that are read asynchronously may be queued. */
  #readAhead: ReadAhead | null = null;
  #parts: SendPart[] = [];
  #head = 0;
  /** Bytes of the first part that were taken. */
  #taken = 0;
  #unsentBytes = 0;
  #closed = false;

  /**
   * @param revoked told when a range in the queue is revoked
   * @param loaded called when `take` can continue after a read in a thread; without it, `take` blocks
   */
  constructor(revoked: (range: FileRange) => void, loaded: (() => void) | null = null) {
    this.#loaded = loaded;
    this.#revoked = revoked;
  }

  /** Bytes not taken yet. */
  get unsentBytes(): number {
    return this.#unsentBytes;
  }

  /**
   * Adds parts at the end; gives them back when the queue is closed, also when a range that is revoked
   * already closes it.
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
   * Takes the next bytes, at most `maxBytes`: a view of a part that is a buffer, or bytes of a range read
   * into what `scratch` gives for a length. Null when nothing waits, or while a thread loads the bytes.
   * @throws DiskError when a range cannot be read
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

  /** The unsent bytes of the ranges that are read asynchronously, in order. */
  *#asyncSlices(): Generator<RangeSlice> {
    for (let i = this.#head; i < this.#parts.length; i++) {
      const range = this.#parts[i] as SendPart;
      if (isBytes(range) || !isAsyncRange(range)) continue;
      const offset = i === this.#head ? this.#taken : 0;
      yield { range, offset, lengthBytes: range.lengthBytes - offset };
    }
  }

  /** False if the bytes are not in the page cache; `#loaded` is called later. */
  #read(range: FileRange, target: Buffer): boolean {
    // A second miss blocks, so that memory pressure cannot stall the connection.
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

  /** True if loading completed inline. */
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

  /** Drops everything, now and from now on: the connection is gone. */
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

/** Gives back the references of parts that will not be sent. */
export function releaseParts(parts: readonly SendPart[]): void {
  for (const part of parts) {
    if (isBytes(part)) continue;
    part.onRevoked(null);
    part.release();
  }
}

/**
 * True for bytes, false for a range of a file. `Buffer` is a getter of the global object, which costs more
 * than the question.
 */
export function isBytes(part: SendPart): part is Buffer {
  return part instanceof Uint8Array;
}
