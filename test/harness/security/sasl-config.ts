import { BrokerConfig } from '../../../src/config/broker-config.ts';
import { settingsFrom } from '../../../src/config/settings.ts';

/** Returns the config of a node with a `SASL_PLAINTEXT` listener, overridden by `settings`. */
export function saslConfig(settings: Readonly<Record<string, string>>): BrokerConfig {
  const all = {
    'process.roles': 'broker,controller',
    'node.id': '1',
    'controller.quorum.voters': '1@h:9093',
    'controller.listener.names': 'CONTROLLER',
    listeners: 'SASL_PLAINTEXT://h:9092,CONTROLLER://h:9093',
    'inter.broker.listener.name': 'SASL_PLAINTEXT',
    ...settings,
  };
  return new BrokerConfig(settingsFrom(all, 'test'), { hostName: 'h', workingDirectory: '/' });
}
