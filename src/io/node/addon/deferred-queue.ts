/** Runs callbacks in FIFO order in a later event loop iteration. */
export class DeferredQueue {
  #callbacks: (() => void)[] = [];

  defer(callback: () => void): void {
    if (this.#callbacks.push(callback) === 1) setImmediate(this.#run);
  }

  readonly #run = (): void => {
    const callbacks = this.#callbacks;
    this.#callbacks = [];
    for (const callback of callbacks) callback();
  };
}
