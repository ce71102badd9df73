/** Explanations for common Node and OpenSSL error codes. */
const CAUSES: ReadonlyMap<string, string> = new Map([
  ['CERT_HAS_EXPIRED', "the peer's certificate has expired"],
  ['CERT_NOT_YET_VALID', "the peer's certificate is not yet valid"],
  ['CERT_REVOKED', "the peer's certificate has been revoked"],
  ['UNABLE_TO_GET_CRL', "ssl.truststore.location contains revocation lists, but none for the peer's CA"],
  ['CRL_HAS_EXPIRED', "the revocation list for the peer's CA in ssl.truststore.location has expired"],
  ['INVALID_PURPOSE', "the peer's certificate is not valid for this purpose (extended key usage)"],
  [
    'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE',
    'the client presented no certificate, but ssl.client.auth=required',
  ],
  ['ERR_SSL_NO_SHARED_CIPHER', 'no cipher suite in common with the peer'],
  ['ERR_SSL_UNSUPPORTED_PROTOCOL', 'no TLS version in common with the peer'],
  ['ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION', 'no TLS version in common with the peer'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'the peer does not trust the local certificate'],
  ['ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_UNKNOWN', 'the peer does not trust the local certificate'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN', 'the peer does not trust the local certificate'],
  ['ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE', 'the peer rejected the local certificate'],
  ['ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE', 'the peer rejected the local certificate'],
  ['ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_EXPIRED', 'the peer reports that the local certificate has expired'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_EXPIRED', 'the peer reports that the local certificate has expired'],
  ['ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_REVOKED', 'the peer reports that the local certificate is revoked'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_REVOKED', 'the peer reports that the local certificate is revoked'],
  [
    'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED',
    'the server requires a client certificate (ssl.keystore.location)',
  ],
  ['ERR_TLS_HANDSHAKE_TIMEOUT', 'the handshake timed out'],
]);

/** The codes of a certificate that no trusted CA has signed. */
export const UNTRUSTED_CODES: ReadonlySet<string> = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

const NOT_TLS_CODES = new Set([
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_BAD_RECORD_TYPE',
]);

/** Explains why a handshake failed, as a clause for use in a log or error message. */
export function describeHandshakeError(
  error: { readonly code?: string | undefined; readonly message?: string },
  peerRole: 'client' | 'server',
): string {
  const { code = '', message = '' } = error;
  if (NOT_TLS_CODES.has(code))
    return peerRole === 'client'
      ? 'the client is not using TLS; it needs security.protocol=SSL or SASL_SSL'
      : 'the server is not using TLS; is this a PLAINTEXT listener?';
  if (code === 'ECONNRESET')
    return peerRole === 'client'
      ? 'the client closed the connection during the handshake'
      : 'the server closed the connection during the TLS handshake; is this a PLAINTEXT listener?';
  if (UNTRUSTED_CODES.has(code))
    return `the peer's certificate is not signed by any CA in ssl.truststore.location (${code})`;
  const cause = CAUSES.get(code);
  return cause ?? (message === '' ? code : message);
}
