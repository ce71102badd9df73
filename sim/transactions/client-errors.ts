import { ErrorCode } from '../../src/base/errors.ts';

export const ERRORS_FIT_THE_API = 'a client receives only the errors that its API defines';

const COORDINATOR = [
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  ErrorCode.COORDINATOR_NOT_AVAILABLE,
  ErrorCode.NOT_COORDINATOR,
];
const TRANSACTION = [
  ...COORDINATOR,
  ErrorCode.CONCURRENT_TRANSACTIONS,
  ErrorCode.INVALID_PRODUCER_ID_MAPPING,
  ErrorCode.INVALID_TXN_STATE,
];

/** The errors that the Java client handles, by API. Any other error is fatal to the application. */
const DEFINED: Readonly<Record<string, readonly number[]>> = {
  InitProducerId: [...TRANSACTION, ErrorCode.PRODUCER_FENCED],
  AddPartitionsToTxn: [...TRANSACTION, ErrorCode.PRODUCER_FENCED, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  AddOffsetsToTxn: [...TRANSACTION, ErrorCode.PRODUCER_FENCED],
  EndTxn: [...TRANSACTION, ErrorCode.PRODUCER_FENCED],
  TxnOffsetCommit: [
    ...TRANSACTION,
    ErrorCode.INVALID_PRODUCER_EPOCH,
    ErrorCode.TRANSACTION_ABORTABLE,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ],
  OffsetCommit: [...COORDINATOR, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
  OffsetFetch: [...COORDINATOR, ErrorCode.UNSTABLE_OFFSET_COMMIT, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
};

/**
 * Returns false if a coordinator's response carries an error that leaked from another layer or from another
 * client's request.
 */
export function fitsApi(api: string, errorCode: number): boolean {
  return errorCode === ErrorCode.NONE || (DEFINED[api]?.includes(errorCode) ?? true);
}
