import { assert } from '../../base/assert.ts';
import type { DiskCallback, DiskError } from '../../io/disk.ts';

interface WaitingSection {
  /** The ticket of the first write that began after the request. */
  readonly firstLaterTicket: number;
  earlierWriteCount: number;
  readonly enter: () => void;
}

/**
 * Tracks a log's in-flight background I/O. Files must not be truncated or closed while any is running.
 *
 * Appends start *writes*: flushes, and the index and snapshot writes of a roll. Under load these overlap
 * forever. Everything else is a *task*, such as an index rebuild, a segment swap or a deletion.
 */
export class BackgroundWork {
  #taskCount = 0;
  #writeCount = 0;
  #nextTicket = 0;
  readonly #sections: WaitingSection[] = [];
  readonly #idleCallbacks: (() => void)[] = [];

  get isIdle(): boolean {
    return this.#taskCount === 0 && this.#writeCount === 0;
  }

  /** Whether a `whenIdle` callback is waiting. */
  get hasWaiters(): boolean {
    return this.#idleCallbacks.length > 0;
  }

  /** Starts a write whose failure is not fatal. Errors are passed to `onError`. */
  run(start: (done: DiskCallback) => void, onError: (error: DiskError) => void): void {
    const ticket = this.beginWrite();
    start((error) => {
      if (error !== null) onError(error);
      this.endWrite(ticket);
    });
  }

  /** Returns the ticket for `endWrite`. */
  beginWrite(): number {
    this.#writeCount++;
    return this.#nextTicket++;
  }

  endWrite(ticket: number): void {
    assert(this.#writeCount > 0, 'endWrite requires a matching beginWrite');
    this.#writeCount--;
    for (const section of this.#sections) if (ticket < section.firstLaterTicket) section.earlierWriteCount--;
    this.#wakeWaiters();
  }

  /** Begins a task immediately. */
  begin(): void {
    this.#taskCount++;
  }

  /**
   * Begins a task and calls `enter`, possibly synchronously, once no other task is running and the writes now
   * in flight have ended. Requests are served in order. Later writes neither delay the task nor wait for it,
   * so the task must wait for `Segment.whenFlushed` before it closes a segment.
   */
  beginExclusive(enter: () => void): void {
    this.#sections.push({ firstLaterTicket: this.#nextTicket, earlierWriteCount: this.#writeCount, enter });
    this.#wakeWaiters();
  }

  /** Ends a task whose operation continues in `next` once the log is idle, ahead of `whenIdle` callbacks. */
  endAndContinue(next: () => void): void {
    this.#idleCallbacks.unshift(next);
    this.end();
  }

  /** Ends a task. */
  end(): void {
    assert(this.#taskCount > 0, 'end requires a matching begin');
    this.#taskCount--;
    this.#wakeWaiters();
  }

  /**
   * Calls `callback`, possibly synchronously, once no work is in flight. The caller must have stopped the
   * appends, or it may wait forever.
   */
  whenIdle(callback: () => void): void {
    if (this.isIdle) callback();
    else this.#idleCallbacks.push(callback);
  }

  #wakeWaiters(): void {
    if (this.#taskCount === 0 && this.#sections[0]?.earlierWriteCount === 0) {
      this.#taskCount++;
      this.#sections.shift()?.enter();
    }
    // A callback may start new work, in which case the remaining callbacks keep waiting.
    while (this.isIdle && this.hasWaiters) this.#idleCallbacks.shift()?.();
  }
}
