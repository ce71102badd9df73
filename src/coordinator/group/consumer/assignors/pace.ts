/**
 * Tracks work done so that a long computation knows when to yield. A unit is one partition or member
 * processed, which takes well under a microsecond.
 */
export class Pace {
  readonly #unitsASlice: number;
  #left: number;

  /** @param unitsPerSlice work units between yields, at least 1 */
  constructor(unitsASlice: number) {
    this.#unitsASlice = unitsASlice;
    this.#left = unitsASlice;
  }

  /** Records completed work and returns true if the current slice is used up. */
  isOver(units: number): boolean {
    this.#left -= units;
    if (this.#left > 0) return false;
    this.#left = this.#unitsASlice;
    return true;
  }
}
