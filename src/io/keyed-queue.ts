/** Runs callback-style tasks in FIFO order per key. Tasks with different keys run concurrently. */
export class KeyedQueue {
  /** Maps each key that has a running task to the tasks queued behind it. */
  readonly #waiting = new Map<string, (() => void)[]>();
  #idleCallbacks: (() => void)[] = [];

  /** Starts the task once all earlier tasks for the key have finished. The task must call `done` once. */
  run(key: string, task: (done: () => void) => void): void {
    const start = (): void => task(() => this.#onTaskDone(key));
    const waiting = this.#waiting.get(key);
    if (waiting !== undefined) {
      waiting.push(start);
      return;
    }
    this.#waiting.set(key, []);
    start();
  }

  /** Calls `callback` once no task is running, immediately if the queue is already idle. */
  onIdle(callback: () => void): void {
    if (this.#waiting.size === 0) callback();
    else this.#idleCallbacks.push(callback);
  }

  /** Drops all tasks. Running tasks must not call `done` afterward. */
  reset(): void {
    this.#waiting.clear();
    this.#idleCallbacks = [];
  }

  #onTaskDone(key: string): void {
    const next = this.#waiting.get(key)?.shift();
    if (next !== undefined) {
      next();
      return;
    }
    this.#waiting.delete(key);
    if (this.#waiting.size === 0) for (const callback of this.#idleCallbacks.splice(0)) callback();
  }
}

/** Returns a callback that calls `first` with its argument and then calls `second`. */
export function callThen<T>(first: (value: T) => void, second: () => void): (value: T) => void {
  return (value) => {
    first(value);
    second();
  };
}
