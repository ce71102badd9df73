import { ErrorCode } from '../../base/errors.ts';

const ANSWERS: ReadonlyMap<ErrorCode, ErrorCode> = new Map([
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
 * The error code that a coordinator's client receives when the append for its request has failed: the client
 * cannot use errors of the log.
 */
export function appendErrorToAnswer(errorCode: ErrorCode): ErrorCode {
  return ANSWERS.get(errorCode) ?? errorCode;
}

/** Errors that describe the partition rather than the batch that met them. */
const PARTITION_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.NOT_ENOUGH_REPLICAS,
  ErrorCode.NOT_LEADER_OR_FOLLOWER,
  ErrorCode.KAFKA_STORAGE_ERROR,
]);

/**
 * The error for operations that are rolled back because an earlier batch failed with `errorCode`. An error
 * about that batch, such as a fenced producer, must not reach other clients: they retry.
 */
export function rollbackError(errorCode: ErrorCode): ErrorCode {
  return PARTITION_ERRORS.has(errorCode) ? errorCode : ErrorCode.COORDINATOR_NOT_AVAILABLE;
}
