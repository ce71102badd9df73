/** The identity established by authentication. */
export interface Identity {
  /** For example `User:anna`. */
  readonly principal: string;
  /** Whether the client authenticated with a delegation token. */
  readonly isTokenAuthenticated: boolean;
  /** When the credential expires, in epoch milliseconds, or null if it never does. */
  readonly expiresAtMs: number | null;
}

/**
 * The result of processing one client token: another challenge, success or rejection. A rejection without a
 * message gets a generic one that does not reveal whether the user exists.
 */
export type ServerStep =
  | {
      readonly kind: 'challenge';
      readonly token: Buffer;
      /** Set if authentication has already failed but the client must still respond. For the log only. */
      readonly failure?: string;
    }
  /** The token is null if the mechanism ends with the client's message. */
  | { readonly kind: 'complete'; readonly token: Buffer | null; readonly identity: Identity }
  /** A transient failure. It closes the connection without a response, which clients would treat as fatal. */
  | { readonly kind: 'aborted'; readonly detail: string }
  | {
      readonly kind: 'rejected';
      readonly message: string | null;
      /** For the log only. */
      readonly detail?: string;
    };

/** The server side of one SASL exchange. */
export interface ServerMechanism {
  /** Processes a client token. `done` is called exactly once, possibly synchronously. */
  step(token: Buffer, done: (step: ServerStep) => void): void;
}

export function rejected(message: string | null = null): ServerStep {
  return { kind: 'rejected', message };
}

/** Returns the successful result for a user whose session does not depend on a credential's expiry. */
export function authenticatedAs(user: string, token: Buffer | null): ServerStep {
  const identity = { principal: `User:${user}`, isTokenAuthenticated: false, expiresAtMs: null };
  return { kind: 'complete', token, identity };
}
