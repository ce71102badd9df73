/** Number of offsets tracked per partition. */
const SLOTS = 8;

/**
 * Tracks offsets at which a consumer received records and then disconnected or repeated the fetch. A consumer
 * that hits a corrupt batch typically does this, and the same offset is then fetched again. Verifying records
 * is expensive, so only these refetches are verified, with exponential backoff.
 */
export class AbandonedReads {
  readonly #offsets = new Float64Array(SLOTS).fill(-1);
  /** How many times each offset has been refetched. */
  readonly #returns = new Float64Array(SLOTS);
  /** 1 if the offset has not been refetched since it was last abandoned. */
  readonly #isOpen = new Uint8Array(SLOTS);
  #next = 0;

  /** Records that a consumer abandoned the records it received at `offset`. */
  left(offset: number): void {
    let slot = this.#offsets.indexOf(offset);
    if (slot < 0) {
      slot = this.#next;
      this.#next = (this.#next + 1) % SLOTS;
      this.#offsets[slot] = offset;
      this.#returns[slot] = 0;
    }
    this.#isOpen[slot] = 1;
  }

  /**
   * Records a fetch at `offset` and returns whether to verify its records. This is the case on the 1st, 2nd,
   * 4th, 8th, ... refetch of an abandoned offset.
   */
  isTakenUp(offset: number): boolean {
    const slot = this.#offsets.indexOf(offset);
    if (slot < 0 || this.#isOpen[slot] === 0) return false;
    this.#isOpen[slot] = 0;
    const returns = (this.#returns[slot] as number) + 1;
    this.#returns[slot] = returns;
    return Number.isInteger(Math.log2(returns));
  }
}
