/**
 * Tracks work done so that a long computation knows when to yield. A unit is one partition or member
 * processed, which takes well under a microsecond.
 */
export class WorkBudget {
  readonly #unitsPerSlice: number;
  #remaining: number;

  /** @param unitsPerStep work units between yields, at least 1 */
  constructor(unitsPerSlice: number) {
    this.#unitsPerSlice = unitsPerSlice;
    this.#remaining = unitsPerSlice;
  }

  /** Records completed work and returns true if the budget for the current step is used up. */
  shouldYield(units: number): boolean {
    this.#remaining -= units;
    if (this.#remaining > 0) return false;
    this.#remaining = this.#unitsPerSlice;
    return true;
  }
}
