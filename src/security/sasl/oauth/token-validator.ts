export interface ValidToken {
  readonly subject: string;
  /** Epoch milliseconds. */
  readonly expiresAtMs: number;
}

export interface TokenRejection {
  /** The RFC 6750 error code sent to the client. */
  readonly status: 'invalid_token' | 'insufficient_scope';
  /** The required scope, also sent to the client. */
  readonly scope?: string;
  /** For the log only. Never contains the token. */
  readonly detail: string;
}

/** Validates a token. `done` is called exactly once, possibly synchronously. */
export type TokenValidator = (token: string, done: (result: ValidToken | TokenRejection) => void) => void;

export function invalidToken(detail: string): TokenRejection {
  return { status: 'invalid_token', detail };
}
