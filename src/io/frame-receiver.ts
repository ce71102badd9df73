import { assert } from '../base/assert.ts';
import type { FrameBatch } from './frame-batch.ts';
import { type FrameAllocator, NEW_MEMORY } from './frame-memory.ts';
import { type ConnectionId, SMALL_FRAME_BYTES } from './network.ts';

const PREFIX_BYTES = 4;

/**
 * Splits the byte stream of one connection into frames. A frame contained in a single chunk is delivered as a
 * view of that chunk. A frame that spans chunks is reassembled in a dedicated buffer, which grows to at most
 * twice the bytes received or 64 KiB, whichever is larger. Nothing is parsed without credits.
 *
 *     [size: int32 big-endian][frame: size bytes] …
 */
export class FrameReceiver {
  /** Size limit, checked when a frame's size prefix is read. */
  maxFrameBytes: number;
  readonly #connection: ConnectionId;
  readonly #memory: FrameAllocator;
  /** Received bytes that have not been parsed yet. */
  #chunks: Buffer[] = [];
  #at = 0;
  /** Length and value so far of a size prefix that spans chunks. */
  #prefixBytes = 0;
  #prefix = 0;
  /** The frame being reassembled; null between frames. */
  #frame: Buffer | null = null;
  #frameBytes = 0;
  #arrivedBytes = 0;
  #credits = 0;
  #badSize: number | null = null;

  constructor(connection: ConnectionId, maxFrameBytes: number, memory = NEW_MEMORY) {
    this.#connection = connection;
    this.#memory = memory;
    this.maxFrameBytes = maxFrameBytes;
  }

  /** Number of frames that may still be delivered. */
  get credits(): number {
    return this.#credits;
  }

  set credits(credits: number) {
    assert(Number.isSafeInteger(credits) && credits >= 0, 'credits must be a non-negative integer');
    this.#credits = credits;
  }

  /** Whether bytes remain unparsed because credits ran out. */
  get hasBacklog(): boolean {
    return this.#chunks.length > 0;
  }

  /** Whether the parsed bytes end in the middle of a frame. */
  get incomplete(): boolean {
    return this.#prefixBytes > 0 || this.#frame !== null;
  }

  /** Whether the buffer of the frame being reassembled must grow before it can hold another typical chunk. */
  get needsMemory(): boolean {
    const frame = this.#frame;
    if (frame === null || frame.length >= this.#frameBytes) return false;
    return this.#arrivedBytes + SMALL_FRAME_BYTES > frame.length;
  }

  /** Grows the reassembly buffer to hold another typical chunk. */
  grow(): void {
    if (this.#frame === null) return;
    this.#reserve(this.#frame, Math.min(this.#frameBytes, this.#arrivedBytes + SMALL_FRAME_BYTES));
  }

  /** Memory held by the reassembly buffer and unparsed chunks. */
  get heldBytes(): number {
    let heldBytes = this.#frame?.length ?? 0;
    for (const chunk of this.#chunks) heldBytes += chunk.length;
    return heldBytes - this.#at;
  }

  /** The invalid size prefix that ended the stream, if any. */
  get badSize(): number | null {
    return this.#badSize;
  }

  /**
   * Fast path that copies bytes straight into the reassembly buffer, provided they fit and do not complete
   * the frame. Returns false if the caller must use `push` instead.
   */
  append(bytes: Buffer, lengthBytes: number): boolean {
    const frame = this.#frame;
    const endBytes = this.#arrivedBytes + lengthBytes;
    if (frame === null || endBytes >= this.#frameBytes || endBytes > frame.length) return false;
    if (this.#credits === 0 || this.#chunks.length > 0) return false;
    bytes.copy(frame, this.#arrivedBytes, 0, lengthBytes);
    this.#arrivedBytes = endBytes;
    return true;
  }

  /** Copies the unparsed part of the last chunk so that the caller can reuse its memory. */
  releaseChunk(): void {
    const last = this.#chunks.length - 1;
    const chunk = this.#chunks[last];
    if (chunk === undefined) return;
    this.#chunks[last] = Buffer.from(last === 0 ? chunk.subarray(this.#at) : chunk);
    if (last === 0) this.#at = 0;
  }

  /** Queues received bytes and takes ownership of the chunk. */
  push(chunk: Buffer): void {
    if (chunk.length > 0 && this.#badSize === null) this.#chunks.push(chunk);
  }

  /**
   * Moves complete frames into the batch, using one credit each. The frames stay valid until the next `push`.
   */
  take(batch: FrameBatch): void {
    while (this.#credits > 0 && this.#badSize === null) {
      const chunk = this.#chunks[0];
      if (chunk === undefined) return;
      if (this.#frame !== null) this.#collect(this.#frame, chunk, batch);
      else if (this.#prefixBytes > 0 || chunk.length - this.#at < PREFIX_BYTES)
        this.#collectPrefix(chunk, batch);
      else this.#takeFrom(chunk, batch);
    }
  }

  /** Discards all buffered data. Called when the connection closes. */
  clear(): void {
    this.#chunks = [];
    this.#at = 0;
    this.#frame = null;
    this.#prefixBytes = 0;
  }

  /** Parses a size prefix that is entirely within the chunk, and its frame if that is too. */
  #takeFrom(chunk: Buffer, batch: FrameBatch): void {
    const sizeBytes = chunk.readInt32BE(this.#at);
    if (!this.#checkSize(sizeBytes)) return;
    const start = this.#at + PREFIX_BYTES;
    const end = start + sizeBytes;
    if (end <= chunk.length) {
      this.#credits--;
      batch.add(this.#connection, chunk, start, end, false);
      this.#advance(chunk, end);
    } else {
      this.#begin(sizeBytes, chunk.length - start);
      this.#advance(chunk, start);
    }
  }

  #collectPrefix(chunk: Buffer, batch: FrameBatch): void {
    const byte = chunk[this.#at] as number;
    this.#advance(chunk, this.#at + 1);
    this.#prefix = (this.#prefix << 8) | byte;
    if (++this.#prefixBytes < PREFIX_BYTES) return;
    const sizeBytes = this.#prefix;
    this.#prefixBytes = 0;
    this.#prefix = 0;
    if (!this.#checkSize(sizeBytes)) return;
    const frame = this.#begin(sizeBytes, 0);
    if (sizeBytes === 0) this.#finish(frame, batch);
  }

  #begin(sizeBytes: number, expectedBytes: number): Buffer {
    this.#frameBytes = sizeBytes;
    this.#arrivedBytes = 0;
    const capacityBytes = Math.min(sizeBytes, Math.max(SMALL_FRAME_BYTES, expectedBytes));
    this.#frame = this.#memory.take(capacityBytes);
    return this.#frame;
  }

  /** Copies bytes into the frame being reassembled and delivers it once complete. */
  #collect(frame: Buffer, chunk: Buffer, batch: FrameBatch): void {
    const count = Math.min(this.#frameBytes - this.#arrivedBytes, chunk.length - this.#at);
    const buffer = this.#reserve(frame, this.#arrivedBytes + count);
    chunk.copy(buffer, this.#arrivedBytes, this.#at, this.#at + count);
    this.#arrivedBytes += count;
    this.#advance(chunk, this.#at + count);
    if (this.#arrivedBytes === this.#frameBytes) this.#finish(buffer, batch);
  }

  #finish(frame: Buffer, batch: FrameBatch): void {
    this.#frame = null;
    this.#credits--;
    batch.add(this.#connection, frame, 0, this.#frameBytes, true);
  }

  #reserve(frame: Buffer, neededBytes: number): Buffer {
    if (neededBytes <= frame.length) return frame;
    const grown = this.#memory.take(Math.min(this.#frameBytes, Math.max(neededBytes, frame.length * 2)));
    frame.copy(grown, 0, 0, this.#arrivedBytes);
    this.#memory.give(frame);
    this.#frame = grown;
    return grown;
  }

  #checkSize(sizeBytes: number): boolean {
    if (sizeBytes >= 0 && sizeBytes <= this.maxFrameBytes) return true;
    this.#badSize = sizeBytes;
    this.#chunks = [];
    this.#at = 0;
    return false;
  }

  #advance(chunk: Buffer, to: number): void {
    this.#at = to;
    if (to < chunk.length) return;
    this.#chunks.shift();
    this.#at = 0;
  }
}
