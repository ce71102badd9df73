import type { Clock, TimerHandle } from '../../src/io/clock.ts';
import { HostClock, type VirtualClock } from './clock.ts';

interface Timer {
  handle: TimerHandle | null;
  canceled: boolean;
}

/**
 * A machine's clock, which can be frozen. Time keeps advancing while it is frozen, and callbacks that become
 * due run in order after `thaw`.
 */
export class MachineClock implements Clock {
  readonly #clock: VirtualClock;
  #suspended: (() => void)[] | null = null;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get isFrozen(): boolean {
    return this.#suspended !== null;
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  schedule(deadlineMs: number, callback: () => void): TimerHandle {
    const timer: Timer = { handle: null, canceled: false };
    timer.handle = this.#clock.schedule(deadlineMs, () =>
      this.#run(() => {
        if (!timer.canceled) callback();
      }),
    );
    return timer;
  }

  cancel(handle: TimerHandle): void {
    const timer = handle as Timer;
    timer.canceled = true;
    if (timer.handle !== null) this.#clock.cancel(timer.handle);
  }

  defer(callback: () => void): void {
    this.#clock.defer(() => this.#run(callback));
  }

  /** Returns a clock for one process on the machine. */
  forHost(): HostClock {
    return new HostClock(this, 0);
  }

  /** Suspends all callbacks until `thaw`. */
  freeze(): void {
    this.#suspended ??= [];
  }

  thaw(): void {
    const suspended = this.#suspended ?? [];
    this.#suspended = null;
    for (const callback of suspended) this.defer(callback);
  }

  #run(callback: () => void): void {
    if (this.#suspended === null) callback();
    else this.#suspended.push(callback);
  }
}
