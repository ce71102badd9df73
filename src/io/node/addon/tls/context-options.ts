/** Translates loaded TLS settings into an OpenSSL configuration equal to the one that Node would create. */
import type { SecureVersion } from 'node:tls';
import type { TlsClientSettings, TlsServerSettings } from '../../../tls.ts';
import type { LoadedContext } from '../../tls/reloading-context.ts';
import type { NativeTlsOptions } from './tls-binding.ts';

export type LoadedEndpoint = LoadedContext<TlsServerSettings | TlsClientSettings>;

const VERSIONS: Readonly<Record<SecureVersion, number>> = {
  TLSv1: 0x0301,
  'TLSv1.1': 0x0302,
  'TLSv1.2': 0x0303,
  'TLSv1.3': 0x0304,
};

export function contextOptions({ settings, options, trust }: LoadedEndpoint): NativeTlsOptions {
  const tls = process.getBuiltinModule('node:tls');
  const clientAuth = 'clientAuth' in settings ? settings.clientAuth : null;
  const verifiesPeer = clientAuth !== 'none';
  const usesDefaultCas = verifiesPeer && trust === null;
  const names = (options.ciphers ?? tls.DEFAULT_CIPHERS).split(':');
  const isTls13Suite = (name: string): boolean => /^!?TLS_/.test(name);
  const ciphers = names.filter((name) => !isTls13Suite(name)).join(':');
  const { minVersion = tls.DEFAULT_MIN_VERSION, maxVersion = tls.DEFAULT_MAX_VERSION } = options;
  return {
    isServer: clientAuth !== null,
    verifiesPeer,
    requiresCertificate: clientAuth === 'required',
    trustsSystemStore: usesDefaultCas && usesOpenSslCas(),
    namesAuthorities: clientAuth !== null && trust !== null,
    minVersion: VERSIONS[ciphers === '' && maxVersion === 'TLSv1.3' ? maxVersion : minVersion],
    maxVersion: VERSIONS[maxVersion],
    ciphers,
    suites: names.filter(isTls13Suite).join(':'),
    key: pemBuffer(options.key),
    chain: pemBuffer(options.cert),
    trusted: pemBuffer(usesDefaultCas ? tls.getCACertificates('default') : options.ca),
    revocationLists: pemBuffer(options.crl),
  };
}

/** With `--use-openssl-ca`, Node leaves the CAs to OpenSSL and lists only those of `NODE_EXTRA_CA_CERTS`. */
function usesOpenSslCas(): boolean {
  const tls = process.getBuiltinModule('node:tls');
  // The lists are also equal after `tls.setDefaultCACertificates([])`, which must not widen the trust.
  const options = [...process.execArgv, process.env['NODE_OPTIONS']].join(' ');
  const isBuiltIn = JSON.stringify(process.config).includes('NODE_OPENSSL_CERT_STORE');
  if (!isBuiltIn && !/--use[-_]openssl[-_]ca\b/.test(options)) return false;
  return tls.getCACertificates('default').join() === tls.getCACertificates('extra').join();
}

function pemBuffer(blocks: string | readonly string[] | undefined): Buffer {
  return Buffer.from([blocks ?? []].flat().join('\n'));
}
