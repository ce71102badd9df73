/** The values that the functions of `TlsBinding` take and return. */

/** The buffers contain PEM text and may be empty. */
export interface NativeTlsOptions {
  readonly isServer: boolean;
  /** Whether to ask for the peer's certificate and verify it. */
  readonly verifiesPeer: boolean;
  readonly requiresCertificate: boolean;
  /** Whether to trust OpenSSL's default CA file and directory in addition to `trusted`. */
  readonly trustsSystemStore: boolean;
  /** Whether a certificate request lists the subjects of `trusted`. */
  readonly namesAuthorities: boolean;
  /** Protocol versions as on the wire, such as 0x0304 for TLS 1.3. */
  readonly minVersion: number;
  readonly maxVersion: number;
  /** OpenSSL's cipher list for TLS 1.2 and older. */
  readonly ciphers: string;
  /** The TLS 1.3 cipher suites; empty selects OpenSSL's defaults. */
  readonly suites: string;
  readonly key: Buffer;
  /** The leaf certificate comes first. */
  readonly chain: Buffer;
  readonly trusted: Buffer;
  readonly revocationLists: Buffer;
}

/**
 * Decides whether to accept the peer's certificate. A handshake thread waits for it. It must neither throw
 * nor call the network.
 * @param certificate in DER
 * @param error OpenSSL's verdict on the chain, an `X509_V_ERR_*` code or 0
 */
export type VerifyCallback = (certificate: Buffer, error: number, errorText: string) => boolean;

/** Must match `enum handshake_status` in native/tls/session.h. */
export const HandshakeStatus = {
  DONE: 0,
  WAITING: 1,
  UNFINISHED: 2,
  PEER_CLOSED: 3,
  PEER_SILENT: 4,
  NO_HELLO: 5,
  RUNNING: 6,
} as const;
