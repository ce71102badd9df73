/** Which CAs the command line and the console trust when they connect to a schema registry. */
import { readRevocationLists, readTrusted } from '../../io/node/tls/keystores.ts';
import { defaultCaCertificates, TrustAnchors } from '../../io/node/tls/trust-anchors.ts';
import type { TlsStore } from '../../io/tls.ts';
import { tlsSettings } from '../../security/tls/tls-settings.ts';
import { UsageError } from '../command-options.ts';
import type { ClientProperties } from '../profile/client-properties.ts';
import { readTextFile } from '../text-file.ts';

export const REGISTRY_CA_PROPERTY = 'schema.registry.ssl.ca.location';

/**
 * Returns PEM certificates, or undefined for Node's defaults. Without trust settings of its own, a registry
 * may have a public CA or the cluster's.
 * @throws BrokerError if a store cannot be read
 */
export function registryCa(url: string, properties: ClientProperties): readonly string[] | undefined {
  if (URL.parse(url)?.protocol !== 'https:') return undefined;
  const path = properties.get(REGISTRY_CA_PROPERTY);
  if (path) {
    const pem = readTextFile(path, REGISTRY_CA_PROPERTY);
    if (pem.includes('-----BEGIN CERTIFICATE-----')) return [pem];
    throw new UsageError(`${REGISTRY_CA_PROPERTY} must name a PEM file with CA certificates`);
  }
  const own = trustStoreOf(properties, 'schema.registry.');
  if (own !== null) return certificatesOf(own);
  const shared = trustStoreOf(properties, '');
  // Revocation is not checked for a registry, so it would accept certificates that the cluster rejects.
  if (shared === null || readRevocationLists(shared).length > 0) return undefined;
  return [...defaultCaCertificates(), ...certificatesOf(shared)];
}

function trustStoreOf(properties: ClientProperties, prefix: string): TlsStore | null {
  return tlsSettings({ text: (name) => properties.get(prefix + name)?.trim() || null, list: () => [] })
    .trustStore;
}

function certificatesOf(store: TlsStore): string[] {
  return new TrustAnchors(readTrusted(store), false).toPem();
}
