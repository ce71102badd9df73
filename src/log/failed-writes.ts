/** Batches that may follow a failed one. Idempotent clients keep at most five in flight. */
const MAX_SUCCESSORS = 8;
const MAX_PRODUCERS = 10_000;

/**
 * Producers whose last batch could not be written. The batches they pipelined behind it are out of order
 * through no fault of theirs, and must get the same retriable error: on OUT_OF_ORDER_SEQUENCE_NUMBER
 * librdkafka bumps its epoch and resends unacknowledged batches, which duplicates those already written.
 */
export class FailedWrites {
  readonly #byProducer = new Map<number, { readonly epoch: number; successors: number }>();

  /** A batch of the producer failed with KAFKA_STORAGE_ERROR. */
  add(producerId: number, epoch: number): void {
    if (this.#byProducer.size >= MAX_PRODUCERS) this.#byProducer.clear();
    this.#byProducer.set(producerId, { epoch, successors: 0 });
  }

  /** A batch of the producer was admitted. */
  delete(producerId: number): void {
    this.#byProducer.delete(producerId);
  }

  /**
   * Counts an out-of-order batch and returns true if a failed write explains it. The limit lets a producer
   * that gave up on the failed batch learn that it needs a new epoch.
   */
  explains(producerId: number, epoch: number): boolean {
    const failure = this.#byProducer.get(producerId);
    return failure?.epoch === epoch && ++failure.successors <= MAX_SUCCESSORS;
  }
}
