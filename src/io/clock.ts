/** Opaque handle to a scheduled callback. */
export type TimerHandle = object;

/**
 * The only source of time and scheduling for code outside `io/node`. The simulator supplies a virtual clock.
 * Callbacks run on the main thread and never synchronously from the call that scheduled them.
 */
export interface Clock {
  /**
   * Wall-clock time in whole milliseconds since the Unix epoch. May jump, so use it only for timestamps and
   * for comparisons with them, such as retention.
   */
  wallMs(): number;
  /**
   * Monotonic time in fractional milliseconds from an arbitrary origin. Use it for deadlines and durations.
   */
  monotonicMs(): number;
  /**
   * Calls `callback` once `monotonicMs()` reaches `deadlineMs`. Intended for a few long-lived timers; use the
   * timer wheel in `base/` for large numbers of them.
   */
  schedule(deadlineMs: number, callback: () => void): TimerHandle;
  /** Cancels a scheduled callback. Has no effect if it has already run. */
  cancel(handle: TimerHandle): void;
  /**
   * Runs `callback` in a later event loop iteration, after pending I/O. Deferred callbacks run in FIFO order.
   */
  defer(callback: () => void): void;
}

/** For code that only checks expiration times. */
export type WallClock = Pick<Clock, 'wallMs'>;
