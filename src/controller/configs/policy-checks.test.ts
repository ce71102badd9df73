import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { policyConfigName } from '../../config/policy/policy-configs.ts';
import { ConfigOperationType } from '../../metadata/configs/config-alterations.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, createTopics } from '../testing/controller-harness.ts';
import { CREATE, MirrorHarness } from '../testing/mirror-harness.ts';

const { BROKER, TOPIC } = ConfigResourceType;
const { DELETE, SET } = ConfigOperationType;

type Configs = Readonly<Record<string, string | null>>;
type Outcome = { readonly errorCode: number; readonly errorMessage?: string | null | undefined } | undefined;

function start(): ControllerHarness {
  const harness = new ControllerHarness();
  for (const id of [1, 2, 3]) harness.startBroker(id);
  return harness;
}

function operations(values: Configs) {
  return Object.entries(values).map(([name, value]) => ({
    name,
    value,
    configOperation: value === null ? DELETE : SET,
  }));
}

function alter(
  harness: ControllerHarness,
  resourceType: number,
  resourceName: string,
  values: Configs,
): Outcome {
  const resources = [{ resourceType, resourceName, configs: operations(values) }];
  return harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, { resources, validateOnly: false }).response
    .responses[0];
}

function replace(
  harness: ControllerHarness,
  resourceType: number,
  resourceName: string,
  values: Configs,
): Outcome {
  const resources = [{ resourceType, resourceName, configs: operations(values) }];
  return harness.send(ApiKey.ALTER_CONFIGS, { resources, validateOnly: false }).response.responses[0];
}

function setPolicy(harness: ControllerHarness, settings: Configs, name = 'p'): void {
  const configs = Object.entries({ topics: '*', ...settings }).map(([key, value]) => [
    policyConfigName(name, key),
    value,
  ]);
  accepted(alter(harness, BROKER, '', Object.fromEntries(configs)));
}

function create(harness: ControllerHarness, name: string, values: Configs = {}): Outcome {
  return harness.send(ApiKey.CREATE_TOPICS, createTopics([{ name, configs: operations(values) }])).response
    .topics[0];
}

function accepted(outcome: Outcome): void {
  assert.equal(outcome?.errorCode, ErrorCode.NONE, outcome?.errorMessage ?? '');
}

function rejected(outcome: Outcome, message: RegExp, code: number = ErrorCode.POLICY_VIOLATION): void {
  assert.match(outcome?.errorMessage ?? '', message);
  assert.equal(outcome?.errorCode, code);
}

test('a new topic must satisfy every matching policy, with defaults or a manual assignment', () => {
  const harness = start();
  setPolicy(harness, { topics: 'prod.*', exclude: '*.tmp', 'replication.factor.min': '2' });
  setPolicy(harness, { 'partitions.max': '1', 'name.allowed': 'prod*' }, 'q');
  rejected(
    create(harness, 'prod.a'),
    /^Topic prod.a would violate replication.factor.min=2 of policy p \(value: 1\)\.$/,
  );
  rejected(
    harness.createTopic('prod.a', [[1], [2]]).response.topics[0],
    /policy p .*; partitions.max=1 of policy q/,
  );
  rejected(
    harness.send(ApiKey.CREATE_TOPICS, createTopics([{ name: 'a' }], true)).response.topics[0],
    /name.allowed/,
  );
  accepted(harness.createTopic('prod.a', [[1, 2]]).response.topics[0]);
  for (const name of ['prod.tmp', 'products']) accepted(create(harness, name));
});

test('rules apply to effective values', () => {
  const harness = start();
  const cases: [setting: string, text: string, violating: Configs, complying: Configs][] = [
    ['retention.ms.max', '10', {}, { 'retention.ms': ' +10' }],
    ['retention.ms.max', '10', { 'retention.ms': '-1' }, { 'retention.ms': '0' }],
    ['retention.bytes.max', '10', { 'retention.bytes': '-5' }, { 'retention.bytes': '5' }],
    ['retention.ms.min', '-1', {}, { 'retention.ms': '-1' }],
    ['local.retention.ms.max', '10', { 'retention.ms': '11' }, { 'retention.ms': '10' }],
    ['segment.bytes.min', '2000000', { 'internal.segment.bytes': '1024' }, {}],
    ['cleanup.policy.allowed', 'delete', { 'cleanup.policy': 'delete,compact' }, {}],
    ['cleanup.policy.allowed', 'delete, compact', { 'cleanup.policy': '' }, { 'cleanup.policy': 'compact' }],
    ['preallocate.allowed', 'True', {}, { preallocate: 'TRUE' }],
  ];
  for (const [i, [setting, text, violating, complying]] of cases.entries()) {
    const name = `t${i}`;
    setPolicy(harness, { topics: name, [setting]: text }, name);
    rejected(create(harness, name, violating), new RegExp(setting));
    accepted(create(harness, name, complying));
    rejected(replace(harness, TOPIC, name, violating), new RegExp(setting));
  }
});

test('an existing violation may stay or shrink, but not grow', () => {
  const harness = start();
  create(harness, 't', { 'retention.ms': '100', 'compression.type': 'gzip' });
  setPolicy(harness, { 'retention.ms.max': '10', 'compression.type.allowed': 'lz4', 'partitions.min': '5' });
  accepted(alter(harness, TOPIC, 't', { 'segment.ms': '5000' }));
  accepted(alter(harness, TOPIC, 't', { 'retention.ms': '50' }));
  for (const value of ['51', null])
    rejected(alter(harness, TOPIC, 't', { 'retention.ms': value }), /retention/);
  rejected(alter(harness, TOPIC, 't', { 'compression.type': 'zstd' }), /allowed=lz4/);
  assert.equal(harness.controller.image.configs.of(TOPIC, 't').get('retention.ms'), '50');
});

test('a default cannot change if a topic would inherit a violation', () => {
  const harness = start();
  accepted(alter(harness, BROKER, '', { 'log.retention.ms': '10' }));
  setPolicy(harness, { 'retention.ms.max': '10' });
  accepted(create(harness, 't'));
  rejected(alter(harness, BROKER, '', { 'log.retention.ms': null }), /Topic t, which inherits/);
  rejected(alter(harness, BROKER, '2', { 'log.retention.ms': '-1' }), /value: unlimited/);
  accepted(alter(harness, TOPIC, 't', { 'retention.ms': '10' }));
  accepted(alter(harness, BROKER, '2', { 'log.retention.ms': '-1' }));
  rejected(create(harness, 'u'), /value: unlimited/);
});

test('a default that defers to another config is checked with the overrides of each topic', () => {
  const harness = start();
  accepted(alter(harness, BROKER, '', { 'log.local.retention.ms': '5' }));
  setPolicy(harness, { 'local.retention.ms.max': '10' });
  for (const ms of ['8', '9', '11', '10']) accepted(create(harness, `t${ms}`, { 'retention.ms': ms }));
  rejected(alter(harness, BROKER, '', { 'log.local.retention.ms': null }), /Topic t11, .*value: 11/);
  setPolicy(harness, { exclude: 't11' });
  accepted(alter(harness, BROKER, '', { 'log.local.retention.ms': null }));
});

test('a resource is checked with the earlier changes of its request', () => {
  const changes = [
    { resourceType: TOPIC, resourceName: 't', configs: operations({ 'retention.ms': null }) },
    { resourceType: BROKER, resourceName: '', configs: operations({ 'log.retention.ms': '-1' }) },
  ];
  for (const resources of [changes, changes.toReversed()]) {
    const harness = start();
    setPolicy(harness, { 'retention.ms.max': '604800000' });
    accepted(create(harness, 't', { 'retention.ms': '10' }));
    for (const validateOnly of [true, false]) {
      const { responses } = harness.send(ApiKey.INCREMENTAL_ALTER_CONFIGS, {
        resources,
        validateOnly,
      }).response;
      accepted(responses[0]);
      rejected(responses[1], /value: unlimited/);
    }
  }
});

test('a changed default is checked in steps', () => {
  const harness = start();
  harness.send(
    ApiKey.CREATE_TOPICS,
    createTopics(Array.from({ length: 200 }, (_, i) => ({ name: `t${i}` }))),
  );
  setPolicy(harness, { 'retention.ms.max': '10' });
  const configs = operations({ 'log.retention.ms': '10' });
  const body = { resources: [{ resourceType: BROKER, resourceName: '', configs }], validateOnly: true };
  const request = { apiKey: ApiKey.INCREMENTAL_ALTER_CONFIGS, apiVersion: 1, body };
  assert.ok([...harness.controller.handleInSteps(request, harness.nowMs)].length > 5);
});

test('partitions that are added during a reassignment do not exceed the replication factor', () => {
  const harness = start();
  setPolicy(harness, { 'replication.factor.max': '2' });
  harness.createTopic('t', [[1, 2]]);
  harness.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, {
    topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas: [1, 3] }] }],
    timeoutMs: 0,
    allowReplicationFactorChange: false,
  });
  const topics = [{ name: 't', count: 2, assignments: null }];
  harness.send(ApiKey.CREATE_PARTITIONS, { topics, timeoutMs: 0, validateOnly: false });
  const topic = harness.controller.image.topics.byName('t');
  assert.deepEqual(
    [0, 1].map((id) => topic?.partition(id)?.replicas.length),
    [3, 2],
  );
});

test('new partitions and reassignments are bounded, but moves and cancellations are not', () => {
  const harness = start();
  harness.createTopic('t', [[1]]);
  setPolicy(harness, { 'partitions.max': '2', 'replication.factor.min': '2', 'replication.factor.max': '2' });
  const grow = (count: number): Outcome =>
    harness.send(ApiKey.CREATE_PARTITIONS, {
      topics: [{ name: 't', count, assignments: null }],
      timeoutMs: 0,
      validateOnly: true,
    }).response.results[0];
  const reassign = (replicas: number[] | null): Outcome =>
    harness.send(ApiKey.ALTER_PARTITION_REASSIGNMENTS, {
      topics: [{ name: 't', partitions: [{ partitionIndex: 0, replicas }] }],
      timeoutMs: 0,
      allowReplicationFactorChange: true,
    }).response.responses[0]?.partitions[0];
  rejected(grow(3), /partitions.max=2/);
  accepted(grow(2));
  for (const replicas of [[2], [2, 3]]) accepted(reassign(replicas));
  rejected(reassign([1, 2, 3]), /replication.factor.max=2/);
  rejected(reassign([1]), /replication.factor.min=2/);
  accepted(reassign(null));
});

test('only deletion protection applies to internal topics and the schemas topic', () => {
  const harness = start();
  setPolicy(harness, { 'partitions.min': '2', 'deletion.protection': 'true' });
  const remove = (name: string): Outcome => {
    const topics = [
      { name: null, topicId: harness.controller.image.topics.byName(name)?.id ?? assert.fail() },
    ];
    return harness.send(ApiKey.DELETE_TOPICS, { topics, topicNames: [], timeoutMs: 0 }).response.responses[0];
  };
  for (const name of ['__consumer_offsets', '__remote_log_metadata', '_schemas']) {
    accepted(create(harness, name));
    rejected(remove(name), /Policy p has deletion.protection=true/);
  }
  rejected(create(harness, '__other'), /partitions.min/);
  setPolicy(harness, { exclude: '_schemas' });
  accepted(remove('_schemas'));
});

test('a mirror topic is checked at creation, and then follows its source', () => {
  const harness = new MirrorHarness();
  harness.run(CREATE);
  setPolicy(harness, { 'partitions.max': '2', 'retention.ms.min': '10' });
  assert.equal(harness.attach('t', { partitionCount: 3 }), 'POLICY_VIOLATION');
  assert.equal(harness.attach('t'), 'NONE');
  const update = { partitionCount: 3, configs: { 'retention.ms': '1' }, sourceDeleteRetentionMs: null };
  assert.equal(harness.run({ type: 'update-topic', ...harness.fence('t'), ...update }), 'NONE');
});

test('a mirror topic that is created in several batches is checked with its final partition count', () => {
  const harness = MirrorHarness.with();
  setPolicy(harness, { 'partitions.max': '10000' });
  assert.equal(harness.attach('t', { partitionCount: 10_001 }), 'POLICY_VIOLATION');
  assert.match(harness.message, /value: 10001/);
});

test('deleting a mirror does not delete a protected topic', () => {
  const harness = MirrorHarness.with();
  harness.attach('t');
  setPolicy(harness, { 'deletion.protection': 'true' });
  assert.equal(harness.run({ type: 'delete', deletesTopics: true }), 'POLICY_VIOLATION');
  assert.match(harness.message, /^Topic t: Policy p has deletion.protection=true/);
  setPolicy(harness, { exclude: 't' });
  assert.equal(harness.run({ type: 'delete', deletesTopics: true }), 'NONE');
});

test("a dedicated controller's default for unclean elections is checked, unlike its other defaults", () => {
  const harness = start();
  const unclean = 'unclean.leader.election.enable';
  harness.send(ApiKey.CONTROLLER_REGISTRATION, {
    controllerId: 9,
    incarnationId: `${'x'.repeat(21)}A`,
    zkMigrationReady: false,
    listeners: [],
    features: [{ name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 33 }],
  });
  setPolicy(harness, { [`${unclean}.allowed`]: 'false', 'retention.ms.min': '10' });
  accepted(alter(harness, BROKER, '9', { [unclean]: 'true', 'log.retention.ms': '1' }));
  rejected(create(harness, 't'), /unclean.leader.election.enable.allowed/);
  accepted(create(harness, 't', { [unclean]: 'false' }));
});

test('a policy must be valid and cluster-wide', () => {
  const harness = start();
  const topics = policyConfigName('p', 'topics');
  setPolicy(harness, { 'partitions.max': '2' });
  rejected(alter(harness, BROKER, '', { [topics]: null }), /topics is required/, ErrorCode.INVALID_CONFIG);
  rejected(alter(harness, BROKER, '1', { [topics]: '*' }), /cluster-wide/, ErrorCode.INVALID_CONFIG);
});

test('legacy AlterConfigs keeps the settings that the controller enforces', () => {
  const harness = start();
  const kept = {
    'odradek.topic.policy.p.topics': '*',
    'odradek.maintenance.brokers': '3',
    'odradek.balancer.mode': 'off',
  };
  const named = { 'min.insync.replicas': '1', 'odradek.topic.policy.p.exclude': 'b' };
  accepted(
    alter(harness, BROKER, '', { ...kept, 'odradek.topic.policy.p.exclude': 'a', 'odradek.other': '1' }),
  );
  accepted(replace(harness, BROKER, '', named));
  assert.deepEqual(Object.fromEntries(harness.controller.image.configs.of(BROKER, '')), {
    ...kept,
    ...named,
  });
});
