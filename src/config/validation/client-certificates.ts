/** Which listeners ask clients for a certificate, and whether they can verify it. */
import type { ConfigReader } from '../config-reader.ts';
import type { SecurityProtocol } from '../endpoints.ts';
import type { NodeListeners } from '../listener-config.ts';
import type { BrokerConfigName, BrokerConfigValue } from '../tables/broker.ts';

interface ListenerConfigs extends ConfigReader {
  readonly listeners: NodeListeners;
  getForListener<K extends BrokerConfigName>(listenerName: string, name: K): BrokerConfigValue<K>;
  isSetForListener(listenerName: string, name: BrokerConfigName): boolean;
}

/** Returns the effective `ssl.client.auth`. A SASL listener uses only a value with its own prefix. */
export function clientAuthOf(
  config: ListenerConfigs,
  listenerName: string,
  protocol: SecurityProtocol,
): string {
  const applies =
    protocol === 'SSL' ||
    (protocol === 'SASL_SSL' && config.isSetForListener(listenerName, 'ssl.client.auth'));
  return applies ? config.getForListener(listenerName, 'ssl.client.auth') : 'none';
}

/** Returns an error for each listener that would authenticate clients with the default, public CAs. */
export function truststoreProblems(config: ListenerConfigs): string[] {
  return [...config.listeners.broker, ...config.listeners.controller]
    .filter(
      ({ listenerName, securityProtocol }) =>
        clientAuthOf(config, listenerName, securityProtocol) !== 'none' &&
        config.getForListener(listenerName, 'ssl.truststore.location') === null &&
        config.getForListener(listenerName, 'ssl.truststore.certificates') === null,
    )
    .map(
      ({ listenerName }) =>
        `Listener ${listenerName} has ssl.client.auth but no truststore, so it would accept a certificate from ` +
        'any public CA; set ssl.truststore.location to the CAs of your clients',
    );
}
