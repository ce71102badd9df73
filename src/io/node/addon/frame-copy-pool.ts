/** Smaller frames come from Node's shared buffer pool, which is cheaper than a dedicated buffer. */
const MIN_FRAME_BYTES = 2048;
/** Larger frames already have a dedicated native buffer, so their sizes are not pooled here. */
const MAX_FRAME_BYTES = 64 * 1024;
/** Maximum idle bytes per size class. */
const MAX_IDLE_BYTES = 512 * 1024;
const CAPACITIES = [4096, 8192, 16384, 32768, 65536];

/** Pools buffers, in a few size classes, for copies of small frames that must outlive their wakeup. */
export class FrameCopyPool {
  readonly #idle: ArrayBufferLike[][] = CAPACITIES.map(() => []);
  /** A length cannot identify them, because Node's shared pool may have any size. */
  readonly #allocations = new WeakSet<ArrayBufferLike>();

  /** Returns a copy of `[start, end)` that may later be passed to `release`. */
  copy(source: Buffer, start: number, end: number): Buffer {
    const lengthBytes = end - start;
    if (lengthBytes < MIN_FRAME_BYTES || lengthBytes > MAX_FRAME_BYTES) {
      const target = Buffer.allocUnsafe(lengthBytes);
      source.copy(target, 0, start, end);
      return target;
    }
    let sizeClass = 0;
    while ((CAPACITIES[sizeClass] as number) < lengthBytes) sizeClass++;
    const memory = this.#idle[sizeClass]?.pop() ?? this.#allocate(CAPACITIES[sizeClass] as number);
    const target = Buffer.from(memory, 0, lengthBytes);
    source.copy(target, 0, start, end);
    return target;
  }

  /**
   * Returns a copy that is no longer needed to the pool, or drops it if its size class is full. Returns false
   * if the buffer did not come from this pool.
   */
  release(copy: Buffer): boolean {
    // The getter calls into V8's runtime.
    const memory = copy.buffer;
    if (!this.#allocations.has(memory)) return false;
    const idle = this.#idle[CAPACITIES.indexOf(memory.byteLength)] as ArrayBufferLike[];
    if ((idle.length + 1) * memory.byteLength <= MAX_IDLE_BYTES) idle.push(memory);
    return true;
  }

  #allocate(lengthBytes: number): ArrayBuffer {
    const memory = new ArrayBuffer(lengthBytes);
    this.#allocations.add(memory);
    return memory;
  }
}
