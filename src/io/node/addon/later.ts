/** Runs callbacks in FIFO order in a later event loop iteration. */
export class Later {
  #calls: (() => void)[] = [];

  call(callback: () => void): void {
    if (this.#calls.push(callback) === 1) setImmediate(this.#run);
  }

  readonly #run = (): void => {
    const calls = this.#calls;
    this.#calls = [];
    for (const call of calls) call();
  };
}
