/** Smaller frames come from Node's shared buffer pool, which is cheaper than a dedicated buffer. */
const LEAST_BYTES = 2048;
/** Larger frames already have a dedicated native buffer and are not copied. */
const MOST_BYTES = 64 * 1024;
/** Added to each capacity so that buffers from this pool can be recognized by their length. */
const MARK_BYTES = 64;
/** Maximum idle bytes per size class. */
const IDLE_BYTES = 512 * 1024;
const CAPACITIES = [4096, 8192, 16384, 32768, 65536].map((bytes) => bytes + MARK_BYTES);

/** Pools buffers, in a few size classes, for copies of small frames that must outlive their wakeup. */
export class FrameCopies {
  readonly #idle: Buffer[][] = CAPACITIES.map(() => []);

  /** Returns a copy of `[start, end)` that may later be passed to `release`. */
  copy(source: Buffer, start: number, end: number): Buffer {
    const lengthBytes = end - start;
    if (lengthBytes < LEAST_BYTES || lengthBytes > MOST_BYTES) {
      const target = Buffer.allocUnsafe(lengthBytes);
      source.copy(target, 0, start, end);
      return target;
    }
    let size = 0;
    while ((CAPACITIES[size] as number) < lengthBytes) size++;
    const memory = this.#idle[size]?.pop() ?? Buffer.allocUnsafeSlow(CAPACITIES[size] as number);
    source.copy(memory, 0, start, end);
    return memory.subarray(0, lengthBytes);
  }

  /** Returns an unused copy to the pool. Returns false if the buffer did not come from this pool. */
  give(copy: Buffer): boolean {
    const size = CAPACITIES.indexOf(copy.buffer.byteLength);
    if (size < 0) return false;
    const idle = this.#idle[size] as Buffer[];
    if ((idle.length + 1) * copy.buffer.byteLength <= IDLE_BYTES) idle.push(Buffer.from(copy.buffer));
    return true;
  }
}
