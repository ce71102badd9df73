import type { Batch } from './batch.ts';

/**
 * An in-memory log of batches. It represents a Raft machine's view of its log, a disk's contents, or their
 * durable part.
 */
export class MemoryLog {
  startOffset = 0;
  batches: Batch[] = [];

  get endOffset(): number {
    return this.batches.at(-1)?.endOffset ?? this.startOffset;
  }

  /**
   * Returns the index of the first batch that ends after `offset`, or the number of batches if there is none.
   */
  indexAfter(offset: number): number {
    let low = 0;
    let high = this.batches.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.batches[middle] as Batch).endOffset > offset) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Returns the batch containing `offset`, or null if it is not in this log. */
  batchAt(offset: number): Batch | null {
    const batch = this.batches[this.indexAfter(offset)];
    return batch !== undefined && batch.baseOffset <= offset ? batch : null;
  }

  truncate(endOffset: number): void {
    while (this.batches.length > 0 && this.endOffset > endOffset) this.batches.pop();
  }

  /** Drops the batches before `startOffset`. */
  advanceStartOffset(startOffset: number): void {
    if (startOffset <= this.startOffset) return;
    this.batches.splice(0, this.indexAfter(startOffset));
    this.startOffset = startOffset;
  }

  /** Empties the log and restarts it at `startOffset`. */
  resetTo(startOffset: number): void {
    this.batches = [];
    this.startOffset = startOffset;
  }

  copy(): MemoryLog {
    const copy = new MemoryLog();
    copy.startOffset = this.startOffset;
    copy.batches = this.batches.slice();
    return copy;
  }
}
