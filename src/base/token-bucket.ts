/**
 * Refills at a constant rate, up to a window's worth of tokens (as in KIP-599). The balance may go negative,
 * and callers use `debtMs` to reject or throttle requests until the debt is repaid.
 */
export class TokenBucket {
  readonly #windowSeconds: number;
  /** Null until first use, which means that the bucket is full. */
  #tokens: number | null = null;
  #updatedAtMs = 0;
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
    this.#tokens = this.#tokensAt(perSecond, nowMs) - count;
    this.#updatedAtMs = nowMs;
    this.#perSecond = perSecond;
  }

  /** Returns the time until the debt is repaid, or 0 if there is none. */
  debtMs(perSecond: number, nowMs: number): number {
    return Math.max(0, Math.round((-this.#tokensAt(perSecond, nowMs) / perSecond) * 1000));
  }

  /** Whether the bucket has refilled at the last known rate, making it equivalent to a new one. */
  isFull(nowMs: number): boolean {
    return this.#tokensAt(this.#perSecond, nowMs) >= this.#perSecond * this.#windowSeconds;
  }

  #tokensAt(perSecond: number, nowMs: number): number {
    const capacity = perSecond * this.#windowSeconds;
    if (this.#tokens === null) return capacity;
    return Math.min(capacity, this.#tokens + (perSecond * (nowMs - this.#updatedAtMs)) / 1000);
  }
}
