/** The contents of a keystore or truststore, DER-encoded. */
export interface StoreEntries {
  /** Private keys (PKCS #8). */
  readonly keys: readonly Buffer[];
  /** All certificates that belong to the keys, in unspecified order. */
  readonly certificates: readonly Buffer[];
  /** The certificates to trust when the store is used as a truststore. */
  readonly trusted: readonly Buffer[];
}
