import { ErrorCode } from '../../src/base/errors.ts';

export const EXPECTED_ERRORS_INVARIANT = 'a client receives only the errors that its API defines';

const COORDINATOR_ERRORS = [
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
];
const TRANSACTION_ERRORS = [
  ...COORDINATOR_ERRORS,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.INVALID_TXN_STATE,
];

/**
 * The errors that the Java client handles, by API. Any other error would surface in the application as an
 * unexpected failure.
 */
const EXPECTED_ERRORS: Readonly<Record<string, readonly number[]>> = {
  InitProducerId: [...TRANSACTION_ERRORS, ErrorCode.PRODUCER_FENCED],
  AddPartitionsToTxn: [
    ...TRANSACTION_ERRORS,
    ErrorCode.PRODUCER_FENCED,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ],
  AddOffsetsToTxn: [...TRANSACTION_ERRORS, ErrorCode.PRODUCER_FENCED],
  EndTxn: [...TRANSACTION_ERRORS, ErrorCode.PRODUCER_FENCED],
  TxnOffsetCommit: [
    ...TRANSACTION_ERRORS,
    ErrorCode.INVALID_PRODUCER_EPOCH,
    ErrorCode.TRANSACTION_ABORTABLE,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ],
  OffsetCommit: [...COORDINATOR_ERRORS, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  OffsetFetch: [
    ...COORDINATOR_ERRORS,
    ErrorCode.UNSTABLE_OFFSET_COMMIT,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ],
};

/**
 * Whether `api` may return `errorCode`. An unexpected error has leaked from another layer or from another
 * client's request. APIs that are not listed may return any error.
 */
export function isExpectedError(api: string, errorCode: number): boolean {
  return errorCode === ErrorCode.NONE || (EXPECTED_ERRORS[api]?.includes(errorCode) ?? true);
}
