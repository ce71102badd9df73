import { assert } from '../../base/assert.ts';
import type { DiskCallback, DiskError } from '../../io/disk.ts';

/**
 * Counts a log's in-flight background I/O: flushes, index writes and snapshot writes. Files must not be
 * truncated or closed while any is running.
 */
export class BackgroundWork {
  #running = 0;
  #idleCallbacks: (() => void)[] = [];

  get isIdle(): boolean {
    return this.#running === 0;
  }

  /** Whether a `whenIdle` callback is waiting. */
  get hasWaiters(): boolean {
    return this.#idleCallbacks.length > 0;
  }

  /** Starts a write whose failure is not fatal. Errors are passed to `onError`. */
  run(start: (done: DiskCallback) => void, onError: (error: DiskError) => void): void {
    this.begin();
    start((error) => {
      if (error !== null) onError(error);
      this.end();
    });
  }

  begin(): void {
    this.#running++;
  }

  end(): void {
    assert(this.#running > 0, 'end requires a matching begin');
    this.#running--;
    // A callback may start new work, in which case the remaining callbacks keep waiting.
    while (this.#running === 0) {
      const callback = this.#idleCallbacks.shift();
      if (callback === undefined) return;
      callback();
    }
  }

  /** Calls `callback`, possibly synchronously, once no work is in flight. */
  whenIdle(callback: () => void): void {
    if (this.isIdle) callback();
    else this.#idleCallbacks.push(callback);
  }
}
