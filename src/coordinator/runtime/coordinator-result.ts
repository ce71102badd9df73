import { ErrorCode } from '../../base/errors.ts';
import type { CoordinatorRecord } from './coordinator-record.ts';

export interface TransactionalProducer {
  readonly producerId: number;
  readonly producerEpoch: number;
}

/** Result of an operation on a shard: records for the log, and a response to send once they are committed. */
export interface CoordinatorResult<R> {
  /** Appended together, in this order; empty if no durable state changes. */
  readonly records: readonly CoordinatorRecord[];
  /**
   * Sent once the records are committed or, if there are none, once all earlier records are. Sent immediately
   * if `errorCode` is not `NONE`. Null if the operation responds through its own callback.
   */
  readonly response: R | null;
  /** If not `NONE`, the whole operation was rejected without changing any state. */
  readonly errorCode: ErrorCode;
  /** False if the operation has already applied the records' changes, so they must not be replayed. */
  readonly shouldReplay: boolean;
  /** False if the records may be split across batches, because any prefix of them is valid on its own. */
  readonly atomic: boolean;
  /** If set, the records belong to this producer's transaction and take effect when it commits. */
  readonly producer: TransactionalProducer | null;
  /**
   * Called once, when the records are committed (`NONE`) or the write has failed, but not if the operation
   * was rejected with `errorCode`. After a failed append, the replayed changes have already been rolled back.
   * After a timeout or the close of the shard they have not, and the records may still be committed.
   */
  readonly onSettled: ((errorCode: ErrorCode) => void) | null;
}

/** Completes a pending request. Called at most once. */
export type ResponseCallback<R> = (response: R) => void;

const NO_RECORDS: readonly CoordinatorRecord[] = [];

/** A result with no records and no response. */
export const EMPTY_RESULT: CoordinatorResult<never> = {
  records: NO_RECORDS,
  response: null,
  errorCode: ErrorCode.NONE,
  shouldReplay: true,
  atomic: true,
  producer: null,
  onSettled: null,
};

export function errorResult(errorCode: ErrorCode): CoordinatorResult<never> {
  return { ...EMPTY_RESULT, errorCode };
}

/** A response without records. It is sent once the state it was read from is committed. */
export function responseResult<R>(response: R): CoordinatorResult<R> {
  return { ...EMPTY_RESULT, response };
}

/** Records to append and replay, and a response to send once they are committed. */
export function writeResult<R>(
  records: readonly CoordinatorRecord[],
  response: R | null,
): CoordinatorResult<R> {
  return { ...EMPTY_RESULT, records, response };
}

/** Like `writeResult`, but the records may be split across batches, so there can be any number of them. */
export function nonAtomicWriteResult<R>(
  records: readonly CoordinatorRecord[],
  response: R | null,
): CoordinatorResult<R> {
  return { ...EMPTY_RESULT, records, response, atomic: false };
}

/** Records whose changes are already applied. `onSettled` must revert the changes if the write fails. */
export function appliedWriteResult(
  records: readonly CoordinatorRecord[],
  onSettled: (errorCode: ErrorCode) => void,
): CoordinatorResult<never> {
  return { ...EMPTY_RESULT, records, shouldReplay: false, onSettled };
}
