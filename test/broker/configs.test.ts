import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { ConfigSource } from '../../src/config/dynamic/config-synonyms.ts';
import { ConfigOperationType } from '../../src/metadata/configs/config-alterations.ts';
import { isEvent } from '../harness/logged-events.ts';
import { DescribeConfigs, IncrementalAlterConfigs } from './helpers/apis.ts';
import { BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

const BROKER = 4;
const TOPIC = 2;

type Change = readonly [type: number, resource: string, config: string, value: string | null];

/** Sets configs, or deletes those whose value is null. Returns the error codes. */
async function alter(harness: BrokerHarness, ...changes: readonly Change[]): Promise<number[]> {
  const resources = changes.map(([resourceType, resourceName, name, value]) => ({
    resourceType,
    resourceName,
    configs: [
      { name, configOperation: value === null ? ConfigOperationType.DELETE : ConfigOperationType.SET, value },
    ],
  }));
  const call = harness.client.call(IncrementalAlterConfigs, 1, { resources, validateOnly: false });
  return (await harness.env.wait(call)).responses.map(({ errorCode }) => errorCode);
}

async function describe(
  harness: BrokerHarness,
  resourceType: number,
  resourceName: string,
  ...names: string[]
) {
  const resources = [{ resourceType, resourceName, configurationKeys: names.length === 0 ? null : names }];
  const call = harness.client.call(DescribeConfigs, 4, {
    resources,
    includeSynonyms: true,
    includeDocumentation: true,
  });
  return (await harness.env.wait(call)).results[0]?.configs ?? [];
}

testInEnvs('DescribeConfigs hides the values of sensitive and unknown configs', async (env) => {
  const harness = await BrokerHarness.open(env);
  const secret = 'open-sesame';
  const names = ['listener.name.plaintext.ssl.keystore.password', 'some.plugin.password'] as const;
  const changesFor = (broker: string) => names.map((name): Change => [BROKER, broker, name, secret]);
  // A keystore password is a per-broker config, so it cannot be set as the cluster default (broker '').
  assert.deepEqual(await alter(harness, changesFor('')[0] as Change), [ErrorCode.INVALID_REQUEST]);
  assert.deepEqual(await alter(harness, changesFor('')[1] as Change), [ErrorCode.NONE]);
  for (const change of changesFor('1')) assert.deepEqual(await alter(harness, change), [ErrorCode.NONE]);
  for (const broker of ['', '1']) {
    const configs = await describe(harness, BROKER, broker);
    assert.ok(!JSON.stringify(configs).includes(secret));
    const pluginPassword = configs.find(({ name }) => name === 'some.plugin.password');
    assert.equal(pluginPassword?.isSensitive, true);
    assert.equal(pluginPassword.value, null);
  }
  const [listenerPassword] = await describe(harness, BROKER, '1', names[0]);
  assert.equal(listenerPassword?.isSensitive, true);
  assert.equal(listenerPassword.configSource, ConfigSource.DYNAMIC_BROKER);
});

testInEnvs('broker.id is described with the value of node.id', async (env) => {
  const harness = await BrokerHarness.open(env);
  const configs = await describe(harness, BROKER, '1', 'broker.id', 'node.id');
  assert.deepEqual(
    configs.map(({ value }) => value),
    ['1', '1'],
  );
});

testInEnvs('invalid config changes are rejected, and results follow the request order', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t', 1);
  assert.deepEqual(
    await alter(
      harness,
      [BROKER, '1', 'num.io.threads', '1000'],
      [TOPIC, 't', 'retention.ms', '5'],
      [BROKER, '9', 'log.retention.ms', '5'],
      [BROKER, '', 'log.cleaner.dedupe.buffer.size', '1000'],
      [TOPIC, 'no-such', 'retention.ms', '5'],
    ),
    [
      ErrorCode.INVALID_REQUEST,
      ErrorCode.NONE,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.INVALID_REQUEST,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ],
  );
  // A resource that appears twice in one request is rejected.
  assert.deepEqual(await alter(harness, [TOPIC, 't', 'retention.ms', '6'], [TOPIC, 't', 'flush.ms', '6']), [
    ErrorCode.INVALID_REQUEST,
    ErrorCode.INVALID_REQUEST,
  ]);
  const [retention] = await describe(harness, TOPIC, 't', 'retention.ms');
  assert.equal(retention?.value, '5');
});

testInEnvs(
  'a warning is logged when a dynamic min.insync.replicas overrides the static config',
  async (env) => {
    const warnings = () => env.lines.filter(isEvent('config.static_overridden')).map(({ fields }) => fields);
    await env.wait((await env.start({ 'min.insync.replicas': '1' })).close());
    assert.deepEqual(warnings(), []);
    await env.start({ 'min.insync.replicas': '2' });
    assert.deepEqual(warnings(), [
      {
        event: 'config.static_overridden',
        config: 'min.insync.replicas',
        staticValue: '2',
        effectiveValue: '1',
        remedy: 'odradek configs alter broker default -c min.insync.replicas=2',
      },
    ]);
  },
  ['virtual'],
);
