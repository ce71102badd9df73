import { assert } from '../../src/base/assert.ts';
import type { Clock, TimerHandle } from '../../src/io/clock.ts';

/**
 * Virtual time. All simulation events (timers, disk completions, network arrivals) share this clock's queue
 * and run ordered by time and then by scheduling order, which makes runs deterministic. Time only advances
 * when the clock is stepped.
 */
export class VirtualClock implements Clock {
  readonly #startWallMs: number;
  readonly #queue = new EventQueue();
  #nowMs = 0;
  #nextSequence = 1;
  #eventsRun = 0;
  #running = false;

  /**
   * @param options `startWallMs` is the wall clock time at virtual time 0, in integer milliseconds since the
   * Unix epoch
   */
  constructor(options: { startWallMs?: number } = {}) {
    // Defaults to 2026-01-01T00:00:00Z.
    this.#startWallMs = options.startWallMs ?? 1_767_225_600_000;
  }

  /** Number of events run so far. */
  get eventsRun(): number {
    return this.#eventsRun;
  }

  /** Number of scheduled events, excluding canceled ones. */
  get pendingEvents(): number {
    return this.#queue.pendingCount;
  }

  wallMs(): number {
    return this.#startWallMs + Math.floor(this.#nowMs);
  }

  monotonicMs(): number {
    return this.#nowMs;
  }

  schedule(deadlineMs: number, callback: () => void): TimerHandle {
    assert(!Number.isNaN(deadlineMs), 'a deadline must be a number');
    return this.#queue.add(Math.max(deadlineMs, this.#nowMs), this.#nextSequence++, callback);
  }

  cancel(handle: TimerHandle): void {
    this.#queue.cancel(handle as Event);
  }

  defer(callback: () => void): void {
    this.#queue.add(this.#nowMs, this.#nextSequence++, callback);
  }

  /**
   * Advances to the next event and runs it, propagating any exception. Returns false if no event is pending.
   */
  step(): boolean {
    assert(!this.#running, 'an event must not step the clock');
    const event = this.#queue.pop();
    if (event === null) return false;
    assert(event.atMs >= this.#nowMs, 'virtual time must not go backward');
    this.#nowMs = event.atMs;
    this.#eventsRun++;
    this.#running = true;
    try {
      event.callback();
    } finally {
      this.#running = false;
    }
    return true;
  }

  /**
   * Runs all events due up to and including `timeMs`, then advances the time to `timeMs`.
   * @returns the number of events run
   */
  runUntil(timeMs: number): number {
    const before = this.#eventsRun;
    for (let next = this.#queue.peek(); next !== null && next.atMs <= timeMs; next = this.#queue.peek()) {
      this.step();
    }
    if (Number.isFinite(timeMs)) this.#nowMs = Math.max(this.#nowMs, timeMs);
    return this.#eventsRun - before;
  }

  /** Like `runUntil`, relative to the current time. */
  runFor(durationMs: number): number {
    return this.runUntil(this.#nowMs + durationMs);
  }

  /**
   * Steps until `condition` holds, for at most `limitMs` of virtual time. The condition is checked before
   * each event.
   * @returns whether the condition holds
   */
  runUntilTrue(condition: () => boolean, limitMs = 60_000): boolean {
    const endMs = this.#nowMs + limitMs;
    while (!condition()) {
      const next = this.#queue.peek();
      if (next === null || next.atMs > endMs) return false;
      this.step();
    }
    return true;
  }

  /**
   * Steps until no event is pending. Use it only for components without periodic timers, because it throws
   * after `maxEvents`.
   * @returns the number of events run
   */
  runUntilIdle(maxEvents = 1_000_000): number {
    let count = 0;
    while (this.step()) assert(++count <= maxEvents, 'the event queue did not become idle');
    return count;
  }

  /**
   * Like `runUntilTrue`, but runs promise microtasks between events. Microtask order is defined by the
   * language, so the run stays deterministic as long as nothing waits for real I/O.
   */
  async driveUntilTrue(condition: () => boolean, limitMs = 60_000): Promise<boolean> {
    const endMs = this.#nowMs + limitMs;
    for (let idle = 0; ;) {
      await new MicrotaskDelay();
      if (condition()) return true;
      const next = this.#queue.peek();
      if (next !== null && next.atMs <= endMs) {
        idle = 0;
        this.step();
      } else if (++idle > MAX_IDLE_WAITS) return false;
    }
  }

  /**
   * Drives the clock until `promise` settles and returns its result. Rejects if it is still pending after
   * `limitMs`.
   */
  async drive<T>(promise: Promise<T>, limitMs = 60_000): Promise<T> {
    let settled = false;
    const mark = (): void => {
      settled = true;
    };
    promise.then(mark, mark);
    const done = await this.driveUntilTrue(() => settled, limitMs);
    assert(done, `a promise did not settle within ${limitMs} ms of virtual time`);
    return promise;
  }

  /**
   * Returns a view of this clock for one host. The view has its own wall clock offset and can be stopped when
   * the host crashes.
   */
  forHost(options: { wallOffsetMs?: number } = {}): HostClock {
    return new HostClock(this, options.wallOffsetMs ?? 0);
  }
}

/** Number of microtask rounds between two events. */
const MICROTASK_ROUNDS = 8;
/**
 * Number of extra waits once no event is due within the time limit, because a long promise chain may still be
 * settling.
 */
const MAX_IDLE_WAITS = 32;

/**
 * A thenable that resolves after `MICROTASK_ROUNDS` microtask rounds. Each round resolves the same promise
 * with this object again. Allocating a promise per round would cost more than the event itself, especially
 * under Node's test runner, which tracks every promise.
 */
class MicrotaskDelay {
  #remaining = MICROTASK_ROUNDS;

  // oxlint-disable-next-line unicorn/no-thenable -- this class exists only to be awaited
  then(resolve: (value: unknown) => void): void {
    resolve(--this.#remaining > 0 ? this : undefined);
  }
}

/** One host's view of the clock. After `stop()`, callbacks scheduled through it no longer run. */
export class HostClock implements Clock {
  readonly #clock: Clock;
  readonly #wallOffsetMs: number;
  #stopped = false;

  constructor(clock: Clock, wallOffsetMs: number) {
    this.#clock = clock;
    this.#wallOffsetMs = wallOffsetMs;
  }

  wallMs(): number {
    return this.#clock.wallMs() + this.#wallOffsetMs;
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  schedule(deadlineMs: number, callback: () => void): TimerHandle {
    return this.#clock.schedule(deadlineMs, () => {
      if (!this.#stopped) callback();
    });
  }

  cancel(handle: TimerHandle): void {
    this.#clock.cancel(handle);
  }

  defer(callback: () => void): void {
    this.#clock.defer(() => {
      if (!this.#stopped) callback();
    });
  }

  /** Drops all current and future callbacks of this host. */
  stop(): void {
    this.#stopped = true;
  }
}

interface Event {
  readonly atMs: number;
  readonly sequence: number;
  readonly callback: () => void;
  state: 'waiting' | 'canceled' | 'done';
}

/** A binary heap ordered by (time, sequence). Canceled events are removed lazily when they reach the top. */
class EventQueue {
  readonly #heap: Event[] = [];
  pendingCount = 0;

  add(atMs: number, sequence: number, callback: () => void): Event {
    const event: Event = { atMs, sequence, callback, state: 'waiting' };
    this.#heap.push(event);
    this.#siftUp(this.#heap.length - 1);
    this.pendingCount++;
    return event;
  }

  cancel(event: Event): void {
    if (event.state !== 'waiting') return;
    event.state = 'canceled';
    this.pendingCount--;
  }

  peek(): Event | null {
    for (;;) {
      const top = this.#heap[0];
      if (top === undefined) return null;
      if (top.state === 'waiting') return top;
      this.#removeTop();
    }
  }

  pop(): Event | null {
    const top = this.peek();
    if (top === null) return null;
    this.#removeTop();
    top.state = 'done';
    this.pendingCount--;
    return top;
  }

  #removeTop(): void {
    const last = this.#heap.pop();
    if (last === undefined || this.#heap.length === 0) return;
    this.#heap[0] = last;
    this.#siftDown(0);
  }

  #siftUp(index: number): void {
    const heap = this.#heap;
    const event = heap[index] as Event;
    let slot = index;
    while (slot > 0) {
      const parent = (slot - 1) >> 1;
      if (!isBefore(event, heap[parent] as Event)) break;
      heap[slot] = heap[parent] as Event;
      slot = parent;
    }
    heap[slot] = event;
  }

  #siftDown(index: number): void {
    const heap = this.#heap;
    const event = heap[index] as Event;
    let slot = index;
    for (;;) {
      let child = 2 * slot + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Event, heap[child] as Event)) child++;
      if (!isBefore(heap[child] as Event, event)) break;
      heap[slot] = heap[child] as Event;
      slot = child;
    }
    heap[slot] = event;
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.sequence < b.sequence);
}
