/** Maximum period supported by `setInterval`. The timer's callback does nothing. */
const PERIOD_MS = 0x7fff_ffff;

/**
 * A reference count that keeps the process alive while it is positive. Needed with `PortsOptions.background`,
 * under which open sockets and timers do not keep it alive.
 */
export class ProcessKeepAlive {
  #references = 0;
  #isHeld = false;
  #timer: NodeJS.Timeout | null = null;

  /** Each call must be paired with a `release`. */
  acquire(): void {
    this.#references++;
    this.#timer ??= setInterval(() => {}, PERIOD_MS);
  }

  release(): void {
    if (--this.#references > 0 || this.#timer === null) return;
    clearInterval(this.#timer);
    this.#timer = null;
  }

  /** Holds or drops one additional reference. Idempotent. */
  setHeld(isHeld: boolean): void {
    if (isHeld === this.#isHeld) return;
    this.#isHeld = isHeld;
    if (isHeld) this.acquire();
    else this.release();
  }

  /** Keeps the process alive until `work` settles. */
  async holdWhile<T>(work: () => Promise<T>): Promise<T> {
    this.acquire();
    try {
      return await work();
    } finally {
      this.release();
    }
  }
}
