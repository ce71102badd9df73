import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from '../broker-config.ts';
import { developmentSettings } from './development-profile.ts';
import { environmentSettings } from './environment.ts';
import { overlay } from '../settings.ts';

const HOST = { hostName: 'h', workingDirectory: '/' };

function describeSettings(variables: Readonly<Record<string, string>>): string[] {
  return [...environmentSettings(variables)].map(([name, { text, origin }]) => `${name}=${text} (${origin})`);
}

/** Builds the configuration used when no file is given. */
function configOf(variables: Readonly<Record<string, string>>): BrokerConfig {
  const userSettings = environmentSettings(variables);
  return new BrokerConfig(overlay(developmentSettings(userSettings), userSettings), HOST);
}

test('Bitnami variables are read, including listener names that contain an underscore', () => {
  assert.deepEqual(
    describeSettings({
      KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_KEY_PASSWORD: 'a',
      KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_SASL_ENABLED_MECHANISMS: 'b',
      KAFKA_CFG_NUM_PARTITIONS: '3',
      KAFKA_CFG_: 'x',
      ALLOW_PLAINTEXT_LISTENER: 'yes',
      BITNAMI_DEBUG: 'true',
      KAFKA_SKIP_KRAFT_STORAGE_INIT: 'false',
    }),
    [
      'listener.name.sasl_ssl.ssl.key.password=a (KAFKA_CFG_LISTENER_NAME_SASL_SSL_SSL_KEY_PASSWORD)',
      'listener.name.sasl_plaintext.sasl.enabled.mechanisms=b (KAFKA_CFG_LISTENER_NAME_SASL_PLAINTEXT_SASL_ENABLED_MECHANISMS)',
      'num.partitions=3 (KAFKA_CFG_NUM_PARTITIONS)',
    ],
  );
});

test('KAFKA_ overrides KAFKA_CFG_ in either order, with a warning', () => {
  const both = { KAFKA_NUM_PARTITIONS: '2', KAFKA_CFG_NUM_PARTITIONS: '1' };
  for (const variables of [both, Object.fromEntries(Object.entries(both).reverse())]) {
    const config = configOf(variables);
    assert.equal(config.get('num.partitions'), 2);
    assert.deepEqual(config.warnings, [
      'num.partitions is set twice (KAFKA_CFG_NUM_PARTITIONS; KAFKA_NUM_PARTITIONS); the last value is used',
    ]);
  }
});

test("an image's cluster id variable applies only to formatting and is ignored if empty", () => {
  const idOf = (variables: Readonly<Record<string, string>>) => configOf(variables).clusterId;
  assert.deepEqual(idOf({ CLUSTER_ID: 'a', KAFKA_KRAFT_CLUSTER_ID: 'b', KAFKA_CLUSTER_ID: '' }), {
    id: 'b',
    isRequired: false,
  });
  assert.deepEqual(idOf({ CLUSTER_ID: 'a', KAFKA_ODRADEK_CLUSTER_ID: 'c' }), { id: 'c', isRequired: true });
  assert.deepEqual(idOf({ CLUSTER_ID: '', KAFKA_CLUSTER_ID: '' }), { id: null, isRequired: false });
});

test('script and Kubernetes service variables produce no warning, and client variables share a single one', () => {
  const { warnings } = configOf({
    KAFKA_HOME: '/opt/kafka',
    KAFKA_HEAP_OPTS: '-Xmx1G',
    KAFKA_LOG4J_ROOT_LOGLEVEL: 'INFO',
    KAFKA_PORT: 'tcp://10.0.0.1:9092',
    KAFKA_BROKER_PORT: 'tcp://10.0.0.1:9092',
    KAFKA_BROKER_PORT_9092_TCP_ADDR: '10.0.0.1',
    KAFKA_BROKER_SERVICE_PORT_CLIENT: '9092',
  });
  assert.deepEqual(warnings, []);
  const clients = {
    KAFKA_TOPIC: 'a',
    KAFKA_BROKERS: 'b:9092',
    KAFKA_BOOTSTRAP_SERVERS: 'b',
    KAFKA_PASSWORD: 'p',
  };
  assert.deepEqual(configOf(clients).warnings, [
    'Ignoring variables that are not broker settings: KAFKA_TOPIC, KAFKA_BROKERS, ' +
      'KAFKA_BOOTSTRAP_SERVERS, KAFKA_PASSWORD',
  ]);
});

test('a misspelled variable produces a warning that suggests the correct variable', () => {
  const { warnings } = configOf({
    KAFKA_CFG_NUM_PARTITONS: '3',
    KAFKA_ADVERTISED_LISTNERS: 'x',
  });
  assert.deepEqual(warnings, [
    'Unknown variable KAFKA_CFG_NUM_PARTITONS is ignored; did you mean KAFKA_CFG_NUM_PARTITIONS?',
    'Unknown variable KAFKA_ADVERTISED_LISTNERS is ignored; did you mean KAFKA_ADVERTISED_LISTENERS?',
  ]);
  assert.throws(() => configOf({ KAFKA_RETENTION_MS: '5' }), /did you mean KAFKA_LOG_RETENTION_MS\?/);
  const settings = environmentSettings({ KAFKA_PROCESS_ROLE: 'broker,controller', KAFKA_NODE_ID: '1' });
  assert.throws(() => new BrokerConfig(settings, HOST), {
    message:
      /process\.roles must be set[^]*KAFKA_PROCESS_ROLE is ignored; did you mean KAFKA_PROCESS_ROLES\?/,
  });
});
