import { ErrorCode } from '../base/errors.ts';
import type { AppendResult } from '../log/append/append-request.ts';
import type { VerificationGuard } from '../log/producer/verification-guard.ts';

/** Rejects a client's write to a mirror topic. It is not retriable. */
export const READ_ONLY_ERROR = ErrorCode.POLICY_VIOLATION;

/** An append to the leader by a producer, a coordinator or a mirror. */
export interface LeaderAppend {
  /** The log owns the bytes until the append completes; see `AppendRequest`. */
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
  readonly origin: 'client' | 'coordinator' | 'mirror';
  readonly produceVersion: number;
  readonly nowMs: number;
  /** Only for transaction markers; see `AppendRequest`. */
  readonly transactionVersion?: number;
  /** See `AppendRequest`. */
  readonly guard?: VerificationGuard | undefined;
  /** -1 (all), 0 or 1. */
  readonly acks: number;
}

/** Returns the result of an append that was rejected before it reached the log. */
export function rejectedAppend(errorCode: ErrorCode): AppendResult {
  return {
    errorCode,
    errorMessage: null,
    recordErrors: [],
    baseOffset: -1,
    endOffset: -1,
    logAppendTimeMs: -1,
    logStartOffset: -1,
    duplicate: false,
  };
}
