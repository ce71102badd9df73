import { ErrorCode } from '../../base/errors.ts';

const RESPONSE_ERRORS: ReadonlyMap<ErrorCode, ErrorCode> = new Map([
  [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.NOT_ENOUGH_REPLICAS, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.REQUEST_TIMED_OUT, ErrorCode.COORDINATOR_NOT_AVAILABLE],
  [ErrorCode.NOT_LEADER_OR_FOLLOWER, ErrorCode.NOT_COORDINATOR],
  [ErrorCode.KAFKA_STORAGE_ERROR, ErrorCode.NOT_COORDINATOR],
  [ErrorCode.MESSAGE_TOO_LARGE, ErrorCode.UNKNOWN_SERVER_ERROR],
  [ErrorCode.RECORD_LIST_TOO_LARGE, ErrorCode.UNKNOWN_SERVER_ERROR],
  [ErrorCode.INVALID_FETCH_SIZE, ErrorCode.UNKNOWN_SERVER_ERROR],
]);

/**
 * Maps a log append error to an error code that group and transaction clients can handle. Other errors are
 * returned unchanged.
 */
export function appendErrorToResponseError(errorCode: ErrorCode): ErrorCode {
  return RESPONSE_ERRORS.get(errorCode) ?? errorCode;
}

/** Errors that apply to the whole partition rather than to one batch. */
const PARTITION_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

/**
 * Returns the error for operations that are rolled back because an earlier batch failed with `errorCode`. An
 * error specific to that batch, such as a fenced producer, must not reach other clients, which should just
 * retry.
 */
export function rollbackError(errorCode: ErrorCode): ErrorCode {
  return PARTITION_ERRORS.has(errorCode) ? errorCode : ErrorCode.COORDINATOR_NOT_AVAILABLE;
}
