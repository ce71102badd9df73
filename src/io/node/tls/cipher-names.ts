import { BrokerError } from '../../../base/broker-error.ts';
import type { TlsReport } from '../../tls.ts';

/** TLS 1.3 suites have the same names in Java and OpenSSL. */
const TLS13_SUITE = /^TLS_(AES|CHACHA20)_/;

/** Java lists these among its suites, but they only signal a capability. */
const SIGNALING_SUITE = /_SCSV$/;

/**
 * Converts Java (IANA) or OpenSSL cipher suite names to Node's `ciphers` option, or returns undefined for an
 * empty list. Suites that OpenSSL does not support are logged and skipped.
 * @throws BrokerError `TLS_INVALID` if no suite is supported
 */
export function cipherList(suites: readonly string[], report: TlsReport): string | undefined {
  if (suites.length === 0) return undefined;
  const known = new Set(process.getBuiltinModule('node:tls').getCiphers());
  const isKnown = (suite: string): boolean => known.has(openSslName(suite).toLowerCase());
  const usable = suites.filter(isKnown);
  if (usable.length === 0)
    throw new BrokerError(
      'TLS_INVALID',
      `None of the suites in ssl.cipher.suites is supported by this Node version: ${suites.join()}`,
    );
  const skipped = suites.filter((suite) => !isKnown(suite) && !SIGNALING_SUITE.test(suite));
  if (skipped.length > 0)
    report('warn', 'Ignoring unsupported cipher suites in ssl.cipher.suites', {
      event: 'tls.cipher_suites_ignored',
      suites: skipped.join(),
    });
  return usable.map(openSslName).join(':');
}

/** For example, maps `TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256` to `ECDHE-RSA-AES128-GCM-SHA256`. */
function openSslName(suite: string): string {
  if (!/^(TLS|SSL)_/.test(suite) || TLS13_SUITE.test(suite)) return suite;
  return suite
    .replace(/^(TLS|SSL)_/, '')
    .replace(/^RSA_WITH_/, '')
    .replace('_WITH_', '_')
    .replace(/AES_(\d+)/, 'AES$1')
    .replace(/_CBC(?=_SHA)/, '')
    .replace(/(CHACHA20_POLY1305)_SHA256/, '$1')
    .replaceAll('_', '-');
}
