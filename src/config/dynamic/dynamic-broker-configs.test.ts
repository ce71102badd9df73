import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brokerConfigs } from '../tables/broker.ts';
import type { ConfigDefinition } from '../definition.ts';
import { developmentConfig } from '../sources/development-profile.ts';
import { type ConfigScope, DynamicBrokerConfigs } from './dynamic-broker-configs.ts';

const HOST_INFO = { hostName: 'h', workingDirectory: '/w' };
const NO_CONFIGS = new Map<string, string>();

type Configs = Readonly<Record<string, string>>;

function validate(
  scope: ConfigScope,
  proposed: Configs,
  staticConfigs: Configs = {},
  clusterConfigs: Configs = {},
  perBrokerConfigs: Configs = {},
) {
  const configs = new DynamicBrokerConfigs(developmentConfig(staticConfigs, HOST_INFO));
  const mapOf = (values: Configs) => new Map(Object.entries(values));
  return configs.validateUpdate(scope, mapOf(proposed), {
    clusterConfigs: mapOf(clusterConfigs),
    perBrokerConfigs: mapOf(perBrokerConfigs),
  });
}

test('a value that fails startup is also rejected as a dynamic config', () => {
  const dynamic = Object.entries<ConfigDefinition>(brokerConfigs).filter(
    ([, { updateMode }]) => updateMode === 'cluster-wide' || updateMode === 'per-broker',
  );
  assert.ok(dynamic.length > 80);
  let rejectedCount = 0;
  for (const [name] of dynamic) {
    for (const text of ['', 'x', '-5', '0', '1', '1000', '99999999999999999999']) {
      let failsStartup = false;
      try {
        developmentConfig({ [name]: text }, HOST_INFO);
      } catch {
        failsStartup = true;
      }
      if (failsStartup) rejectedCount++;
      if (failsStartup)
        assert.notEqual(validate('one-broker', { [name]: text }), null, `${name} = "${text}"`);
    }
  }
  assert.ok(rejectedCount > 150, `${rejectedCount}`);
});

test('cross-config constraints span static, cluster-wide and per-broker configs', () => {
  const size = 'log.cleaner.dedupe.buffer.size';
  const expectedError = /log\.cleaner\.dedupe\.buffer\.size = ".*" \(.*\) is not valid; allowed: more than/;
  assert.match(validate('all-brokers', { [size]: '1000' }) ?? '', expectedError);
  assert.match(
    validate('one-broker', { 'log.cleaner.threads': '2' }, { [size]: '2000000' }) ?? '',
    expectedError,
  );
  assert.match(
    validate('one-broker', { 'log.cleaner.threads': '2' }, {}, { [size]: '2000000' }) ?? '',
    expectedError,
  );
  assert.equal(validate('one-broker', { 'log.cleaner.threads': '2' }, {}, { [size]: '4000000' }), null);
});

test('an update can at most double or halve the effective thread count', () => {
  assert.match(validate('one-broker', { 'num.io.threads': '17' }) ?? '', /double the current value 8/);
  assert.match(validate('one-broker', { 'num.io.threads': '3' }) ?? '', /half the current value 8/);
  const perBrokerConfigs = { 'num.io.threads': '16' };
  assert.equal(validate('one-broker', { 'num.io.threads': '32' }, {}, {}, perBrokerConfigs), null);
  assert.match(validate('one-broker', {}, { 'num.io.threads': '40' }, {}, perBrokerConfigs) ?? '', /double/);
  const listenerConfig = { 'listener.name.plaintext.num.network.threads': '7' };
  assert.match(
    validate('all-brokers', listenerConfig) ?? '',
    /double the current value 3 .*this broker's is 0/,
  );
  assert.match(validate('one-broker', { 'num.io.threads': '0' }) ?? '', /at least 1/);
  // Relative to the actual default, which is 0 here.
  assert.equal(validate('one-broker', { 'num.io.threads': '2' }), null);
  assert.equal(validate('one-broker', {}, {}, {}, { 'num.io.threads': '32' }), null);
});

test('keystore configs need a listener prefix and a broker id, read-only configs are rejected, and unknown names are accepted', () => {
  assert.match(validate('one-broker', { 'ssl.keystore.password': 'hunter2' }) ?? '', /per-listener/);
  const listenerConfig = { 'listener.name.internal.ssl.keystore.password': 'hunter2' };
  assert.equal(validate('one-broker', listenerConfig), null);
  assert.match(validate('all-brokers', listenerConfig) ?? '', /default cluster level/);
  assert.match(
    validate('one-broker', { 'node.id': '2' }) ?? '',
    /Cannot update these configs dynamically: node\.id/,
  );
  assert.equal(
    validate('all-brokers', { 'some.plugin.thing': 'x' }),
    null,
    'unknown names may belong to a plugin',
  );
});

test('invalid stored values are ignored and do not block other updates', () => {
  const stored = new Map([
    ['log.retention.ms', 'x'],
    ['node.id', '7'],
    ['log.cleaner.dedupe.buffer.size', '1000'],
    ['log.segment.bytes', '2000000'],
    ['ssl.keystore.location', '/x'],
  ]);
  const configs = new DynamicBrokerConfigs(developmentConfig({}, HOST_INFO));
  const config = configs.effectiveConfig(stored, NO_CONFIGS);
  assert.equal(config.nodeId, 1);
  assert.equal(config.get('log.segment.bytes'), 2_000_000);
  assert.equal(config.get('log.cleaner.dedupe.buffer.size'), 134_217_728);
  assert.equal(configs.effectiveConfig(stored, NO_CONFIGS), config, 'the result is cached');
  const updated = new Map(stored).set('log.roll.ms', '5000');
  updated.delete('log.cleaner.dedupe.buffer.size');
  assert.equal(
    configs.validateUpdate('all-brokers', updated, { clusterConfigs: stored, perBrokerConfigs: NO_CONFIGS }),
    null,
  );
});

test('per-broker configs override cluster-wide configs, which override static configs', () => {
  const configs = new DynamicBrokerConfigs(developmentConfig({ 'log.retention.hours': '5' }, HOST_INFO));
  const retentionMs = (clusterConfigs: Configs, perBrokerConfigs: Configs) =>
    configs.effectiveConfig(
      new Map(Object.entries(clusterConfigs)),
      new Map(Object.entries(perBrokerConfigs)),
    ).logRetentionMs;
  assert.equal(retentionMs({}, {}), 18_000_000);
  assert.equal(retentionMs({ 'log.retention.ms': '6' }, {}), 6);
  assert.equal(retentionMs({ 'log.retention.ms': '6' }, { 'log.retention.ms': '7' }), 7);
});

test('a cordoned directory that was removed from log.dirs does not uncordon the others', () => {
  const configs = new DynamicBrokerConfigs(developmentConfig({ 'log.dirs': '/a,/b' }, HOST_INFO));
  const stored = new Map([['cordoned.log.dirs', '/b,/removed']]);
  assert.ok(configs.effectiveConfig(NO_CONFIGS, stored).cordonedLogDirs.includes('/b'));
});

test('a cordoned directory that was removed from log.dirs does not block other updates', () => {
  const dirs = { 'log.dirs': '/a,/b' };
  const stored = { 'cordoned.log.dirs': '/removed' };
  const update = (scope: ConfigScope, proposed: Configs) => validate(scope, proposed, dirs, {}, stored);
  assert.equal(update('all-brokers', { 'log.retention.ms': '1000' }), null);
  assert.equal(update('one-broker', { ...stored, 'log.retention.ms': '1000' }), null);
  assert.equal(update('one-broker', { 'cordoned.log.dirs': '/removed,/b' }), null);
  assert.match(
    update('one-broker', { 'cordoned.log.dirs': '/removed,/typo' }) ?? '',
    /directories in log.dirs/,
  );
});

test('a Kerberos config cannot be updated, and a stored one neither applies nor blocks other updates', () => {
  const stored = { 'sasl.kerberos.service.name': 'other' };
  assert.match(validate('one-broker', stored) ?? '', /change the static configuration/);
  assert.equal(validate('one-broker', { ...stored, 'log.retention.ms': '1' }, {}, {}, stored), null);
  const configs = new DynamicBrokerConfigs(developmentConfig({}, HOST_INFO));
  const effective = configs.effectiveConfig(NO_CONFIGS, new Map(Object.entries(stored)));
  assert.equal(effective.isSet('sasl.kerberos.service.name'), false);
});

test('client authentication cannot be enabled without a truststore, but a stored value stays in effect', () => {
  const listeners = { listeners: 'SSL://h:1', 'inter.broker.listener.name': 'SSL' };
  const stored = { 'listener.name.ssl.ssl.client.auth': 'required' };
  assert.match(validate('one-broker', stored, listeners) ?? '', /no truststore/);
  const configs = new DynamicBrokerConfigs(developmentConfig(listeners, HOST_INFO));
  const effective = configs.effectiveConfig(NO_CONFIGS, new Map(Object.entries(stored)));
  assert.equal(effective.getForListener('SSL', 'ssl.client.auth'), 'required');
});
