/** Long enough for brokers that were started together, and the most that a small cluster has to wait. */
const WAIT_MS = 60_000;

/** The period after a machine has joined, during which more may be about to. */
export class BrokerWait {
  #nowMs = 0;
  #endMs = 0;

  /** As of the last `advance`. */
  get isOver(): boolean {
    return this.#nowMs >= this.#endMs;
  }

  restart(nowMs: number): void {
    this.#endMs = nowMs + WAIT_MS;
  }

  advance(nowMs: number): void {
    this.#nowMs = nowMs;
  }
}
