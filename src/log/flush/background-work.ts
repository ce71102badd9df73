import { assert } from '../../base/assert.ts';
import type { DiskCallback, DiskError } from '../../io/disk.ts';

interface WaitingSection {
  /** The ticket of the first write that began after the request. */
  readonly firstLaterTicket: number;
  earlierWriteCount: number;
  readonly enter: () => void;
}

const NONE: readonly never[] = [];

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
  /** Both are short and copied on write, so that an idle log has no arrays of its own. */
  #sections: readonly WaitingSection[] = NONE;
  #idleCallbacks: readonly (() => void)[] = NONE;

  get isIdle(): boolean {
    return this.#taskCount === 0 && this.#writeCount === 0;
  }

  get hasTasks(): boolean {
    return this.#taskCount > 0;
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
    const section = { firstLaterTicket: this.#nextTicket, earlierWriteCount: this.#writeCount, enter };
    this.#sections = [...this.#sections, section];
    this.#wakeWaiters();
  }

  /** Ends a task whose operation continues in `next` once the log is idle, ahead of `whenIdle` callbacks. */
  endAndContinue(next: () => void): void {
    this.#idleCallbacks = [next, ...this.#idleCallbacks];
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
    else this.#idleCallbacks = [...this.#idleCallbacks, callback];
  }

  #wakeWaiters(): void {
    const section = this.#sections[0];
    if (this.#taskCount === 0 && section?.earlierWriteCount === 0) {
      this.#taskCount++;
      this.#sections = this.#sections.slice(1);
      section.enter();
    }
    // A callback may start new work, in which case the remaining callbacks keep waiting.
    while (this.isIdle && this.hasWaiters) {
      const [callback, ...others] = this.#idleCallbacks;
      this.#idleCallbacks = others;
      callback?.();
    }
  }
}
