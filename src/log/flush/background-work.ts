import { assert } from '../../base/assert.ts';
import type { DiskCallback, DiskError } from '../../io/disk.ts';

/**
 * Counts a log's in-flight background I/O: flushes, index writes and rebuilds, snapshot writes and segment
 * swaps. Files must not be truncated or closed while any is running.
 */
export class BackgroundWork {
  #inFlightCount = 0;
  #idleCallbacks: (() => void)[] = [];

  get isIdle(): boolean {
    return this.#inFlightCount === 0;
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
    this.#inFlightCount++;
  }

  end(): void {
    assert(this.#inFlightCount > 0, 'end requires a matching begin');
    this.#inFlightCount--;
    // A callback may start new work, in which case the remaining callbacks keep waiting.
    while (this.#inFlightCount === 0) {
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
