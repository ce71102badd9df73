import type { TlsClient } from '../io/tls.ts';

/**
 * Called exactly once, possibly synchronously, with the next token to send, null if authentication is
 * complete, or an error.
 */
export type SaslResponseCallback = (response: Buffer | null | Error) => void;

/** The client side of one SASL exchange. */
export interface SaslClient {
  /** For example `SCRAM-SHA-256`. */
  readonly mechanism: string;
  /**
   * Optional setup before the exchange, such as fetching a token. `done` is called exactly once, possibly
   * synchronously.
   * @param host the server's host, as written in its address
   */
  prepare?(done: (error: Error | null) => void, host: string): void;
  /** Masks credentials in a failure message, which may come from the server. */
  redact?(message: string): string;
  /** Called if the server rejects the credentials. */
  onRejected?(): void;
  initialResponse(): Buffer;
  /**
   * Responds to a challenge, which may be empty. Reports an error if the server fails to prove its identity.
   */
  evaluateChallenge(challenge: Buffer, done: SaslResponseCallback): void;
}

/** How connections to a node are established and secured. */
export interface PeerSecurity {
  readonly tls: TlsClient | null;
  /** Creates the SASL client for one exchange. Null if SASL is not used. */
  readonly createSaslClient: (() => SaslClient) | null;
  /**
   * `socket.connection.setup.timeout.ms` and its maximum. The timeout doubles with each consecutive failure
   * to connect to an address. If omitted, only request timeouts apply.
   */
  readonly setupTimeout?: { readonly initialMs: number; readonly maxMs: number };
}

/** Plaintext without SASL. */
export const UNSECURED: PeerSecurity = { tls: null, createSaslClient: null };
