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
  readonly #refetchCounts = new Float64Array(SLOTS);
  /** 1 if the offset has not been refetched since it was last abandoned. */
  readonly #isAbandoned = new Uint8Array(SLOTS);
  #nextSlot = 0;

  /** Records that a consumer abandoned the records it received at `offset`. */
  record(offset: number): void {
    let slot = this.#offsets.indexOf(offset);
    if (slot < 0) {
      slot = this.#nextSlot;
      this.#nextSlot = (this.#nextSlot + 1) % SLOTS;
      this.#offsets[slot] = offset;
      this.#refetchCounts[slot] = 0;
    }
    this.#isAbandoned[slot] = 1;
  }

  /**
   * Records a fetch at `offset` and returns whether to verify its records. This is the case on the 1st, 2nd,
   * 4th, 8th, ... refetch of an abandoned offset.
   */
  shouldVerify(offset: number): boolean {
    const slot = this.#offsets.indexOf(offset);
    if (slot < 0 || this.#isAbandoned[slot] === 0) return false;
    this.#isAbandoned[slot] = 0;
    const refetches = (this.#refetchCounts[slot] as number) + 1;
    this.#refetchCounts[slot] = refetches;
    return Number.isInteger(Math.log2(refetches));
  }
}
