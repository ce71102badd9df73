/**
 * A lane is a queue of similar tasks. It occupies at most one worker at a time and never shares it with
 * another lane, so its tasks can neither delay nor crash those of another.
 */
export interface Lane {
  /** Tasks that run concurrently. With 1, a task that exceeds a budget affects no other. */
  readonly concurrency: number;
  /** CPU time that a task may use without yielding to the event loop. */
  readonly maxCpuMs: number;
  /** Lowers the worker's scheduling priority once the lane has kept it busy for a while. */
  readonly isBackground?: boolean;
  /** Replaces the pool's limits. Such a worker is not reused, and does not count toward their total. */
  readonly memory?: { readonly maxHeapBytes: number; readonly maxWorkerBytes: number };
}

const MIB = 1024 * 1024;
const LARGE_WORKER = { maxHeapBytes: 768 * MIB, maxWorkerBytes: 1280 * MIB };

export const LANES = {
  schemaParse: { concurrency: 1, maxCpuMs: 5_000 },
  schemaCheck: { concurrency: 1, maxCpuMs: 10_000, isBackground: true },
  read: { concurrency: 128, maxCpuMs: 10_000 },
  scan: { concurrency: 64, maxCpuMs: 10_000, isBackground: true },
  write: { concurrency: 64, maxCpuMs: 10_000 },
  /** Requests that may need all the memory of a worker. */
  isolated: { concurrency: 1, maxCpuMs: 10_000 },
  /** The same for streams, which may run for hours. */
  isolatedStream: { concurrency: 1, maxCpuMs: 10_000 },
  /** Reads of records that are too large for any other worker. */
  oversized: { concurrency: 1, maxCpuMs: 10_000, memory: LARGE_WORKER },
  /** The same for streams that cannot be paused. */
  oversizedStream: { concurrency: 1, maxCpuMs: 10_000, memory: LARGE_WORKER },
} as const satisfies Record<string, Lane>;
