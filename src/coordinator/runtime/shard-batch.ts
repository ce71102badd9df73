import { ErrorCode } from '../../base/errors.ts';
import type { EncodedRecord } from './coordinator-record.ts';
import type { TransactionalProducer } from './coordinator-result.ts';

/** Bytes of a batch header (formats §5), and maximum overhead of a record besides key and value. */
const BATCH_HEADER_BYTES = 61;
const RECORD_OVERHEAD_BYTES = 36;

/** An operation that waits until the state it depends on is committed. */
export interface PendingOperation {
  /** Time at which it fails with a timeout, `monotonicMs`; ascends within a batch and from batch to batch. */
  readonly deadlineMs: number;
  /** False if it has no records in the batch and only waits for state that it has read. */
  readonly hasRecords: boolean;
  /** Called once. */
  settle(errorCode: ErrorCode): void;
}

/** The end of a producer's transaction, as a batch of its own. */
export interface TransactionEnd extends TransactionalProducer {
  readonly coordinatorEpoch: number;
  readonly isCommitted: boolean;
  /** `transaction.version` by which it was decided. */
  readonly version: number;
}

/** Records of several operations that are appended as one batch, with the operations that wait for it. */
export class ShardBatch {
  /** Offset that the first record will have. */
  readonly baseOffset: number;
  /** Wall clock at the creation of the batch, ms: the timestamp of its records. */
  readonly timestampMs: number;
  /** Time at which it must be appended, `monotonicMs`. */
  readonly dueMs: number;
  readonly records: EncodedRecord[] = [];
  /** The producer in whose transaction the records are; null for none. */
  readonly producer: TransactionalProducer | null;
  /** In place of records, if the batch is a marker. */
  readonly end: TransactionEnd | null;
  sizeBytes = BATCH_HEADER_BYTES;
  #pending: PendingOperation[] = [];
  #settledUpTo = 0;

  constructor(init: {
    baseOffset: number;
    timestampMs: number;
    dueMs: number;
    producer?: TransactionalProducer | null;
    end?: TransactionEnd;
  }) {
    this.producer = init.producer ?? null;
    this.end = init.end ?? null;
    this.baseOffset = init.baseOffset;
    this.timestampMs = init.timestampMs;
    this.dueMs = init.dueMs;
  }

  /** Offset after the last record (exclusive). */
  get endOffset(): number {
    return this.baseOffset + (this.end === null ? this.records.length : 1);
  }

  /** Adds a record. */
  add(record: EncodedRecord): void {
    this.records.push(record);
    this.sizeBytes += recordBytes(record);
  }

  /** Adds a waiting operation. */
  wait(operation: PendingOperation): void {
    this.#pending.push(operation);
  }

  /** Deadline of the first waiting operation; null when there is none. */
  get firstDeadlineMs(): number | null {
    return this.#pending[this.#settledUpTo]?.deadlineMs ?? null;
  }

  /** Settles operations whose deadline has passed. */
  expire(nowMs: number): void {
    while ((this.firstDeadlineMs ?? Number.POSITIVE_INFINITY) <= nowMs) {
      this.#pending[this.#settledUpTo++]?.settle(ErrorCode.REQUEST_TIMED_OUT);
    }
  }

  /** Settles all waiting operations. @param readersCode for those without records in this batch */
  settle(errorCode: ErrorCode, readersCode: ErrorCode = errorCode): void {
    const pending = this.#pending;
    const from = this.#settledUpTo;
    this.#pending = [];
    this.#settledUpTo = 0;
    for (let i = from; i < pending.length; i++) {
      const operation = pending[i] as PendingOperation;
      operation.settle(operation.hasRecords ? errorCode : readersCode);
    }
  }
}

/** Maximum size of a record in a batch, in bytes. */
export function recordBytes({ key, value }: EncodedRecord): number {
  return RECORD_OVERHEAD_BYTES + key.length + (value?.length ?? 0);
}
