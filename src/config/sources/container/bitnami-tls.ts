/** Derives TLS settings from the certificates and variables of Bitnami's image. */
import { configError, type Settings } from '../../settings.ts';
import type { ProviderSources } from '../providers.ts';
import { readText, readVariable } from './bitnami-variables.ts';
import { bitnamiFile } from './image.ts';

/**
 * Returns the keystore and truststore settings, which clients can use too. Empty if no keystore is mounted.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function bitnamiStores(sources: ProviderSources): Record<string, string> {
  const type = readVariable(sources, 'KAFKA_TLS_TYPE')?.toUpperCase() ?? 'JKS';
  if (type !== 'JKS' && type !== 'PEM') throw configError(['KAFKA_TLS_TYPE is not valid; allowed: JKS, PEM']);
  const find = (store: string) => bitnamiFile(sources, `certs/kafka.${store}.${type.toLowerCase()}`);
  const keystore = find('keystore');
  if (keystore === undefined) return {};
  const truststore = readVariable(sources, 'KAFKA_TLS_TRUSTSTORE_FILE') ?? find('truststore');
  // Without a truststore, a certificate from any public CA would authenticate a client.
  if (truststore === undefined)
    throw configError([
      `${keystore} needs kafka.truststore.${type.toLowerCase()} or KAFKA_TLS_TRUSTSTORE_FILE`,
    ]);
  const stores: Record<string, string> = {
    'ssl.keystore.type': type,
    'ssl.truststore.type': type,
    'ssl.truststore.location': truststore,
  };
  if (type === 'JKS') stores['ssl.keystore.location'] = keystore;
  else {
    stores['ssl.keystore.certificate.chain'] = readText(sources, keystore, 'KAFKA_TLS_TYPE');
    stores['ssl.keystore.key'] = readText(sources, keystore.replace(/pem$/, 'key'), 'KAFKA_TLS_TYPE');
  }
  const password = readVariable(sources, 'KAFKA_CERTIFICATE_PASSWORD');
  if (password !== undefined)
    for (const name of type === 'JKS' ? ['key', 'keystore', 'truststore'] : ['key'])
      stores[`ssl.${name}.password`] = password;
  return stores;
}

/** @param listeners the names of the listeners that use TLS */
export function bitnamiTls(
  sources: ProviderSources,
  userSettings: Settings,
  listeners: readonly string[],
): Record<string, string> {
  if (listeners.length === 0) return {};
  const hasKeystore = ['ssl.keystore.location', 'ssl.keystore.key'].some((name) => userSettings.has(name));
  // A complete configuration in Kafka's own settings keeps Kafka's defaults.
  const isComplete = hasKeystore && readVariable(sources, 'KAFKA_CERTIFICATE_PASSWORD') === undefined;
  const settings = isComplete ? {} : bitnamiStores(sources);
  if (Object.keys(settings).length > 0) settings['ssl.client.auth'] = 'required';
  const clientAuth = readVariable(sources, 'KAFKA_TLS_CLIENT_AUTH');
  if (clientAuth !== undefined) settings['ssl.client.auth'] = clientAuth;
  for (const name of listeners) {
    const override = readVariable(sources, `KAFKA_TLS_${name}_CLIENT_AUTH`);
    if (override !== undefined) settings[`listener.name.${name.toLowerCase()}.ssl.client.auth`] = override;
  }
  return settings;
}
