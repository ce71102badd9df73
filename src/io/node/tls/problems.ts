/** Explanations for common Node and OpenSSL error codes. */
const CAUSES: ReadonlyMap<string, string> = new Map([
  ['CERT_HAS_EXPIRED', 'its certificate has expired'],
  ['CERT_NOT_YET_VALID', 'its certificate is not valid yet'],
  ['CERT_REVOKED', 'its certificate was revoked'],
  ['UNABLE_TO_GET_CRL', 'ssl.truststore.location has revocation lists, but none of its authority'],
  ['CRL_HAS_EXPIRED', 'the revocation list of its authority in ssl.truststore.location has expired'],
  ['INVALID_PURPOSE', 'its certificate is not for this use (extended key usage)'],
  ['ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE', 'it has shown no certificate, and ssl.client.auth=required'],
  ['ERR_SSL_NO_SHARED_CIPHER', 'both sides have no cipher suite in common'],
  ['ERR_SSL_UNSUPPORTED_PROTOCOL', 'both sides have no TLS version in common'],
  ['ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION', 'both sides have no TLS version in common'],
  ['ERR_SSL_TLSV1_ALERT_UNKNOWN_CA', 'it does not trust the certificate of this side'],
  ['ERR_SSL_SSL/TLS_ALERT_CERTIFICATE_UNKNOWN', 'it does not trust the certificate of this side'],
  ['ERR_SSL_SSLV3_ALERT_CERTIFICATE_UNKNOWN', 'it does not trust the certificate of this side'],
  ['ERR_SSL_SSL/TLS_ALERT_BAD_CERTIFICATE', 'it refuses the certificate of this side'],
  ['ERR_SSL_SSLV3_ALERT_BAD_CERTIFICATE', 'it refuses the certificate of this side'],
  [
    'ERR_SSL_TLSV13_ALERT_CERTIFICATE_REQUIRED',
    'it wants a certificate of this side (ssl.keystore.location)',
  ],
  ['ERR_TLS_HANDSHAKE_TIMEOUT', 'it did not complete it in time'],
]);

const UNTRUSTED = new Set([
  'DEPTH_ZERO_SELF_SIGNED_CERT',
  'SELF_SIGNED_CERT_IN_CHAIN',
  'UNABLE_TO_GET_ISSUER_CERT',
  'UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
  'UNABLE_TO_VERIFY_LEAF_SIGNATURE',
]);

const NO_TLS = new Set([
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_BAD_RECORD_TYPE',
]);

/** Explains why a handshake failed, as a clause for use in a log or error message. */
export function handshakeProblem(
  error: { readonly code?: string | undefined; readonly message?: string },
  other: 'client' | 'server',
): string {
  const { code = '', message = '' } = error;
  if (NO_TLS.has(code))
    return other === 'client'
      ? 'it speaks no TLS; the client needs security.protocol=SSL or SASL_SSL'
      : 'it speaks no TLS; is this a PLAINTEXT listener?';
  if (code === 'ECONNRESET')
    return other === 'client'
      ? 'it closed the connection meanwhile'
      : 'it closed the connection in the TLS handshake; is this a PLAINTEXT listener?';
  if (UNTRUSTED.has(code)) return `its certificate is signed by nobody in ssl.truststore.location (${code})`;
  const cause = CAUSES.get(code);
  return cause ?? (message === '' ? code : message);
}
