import type { ErrorCode } from '../base/errors.ts';
import type { AppendOutcome } from '../log/append-request.ts';
import type { VerificationGuard } from '../log/verification-guard.ts';

/** An append by a client through the leader. */
export interface LeaderAppend {
  /** See `AppendRequest`: the bytes belong to the log until `done`. */
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
  readonly origin: 'client' | 'coordinator';
  readonly produceVersion: number;
  readonly nowMs: number;
  /** See `AppendRequest`; of markers. */
  readonly transactionVersion?: number;
  /** See `AppendRequest`. */
  readonly guard?: VerificationGuard | undefined;
  /** -1 (all), 0 or 1. */
  readonly acks: number;
}

/** The outcome of an append that never reached the log. */
export function notAppended(errorCode: ErrorCode): AppendOutcome {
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
