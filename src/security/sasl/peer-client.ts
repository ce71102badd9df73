import { BrokerError } from '../../base/broker-error.ts';
import type { BrokerConfig } from '../../config/broker-config.ts';
import { configError } from '../../config/settings.ts';
import type { SecurityPorts } from '../../io/secrets.ts';
import { type SaslClientFactory, createSaslClientFactory } from './client-factory.ts';
import { MechanismSettings } from './mechanism-settings.ts';

/**
 * Builds the SASL client factory with which this node authenticates to the named listener on other nodes. The
 * mechanism comes from `sasl.mechanism.controller.protocol` or `sasl.mechanism.inter.broker.protocol`, and
 * the credentials from the listener's `sasl.jaas.config` or the JAAS file. Call it only for a SASL listener.
 * @throws BrokerError `CONFIG_INVALID`
 */
export function peerSaslClientFactory(
  ports: SecurityPorts,
  config: BrokerConfig,
  listenerName: string,
): SaslClientFactory {
  const setting = config.controllerListenerNames.includes(listenerName.toUpperCase())
    ? 'sasl.mechanism.controller.protocol'
    : 'sasl.mechanism.inter.broker.protocol';
  const mechanism = config.get(setting);
  const settings = new MechanismSettings(config, listenerName, mechanism);
  const jaasConfigName = settings.jaasConfigName;
  const jaas = settings.clientLoginModule();
  if (jaas === null)
    throw configError([
      `${jaasConfigName} must be set: nodes use these credentials to authenticate to each other with ` +
        `${mechanism} (${setting})`,
    ]);
  try {
    return createSaslClientFactory(ports, mechanism, jaas, settings);
  } catch (error) {
    if (error instanceof BrokerError) throw error;
    const problem = error instanceof Error ? error.message : String(error);
    throw configError([`${jaasConfigName} is not valid: ${problem}`]);
  }
}
