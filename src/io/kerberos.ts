/** The port for Kerberos V5. Its promises reject with a `KerberosError`. */

export type KerberosFailure =
  | 'clock-skew'
  | 'wrong-key' // the keytab does not match the KDC's key or the ticket
  | 'unknown-service'
  | 'transient' // an unreachable KDC, a suspected replay, too many calls or a local I/O error
  | 'other';

export class KerberosError extends Error {
  override readonly name = 'KerberosError';
  readonly code: KerberosFailure;

  constructor(code: KerberosFailure, message: string) {
    super(message);
    this.code = code;
  }
}

export interface Keytab {
  readonly principal: string;
  /** Null for the default keytab. */
  readonly path: string | null;
}

/** A cache that another program, such as `kinit`, fills and renews. Null selects the default. */
export interface TicketCache {
  readonly principal: string | null;
  readonly path: string | null;
}

/** When a ticket-granting ticket is replaced before it expires. */
export interface RenewalPolicy {
  /** Fractions of the ticket's lifetime. */
  readonly windowFactor: number;
  readonly jitter: number;
  readonly minIntervalMs: number;
}

/** An established security context, which protects one message in each direction and needs no cleanup. */
export interface KerberosContext {
  /** For the peer. An acceptor's is empty unless the client requested mutual authentication. */
  readonly token: Buffer;
  wrap(message: Buffer): Promise<Buffer>;
  unwrap(token: Buffer): Promise<Buffer>;
}

export interface InitiatedContext extends KerberosContext {
  /** Call if the service rejects the ticket, so that later attempts get a new one where that is possible. */
  discardTicket?(): void;
}

export interface AcceptedContext extends KerberosContext {
  /** The ticket's principal, such as `anna@EXAMPLE.COM`. */
  readonly client: string;
  /** Empty if krb5.conf has none. */
  readonly defaultRealm: string;
}

/** Verifies a client's token without contacting the KDC. */
export type KerberosAcceptor = (token: Buffer) => Promise<AcceptedContext>;

/** Contacts the KDC unless it has a ticket for the service. */
export type KerberosInitiator = (service: string, host: string) => Promise<InitiatedContext>;

/** The methods throw a `KerberosError` if the library or the key is missing, and do not contact the KDC. */
export interface Kerberos {
  acceptor(keytab: Keytab): KerberosAcceptor;
  keytabInitiator(keytab: Keytab, renewal: RenewalPolicy): KerberosInitiator;
  cacheInitiator(cache: TicketCache): KerberosInitiator;
}
