/**
 * The token bucket behind the controller mutation quota (KIP-599). It refills at a constant rate, up to a
 * window's worth of tokens. The balance may go negative, and the debt must be repaid before more tokens are
 * taken.
 */
export class TokenBucket {
  readonly #windowSeconds: number;
  /** Null until first use, which means that the bucket is full. */
  #tokens: number | null = null;
  #sinceMs = 0;
  #perSecond = 0;

  /** @param windowSeconds the capacity, in seconds' worth of tokens. */
  constructor(windowSeconds: number) {
    this.#windowSeconds = windowSeconds;
  }

  /**
   * Takes `count` tokens, going into debt if necessary.
   * @param perSecond the current refill rate.
   */
  take(count: number, perSecond: number, nowMs: number): void {
    this.#tokens = this.#refilled(perSecond, nowMs) - count;
    this.#sinceMs = nowMs;
    this.#perSecond = perSecond;
  }

  /** Returns the time until the debt is repaid, or 0 if there is none. */
  debtMs(perSecond: number, nowMs: number): number {
    return Math.max(0, Math.round((-this.#refilled(perSecond, nowMs) / perSecond) * 1000));
  }

  /** Whether the bucket has refilled at the last known rate, making it equivalent to a new one. */
  isFull(nowMs: number): boolean {
    return this.#refilled(this.#perSecond, nowMs) >= this.#perSecond * this.#windowSeconds;
  }

  #refilled(perSecond: number, nowMs: number): number {
    const most = perSecond * this.#windowSeconds;
    if (this.#tokens === null) return most;
    return Math.min(most, this.#tokens + (perSecond * (nowMs - this.#sinceMs)) / 1000);
  }
}
