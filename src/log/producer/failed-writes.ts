/**
 * Maximum out-of-order batches attributed to one failed write. This leaves a margin over the five batches
 * that an idempotent client keeps in flight.
 */
const MAX_SUCCESSORS = 8;
const MAX_PRODUCERS = 10_000;

/**
 * Tracks producers whose last batch could not be written. Batches pipelined after it arrive out of order, and
 * must get the same retriable error: on OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka bumps its epoch and resends
 * unacknowledged batches, which duplicates those already written.
 */
export class FailedWrites {
  readonly #byProducer = new Map<number, { readonly epoch: number; successors: number }>();

  /** Called when a batch of the producer fails with KAFKA_STORAGE_ERROR. */
  add(producerId: number, epoch: number): void {
    // Bound the memory by forgetting all producers. They then get the regular out-of-order error.
    if (this.#byProducer.size >= MAX_PRODUCERS) this.#byProducer.clear();
    this.#byProducer.set(producerId, { epoch, successors: 0 });
  }

  /** Called when a batch of the producer passes validation and is reserved. */
  delete(producerId: number): void {
    this.#byProducer.delete(producerId);
  }

  /**
   * Counts an out-of-order batch and returns whether a failed write explains it. The count is limited so that
   * a producer that gave up on the failed batch eventually learns that it needs a new epoch.
   */
  explainsOutOfOrder(producerId: number, epoch: number): boolean {
    const failure = this.#byProducer.get(producerId);
    return failure?.epoch === epoch && ++failure.successors <= MAX_SUCCESSORS;
  }
}
