import type { BatchView } from '../../records/batch.ts';
import { markerOf } from '../../records/transaction-marker.ts';
import type { AbortedTransaction } from '../transaction-index.ts';

interface OpenAborted {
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
  #ahead: AbortedTransaction[] = [];
  #next = 0;
  readonly #aborted = new Map<number, OpenAborted>();
  readonly #committed = new Set<number>();
  readonly #retained: (aborted: AbortedTransaction) => void;

  /**
   * @param onRetained called, in marker order, for each aborted transaction that must stay in the transaction
   * index
   */
  constructor(retained: (aborted: AbortedTransaction) => void) {
    this.#retained = retained;
  }

  /** Starts a new segment. `aborted` lists the aborted transactions that overlap it, in any order. */
  enterSegment(aborted: readonly AbortedTransaction[]): void {
    this.#ahead = aborted.toSorted((a, b) => a.firstOffset - b.firstOffset);
    this.#next = 0;
  }

  /** Records a data batch and returns whether it belongs to an aborted transaction. */
  isAborted(batch: BatchView): boolean {
    this.#reach(batch.lastOffset);
    if (!batch.isTransactional) return false;
    const { producerId } = batch;
    const open = this.#aborted.get(producerId);
    if (open === undefined) {
      this.#committed.add(producerId);
      return false;
    }
    open.isSeen = true;
    return true;
  }

  /**
   * Records a control batch, which must be fully loaded, and returns whether its transaction has no data
   * left.
   */
  isMarkerOfNothing(batch: BatchView): boolean {
    this.#reach(batch.lastOffset);
    // An earlier pass removed the marker's record and kept the header only for the producer state.
    if (batch.recordCount === 0) return true;
    const marker = markerOf(batch);
    if (marker === null) return false;
    const { producerId } = batch;
    if (marker.type === 'COMMIT') return !this.#committed.delete(producerId);
    const open = this.#aborted.get(producerId);
    this.#aborted.delete(producerId);
    if (open?.isSeen !== true) return true;
    this.#retained(open.aborted);
    return false;
  }

  #reach(offset: number): void {
    for (
      let next = this.#ahead[this.#next];
      next !== undefined && next.firstOffset <= offset;
      next = this.#ahead[++this.#next]
    ) {
      if (!this.#aborted.has(next.producerId))
        this.#aborted.set(next.producerId, { aborted: next, isSeen: false });
    }
  }
}
