/** Size of each read from a file and the corresponding socket write. */
const CHUNK_BYTES = 256 * 1024;
/** Maximum chunks kept for reuse; the rest are garbage collected. */
const MAX_POOLED_CHUNKS = 16;

/** Reusable buffers for copying file data to sockets. */
export class ChunkPool {
  readonly chunkBytes = CHUNK_BYTES;
  readonly #free: Buffer[] = [];

  acquire(): Buffer {
    return this.#free.pop() ?? Buffer.allocUnsafeSlow(CHUNK_BYTES);
  }

  /** Puts a chunk that is no longer in use back into the pool. */
  release(chunk: Buffer): void {
    if (this.#free.length < MAX_POOLED_CHUNKS) this.#free.push(chunk);
  }
}
