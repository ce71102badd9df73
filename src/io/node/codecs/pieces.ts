import { STEP_BYTES, tooLarge } from './steps.ts';

/** Smaller chunks are coalesced, because a separate `Buffer` would cost more than copying their bytes. */
const SMALL_BYTES = 4 * 1024;
const CHUNK_BYTES = 64 * 1024;
/** Fixed cost charged per chunk, in output bytes, so that a long run of empty chunks also ends a step. */
const PIECE_COST_BYTES = 1024;

/**
 * Collects a codec's output chunks. Enforces the size limit and keeps the number of buffers proportional to
 * the size.
 */
export class Pieces {
  readonly #maxOutputBytes: number;
  readonly #whole: Buffer[] = [];
  #chunk: Buffer | null = null;
  #chunkBytes = 0;
  #stepBytes = 0;
  sizeBytes = 0;

  constructor(maxOutputBytes: number) {
    this.#maxOutputBytes = maxOutputBytes;
  }

  get roomBytes(): number {
    return this.#maxOutputBytes - this.sizeBytes;
  }

  /**
   * Adds a chunk, possibly without copying it.
   * @returns true if the caller should yield to the event loop
   * @throws ComputeError if the output exceeds the size limit
   */
  add(piece: Buffer): boolean {
    this.sizeBytes += piece.length;
    if (this.sizeBytes > this.#maxOutputBytes) throw tooLarge(this.#maxOutputBytes);
    if (piece.length < SMALL_BYTES) this.#addSmall(piece);
    else {
      this.#closeChunk();
      this.#whole.push(piece);
    }
    this.#stepBytes += piece.length + PIECE_COST_BYTES;
    if (this.#stepBytes < STEP_BYTES) return false;
    this.#stepBytes = 0;
    return true;
  }

  /** Returns the output as one buffer. A single chunk is not copied. */
  joined(): Buffer {
    this.#closeChunk();
    return this.#whole.length === 1 ? (this.#whole[0] as Buffer) : Buffer.concat(this.#whole);
  }

  #addSmall(piece: Buffer): void {
    if (this.#chunk !== null && this.#chunkBytes + piece.length > CHUNK_BYTES) this.#closeChunk();
    this.#chunk ??= Buffer.allocUnsafeSlow(CHUNK_BYTES);
    piece.copy(this.#chunk, this.#chunkBytes);
    this.#chunkBytes += piece.length;
  }

  #closeChunk(): void {
    if (this.#chunk === null) return;
    if (this.#chunkBytes > 0) this.#whole.push(this.#chunk.subarray(0, this.#chunkBytes));
    this.#chunk = null;
    this.#chunkBytes = 0;
  }
}
