/**
 * Converts Kafka's `ssl.*` settings, which are the same for nodes and clients, to the network layer's format.
 */
import type { TlsKeyStore, TlsSettings, TlsStore } from '../../io/tls.ts';

/** String-valued settings. */
export type TlsTextName =
  | 'ssl.key.password'
  | 'ssl.keystore.certificate.chain'
  | 'ssl.keystore.key'
  | 'ssl.keystore.location'
  | 'ssl.keystore.password'
  | 'ssl.keystore.type'
  | 'ssl.protocol'
  | 'ssl.truststore.certificates'
  | 'ssl.truststore.location'
  | 'ssl.truststore.password'
  | 'ssl.truststore.type';

/** List-valued settings. */
export type TlsListName = 'ssl.cipher.suites' | 'ssl.enabled.protocols';

export interface TlsReader {
  /** Returns null if the setting is unset and has no default. */
  text(name: TlsTextName): string | null;
  list(name: TlsListName): readonly string[];
}

/** Reads the settings common to clients and servers. */
export function tlsSettings(read: TlsReader): TlsSettings {
  const protocols = read.list('ssl.enabled.protocols');
  return {
    keyStore: keyStore(read),
    trustStore: trustStore(read),
    protocols: protocols.length > 0 ? protocols : [read.text('ssl.protocol') ?? 'TLSv1.3'],
    cipherSuites: read.list('ssl.cipher.suites'),
  };
}

function keyStore(read: TlsReader): TlsKeyStore | null {
  const path = read.text('ssl.keystore.location');
  const key = read.text('ssl.keystore.key');
  const certificates = read.text('ssl.keystore.certificate.chain');
  if (path === null && key === null && certificates === null) return null;
  return {
    type: (read.text('ssl.keystore.type') ?? 'JKS').toUpperCase(),
    path,
    password: read.text('ssl.keystore.password'),
    certificates,
    key,
    keyPassword: read.text('ssl.key.password'),
  };
}

function trustStore(read: TlsReader): TlsStore | null {
  const path = read.text('ssl.truststore.location');
  const certificates = read.text('ssl.truststore.certificates');
  if (path === null && certificates === null) return null;
  return {
    type: (read.text('ssl.truststore.type') ?? 'JKS').toUpperCase(),
    path,
    password: read.text('ssl.truststore.password'),
    certificates,
  };
}
