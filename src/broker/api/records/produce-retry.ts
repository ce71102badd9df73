/**
 * A retry of a batch that is already in the log. The log recognizes only a producer's last five batches, and
 * the Java producer sends a new batch for every response. If a retry fails after a successor has succeeded,
 * more than four can therefore follow it, and all further retries are out of order. Kafka avoids this by
 * processing one request at a time. Here, a request with a retry blocks later ones until its response is
 * sent, and a rejection is reconsidered just before that.
 */
import { ErrorCode } from '../../../base/errors.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../records/batch.ts';
import type { Partition } from '../../../replication/partition.ts';

/** Rejections that depend on the state of the partition, not on the batch. */
const PARTITION_STATE_ERRORS: ReadonlySet<number> = new Set([
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

interface Result {
  errorCode: number;
  errorMessage?: unknown;
  currentLeader?: unknown;
  baseOffset?: number;
  logAppendTimeMs?: number | undefined;
  logStartOffset?: number | undefined;
}

export class ProduceRetry {
  readonly #partition: Partition;
  /** A copy, because the request frame is released before the response is sent. */
  readonly #header: Buffer;
  readonly #result: Result;

  /** Returns null unless the unvalidated `records` are a single batch that the log already has. */
  static of(partition: Partition, records: Buffer, result: Result): ProduceRetry | null {
    if (records.length < BATCH_HEADER_BYTES) return null;
    const batch = new BatchView().moveTo(records, 0);
    if (batch.sizeBytes !== records.length || (partition.log?.findOriginal(batch) ?? null) === null)
      return null;
    return new ProduceRetry(partition, Buffer.from(records.subarray(0, BATCH_HEADER_BYTES)), result);
  }

  private constructor(partition: Partition, header: Buffer, result: Result) {
    this.#partition = partition;
    this.#header = header;
    this.#result = result;
  }

  get isRejected(): boolean {
    return PARTITION_STATE_ERRORS.has(this.#result.errorCode);
  }

  /** Turns a rejection into a success if the original is committed, even if its cause persists. */
  reconsider(): void {
    const { log, isLeader } = this.#partition;
    if (!this.isRejected || log === null || !isLeader) return;
    const original = log.findOriginal(new BatchView().moveTo(this.#header, 0));
    if (original === null || log.highWatermark <= original.lastOffset) return;
    const { lastOffset, offsetDelta, timestampMs } = original;
    this.#result.errorCode = ErrorCode.NONE;
    this.#result.errorMessage = null;
    this.#result.currentLeader = undefined;
    this.#result.baseOffset = lastOffset - offsetDelta;
    this.#result.logAppendTimeMs = Number.isSafeInteger(timestampMs) ? timestampMs : -1;
    this.#result.logStartOffset = log.logStartOffset;
  }
}
