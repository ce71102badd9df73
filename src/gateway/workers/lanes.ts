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
}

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
} as const satisfies Record<string, Lane>;
