import { assert } from '../../base/assert.ts';
import { isTerminal, RecordState } from './state-batches.ts';

/** One member's hold on the records of one acquisition or renewal. */
export interface Lock {
  readonly memberId: string;
  /** Monotonic time. */
  readonly deadlineMs: number;
}

/** Records that were first delivered together. */
export interface Cohort {
  size: number;
}

/** Consecutive offsets that are in the same state. */
export interface Run {
  first: number;
  /** Exclusive. */
  end: number;
  state: RecordState;
  deliveryCount: number;
  /** Set exactly if the state is `ACQUIRED`. */
  lock: Lock | null;
  /** The write that stores this state, or 0 once it has completed. The run does not change until then. */
  writeId: number;
  /** Null before the first delivery and after the last. */
  cohort: Cohort | null;
  /** Whether an `ARCHIVING` run was rejected by a consumer, rather than delivered too often. */
  isRejected: boolean;
}

export function isAcquirable(run: Run): boolean {
  return run.state === RecordState.AVAILABLE && run.writeId === 0;
}

/**
 * The state of every offset in `[startOffset, endOffset)`, as sorted runs without gaps. Lower offsets are
 * finished, and higher ones have never been delivered. Runs are independent of record batches.
 */
export class InFlightRecords {
  readonly runs: Run[] = [];
  #startOffset: number;

  constructor(startOffset: number) {
    this.#startOffset = startOffset;
  }

  get startOffset(): number {
    return this.#startOffset;
  }

  get endOffset(): number {
    return this.runs.at(-1)?.end ?? this.#startOffset;
  }

  /** Returns the runs that overlap `[first, end)`. */
  overlapping(first: number, end: number): Run[] {
    const overlapping: Run[] = [];
    if (first >= end) return overlapping;
    for (let i = this.#indexOf(first); (this.runs[i]?.first ?? end) < end; i++)
      overlapping.push(this.runs[i] as Run);
    return overlapping;
  }

  /**
   * Returns runs that cover exactly `[first, end)`, or its part at or above the start offset. Adds what is
   * missing.
   */
  isolate(first: number, end: number): Run[] {
    if (first >= end) return [];
    const { endOffset } = this;
    if (end > endOffset) {
      const state = RecordState.AVAILABLE;
      this.runs.push({
        first: endOffset,
        end,
        state,
        deliveryCount: 0,
        lock: null,
        writeId: 0,
        cohort: null,
        isRejected: false,
      });
    }
    this.splitAt(first);
    this.splitAt(end);
    return this.overlapping(first, end);
  }

  /** Ensures that no run crosses `offset`. A run that is split keeps its first part. */
  splitAt(offset: number): void {
    const index = this.#indexOf(offset);
    const run = this.runs[index];
    if (run === undefined || run.first >= offset) return;
    this.runs.splice(index + 1, 0, { ...run, first: offset });
    run.end = offset;
  }

  /** Moves the start offset past the finished runs and merges equal neighbors. */
  normalize(): void {
    const { runs } = this;
    let count = 0;
    for (const run of runs) {
      const previous = count === 0 ? null : (runs[count - 1] as Run);
      if (previous === null && isTerminal(run.state) && run.writeId === 0) this.#startOffset = run.end;
      else if (previous !== null && isSameState(previous, run)) previous.end = run.end;
      else runs[count++] = run;
    }
    runs.length = count;
  }

  /** Returns the index of the first run that ends after `offset`. */
  #indexOf(offset: number): number {
    let low = 0;
    let high = this.runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.runs[middle] as Run).end <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  checkInvariants(): void {
    let offset = this.#startOffset;
    for (const { first, end, state, lock, writeId } of this.runs) {
      assert(first === offset && end > first, 'runs must be contiguous and not empty');
      assert(
        (state === RecordState.ACQUIRED) === (lock !== null),
        'exactly the acquired runs must have a lock',
      );
      assert(lock === null || writeId === 0, 'an acquired run must not be waiting for a write');
      offset = end;
    }
  }
}

function isSameState(a: Run, b: Run): boolean {
  return (
    a.state === b.state &&
    a.deliveryCount === b.deliveryCount &&
    a.lock === b.lock &&
    a.writeId === b.writeId &&
    a.cohort === b.cohort &&
    a.isRejected === b.isRejected
  );
}
