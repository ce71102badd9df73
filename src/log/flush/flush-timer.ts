import { PriorityQueue } from '../../base/priority-queue.ts';
import type { Clock, TimerHandle } from '../../io/clock.ts';

export interface Flushable {
  /** Called once when the scheduled deadline passes. */
  flushNow(): void;
}

/** A single timer that enforces `flush.ms` for all logs. */
export class FlushTimer {
  readonly #clock: Clock;
  readonly #deadlines = new PriorityQueue<Flushable>();
  #timer: TimerHandle | null = null;
  #armedDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Schedules a flush of `log` after `delayMs`, unless one is due earlier. */
  schedule(log: Flushable, delayMs: number): void {
    const deadlineMs = this.#clock.monotonicMs() + delayMs;
    this.#deadlines.add(log, deadlineMs);
    if (deadlineMs < this.#armedDeadlineMs) this.#arm(deadlineMs);
  }

  cancel(log: Flushable): void {
    this.#deadlines.delete(log);
    if (this.#deadlines.size === 0) this.#disarm();
  }

  #arm(deadlineMs: number): void {
    this.#disarm();
    this.#armedDeadlineMs = deadlineMs;
    this.#timer = this.#clock.schedule(deadlineMs, () => this.#fire());
  }

  #disarm(): void {
    if (this.#timer !== null) this.#clock.cancel(this.#timer);
    this.#timer = null;
    this.#armedDeadlineMs = Number.POSITIVE_INFINITY;
  }

  #fire(): void {
    this.#timer = null;
    this.#armedDeadlineMs = Number.POSITIVE_INFINITY;
    const due = this.#deadlines.takeUpTo(this.#clock.monotonicMs());
    const nextMs = this.#deadlines.minPriority;
    if (nextMs < Number.POSITIVE_INFINITY) this.#arm(nextMs);
    for (const log of due) log.flushNow();
  }
}
