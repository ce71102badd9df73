import type { Clock, TimerHandle } from '../../src/io/clock.ts';
import { HostClock, type VirtualClock } from './clock.ts';

interface Timer {
  handle: TimerHandle | null;
  cancelled: boolean;
}

/**
 * A machine's clock, which can be frozen. Time keeps advancing while it is frozen, and callbacks that become
 * due run in order after `thaw`.
 */
export class MachineClock implements Clock {
  readonly #clock: VirtualClock;
  #held: (() => void)[] | null = null;

  constructor(clock: VirtualClock) {
    this.#clock = clock;
  }

  get isFrozen(): boolean {
    return this.#held !== null;
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  schedule(deadlineMs: number, callback: () => void): TimerHandle {
    const timer: Timer = { handle: null, cancelled: false };
    timer.handle = this.#clock.schedule(deadlineMs, () =>
      this.#run(() => {
        if (!timer.cancelled) callback();
      }),
    );
    return timer;
  }

  cancel(handle: TimerHandle): void {
    const timer = handle as Timer;
    timer.cancelled = true;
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
    this.#held ??= [];
  }

  thaw(): void {
    const held = this.#held ?? [];
    this.#held = null;
    for (const step of held) this.defer(step);
  }

  #run(step: () => void): void {
    if (this.#held === null) step();
    else this.#held.push(step);
  }
}
