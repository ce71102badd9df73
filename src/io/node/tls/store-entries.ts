/** The contents of a keystore or truststore, DER-encoded. */
export interface StoreEntries {
  /** Private keys (PKCS #8). */
  readonly keys: readonly Buffer[];
  /**
   * Candidates for the keys' certificate chains, in unspecified order. May include unrelated certificates.
   */
  readonly certificates: readonly Buffer[];
  /** The certificates to trust when the store is used as a truststore. */
  readonly trusted: readonly Buffer[];
}
