import { BrokerError } from '../base/broker-error.ts';
import type { SecurityPorts } from '../io/secrets.ts';
import { type PeerSecurity, UNSECURED } from './peer-security.ts';
import { jaasFileOf } from '../config/sources/jaas-file.ts';
import { SECURITY_PROTOCOLS } from '../config/endpoints.ts';
import { type ProviderSources, rereadProperties, resolveProperties } from '../config/sources/providers.ts';
import type { TlsClient, TlsClientSettings, TlsReport } from '../io/tls.ts';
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
  const reread = () => (sources === undefined ? [] : rereadProperties(rawProperties, sources));
  const text = properties.get(PROTOCOL)?.trim() || 'PLAINTEXT';
  const protocol = SECURITY_PROTOCOLS.find((candidate) => candidate === text.toUpperCase());
  if (protocol === undefined)
    throw new BrokerError('CONFIG_INVALID', `${PROTOCOL}=${text}; allowed: ${SECURITY_PROTOCOLS.join(', ')}`);
  if (protocol === 'PLAINTEXT') return UNSECURED;
  return {
    tls: isEncrypted(protocol) ? clientTls(properties, reread, report) : null,
    createSaslClient:
      protocol === 'SSL'
        ? null
        : saslClientFromProperties(ports, properties, sources === undefined ? null : jaasFileOf(sources)),
  };
}

function clientTls(
  initial: ReadonlyMap<string, string>,
  reread: () => [string, string][],
  report: TlsReport,
): TlsClient {
  const properties = new Map(initial);
  let settings = clientSettings(properties);
  const refresh = (): void => {
    const changes = reread().filter(
      ([name, text]) => name.startsWith('ssl.') && properties.get(name) !== text,
    );
    for (const [name, text] of changes) properties.set(name, text);
    if (changes.length > 0) settings = clientSettings(properties);
  };
  return { side: 'client', settings: () => settings, refresh, report };
}

function clientSettings(properties: ReadonlyMap<string, string>): TlsClientSettings {
  const textOf = (name: string) => properties.get(name)?.trim() || null;
  return {
    ...tlsSettings({
      text: textOf,
      list: (name) => (textOf(name) ?? DEFAULTS[name]).split(',').flatMap((part) => part.trim() || []),
    }),
    // As in Kafka, only an explicitly empty value disables host name verification.
    checksHostName: properties.get('ssl.endpoint.identification.algorithm')?.trim() !== '',
  };
}

const DEFAULTS = { 'ssl.enabled.protocols': 'TLSv1.2,TLSv1.3', 'ssl.cipher.suites': '' } as const;
