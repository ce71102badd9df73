/** Approximate size of each output buffer. */
const PART_BYTES = 64 * 1024;

/** Coalesces small chunks, since a few large buffers are cheaper to send than many small ones. */
export class GatheredParts {
  readonly #parts: Buffer[] = [];
  #pieces: Buffer[] = [];
  #bytes = 0;

  /** Takes ownership of the chunk. */
  add(piece: Buffer): void {
    this.#pieces.push(piece);
    this.#bytes += piece.length;
    if (this.#bytes >= PART_BYTES) this.#close();
  }

  /** Returns the coalesced buffers in order. */
  finish(): Buffer[] {
    if (this.#bytes > 0) this.#close();
    return this.#parts;
  }

  #close(): void {
    this.#parts.push(Buffer.concat(this.#pieces));
    this.#pieces = [];
    this.#bytes = 0;
  }
}
