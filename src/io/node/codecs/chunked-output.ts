import { STEP_BYTES, tooLarge } from './steps.ts';

/** Smaller chunks are coalesced, because a separate `Buffer` would cost more than copying their bytes. */
const SMALL_CHUNK_BYTES = 4 * 1024;
const STAGING_BYTES = 64 * 1024;
/** Fixed cost charged per chunk, in output bytes, so that a long run of empty chunks also ends a step. */
const CHUNK_COST_BYTES = 1024;

/**
 * Collects a codec's output chunks. Enforces the size limit and keeps the number of buffers proportional to
 * the size.
 */
export class ChunkedOutput {
  readonly #maxOutputBytes: number;
  readonly #chunks: Buffer[] = [];
  #staging: Buffer | null = null;
  #stagedBytes = 0;
  #stepBytes = 0;
  sizeBytes = 0;

  constructor(maxOutputBytes: number) {
    this.#maxOutputBytes = maxOutputBytes;
  }

  get remainingBytes(): number {
    return this.#maxOutputBytes - this.sizeBytes;
  }

  /**
   * Adds a chunk, possibly without copying it.
   * @returns true if the caller should yield to the event loop
   * @throws ComputeError if the output exceeds the size limit
   */
  add(chunk: Buffer): boolean {
    this.sizeBytes += chunk.length;
    if (this.sizeBytes > this.#maxOutputBytes) throw tooLarge(this.#maxOutputBytes);
    // The first chunk is often the only one, and then it needs no staging buffer.
    if (chunk.length < SMALL_CHUNK_BYTES && this.#chunks.length > 0) this.#addSmall(chunk);
    else {
      this.#flushStaging();
      this.#chunks.push(chunk);
    }
    this.#stepBytes += chunk.length + CHUNK_COST_BYTES;
    if (this.#stepBytes < STEP_BYTES) return false;
    this.#stepBytes = 0;
    return true;
  }

  /** Returns the output as one buffer. A single chunk is not copied. */
  toBuffer(): Buffer {
    this.#flushStaging();
    return this.#chunks.length === 1 ? (this.#chunks[0] as Buffer) : Buffer.concat(this.#chunks);
  }

  #addSmall(chunk: Buffer): void {
    if (this.#staging !== null && this.#stagedBytes + chunk.length > STAGING_BYTES) this.#flushStaging();
    this.#staging ??= Buffer.allocUnsafeSlow(STAGING_BYTES);
    chunk.copy(this.#staging, this.#stagedBytes);
    this.#stagedBytes += chunk.length;
  }

  #flushStaging(): void {
    if (this.#staging === null) return;
    if (this.#stagedBytes > 0) this.#chunks.push(this.#staging.subarray(0, this.#stagedBytes));
    this.#staging = null;
    this.#stagedBytes = 0;
  }
}
