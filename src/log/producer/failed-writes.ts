import { ErrorCode } from '../../base/errors.ts';
import type { BatchView } from '../../records/batch.ts';

/**
 * Maximum batches rejected for one failure. This leaves a margin over the five batches that an idempotent
 * client keeps in flight.
 */
const MAX_SUCCESSORS = 8;
const MAX_PRODUCERS = 10_000;

interface Failure {
  readonly epoch: number;
  /** Whether the batch is already in the log. */
  readonly isRetry: boolean;
  successors: number;
}

/**
 * Tracks producers that must resend a batch. The batches pipelined after it get a retriable error too:
 *
 * - After a failed write, they arrive out of order. On OUT_OF_ORDER_SEQUENCE_NUMBER, librdkafka bumps its
 *   epoch and resends unacknowledged batches, which duplicates those already written.
 * - After a rejected retry, they are in order. But the rejection queues behind earlier responses, and the
 *   Java producer sends a new batch for each of those. They would evict the retried batch from the
 *   producer's state, and all further retries would be out of order.
 */
export class FailedWrites {
  readonly #byProducer = new Map<number, Failure>();

  /** Called when a batch fails with KAFKA_STORAGE_ERROR, or a retry with NOT_ENOUGH_REPLICAS. */
  add(producerId: number, epoch: number, isRetry = false): void {
    // Bound the memory by forgetting all producers. They then get the regular results.
    if (this.#byProducer.size >= MAX_PRODUCERS) this.#byProducer.clear();
    this.#byProducer.set(producerId, { epoch, isRetry, successors: 0 });
  }

  /** Called when a batch of the producer passes validation and is reserved. */
  delete(producerId: number): void {
    this.#byProducer.delete(producerId);
  }

  onDuplicate(producerId: number): void {
    if (this.#byProducer.get(producerId)?.isRetry === true) this.delete(producerId);
  }

  /**
   * Counts a batch that is not a duplicate, and returns its error if it follows a failure. The count is
   * limited so that a producer that gave up on the failed batch eventually gets the regular result.
   * @param errorCode the regular result
   */
  errorFor({ producerId, producerEpoch }: BatchView, errorCode: ErrorCode): ErrorCode | null {
    const failure = this.#byProducer.get(producerId);
    if (failure?.epoch !== producerEpoch) return null;
    const isSuccessor =
      errorCode === ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER ||
      (failure.isRetry && errorCode === ErrorCode.NONE);
    if (!isSuccessor || ++failure.successors > MAX_SUCCESSORS) return null;
    return failure.isRetry ? ErrorCode.NOT_ENOUGH_REPLICAS : ErrorCode.KAFKA_STORAGE_ERROR;
  }
}
