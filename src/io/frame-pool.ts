import type { Clock, TimerHandle } from './clock.ts';

/** Allocates buffers for reassembling frames that span several chunks. */
export interface FrameAllocator {
  /** Returns a buffer of at least `minBytes`. */
  acquire(minBytes: number): Buffer;
  /** Releases the entire allocation underlying `part`. No view of it may be used afterward. */
  release(part: Buffer): void;
  /** Frees a received chunk that has been copied. No view of it may be used afterward. */
  freeChunk(chunk: Buffer): void;
}

/** Allocates a new buffer for every frame. */
export const UNPOOLED_ALLOCATOR: FrameAllocator = {
  acquire: (minBytes) => Buffer.allocUnsafeSlow(minBytes),
  release: () => undefined,
  freeChunk: () => undefined,
};

const MIN_BUFFER_BYTES = 4 * 1024;
const MAX_BUFFER_BYTES = 4 * 1024 * 1024;
/** Maximum bytes kept for reuse; enough for the in-flight requests of a few producers. */
const MAX_POOLED_BYTES = 32 * 1024 * 1024;
/** The pool is emptied when no buffer has been returned to it for this long. */
const IDLE_TIMEOUT_MS = 1000;

/** Frees the memory now, because the GC of a large heap cannot keep up with fast senders. */
function free(buffer: ArrayBufferLike): void {
  (buffer as ArrayBuffer).transfer(0);
}

/** Pools frame buffers in power-of-two sizes to reduce GC pressure. */
export class FramePool implements FrameAllocator {
  readonly #clock: Clock;
  /** Free buffers by length. */
  readonly #free = new Map<number, Buffer[]>();
  /** A length cannot identify them, because Node's shared pool may have any size. */
  readonly #allocations = new WeakSet<ArrayBufferLike>();
  #pooledBytes = 0;
  #lastUsedMs = 0;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  acquire(minBytes: number): Buffer {
    if (minBytes < MIN_BUFFER_BYTES || minBytes > MAX_BUFFER_BYTES) return Buffer.allocUnsafeSlow(minBytes);
    const lengthBytes = 2 ** Math.ceil(Math.log2(minBytes));
    const pooled = this.#free.get(lengthBytes)?.pop();
    if (pooled === undefined) {
      const allocated = Buffer.allocUnsafeSlow(lengthBytes);
      this.#allocations.add(allocated.buffer);
      return allocated;
    }
    this.#pooledBytes -= lengthBytes;
    return pooled;
  }

  release(part: Buffer): void {
    if (!this.#allocations.has(part.buffer)) return;
    const lengthBytes = part.buffer.byteLength;
    if (this.#pooledBytes + lengthBytes > MAX_POOLED_BYTES) return free(part.buffer);
    const freeList = this.#free.get(lengthBytes);
    const memory = Buffer.from(part.buffer, 0, lengthBytes);
    if (freeList === undefined) this.#free.set(lengthBytes, [memory]);
    else freeList.push(memory);
    this.#pooledBytes += lengthBytes;
    this.#lastUsedMs = this.#clock.monotonicMs();
    if (this.#timer === null) this.#scheduleIdleCheck(this.#lastUsedMs + IDLE_TIMEOUT_MS);
  }

  /** Node.js allocates a buffer for each read. */
  freeChunk({ buffer, length }: Buffer): void {
    if (length === buffer.byteLength) free(buffer);
  }

  /** Drops all pooled buffers. */
  close(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#free.clear();
    this.#pooledBytes = 0;
  }

  #scheduleIdleCheck(deadlineMs: number): void {
    this.#timer = this.#clock.schedule(deadlineMs, () => {
      this.#timer = null;
      const idleDeadlineMs = this.#lastUsedMs + IDLE_TIMEOUT_MS;
      if (this.#clock.monotonicMs() < idleDeadlineMs) this.#scheduleIdleCheck(idleDeadlineMs);
      else this.close();
    });
  }
}
