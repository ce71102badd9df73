/** A node's monotonic clock. It can drift, and can jump forward as it would when a machine is suspended. */
export class NodeClock {
  #baseMs: number;
  #localMs = 0;
  #rate = 1;

  constructor(nowMs: number) {
    this.#baseMs = nowMs;
  }

  /** Converts virtual time to this clock's time. */
  toLocalMs(nowMs: number): number {
    return this.#localMs + (nowMs - this.#baseMs) * this.#rate;
  }

  /**
   * Converts this clock's time to virtual time, with a small margin so that rounding never makes a timer fire
   * early.
   */
  toVirtualMs(localMs: number): number {
    return this.#baseMs + (localMs - this.#localMs) / this.#rate + 0.01;
  }

  setRate(nowMs: number, rate: number): void {
    this.#localMs = this.toLocalMs(nowMs);
    this.#baseMs = nowMs;
    this.#rate = rate;
  }

  jump(byMs: number): void {
    this.#localMs += byMs;
  }
}
