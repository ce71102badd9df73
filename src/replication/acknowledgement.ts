import { assert } from '../base/assert.ts';
import type { ErrorCode } from '../base/errors.ts';

/** A delayed operation that waits for a partition's high watermark to reach an offset. */
export abstract class AcknowledgementWaiter {
  /** Exclusive end offset of the appended records. */
  endOffset = 0;
  /** False for acks=1, which waits only for a flush that is due on the leader. */
  needsReplication = true;
  /** Intrusive list links, owned by `WaiterQueue`. */
  nextWaiter: AcknowledgementWaiter | null = null;
  previousWaiter: AcknowledgementWaiter | null = null;
  queued = false;

  /**
   * Called once, with `NONE` when the whole ISR has the records, `NOT_ENOUGH_REPLICAS_AFTER_APPEND` if the
   * ISR has become too small, or another error if the outcome is unknown. Must not synchronously append to or
   * wait on the same partition.
   */
  abstract onAcknowledged(errorCode: ErrorCode): void;
}

export class CallbackWaiter extends AcknowledgementWaiter {
  readonly #done: (errorCode: ErrorCode) => void;

  constructor(endOffset: number, done: (errorCode: ErrorCode) => void) {
    super();
    this.endOffset = endOffset;
    this.#done = done;
  }

  override onAcknowledged(errorCode: ErrorCode): void {
    this.#done(errorCode);
  }
}

/** The waiters of one partition, ordered by end offset and then by arrival. */
export class WaiterQueue {
  #head: AcknowledgementWaiter | null = null;
  #tail: AcknowledgementWaiter | null = null;

  get isEmpty(): boolean {
    return this.#head === null;
  }

  /** Searches from the tail, because waiters arrive in offset order except for retries of older batches. */
  add(waiter: AcknowledgementWaiter): void {
    assert(!waiter.queued, 'the waiter must not already be queued');
    let before = this.#tail;
    while (before !== null && before.endOffset > waiter.endOffset) before = before.previousWaiter;
    const after = before === null ? this.#head : before.nextWaiter;
    waiter.previousWaiter = before;
    waiter.nextWaiter = after;
    if (before === null) this.#head = waiter;
    else before.nextWaiter = waiter;
    if (after === null) this.#tail = waiter;
    else after.previousWaiter = waiter;
    waiter.queued = true;
  }

  /** Does nothing if the waiter is not queued. */
  remove(waiter: AcknowledgementWaiter): void {
    if (!waiter.queued) return;
    const { previousWaiter, nextWaiter } = waiter;
    if (previousWaiter === null) this.#head = nextWaiter;
    else previousWaiter.nextWaiter = nextWaiter;
    if (nextWaiter === null) this.#tail = previousWaiter;
    else nextWaiter.previousWaiter = previousWaiter;
    waiter.previousWaiter = null;
    waiter.nextWaiter = null;
    waiter.queued = false;
  }

  /** Completes, in order, every waiter whose end offset is at or below `offset`. */
  complete(offset: number, errorCode: ErrorCode): void {
    while (this.#head !== null && this.#head.endOffset <= offset) {
      const waiter: AcknowledgementWaiter = this.#head;
      this.remove(waiter);
      waiter.onAcknowledged(errorCode);
    }
  }

  /** `highWatermark` is null if this broker is not the leader. */
  checkInvariants(highWatermark: number | null): void {
    let last = highWatermark ?? -1;
    for (let waiter = this.#head; waiter !== null; waiter = waiter.nextWaiter) {
      assert(highWatermark !== null, 'only a leader may have waiters');
      assert(waiter.endOffset >= last, 'waiters must be ordered by end offset');
      assert(waiter.endOffset > highWatermark, 'waiters must be above the high watermark');
      last = waiter.endOffset;
    }
  }
}
