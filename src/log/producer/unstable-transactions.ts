import { assert } from '../../base/assert.ts';
import { NONE } from '../../records/batch.ts';

/** A transaction whose marker has been written but is not yet below the high watermark. */
interface CompletedTransaction {
  readonly firstOffset: number;
  readonly lastOffset: number;
}

/** Shared placeholders for empty collections. Never modified. */
const NO_COMPLETED: CompletedTransaction[] = [];
const NO_TRANSACTIONS = new Map<number, never>();

/**
 * The transactions of one log that limit the last stable offset:
 *
 * ```
 * begin ──▶ open ──complete──▶ unreplicated ──high watermark passes the marker──▶ removed
 * ```
 *
 * Transactions must begin in the order of their first offsets.
 */
export class UnstableTransactions {
  /**
   * Maps first offset to producer ID, in ascending order. Allocated lazily, because most logs have no
   * transactions.
   */
  #open: Map<number, number> = NO_TRANSACTIONS;
  /** Completed transactions whose markers are at or above the high watermark, sorted by marker offset. */
  #unreplicated: CompletedTransaction[] = NO_COMPLETED;
  /** The lowest first offset in `#unreplicated`, or -1 if it is empty. */
  #firstUnreplicatedOffset = NONE;
  #highWatermark = 0;

  get openCount(): number {
    return this.#open.size;
  }

  /**
   * First offset of the earliest transaction that is open or whose marker is at or above the high watermark,
   * or -1 if there is none.
   */
  get firstUnstableOffset(): number {
    if (this.#open.size === 0) return this.#firstUnreplicatedOffset;
    const firstOpenOffset = this.#firstOpenOffset();
    return this.#firstUnreplicatedOffset === NONE
      ? firstOpenOffset
      : Math.min(firstOpenOffset, this.#firstUnreplicatedOffset);
  }

  /** The producer of the earliest open transaction, or -1 if there is none. */
  get earliestProducerId(): number {
    return this.#open.values().next().value ?? NONE;
  }

  /** `firstOffset` must be above that of all earlier transactions. */
  begin(producerId: number, firstOffset: number): void {
    if (this.#open === NO_TRANSACTIONS) this.#open = new Map();
    this.#open.set(firstOffset, producerId);
  }

  /**
   * Completes the open transaction that began at `firstOffset` with a marker at `lastOffset`.
   * @returns the first offset of the earliest transaction still open, or else the offset after the marker
   */
  complete(firstOffset: number, lastOffset: number): number {
    assert(this.#open.delete(firstOffset), 'only an open transaction can be completed');
    if (lastOffset >= this.#highWatermark) {
      if (this.#unreplicated === NO_COMPLETED) this.#unreplicated = [];
      this.#unreplicated.push({ firstOffset, lastOffset });
      if (this.#firstUnreplicatedOffset === NONE || firstOffset < this.#firstUnreplicatedOffset)
        this.#firstUnreplicatedOffset = firstOffset;
    }
    return this.#open.size > 0 ? this.#firstOpenOffset() : lastOffset + 1;
  }

  /**
   * Drops the completed transactions whose markers are below `offset`. The high watermark decreases only when
   * the log is truncated.
   */
  setHighWatermark(offset: number): void {
    this.#highWatermark = offset;
    const first = this.#unreplicated[0];
    if (first === undefined || first.lastOffset >= offset) return;
    this.#unreplicated = this.#unreplicated.filter(({ lastOffset }) => lastOffset >= offset);
    this.#firstUnreplicatedOffset = this.#unreplicated.reduce(
      (min, { firstOffset }) => (min === NONE || firstOffset < min ? firstOffset : min),
      NONE,
    );
  }

  hasMarkerAtOrAbove(offset: number): boolean {
    return (this.#unreplicated.at(-1)?.lastOffset ?? NONE) >= offset;
  }

  /** Takes over the transactions of `other`, but keeps this instance's high watermark. */
  replaceWith(other: UnstableTransactions): void {
    this.#open = other.#open;
    this.#unreplicated = other.#unreplicated;
    this.#firstUnreplicatedOffset = other.#firstUnreplicatedOffset;
    this.setHighWatermark(this.#highWatermark);
  }

  /** Removes all transactions but keeps the high watermark. */
  clear(): void {
    this.#open = NO_TRANSACTIONS;
    this.#unreplicated = NO_COMPLETED;
    this.#firstUnreplicatedOffset = NONE;
  }

  checkInvariants(logEndOffset: number): void {
    let previous = NONE;
    for (const firstOffset of this.#open.keys()) {
      assert(
        firstOffset > previous && firstOffset < logEndOffset,
        'open transactions must be in order and below the log end offset',
      );
      previous = firstOffset;
    }
    previous = NONE;
    for (const { firstOffset, lastOffset } of this.#unreplicated) {
      assert(firstOffset < lastOffset && lastOffset > previous, 'markers must be in offset order');
      assert(
        lastOffset < logEndOffset && lastOffset >= this.#highWatermark,
        'an unreplicated marker must be between the high watermark and the log end offset',
      );
      previous = lastOffset;
    }
  }

  #firstOpenOffset(): number {
    return this.#open.keys().next().value as number;
  }
}
