import { ErrorCode } from '../../../base/errors.ts';

/** Maps PRODUCER_FENCED to INVALID_PRODUCER_EPOCH for clients that predate it. */
export function fencedCode(errorCode: ErrorCode, isKnown: boolean): ErrorCode {
  return errorCode === ErrorCode.PRODUCER_FENCED && !isKnown ? ErrorCode.INVALID_PRODUCER_EPOCH : errorCode;
}
