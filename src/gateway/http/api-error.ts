/** Errors of the HTTP API, and the HTTP status of each Kafka error. */
import { BrokerError } from '../../base/broker-error.ts';
import { ErrorCode, errorName } from '../../base/errors.ts';
import { InvalidTimeError } from '../../base/time.ts';
import { StalePreviewError } from '../../client/admin/previewed.ts';
import { ClientError } from '../../client/client-error.ts';
import { TopicDataError } from '../../topic-data/topic-data-error.ts';

export type ErrorStatus =
  400 | 401 | 403 | 404 | 405 | 409 | 413 | 415 | 422 | 429 | 500 | 501 | 502 | 503 | 504;

/** Sent as `{ "error": { "code", "message" } }`. */
export class ApiError extends Error {
  override readonly name = 'ApiError';
  readonly status: ErrorStatus;
  /** Stable and machine-readable. For an error from the cluster, this is Kafka's error name. */
  readonly code: string;

  constructor(status: ErrorStatus, code: string, message: string) {
    super(message);
    this.status = status;
    this.code = code;
  }
}

/** The first pattern that matches a Kafka error name gives its status. Other errors are a 502. */
const STATUS_BY_ERROR_NAME: readonly (readonly [RegExp, ErrorStatus])[] = [
  [/^(SASL_AUTHENTICATION_FAILED|UNSUPPORTED_SASL_MECHANISM)$/, 401],
  [/AUTHORIZATION_FAILED$|^TOPIC_DELETION_DISABLED$/, 403],
  [/^UNKNOWN_TOPIC|NOT_FOUND$|^NO_REASSIGNMENT_IN_PROGRESS$/, 404],
  [/ALREADY_EXISTS$|^(NON_EMPTY_GROUP|GROUP_SUBSCRIBED_TO_TOPIC|REASSIGNMENT_IN_PROGRESS)$/, 409],
  [/^(UNKNOWN_MEMBER_ID|CONCURRENT_TRANSACTIONS|INVALID_TXN_STATE|UNSTABLE_OFFSET_COMMIT)$/, 409],
  [/TOO_LARGE$/, 413],
  [/^THROTTLING_QUOTA_EXCEEDED$/, 429],
  [/^(SECURITY_DISABLED|UNSUPPORTED_VERSION)$/, 501],
  [/NOT_AVAILABLE$|^NOT_(ENOUGH_REPLICAS|LEADER|COORDINATOR|CONTROLLER)|LOAD_IN_PROGRESS$/, 503],
  [/^REQUEST_TIMED_OUT$/, 504],
  [/^INVALID_|^(POLICY_VIOLATION|UNACCEPTABLE_CREDENTIAL|DUPLICATE_RESOURCE|OFFSET_OUT_OF_RANGE)$/, 400],
];

const STATUS_BY_KIND = {
  invalid: 400,
  'not-found': 404,
  conflict: 409,
  'too-large': 413,
  unprocessable: 422,
  unavailable: 503,
} as const;

/** Converts a Kafka error code in a response. `detail` is the broker's error message, if it sent one. */
export function kafkaError(errorCode: ErrorCode, detail?: string | null): ApiError {
  const name = errorName(errorCode);
  const status = STATUS_BY_ERROR_NAME.find(([pattern]) => pattern.test(name))?.[1] ?? 502;
  return new ApiError(status, name, detail || name);
}

/** Rethrows the refusal of a shared admin operation as a 409, or as a 404 if its target does not exist. */
export function throwAsConflict(error: unknown): never {
  if (!(error instanceof BrokerError)) throw error;
  throw new ApiError(error.code.endsWith('NOT_FOUND') ? 404 : 409, error.code, error.message);
}

/** Returns null for an unexpected error, which is a bug. */
export function toApiError(error: unknown): ApiError | null {
  if (error instanceof ApiError) return error;
  if (error instanceof StalePreviewError) return new ApiError(409, error.code, error.message);
  if (error instanceof InvalidTimeError) return new ApiError(400, 'INVALID_REQUEST', error.message);
  if (error instanceof TopicDataError)
    return new ApiError(STATUS_BY_KIND[error.kind], error.code, error.message);
  if (!(error instanceof ClientError)) return null;
  const { reason, errorCode, message } = error;
  if (errorCode !== ErrorCode.NONE) return kafkaError(errorCode, message);
  if (reason === 'VERSION_UNSUPPORTED') return new ApiError(501, 'UNSUPPORTED_VERSION', message);
  if (reason === 'MALFORMED_REQUEST') return new ApiError(400, 'INVALID_REQUEST', message);
  if (reason === 'BUFFER_FULL') return new ApiError(429, reason, message);
  if (reason === 'REQUEST_TIMEOUT' || reason === 'DELIVERY_TIMEOUT')
    return new ApiError(504, reason, message);
  return new ApiError(error.retriable || reason === 'CLOSED' ? 503 : 502, reason, message);
}
