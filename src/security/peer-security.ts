import type { TlsClient } from '../io/tls.ts';

/**
 * Called once, before the call returns or in a later turn: with what is to be sent, with null when nothing
 * is and the login is complete, or with why it ends.
 */
export type LoginStep = (answer: Buffer | null | Error) => void;

/** One login of a client by SASL: what it says first, and its answer to each challenge. */
export interface SaslLogin {
  /** Such as `SCRAM-SHA-256`. */
  readonly mechanism: string;
  /**
   * Gets what it needs before it begins; `done` is called once, before the call returns or in a later turn,
   * with why it cannot. Left out where nothing is needed.
   */
  prepare?(done: (error: Error | null) => void): void;
  first(): Buffer;
  /** Answers a challenge, which may be empty; with an error when the server does not prove what it should. */
  next(challenge: Buffer, done: LoginStep): void;
}

/** How connections to a node are established and secured. */
export interface PeerSecurity {
  readonly tls: TlsClient | null;
  /** A new login for each connection; null without SASL. */
  readonly login: (() => SaslLogin) | null;
  /**
   * `socket.connection.setup.timeout.ms` and its maximum. The timeout doubles with each consecutive failure
   * to connect to an address. If omitted, only the deadlines of requests apply.
   */
  readonly setupTimeout?: { readonly initialMs: number; readonly maxMs: number };
}

/** Without TLS and SASL. */
export const UNSECURED: PeerSecurity = { tls: null, login: null };
