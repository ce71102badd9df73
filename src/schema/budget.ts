/** Bounds the work on schemas and values, which can be exponential in their size. */
export class Budget {
  readonly #exhausted: () => Error;
  #remaining: number;

  /** @param exhausted creates the error that `spend` throws */
  constructor(limit: number, exhausted: () => Error) {
    this.#remaining = limit;
    this.#exhausted = exhausted;
  }

  spend(amount = 1): void {
    this.#remaining -= amount;
    if (this.#remaining < 0) throw this.#exhausted();
  }
}
