import { ErrorCode } from '../../base/errors.ts';
import type { EncodedRecord } from './coordinator-record.ts';
import type { TransactionalProducer } from './coordinator-result.ts';

/**
 * Size of a batch header (formats.md §2), and a record's maximum overhead on top of its key and value.
 */
const BATCH_HEADER_BYTES = 61;
const RECORD_OVERHEAD_BYTES = 36;

/** An operation that waits until the state it depends on is committed. */
export interface PendingOperation {
  /**
   * Monotonic time at which the operation times out. Deadlines never decrease within a batch or across
   * batches.
   */
  readonly deadlineMs: number;
  /** False if the operation wrote nothing and is only waiting for the state it read to be committed. */
  readonly hasRecords: boolean;
  /** Called once. */
  settle(errorCode: ErrorCode): void;
}

/** A transaction marker, which is written as a separate batch. */
export interface TransactionMarker extends TransactionalProducer {
  readonly coordinatorEpoch: number;
  readonly isCommitted: boolean;
  /** The `transaction.version` under which the transaction was ended. */
  readonly version: number;
}

/** Records of several operations that are appended as one batch, with the operations that wait for it. */
export class ShardBatch {
  /** Offset that the first record will have. */
  readonly baseOffset: number;
  /** Wall-clock time at which the batch was created, used as the timestamp of its records. */
  readonly timestampMs: number;
  /** Monotonic time at which the batch stops lingering for more records. */
  readonly dueMs: number;
  readonly records: EncodedRecord[] = [];
  /** The transactional producer of the records; null for a non-transactional batch. */
  readonly producer: TransactionalProducer | null;
  /** Set if the batch is a transaction marker, in which case it has no records. */
  readonly marker: TransactionMarker | null;
  sizeBytes = BATCH_HEADER_BYTES;
  #pending: PendingOperation[] = [];
  #settledCount = 0;

  constructor(init: {
    baseOffset: number;
    timestampMs: number;
    dueMs: number;
    producer?: TransactionalProducer | null;
    marker?: TransactionMarker;
  }) {
    this.producer = init.producer ?? null;
    this.marker = init.marker ?? null;
    this.baseOffset = init.baseOffset;
    this.timestampMs = init.timestampMs;
    this.dueMs = init.dueMs;
  }

  /** Offset after the last record (exclusive). */
  get endOffset(): number {
    return this.baseOffset + (this.marker === null ? this.records.length : 1);
  }

  add(record: EncodedRecord): void {
    this.records.push(record);
    this.sizeBytes += recordBytes(record);
  }

  addPending(operation: PendingOperation): void {
    this.#pending.push(operation);
  }

  /** Deadline of the oldest pending operation; null if there is none. */
  get firstDeadlineMs(): number | null {
    return this.#pending[this.#settledCount]?.deadlineMs ?? null;
  }

  /** Fails the operations whose deadline has passed. */
  expire(nowMs: number): void {
    while ((this.firstDeadlineMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      this.#pending[this.#settledCount++]?.settle(ErrorCode.REQUEST_TIMED_OUT);
    }
  }

  /**
   * Completes all pending operations.
   * @param readOnlyErrorCode the outcome for operations that have no records in this batch
   */
  settle(errorCode: ErrorCode, readOnlyErrorCode: ErrorCode = errorCode): void {
    const pending = this.#pending;
    const from = this.#settledCount;
    this.#pending = [];
    this.#settledCount = 0;
    for (let i = from; i < pending.length; i++) {
      const operation = pending[i] as PendingOperation;
      operation.settle(operation.hasRecords ? errorCode : readOnlyErrorCode);
    }
  }
}

/** Returns an upper bound on the record's size within a batch. */
export function recordBytes({ key, value }: EncodedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}
