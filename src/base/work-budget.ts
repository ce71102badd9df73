/**
 * Tracks work done so that a long computation knows when to yield. A unit is one partition or member
 * processed, which takes well under a microsecond.
 */
export class WorkBudget {
  readonly #unitsPerStep: number;
  #remaining: number;

  /** @param unitsPerStep work units between yields, at least 1 */
  constructor(unitsPerStep: number) {
    this.#unitsPerStep = unitsPerStep;
    this.#remaining = unitsPerStep;
  }

  /** Records completed work and returns true if the budget for the current step is used up. */
  shouldYield(units: number): boolean {
    this.#remaining -= units;
    if (this.#remaining > 0) return false;
    this.#remaining = this.#unitsPerStep;
    return true;
  }
}
