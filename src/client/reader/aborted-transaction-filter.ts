import type { BatchView } from '../../records/batch.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';

/**
 * An aborted transaction from a Fetch response. It covers the producer's transactional batches from
 * `firstOffset` up to its abort marker.
 */
export interface AbortedTransaction {
  readonly producerId: number;
  readonly firstOffset: number;
}

/** Identifies the fetched batches that belong to aborted transactions (KIP-98). */
export class AbortedTransactionFilter {
  /** Sorted by first offset. */
  readonly #transactions: readonly AbortedTransaction[];
  #nextIndex = 0;
  /** IDs of the producers that have an aborted transaction open at the current offset. */
  readonly #abortedProducerIds = new Set<number>();

  constructor(transactions: readonly AbortedTransaction[]) {
    this.#transactions = transactions.toSorted((a, b) => a.firstOffset - b.firstOffset);
  }

  /**
   * Whether the batch's records must be skipped. Must be called for every batch in offset order, and only
   * with complete batches.
   */
  shouldSkip(batch: BatchView): boolean {
    const { lastOffset } = batch;
    for (; this.#nextIndex < this.#transactions.length; this.#nextIndex++) {
      const transaction = this.#transactions[this.#nextIndex] as AbortedTransaction;
      if (transaction.firstOffset > lastOffset) break;
      this.#abortedProducerIds.add(transaction.producerId);
    }
    if (this.#abortedProducerIds.size === 0) return false;
    // An abort marker ends the producer's aborted transaction. The caller skips all control batches, whatever
    // this method returns.
    if (batch.isControl) {
      if (readTransactionMarker(batch)?.type === 'ABORT') this.#abortedProducerIds.delete(batch.producerId);
      return true;
    }
    return batch.isTransactional && this.#abortedProducerIds.has(batch.producerId);
  }
}
