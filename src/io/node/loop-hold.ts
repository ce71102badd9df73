/** Maximum period supported by `setInterval`. The timer's callback does nothing. */
const PERIOD_MS = 0x7fff_ffff;

/**
 * A reference count that keeps the process alive while it is positive. Needed with `PortsOptions.background`,
 * whose handles do not.
 */
export class LoopHold {
  #reasons = 0;
  #isKept = false;
  #timer: NodeJS.Timeout | null = null;

  /** Each call must be paired with a `release`. */
  take(): void {
    this.#reasons++;
    this.#timer ??= setInterval(() => {}, PERIOD_MS);
  }

  release(): void {
    if (--this.#reasons > 0 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }

  /** Holds or drops one additional reference. Idempotent. */
  keep(isKept: boolean): void {
    if (isKept === this.#isKept) return;
    this.#isKept = isKept;
    if (isKept) this.take();
    else this.release();
  }

  /** Keeps the process alive until `work` settles. */
  async during<T>(work: () => Promise<T>): Promise<T> {
    this.take();
    try {
      return await work();
    } finally {
      this.release();
    }
  }
}
