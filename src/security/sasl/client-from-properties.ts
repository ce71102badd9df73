import { BrokerError } from '../../base/broker-error.ts';
import { clientEntryFor, type JaasFile, KERBEROS_LOGIN_MODULE } from '../../config/sources/jaas-file.ts';
import { configError } from '../../config/settings.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import { ClientSettings } from './oauth/settings-reader.ts';
import { CLIENT_MECHANISMS, type SaslClientFactory, createSaslClientFactory } from './client-factory.ts';

/**
 * Builds a SASL client factory from a client's `sasl.mechanism` and `sasl.jaas.config`, interpreted as in
 * Kafka's clients. Call it only if `security.protocol` uses SASL.
 * @param jaasFile supplies the `KafkaClient` section, which is used if `sasl.jaas.config` is not set.
 * @throws BrokerError `CONFIG_INVALID`. The message names the property and contains no secrets.
 */
export function saslClientFromProperties(
  ports: SecurityPorts,
  properties: ReadonlyMap<string, string>,
  jaasFile: JaasFile | null = null,
): SaslClientFactory {
  const mechanism = properties.get('sasl.mechanism')?.trim() ?? 'GSSAPI';
  const jaas =
    properties.get('sasl.jaas.config') ??
    clientEntryFor(jaasFile?.section('KafkaClient') ?? [], mechanism) ??
    defaultLogin(mechanism, properties);
  try {
    return createSaslClientFactory(ports, mechanism, jaas, new ClientSettings(properties));
  } catch (error) {
    if (error instanceof BrokerError) throw error;
    const problem = error instanceof Error ? error.message : String(error);
    throw configError([`sasl.jaas.config or sasl.mechanism is not valid: ${problem}`]);
  }
}

/** As in librdkafka, a client that selects Kerberos without naming credentials uses the ticket cache. */
function defaultLogin(mechanism: string, properties: ReadonlyMap<string, string>): string {
  if (!CLIENT_MECHANISMS.includes(mechanism))
    throw configError([`unsupported SASL mechanism ${mechanism}; allowed: ${CLIENT_MECHANISMS.join(', ')}`]);
  if (mechanism !== 'GSSAPI') throw configError([`sasl.jaas.config must be set for ${mechanism}`]);
  if (properties.has('sasl.mechanism') || properties.has('sasl.kerberos.service.name'))
    return `${KERBEROS_LOGIN_MODULE} required useTicketCache=true;`;
  throw configError([
    'sasl.mechanism is GSSAPI (the default), but Kerberos is not configured; set sasl.mechanism to one of ' +
      CLIENT_MECHANISMS.join(', '),
  ]);
}
