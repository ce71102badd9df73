import type { BatchView } from '../records/batch.ts';
import { markerOf } from '../records/transaction-marker.ts';

/**
 * An aborted transaction from a Fetch response. It covers the producer's transactional batches from
 * `firstOffset` up to its abort marker.
 */
export interface AbortedRange {
  readonly producerId: number;
  readonly firstOffset: number;
}

/** Identifies the fetched batches that belong to aborted transactions (KIP-98). */
export class AbortedFilter {
  /** Sorted by first offset. */
  readonly #ranges: readonly AbortedRange[];
  #next = 0;
  /** IDs of the producers that have an aborted transaction open at the current offset. */
  readonly #aborting = new Set<number>();

  constructor(ranges: readonly AbortedRange[]) {
    this.#ranges = ranges.toSorted((a, b) => a.firstOffset - b.firstOffset);
  }

  /**
   * Whether the batch's records must be skipped. Must be called for every batch in offset order, and only
   * with complete batches.
   */
  leavesOut(batch: BatchView): boolean {
    const { lastOffset } = batch;
    for (; this.#next < this.#ranges.length; this.#next++) {
      const range = this.#ranges[this.#next] as AbortedRange;
      if (range.firstOffset > lastOffset) break;
      this.#aborting.add(range.producerId);
    }
    if (this.#aborting.size === 0) return false;
    if (batch.isControl) {
      if (markerOf(batch)?.type === 'ABORT') this.#aborting.delete(batch.producerId);
      return true;
    }
    return batch.isTransactional && this.#aborting.has(batch.producerId);
  }
}
