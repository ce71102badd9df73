import type { Clock, TimerHandle } from '../clock.ts';
import { monotonicMs } from './monotonic.ts';

/** Maximum delay supported by `setTimeout`. */
const MAX_DELAY_MS = 0x7fff_ffff;

/** `Clock` implementation on system time and Node's event loop. */
export class NodeClock implements Clock {
  readonly #background: boolean;

  /** @param options if `background` is set, timers do not keep the process alive */
  constructor(options: { readonly background?: boolean } = {}) {
    this.#background = options.background === true;
  }

  wallMs(): number {
    return Date.now();
  }

  monotonicMs(): number {
    return monotonicMs();
  }

  schedule(deadlineMs: number, callback: () => void): TimerHandle {
    const timer = new NodeTimer(deadlineMs, callback, this.#background);
    timer.arm();
    return timer;
  }

  cancel(handle: TimerHandle): void {
    (handle as NodeTimer).cancel();
  }

  defer(callback: () => void): void {
    setImmediate(callback);
  }
}

/**
 * `setTimeout` counts whole milliseconds from the event loop's cached time and can fire up to 1 ms early.
 * This timer rearms itself when that happens, or when the delay exceeds `MAX_DELAY_MS`.
 */
class NodeTimer {
  readonly #deadlineMs: number;
  readonly #callback: () => void;
  readonly #background: boolean;
  #timeout: NodeJS.Timeout | null = null;

  constructor(deadlineMs: number, callback: () => void, background: boolean) {
    this.#deadlineMs = deadlineMs;
    this.#callback = callback;
    this.#background = background;
  }

  arm(): void {
    const delayMs = Math.ceil(this.#deadlineMs - monotonicMs());
    this.#timeout = setTimeout(this.#fire, Math.min(Math.max(delayMs, 0), MAX_DELAY_MS));
    if (this.#background) this.#timeout.unref();
  }

  cancel(): void {
    if (this.#timeout !== null) clearTimeout(this.#timeout);
    this.#timeout = null;
  }

  readonly #fire = (): void => {
    if (monotonicMs() < this.#deadlineMs) {
      this.arm();
      return;
    }
    this.#timeout = null;
    this.#callback();
  };
}
