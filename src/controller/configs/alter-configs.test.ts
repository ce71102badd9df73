import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ConfigOperationType } from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { ADVERTISED_FEATURES } from '../../metadata/features/supported-features.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, createTopics } from '../testing/controller-harness.ts';

const { SET, DELETE, APPEND, SUBTRACT } = ConfigOperationType;
const { TOPIC, BROKER, CLIENT_METRICS, GROUP } = ConfigResourceType;
const UNKNOWN_OPERATION = 9;
const UNKNOWN_RESOURCE_TYPE = 7;
/** Protocol codes for config sources. */
const DYNAMIC_BROKER_CONFIG = 2;
const DYNAMIC_DEFAULT_BROKER_CONFIG = 3;
const SAFE_DOWNGRADE = 2;
/**
 * The features in the order in which an Apache Kafka 4.2.1 controller registers them. `clearElrEpochBump`
 * recognizes a Kafka controller by its registered features.
 */
const KAFKA_FEATURES = [
  'group.version',
  'kraft.version',
  'metadata.version',
  'share.version',
  'streams.version',
  'transaction.version',
  'eligible.leader.replicas.version',
];

type Operation = readonly [name: string, operation: number, value: string | null];

function alter(harness: ControllerHarness, type: number, name: string, ...operations: Operation[]) {
  const configs = operations.map(([config, configOperation, value]) => ({
    name: config,
    configOperation,
    value,
  }));
  const { records, response } = harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
    resources: [{ resourceType: type, resourceName: name, configs }],
    validateOnly: false,
  });
  return { records, code: response.responses[0]?.errorCode, message: response.responses[0]?.errorMessage };
}

function partitionEpoch({ controller }: ControllerHarness): number {
  return controller.image.topics.byName('a')?.partition(0)?.partitionEpoch ?? -1;
}

function createHarnessWithTopic(): ControllerHarness {
  const harness = new ControllerHarness();
  for (const id of [1, 2]) harness.startBroker(id);
  harness.createTopic('a', [[1, 2]]);
  return harness;
}

test('IncrementalAlterConfigs supports SET, DELETE, APPEND and SUBTRACT', () => {
  const harness = createHarnessWithTopic();
  const value = (name: string) => harness.controller.image.configs.of(TOPIC, 'a').get(name);
  assert.deepEqual(alter(harness, TOPIC, 'a', ['retention.ms', SET, '5']).records, [
    'ConfigRecord v0 resourceType=2 resourceName="a" name="retention.ms" value="5"',
  ]);
  assert.deepEqual(
    alter(harness, TOPIC, 'a', ['retention.ms', SET, '5']).records,
    [],
    'setting the same value is a no-op',
  );
  alter(harness, TOPIC, 'a', ['cleanup.policy', APPEND, 'compact']);
  assert.equal(value('cleanup.policy'), 'delete,compact', 'appended to the default');
  alter(harness, TOPIC, 'a', ['cleanup.policy', SUBTRACT, 'delete']);
  assert.equal(value('cleanup.policy'), 'compact');
  assert.equal(alter(harness, TOPIC, 'a', ['retention.ms', APPEND, '5']).code, ErrorCode.INVALID_CONFIG);
  assert.deepEqual(alter(harness, TOPIC, 'a', ['retention.ms', DELETE, null]).records, [
    'ConfigRecord v0 resourceType=2 resourceName="a" name="retention.ms"',
  ]);
  assert.equal(value('retention.ms'), undefined);
});

test('invalid config alterations are rejected, and a valid group config is accepted', () => {
  const harness = createHarnessWithTopic();
  assert.equal(
    alter(harness, TOPIC, 'b', ['retention.ms', SET, '5']).code,
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  );
  assert.equal(alter(harness, TOPIC, 'a', ['retention.ms', SET, 'x']).code, ErrorCode.INVALID_CONFIG);
  assert.equal(alter(harness, TOPIC, 'a', ['retention.ms', SET, null]).code, ErrorCode.INVALID_REQUEST);
  assert.equal(
    alter(harness, TOPIC, 'a', ['retention.ms', SET, '1'], ['retention.ms', SET, '2']).code,
    ErrorCode.INVALID_REQUEST,
  );
  assert.equal(
    alter(harness, TOPIC, 'a', ['retention.ms', UNKNOWN_OPERATION, '1']).code,
    ErrorCode.INVALID_REQUEST,
  );
  assert.equal(alter(harness, UNKNOWN_RESOURCE_TYPE, 'a', ['x', SET, '1']).code, ErrorCode.INVALID_REQUEST);
  assert.equal(alter(harness, BROKER, 'one', ['x', SET, '1']).code, ErrorCode.INVALID_REQUEST);
  assert.equal(alter(harness, BROKER, '', ['node.id', SET, '3']).code, ErrorCode.INVALID_REQUEST);
  assert.equal(
    alter(harness, BROKER, '9', ['log.retention.ms', SET, '3']).code,
    ErrorCode.BROKER_ID_NOT_REGISTERED,
  );
  assert.equal(alter(harness, TOPIC, '', ['retention.ms', SET, '5']).code, ErrorCode.INVALID_REQUEST);
  assert.equal(
    alter(harness, TOPIC, 'a b', ['retention.ms', SET, '5']).code,
    ErrorCode.INVALID_TOPIC_EXCEPTION,
  );
  assert.equal(alter(harness, GROUP, 'g', ['no.such', SET, '1']).code, ErrorCode.INVALID_CONFIG);
  assert.equal(
    alter(harness, GROUP, 'g', ['consumer.session.timeout.ms', SET, '50000']).code,
    ErrorCode.NONE,
  );
  const duplicate = { resourceType: TOPIC, resourceName: 'a', configs: [] };
  const { response } = harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
    resources: [duplicate, duplicate],
    validateOnly: false,
  });
  assert.deepEqual(
    response.responses.map(({ errorCode }) => errorCode),
    [ErrorCode.INVALID_REQUEST, ErrorCode.INVALID_REQUEST],
  );
});

test('listeners cannot be updated dynamically', () => {
  const harness = createHarnessWithTopic();
  const rejected = alter(harness, BROKER, '1', ['listeners', SET, 'PLAINTEXT://:1']);
  assert.deepEqual([rejected.code, rejected.records], [ErrorCode.INVALID_REQUEST, []]);
  assert.match(rejected.message ?? '', /Cannot update listeners dynamically/);
});

test('AlterConfigs replaces all configs of the resource', () => {
  const harness = createHarnessWithTopic();
  alter(harness, TOPIC, 'a', ['retention.ms', SET, '5'], ['segment.ms', SET, '6']);
  const configs = [{ name: 'segment.ms', value: '7' }];
  const resources = [{ resourceType: TOPIC, resourceName: 'a', configs }];
  assert.deepEqual(harness.send(ApiKey.ALTER_CONFIGS, { resources, validateOnly: true }).records, []);
  harness.send(ApiKey.ALTER_CONFIGS, { resources, validateOnly: false });
  assert.deepEqual([...harness.controller.image.configs.of(TOPIC, 'a')], [['segment.ms', '7']]);
});

test('changing min.insync.replicas clears the ELR', () => {
  const harness = createHarnessWithTopic();
  assert.deepEqual(alter(harness, TOPIC, 'a', ['min.insync.replicas', SET, '2']).records, [
    'ConfigRecord v0 resourceType=2 resourceName="a" name="min.insync.replicas" value="2"',
  ]);
  harness.heartbeat(2, { wantFence: true });
  assert.equal(harness.partition('a', 0), '1 e0 isr=[1] elr=[2] last=[]');
  const epoch = partitionEpoch(harness);
  const { records } = alter(harness, BROKER, '', ['min.insync.replicas', SET, '2']);
  // Every version of Odradek and Kafka bumps the partition epoch for this record type.
  assert.deepEqual(
    records.slice(1).map((record) => record.split(' ')[0]),
    ['PartitionChangeRecord'],
  );
  assert.equal(harness.partition('a', 0), '1 e0 isr=[1] elr=[] last=[]');
  assert.equal(partitionEpoch(harness), epoch + 1);
});

test('replaying a ClearElrRecord changes the partition epoch in the same way as the controller that wrote it', () => {
  const cases = [
    { features: KAFKA_FEATURES, bump: 1 },
    { features: ADVERTISED_FEATURES.map(({ name }) => name), bump: 0 },
  ];
  for (const { features, bump } of cases) {
    const harness = createHarnessWithTopic();
    harness.send(ApiKey.CONTROLLER_REGISTRATION, {
      controllerId: 9,
      incarnationId: ZERO_UUID,
      zkMigrationReady: false,
      listeners: [],
      features: features.map((name) => ({ name, minSupportedVersion: 0, maxSupportedVersion: 29 })),
    });
    alter(harness, TOPIC, 'a', ['min.insync.replicas', SET, '2']);
    harness.heartbeat(2, { wantFence: true });
    const epoch = partitionEpoch(harness);
    // The second record finds nothing to clear.
    for (const topicName of ['a', '']) harness.append([metadataRecord('ClearElrRecord', { topicName })]);
    assert.equal(harness.partition('a', 0), '1 e0 isr=[1] elr=[] last=[]');
    assert.equal(partitionEpoch(harness), epoch + bump);
  }
});

test('a value too long for a record is rejected, including one produced by APPEND', () => {
  const harness = createHarnessWithTopic();
  const name = 'follower.replication.throttled.replicas';
  // Build "0:1,1:1,..." with exactly the maximum length of a string in a record.
  let replicas = '0:1';
  for (let i = 1; replicas.length + 12 < 32_767; i++) replicas += `,${i}:1`;
  replicas += `,${'0'.repeat(32_767 - replicas.length - 4)}9:1`;
  assert.equal(replicas.length, 32_767);
  assert.equal(alter(harness, TOPIC, 'a', [name, SET, replicas]).code, ErrorCode.NONE);
  assert.equal(alter(harness, TOPIC, 'a', [name, APPEND, '0:2']).code, ErrorCode.INVALID_CONFIG);
  assert.equal(alter(harness, TOPIC, 'a', [name, SET, `${replicas}0`]).code, ErrorCode.INVALID_CONFIG);
  assert.equal(harness.controller.image.configs.of(TOPIC, 'a').get(name), replicas);
});

test('with ELR enabled, min.insync.replicas cannot be removed from the cluster or set per broker', () => {
  const harness = createHarnessWithTopic();
  const name = 'min.insync.replicas';
  assert.equal(alter(harness, BROKER, '1', [name, SET, '2']).code, ErrorCode.INVALID_CONFIG);
  assert.equal(alter(harness, BROKER, '1', [name, DELETE, null]).code, ErrorCode.INVALID_CONFIG);
  assert.equal(alter(harness, BROKER, '', [name, DELETE, null]).code, ErrorCode.INVALID_CONFIG);
  const resources = [
    { resourceType: BROKER, resourceName: '', configs: [{ name: 'log.retention.ms', value: '5' }] },
  ];
  const replaced = harness.send(ApiKey.ALTER_CONFIGS, { resources, validateOnly: false });
  assert.equal(
    replaced.response.responses[0]?.errorCode,
    ErrorCode.INVALID_CONFIG,
    'the replacement would remove min.insync.replicas',
  );
  assert.equal(alter(harness, BROKER, '', [name, SET, '2']).code, ErrorCode.NONE);
  const disableElr = [
    {
      feature: 'eligible.leader.replicas.version',
      maxVersionLevel: 0,
      upgradeType: SAFE_DOWNGRADE,
      allowDowngrade: true,
    },
  ];
  const downgrade = { featureUpdates: disableElr, timeoutMs: 1, validateOnly: false };
  assert.equal(harness.send(ApiKey.UPDATE_FEATURES, downgrade).response.errorCode, ErrorCode.NONE);
  assert.equal(alter(harness, BROKER, '1', [name, SET, '2']).code, ErrorCode.NONE);
  assert.equal(alter(harness, BROKER, '', [name, DELETE, null]).code, ErrorCode.NONE);
});

test('client metrics configs are validated', () => {
  const harness = createHarnessWithTopic();
  const code = (name: string, value: string) => alter(harness, CLIENT_METRICS, 'm', [name, SET, value]).code;
  assert.equal(code('interval.ms', '99'), ErrorCode.INVALID_REQUEST);
  assert.equal(code('interval.ms', '3600001'), ErrorCode.INVALID_REQUEST);
  assert.equal(code('interval.ms', 'x'), ErrorCode.INVALID_CONFIG);
  for (const match of ['a', 'client_id=', 'client_id=a=b', 'nobody=x', 'client_id=[', 'client_id=a,,']) {
    assert.equal(code('match', match), ErrorCode.INVALID_CONFIG, match);
  }
  assert.equal(
    code('match', 'client_software_name = Java, client_software_version=11\\.1.*'),
    ErrorCode.NONE,
  );
  assert.equal(
    code('match', 'client_id=(?!a)b'),
    ErrorCode.NONE,
    'a regular expression that RE2 does not support',
  );
  assert.equal(code('no.such', '1'), ErrorCode.INVALID_REQUEST);
});

test("defaults for a new topic prefer the controller node's dynamic config to the cluster-wide one", () => {
  const harness = new ControllerHarness({ 'node.id': '1' });
  harness.startBroker(1);
  const retention = () => {
    const topics = [{ name: 'b', numPartitions: 1, replicationFactor: 1 }];
    const { response } = harness.send(ApiKey.CREATE_TOPICS, createTopics(topics, true));
    const config = response.topics[0]?.configs?.find(({ name }) => name === 'retention.ms');
    return [config?.value, config?.configSource];
  };
  alter(harness, BROKER, '', ['log.retention.ms', SET, '5000']);
  assert.deepEqual(retention(), ['5000', DYNAMIC_DEFAULT_BROKER_CONFIG]);
  alter(harness, BROKER, '1', ['log.retention.ms', SET, '7000']);
  assert.deepEqual(retention(), ['7000', DYNAMIC_BROKER_CONFIG]);
});
