/** Size of each read from a file and the corresponding socket write. */
const CHUNK_BYTES = 256 * 1024;
/** Maximum chunks kept for reuse; the rest are garbage collected. */
const MAX_KEPT = 16;

/** Reusable buffers for copying file data to sockets. */
export class ChunkPool {
  readonly chunkBytes = CHUNK_BYTES;
  readonly #kept: Buffer[] = [];

  take(): Buffer {
    return this.#kept.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES);
  }

  /** Returns a chunk that is no longer in use. */
  give(chunk: Buffer): void {
    if (this.#kept.length < MAX_KEPT) this.#kept.push(chunk);
  }
}
