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

test('what stops a start cannot be set while the broker runs either', () => {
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

test('rules over several configs hold across what is set for all, for one and at the start', () => {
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

test('threads at most double or halve at a time, from what is in force', () => {
  assert.match(problem('one-broker', { 'num.io.threads': '17' }) ?? '', /double the current value 8/);
  assert.match(problem('one-broker', { 'num.io.threads': '3' }) ?? '', /half the current value 8/);
  const own = { 'num.io.threads': '16' };
  assert.equal(problem('one-broker', { 'num.io.threads': '32' }, {}, {}, own), null);
  assert.match(problem('one-broker', {}, { 'num.io.threads': '40' }, {}, own) ?? '', /double/);
  const ofListener = { 'listener.name.plaintext.num.network.threads': '7' };
  assert.match(problem('all-brokers', ofListener) ?? '', /double the current value 3/);
});

test('stores and passwords are set for a listener of one broker only', () => {
  assert.match(problem('one-broker', { 'ssl.keystore.password': 'hunter2' }) ?? '', /per-listener/);
  const ofListener = { 'listener.name.internal.ssl.keystore.password': 'hunter2' };
  assert.equal(problem('one-broker', ofListener), null);
  assert.match(problem('all-brokers', ofListener) ?? '', /default cluster level/);
  assert.match(
    problem('one-broker', { 'node.id': '2' }) ?? '',
    /Cannot update these configs dynamically: node\.id/,
  );
  assert.equal(problem('all-brokers', { 'some.plugin.thing': 'x' }), null, 'a plug-in may know it');
});

test('what is stored and not valid has no effect and does not stand in the way', () => {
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
  assert.equal(configs.inForce(stored, NOTHING), config, 'it is resolved once');
  const more = new Map(stored).set('log.roll.ms', '5000');
  more.delete('log.cleaner.dedupe.buffer.size');
  assert.equal(configs.problem('all-brokers', more, { common: stored, own: NOTHING }), null);
});

test('what is set for one broker goes before what is set for all, that before the start', () => {
  const configs = new DynamicBrokerConfigs(developmentConfig({ 'log.retention.hours': '5' }, SURROUNDINGS));
  const of = (common: Texts, own: Texts) =>
    configs.inForce(new Map(Object.entries(common)), new Map(Object.entries(own))).logRetentionMs;
  assert.equal(of({}, {}), 18_000_000);
  assert.equal(of({ 'log.retention.ms': '6' }, {}), 6);
  assert.equal(of({ 'log.retention.ms': '6' }, { 'log.retention.ms': '7' }), 7);
});
