import { BrokerError } from '../base/broker-error.ts';
import type { SecurityPorts } from '../io/secrets.ts';
import { type PeerSecurity, UNSECURED } from './peer-security.ts';
import { jaasFileOf } from '../config/sources/jaas-file.ts';
import { SECURITY_PROTOCOLS } from '../config/endpoints.ts';
import { type ProviderSources, resolveProperties } from '../config/sources/providers.ts';
import type { TlsClient, TlsReport } from '../io/tls.ts';
import { saslClientFromProperties } from './sasl/client-from-properties.ts';
import { isEncrypted } from './tls/node-tls.ts';
import { tlsSettings } from './tls/tls-settings.ts';

const PROTOCOL = 'security.protocol';

/**
 * Builds a client's security settings from `security.protocol`, `ssl.*` and `sasl.*`, interpreted as in
 * Apache Kafka's clients.
 * @param report receives warnings about a certificate that peers may reject
 * @param sources resolves `config.providers` and the JAAS file in `KAFKA_OPTS`; if omitted, neither is used
 * @throws BrokerError naming the invalid property
 */
export function clientSecurity(
  ports: SecurityPorts,
  rawProperties: ReadonlyMap<string, string>,
  report: TlsReport,
  sources?: ProviderSources,
): PeerSecurity {
  const properties = sources === undefined ? rawProperties : resolveProperties(rawProperties, sources);
  const text = properties.get(PROTOCOL)?.trim() || 'PLAINTEXT';
  const protocol = SECURITY_PROTOCOLS.find((candidate) => candidate === text.toUpperCase());
  if (protocol === undefined)
    throw new BrokerError('CONFIG_INVALID', `${PROTOCOL}=${text}; allowed: ${SECURITY_PROTOCOLS.join(', ')}`);
  if (protocol === 'PLAINTEXT') return UNSECURED;
  return {
    tls: isEncrypted(protocol) ? clientTls(properties, report) : null,
    createSaslClient:
      protocol === 'SSL'
        ? null
        : saslClientFromProperties(ports, properties, sources === undefined ? null : jaasFileOf(sources)),
  };
}

function clientTls(properties: ReadonlyMap<string, string>, report: TlsReport): TlsClient {
  const textOf = (name: string) => properties.get(name)?.trim() || null;
  const settings = {
    ...tlsSettings({
      text: textOf,
      list: (name) => (textOf(name) ?? DEFAULTS[name]).split(',').flatMap((part) => part.trim() || []),
    }),
    // As in Kafka, only an explicitly empty value disables host name verification.
    checksHostName: properties.get('ssl.endpoint.identification.algorithm')?.trim() !== '',
  };
  return { side: 'client', settings: () => settings, report };
}

const DEFAULTS = { 'ssl.enabled.protocols': 'TLSv1.2,TLSv1.3', 'ssl.cipher.suites': '' } as const;
