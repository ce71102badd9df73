/** The source records that a replay did not write. */
import { MAX_LISTED_PROBLEMS } from './limits.ts';
import type { SourcePosition, SourceRange } from './source.ts';

export type ProblemKind =
  | 'failed' // not written; resuming retries it
  | 'unknown' // sent but not acknowledged
  | 'skipped'; // cannot be replayed

/** Consecutive source records with the same problem. */
export interface ReplayProblem extends SourceRange {
  readonly kind: ProblemKind;
  readonly message: string;
}

export class ProblemList {
  /** The number of records, including those that are not listed. */
  count = 0;
  readonly listed: ReplayProblem[] = [];
  readonly #kind: ProblemKind;
  readonly #maxListed: number;
  readonly #lastByPartition = new Map<number, ReplayProblem & { endOffset: number }>();

  constructor(kind: ProblemKind, maxListed: number = MAX_LISTED_PROBLEMS) {
    this.#kind = kind;
    this.#maxListed = maxListed;
  }

  add({ partition, offset }: SourcePosition, message: string): void {
    this.count++;
    const last = this.#lastByPartition.get(partition);
    if (last?.endOffset === offset && last.message === message) {
      last.endOffset++;
    } else if (this.listed.length < this.#maxListed) {
      const problem = { kind: this.#kind, partition, startOffset: offset, endOffset: offset + 1, message };
      this.listed.push(problem);
      this.#lastByPartition.set(partition, problem);
    }
  }
}
