/**
 * A retry of a batch that is already in the log. The log recognizes only a producer's last five batches, and
 * the Java producer sends a new batch for every response. If a retry fails after a successor has succeeded,
 * more than four can therefore follow it, and all further retries are out of order. Kafka avoids this by
 * processing one request at a time. Here, a request with a retry blocks later ones until its response is
 * sent, and a rejection is reconsidered once the earlier ones have theirs.
 */
import { ErrorCode } from '../../../base/errors.ts';
import type { ProducerBatch } from '../../../log/producer/producer-entry.ts';
import type { Partition } from '../../../replication/partition.ts';

interface Result {
  errorCode: number;
  baseOffset?: number;
  logAppendTimeMs?: number | undefined;
  logStartOffset?: number | undefined;
}

export class ProduceRetry {
  readonly #partition: Partition;
  readonly #leaderEpoch: number;
  readonly #original: ProducerBatch;
  readonly #result: Result;

  constructor(partition: Partition, original: ProducerBatch, result: Result) {
    this.#partition = partition;
    this.#leaderEpoch = partition.leaderEpoch;
    this.#original = original;
    this.#result = result;
  }

  /** Whether the retry failed because the ISR was too small. */
  get isRejected(): boolean {
    const { errorCode } = this.#result;
    return (
      errorCode === ErrorCode.NOT_ENOUGH_REPLICAS || errorCode === ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND
    );
  }

  /** Turns a rejection into a success if the original is committed. */
  reconsider(): void {
    const { log, isLeader, leaderEpoch } = this.#partition;
    const { lastOffset, offsetDelta, timestampMs } = this.#original;
    if (!this.isRejected || log === null || !isLeader || leaderEpoch !== this.#leaderEpoch) return;
    if (log.highWatermark <= lastOffset) return;
    this.#result.errorCode = ErrorCode.NONE;
    this.#result.baseOffset = lastOffset - offsetDelta;
    this.#result.logAppendTimeMs = Number.isSafeInteger(timestampMs) ? timestampMs : -1;
    this.#result.logStartOffset = log.logStartOffset;
  }
}
