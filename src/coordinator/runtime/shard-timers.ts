import { type Timer, TimerWheel, type WheelClock } from '../../base/timer-wheel.ts';

/** A manually advanced clock that reports the time of the last event. */
class ManualClock implements WheelClock {
  nowMs = 0;
  deadlineMs = Number.POSITIVE_INFINITY;
  #callback: (() => void) | null = null;

  monotonicMs(): number {
    return this.nowMs;
  }

  schedule(deadlineMs: number, callback: () => void): object {
    this.deadlineMs = deadlineMs;
    this.#callback = callback;
    return this;
  }

  cancel(): void {
    this.deadlineMs = Number.POSITIVE_INFINITY;
    this.#callback = null;
  }

  fire(): void {
    const callback = this.#callback;
    this.cancel();
    callback?.();
  }
}

/** A shard's timers, on a timer wheel that advances only when the caller supplies the time. */
export class ShardTimers {
  readonly #clock = new ManualClock();
  readonly #timerWheel: TimerWheel;

  constructor(nowMs: number) {
    this.#clock.nowMs = nowMs;
    this.#timerWheel = new TimerWheel(this.#clock);
  }

  /** Number of running timers. */
  get size(): number {
    return this.#timerWheel.size;
  }

  /**
   * Monotonic time at which `advance` should next be called, possibly a little early; null if no timer is
   * running.
   */
  get nextDeadlineMs(): number | null {
    return this.#clock.deadlineMs === Number.POSITIVE_INFINITY ? null : this.#clock.deadlineMs;
  }

  /** Schedules or reschedules a timer, `delayMs` after the most recently set time. */
  schedule(timer: Timer, delayMs: number): void {
    this.#timerWheel.schedule(timer, this.#clock.nowMs + delayMs);
  }

  cancel(timer: Timer): void {
    this.#timerWheel.cancel(timer);
  }

  /** Sets the time without firing timers. */
  setNow(nowMs: number): void {
    if (nowMs > this.#clock.nowMs) this.#clock.nowMs = nowMs;
  }

  /** Sets the time and fires the timers that are due. */
  advance(nowMs: number): void {
    this.setNow(nowMs);
    while (this.#clock.deadlineMs <= nowMs) this.#clock.fire();
  }

  /** Drops all timers. */
  close(): void {
    this.#timerWheel.close();
  }
}
