import assert from 'node:assert/strict';
import { test } from 'node:test';
import { brokerConfigs } from './broker-configs.ts';
import type { ConfigDefinition } from './definition.ts';
import { developmentConfig } from './development.ts';
import { type ConfigScope, DynamicBrokerConfigs } from './dynamic-broker-configs.ts';

const SURROUNDINGS = { hostName: 'h', workingDirectory: '/w' };
const NOTHING = new Map<string, string>();

type Texts = Readonly<Record<string, string>>;

function problem(
  scope: ConfigScope,
  proposed: Texts,
  atStart: Texts = {},
  common: Texts = {},
  own: Texts = {},
) {
  const configs = new DynamicBrokerConfigs(developmentConfig(atStart, SURROUNDINGS));
  const mapOf = (texts: Texts) => new Map(Object.entries(texts));
  return configs.problem(scope, mapOf(proposed), { common: mapOf(common), own: mapOf(own) });
}

test('a value that fails startup is also rejected as a dynamic config', () => {
  const dynamic = Object.entries<ConfigDefinition>(brokerConfigs).filter(
    ([, { updateMode }]) => updateMode === 'cluster-wide' || updateMode === 'per-broker',
  );
  assert.ok(dynamic.length > 80);
  let refused = 0;
  for (const [name] of dynamic) {
    for (const text of ['', 'x', '-5', '0', '1', '1000', '99999999999999999999']) {
      let stops = false;
      try {
        developmentConfig({ [name]: text }, SURROUNDINGS);
      } catch {
        stops = true;
      }
      if (stops) refused++;
      if (stops) assert.notEqual(problem('one-broker', { [name]: text }), null, `${name} = "${text}"`);
    }
  }
  assert.ok(refused > 150, `${refused}`);
});

test('cross-config constraints span static, cluster-wide and per-broker configs', () => {
  const size = 'log.cleaner.dedupe.buffer.size';
  const allowed = /log\.cleaner\.dedupe\.buffer\.size = ".*" \(.*\) is not valid; allowed: more than/;
  assert.match(problem('all-brokers', { [size]: '1000' }) ?? '', allowed);
  assert.match(problem('one-broker', { 'log.cleaner.threads': '2' }, { [size]: '2000000' }) ?? '', allowed);
  assert.match(
    problem('one-broker', { 'log.cleaner.threads': '2' }, {}, { [size]: '2000000' }) ?? '',
    allowed,
  );
  assert.equal(problem('one-broker', { 'log.cleaner.threads': '2' }, {}, { [size]: '4000000' }), null);
});

test('an update can at most double or halve the effective thread count', () => {
  assert.match(problem('one-broker', { 'num.io.threads': '17' }) ?? '', /double the current value 8/);
  assert.match(problem('one-broker', { 'num.io.threads': '3' }) ?? '', /half the current value 8/);
  const own = { 'num.io.threads': '16' };
  assert.equal(problem('one-broker', { 'num.io.threads': '32' }, {}, {}, own), null);
  assert.match(problem('one-broker', {}, { 'num.io.threads': '40' }, {}, own) ?? '', /double/);
  const ofListener = { 'listener.name.plaintext.num.network.threads': '7' };
  assert.match(problem('all-brokers', ofListener) ?? '', /double the current value 3/);
});

test('keystore configs can only be set per listener and per broker', () => {
  assert.match(problem('one-broker', { 'ssl.keystore.password': 'hunter2' }) ?? '', /per-listener/);
  const ofListener = { 'listener.name.internal.ssl.keystore.password': 'hunter2' };
  assert.equal(problem('one-broker', ofListener), null);
  assert.match(problem('all-brokers', ofListener) ?? '', /default cluster level/);
  assert.match(
    problem('one-broker', { 'node.id': '2' }) ?? '',
    /Cannot update these configs dynamically: node\.id/,
  );
  assert.equal(
    problem('all-brokers', { 'some.plugin.thing': 'x' }),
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
  const configs = new DynamicBrokerConfigs(developmentConfig({}, SURROUNDINGS));
  const config = configs.inForce(stored, NOTHING);
  assert.equal(config.nodeId, 1);
  assert.equal(config.get('log.segment.bytes'), 2_000_000);
  assert.equal(config.get('log.cleaner.dedupe.buffer.size'), 134_217_728);
  assert.equal(configs.inForce(stored, NOTHING), config, 'the result is cached');
  const more = new Map(stored).set('log.roll.ms', '5000');
  more.delete('log.cleaner.dedupe.buffer.size');
  assert.equal(configs.problem('all-brokers', more, { common: stored, own: NOTHING }), null);
});

test('per-broker configs override cluster-wide configs, which override static configs', () => {
  const configs = new DynamicBrokerConfigs(developmentConfig({ 'log.retention.hours': '5' }, SURROUNDINGS));
  const of = (common: Texts, own: Texts) =>
    configs.inForce(new Map(Object.entries(common)), new Map(Object.entries(own))).logRetentionMs;
  assert.equal(of({}, {}), 18_000_000);
  assert.equal(of({ 'log.retention.ms': '6' }, {}), 6);
  assert.equal(of({ 'log.retention.ms': '6' }, { 'log.retention.ms': '7' }), 7);
});
