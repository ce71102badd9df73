import { Violation } from '../checkers/checker.ts';

export const INTACT_COPY_WINS =
  'a committed record that survives on any replica is neither discarded nor skipped';

/** Record keys by offset. */
export type Keys = ReadonlyMap<number, string>;

/** The records of a partition that were acknowledged or read, and that the cluster must therefore keep. */
export class CommittedRecords {
  readonly #topic: string;
  /** Sparse, by offset. */
  readonly #keys: (string | undefined)[] = [];

  constructor(topic: string) {
    this.#topic = topic;
  }

  get endOffset(): number {
    return this.#keys.length;
  }

  /**
   * Checks a record that a client has seen.
   * @param mustSurvive false if retention or compaction may remove it
   * @throws Violation
   */
  add(offset: number, key: string, mustSurvive: boolean): void {
    const known = this.#keys[offset];
    if (known !== undefined && known !== key)
      throw new Violation(INTACT_COPY_WINS, `${key} has replaced ${known} at ${this.#topic}@${offset}`);
    if (mustSurvive) this.#keys[offset] = key;
  }

  /** @throws Violation if a reader that went from `position` to `offset` has missed a record */
  checkSkipped(position: number, offset: number): void {
    if (this.#keys.slice(position, offset).some((key) => key !== undefined))
      throw new Violation(INTACT_COPY_WINS, `a reader skipped from ${this.#topic}@${position} to ${offset}`);
  }

  /** Returns the offset of the first committed record that a replica lacks, or the end offset. */
  intactEnd(stored: Keys): number {
    const missing = this.#keys.findIndex((key, offset) => key !== undefined && stored.get(offset) !== key);
    return missing < 0 ? this.endOffset : missing;
  }

  /** Gives up the records from `offset` on. */
  truncate(offset: number): void {
    this.#keys.length = Math.min(this.#keys.length, offset);
  }
}
