import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../broker-config.ts';
import { unauthenticatedListeners } from '../validation/unauthenticated-listeners.ts';
import { secureSettings } from './secure-profile.ts';
import { type ConfigFlags, loadSettings } from './load-settings.ts';

function secureConfig(flags: ConfigFlags, tls: Record<string, string> = {}): BrokerConfig {
  const stores = { 'ssl.truststore.location': '/ca.crt', ...tls };
  const settings = secureSettings(loadSettings({ file: null, environment: {}, flags }), stores);
  return new BrokerConfig(settings, { hostName: 'here', workingDirectory: '/' });
}

function endpoints({ listeners }: BrokerConfig): string[] {
  return listeners.broker.map(({ securityProtocol, host, port }) => `${securityProtocol} ${host}:${port}`);
}

test('the development listener is replaced by an SSL and a SASL_SSL listener', () => {
  const config = secureConfig({}, { 'ssl.keystore.location': '/node.pem' });
  assert.deepEqual(endpoints(config), ['SSL 127.0.0.1:9092', 'SASL_SSL 127.0.0.1:9192']);
  assert.equal(config.listeners.interBrokerName, 'SSL');
  assert.deepEqual(unauthenticatedListeners(config), []);
  assert.equal(config.text('ssl.keystore.location'), '/node.pem');
  assert.deepEqual(endpoints(secureConfig({ port: '0' })), ['SSL 127.0.0.1:0', 'SASL_SSL 127.0.0.1:0']);
  assert.deepEqual(endpoints(secureConfig({ port: '65500' })), [
    'SSL 127.0.0.1:65500',
    'SASL_SSL 127.0.0.1:65400',
  ]);
});

test('user settings override the secure profile', () => {
  const set = ['listeners=SSL://:9093', 'sasl.enabled.mechanisms=PLAIN', 'ssl.keystore.location=/own.pem'];
  const config = secureConfig({ set, port: '19093' }, { 'ssl.keystore.location': '/node.pem' });
  assert.deepEqual(endpoints(config), ['SSL :19093']);
  assert.deepEqual(config.get('sasl.enabled.mechanisms'), ['PLAIN']);
  assert.equal(config.text('ssl.keystore.location'), '/own.pem');
});
