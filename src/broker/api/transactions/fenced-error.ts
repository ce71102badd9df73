import { ErrorCode } from '../../../base/errors.ts';

/** Maps PRODUCER_FENCED to INVALID_PRODUCER_EPOCH for clients that predate it. */
export function downgradeFencedError(errorCode: ErrorCode, supportsProducerFenced: boolean): ErrorCode {
  return errorCode === ErrorCode.PRODUCER_FENCED && !supportsProducerFenced
    ? ErrorCode.INVALID_PRODUCER_EPOCH
    : errorCode;
}
