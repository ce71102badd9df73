import type { Clock, TimerHandle } from './clock.ts';

/** Allocates buffers for reassembling frames that span several chunks. */
export interface FrameAllocator {
  /** Returns a buffer of at least `minBytes`. */
  take(leastBytes: number): Buffer;
  /** Releases the entire allocation underlying `part`. No view of it may be used afterward. */
  give(part: Buffer): void;
}

/** Allocates a new buffer for every frame. */
export const NEW_MEMORY: FrameAllocator = {
  take: (leastBytes) => Buffer.allocUnsafeSlow(leastBytes),
  give: () => undefined,
};

const LEAST_BYTES = 4 * 1024;
const MOST_BYTES = 4 * 1024 * 1024;
/** Added to each allocation size so that buffers from this pool can be recognized by their length. */
const MARK_BYTES = 32;
/** Maximum bytes kept for reuse; enough for the in-flight requests of a few producers. */
const MAX_KEPT_BYTES = 32 * 1024 * 1024;
/** The pool is emptied after being idle for this long. */
const REST_MS = 1000;

/** Pools frame buffers in power-of-two sizes to reduce GC pressure. */
export class FrameMemory implements FrameAllocator {
  readonly #clock: Clock;
  /** Free buffers by length. */
  readonly #kept = new Map<number, Buffer[]>();
  #keptBytes = 0;
  #usedMs = 0;
  #timer: TimerHandle | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  take(leastBytes: number): Buffer {
    if (leastBytes < LEAST_BYTES || leastBytes > MOST_BYTES) return Buffer.allocUnsafeSlow(leastBytes);
    const lengthBytes = 2 ** Math.ceil(Math.log2(leastBytes));
    const kept = this.#kept.get(lengthBytes)?.pop();
    if (kept === undefined) return Buffer.allocUnsafeSlow(lengthBytes + MARK_BYTES).subarray(0, lengthBytes);
    this.#keptBytes -= lengthBytes;
    return kept;
  }

  give(part: Buffer): void {
    const lengthBytes = part.buffer.byteLength - MARK_BYTES;
    const isOurs = lengthBytes >= LEAST_BYTES && Number.isInteger(Math.log2(lengthBytes));
    if (!isOurs || this.#keptBytes + lengthBytes > MAX_KEPT_BYTES) return;
    const alike = this.#kept.get(lengthBytes);
    const memory = Buffer.from(part.buffer, 0, lengthBytes);
    if (alike === undefined) this.#kept.set(lengthBytes, [memory]);
    else alike.push(memory);
    this.#keptBytes += lengthBytes;
    this.#usedMs = this.#clock.monotonicMs();
    if (this.#timer === null) this.#restAt(this.#usedMs + REST_MS);
  }

  /** Drops all pooled buffers. */
  close(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#kept.clear();
    this.#keptBytes = 0;
  }

  #restAt(deadlineMs: number): void {
    this.#timer = this.#clock.schedule(deadlineMs, () => {
      this.#timer = null;
      const restMs = this.#usedMs + REST_MS;
      if (this.#clock.monotonicMs() < restMs) this.#restAt(restMs);
      else this.close();
    });
  }
}
