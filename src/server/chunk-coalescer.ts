/** Approximate size of each output buffer. */
const PART_BYTES = 64 * 1024;

/** Coalesces small chunks, since a few large buffers are cheaper to send than many small ones. */
export class ChunkCoalescer {
  readonly #parts: Buffer[] = [];
  #chunks: Buffer[] = [];
  #bytes = 0;

  /** Takes ownership of the chunk. */
  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    if (this.#bytes >= PART_BYTES) this.#flush();
  }

  /** Returns the coalesced buffers in order. */
  finish(): Buffer[] {
    if (this.#bytes > 0) this.#flush();
    return this.#parts;
  }

  #flush(): void {
    this.#parts.push(Buffer.concat(this.#chunks));
    this.#chunks = [];
    this.#bytes = 0;
  }
}
