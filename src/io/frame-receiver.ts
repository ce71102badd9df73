import { assert } from '../base/assert.ts';
import type { FrameBatch } from './frame-batch.ts';
import { type FrameAllocator, UNPOOLED_ALLOCATOR } from './frame-pool.ts';
import { type ConnectionId, SMALL_FRAME_BYTES } from './network.ts';

const PREFIX_BYTES = 4;

/**
 * Splits the byte stream of one connection into frames. A frame contained in a single chunk is delivered as a
 * view of that chunk. A frame that spans chunks is reassembled in a dedicated buffer, which grows as bytes
 * arrive, so that a large size prefix alone cannot cause a large allocation. Nothing is parsed without
 * credits.
 *
 *   [size: int32 big-endian][frame: size bytes] …
 */
export class FrameReceiver {
  /** Size limit, checked when a frame's size prefix is read. */
  maxFrameBytes: number;
  readonly #connection: ConnectionId;
  readonly #allocator: FrameAllocator;
  /** Received bytes that have not been parsed yet. */
  #chunks: Buffer[] = [];
  #position = 0;
  /** Length and value so far of a size prefix that spans chunks. */
  #prefixBytes = 0;
  #prefix = 0;
  /** The frame being reassembled; null between frames. */
  #frame: Buffer | null = null;
  #frameBytes = 0;
  #receivedBytes = 0;
  #credits = 0;
  #invalidSize: number | null = null;

  constructor(connection: ConnectionId, maxFrameBytes: number, allocator = UNPOOLED_ALLOCATOR) {
    this.#connection = connection;
    this.#allocator = allocator;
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

  /** Whether received bytes remain unparsed. After `drainTo`, this means that credits ran out. */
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
    return this.#receivedBytes + SMALL_FRAME_BYTES > frame.length;
  }

  /** Grows the reassembly buffer to hold another typical chunk. */
  grow(): void {
    if (this.#frame === null) return;
    this.#reserve(this.#frame, Math.min(this.#frameBytes, this.#receivedBytes + SMALL_FRAME_BYTES));
  }

  /** Memory held by the reassembly buffer and unparsed chunks. */
  get heldBytes(): number {
    let heldBytes = this.#frame?.length ?? 0;
    for (const chunk of this.#chunks) heldBytes += chunk.length;
    return heldBytes - this.#position;
  }

  /** The invalid size prefix that ended the stream, if any. */
  get invalidSize(): number | null {
    return this.#invalidSize;
  }

  /** Queues received bytes and takes ownership of the chunk. */
  push(chunk: Buffer): void {
    if (chunk.length > 0 && this.#invalidSize === null) this.#chunks.push(chunk);
  }

  /**
   * Moves complete frames into the batch, using one credit each. The frames stay valid until the next `push`.
   */
  drainTo(batch: FrameBatch): void {
    while (this.#credits > 0 && this.#invalidSize === null) {
      const chunk = this.#chunks[0];
      if (chunk === undefined) return;
      if (this.#frame !== null) this.#reassemble(this.#frame, chunk, batch);
      else if (this.#prefixBytes > 0 || chunk.length - this.#position < PREFIX_BYTES)
        this.#readPrefixByte(chunk, batch);
      else this.#parseFrame(chunk, batch);
    }
  }

  /** Discards all buffered data. Called when the connection closes. */
  clear(): void {
    this.#chunks = [];
    this.#position = 0;
    this.#frame = null;
    this.#prefixBytes = 0;
  }

  /**
   * Parses a size prefix that lies entirely within the chunk. Delivers the frame if the chunk also contains
   * all of it; otherwise starts reassembly.
   */
  #parseFrame(chunk: Buffer, batch: FrameBatch): void {
    const sizeBytes = chunk.readInt32BE(this.#position);
    if (!this.#checkSize(sizeBytes)) return;
    const start = this.#position + PREFIX_BYTES;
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

  #readPrefixByte(chunk: Buffer, batch: FrameBatch): void {
    const byte = chunk[this.#position] as number;
    this.#advance(chunk, this.#position + 1);
    this.#prefix = (this.#prefix << 8) | byte;
    if (++this.#prefixBytes < PREFIX_BYTES) return;
    const sizeBytes = this.#prefix;
    this.#prefixBytes = 0;
    this.#prefix = 0;
    if (!this.#checkSize(sizeBytes)) return;
    const frame = this.#begin(sizeBytes, 0);
    if (sizeBytes === 0) this.#finish(frame, batch);
  }

  #begin(sizeBytes: number, availableBytes: number): Buffer {
    this.#frameBytes = sizeBytes;
    this.#receivedBytes = 0;
    const capacityBytes = Math.min(sizeBytes, Math.max(SMALL_FRAME_BYTES, availableBytes));
    this.#frame = this.#allocator.acquire(capacityBytes);
    return this.#frame;
  }

  /** Copies bytes into the frame being reassembled and delivers it once complete. */
  #reassemble(frame: Buffer, chunk: Buffer, batch: FrameBatch): void {
    const count = Math.min(this.#frameBytes - this.#receivedBytes, chunk.length - this.#position);
    const buffer = this.#reserve(frame, this.#receivedBytes + count);
    chunk.copy(buffer, this.#receivedBytes, this.#position, this.#position + count);
    this.#receivedBytes += count;
    this.#advance(chunk, this.#position + count);
    // Other frames may be views of a chunk that was only partly copied.
    if (count === chunk.length) this.#allocator.freeChunk(chunk);
    if (this.#receivedBytes === this.#frameBytes) this.#finish(buffer, batch);
  }

  #finish(frame: Buffer, batch: FrameBatch): void {
    this.#frame = null;
    this.#credits--;
    batch.add(this.#connection, frame, 0, this.#frameBytes, true);
  }

  #reserve(frame: Buffer, neededBytes: number): Buffer {
    if (neededBytes <= frame.length) return frame;
    const grown = this.#allocator.acquire(
      Math.min(this.#frameBytes, Math.max(neededBytes, frame.length * 2)),
    );
    frame.copy(grown, 0, 0, this.#receivedBytes);
    this.#allocator.release(frame);
    this.#frame = grown;
    return grown;
  }

  #checkSize(sizeBytes: number): boolean {
    if (sizeBytes >= 0 && sizeBytes <= this.maxFrameBytes) return true;
    this.#invalidSize = sizeBytes;
    this.#chunks = [];
    this.#position = 0;
    return false;
  }

  #advance(chunk: Buffer, position: number): void {
    this.#position = position;
    if (position < chunk.length) return;
    this.#chunks.shift();
    this.#position = 0;
  }
}
