import type { BatchView } from '../../records/batch.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import type { AbortedTransaction } from '../index/transaction-index.ts';

interface OngoingAbortedTransaction {
  readonly aborted: AbortedTransaction;
  /** Whether a batch of the transaction has been seen, in which case its marker is still needed. */
  isSeen: boolean;
}

/**
 * Tracks transactions during a cleaning pass, to identify aborted batches and markers whose transaction has
 * no data left. Batches must be passed in log order.
 */
export class CleanedTransactions {
  /**
   * The current segment's aborted transactions, sorted by first offset. Those from `#next` on have not
   * started yet.
   */
  #upcoming: AbortedTransaction[] = [];
  #next = 0;
  readonly #ongoingAborted = new Map<number, OngoingAbortedTransaction>();
  readonly #ongoingCommitted = new Set<number>();
  readonly #onRetained: (aborted: AbortedTransaction) => void;

  /**
   * @param onRetained called, in marker order, for each aborted transaction that must stay in the transaction
   * index
   */
  constructor(onRetained: (aborted: AbortedTransaction) => void) {
    this.#onRetained = onRetained;
  }

  /** Starts a new segment. `aborted` lists the aborted transactions that overlap it, in any order. */
  enterSegment(aborted: readonly AbortedTransaction[]): void {
    this.#upcoming = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
    this.#next = 0;
  }

  /** Records a data batch and returns whether it belongs to an aborted transaction. */
  isAborted(batch: BatchView): boolean {
    this.#advanceTo(batch.lastOffset);
    if (!batch.isTransactional) return false;
    const { producerId } = batch;
    const ongoing = this.#ongoingAborted.get(producerId);
    if (ongoing === undefined) {
      this.#ongoingCommitted.add(producerId);
      return false;
    }
    ongoing.isSeen = true;
    return true;
  }

  /**
   * Records a control batch, which must be fully loaded, and returns whether it is a marker whose transaction
   * has no data left.
   */
  isObsoleteMarker(batch: BatchView): boolean {
    this.#advanceTo(batch.lastOffset);
    // An earlier pass removed the marker's record and kept the header only for the producer state.
    if (batch.recordCount === 0) return true;
    const marker = readTransactionMarker(batch);
    if (marker === null) return false;
    const { producerId } = batch;
    // The producer is in the set only if a batch of the committed transaction is still in the log.
    if (marker.type === 'COMMIT') return !this.#ongoingCommitted.delete(producerId);
    const ongoing = this.#ongoingAborted.get(producerId);
    this.#ongoingAborted.delete(producerId);
    // No batch of the aborted transaction was seen, so it can also be dropped from the transaction index.
    if (ongoing?.isSeen !== true) return true;
    this.#onRetained(ongoing.aborted);
    return false;
  }

  /** Marks the aborted transactions that start at or below `offset` as ongoing. */
  #advanceTo(offset: number): void {
    for (
      let next = this.#upcoming[this.#next];
      next !== undefined && next.firstOffset <= offset;
      next = this.#upcoming[++this.#next]
    ) {
      if (!this.#ongoingAborted.has(next.producerId))
        this.#ongoingAborted.set(next.producerId, { aborted: next, isSeen: false });
    }
  }
}
