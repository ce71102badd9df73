import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../base/errors.ts';
import { ZERO_UUID } from '../../base/uuid.ts';
import { ConfigResourceType } from '../../metadata/configs/configurations-image.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { RECOVERED, RECOVERING } from '../../metadata/topics/partition-registration.ts';
import { ApiKey } from '../../protocol/api-keys.ts';
import { ControllerHarness, manualAssignments, createTopics } from '../testing/controller-harness.ts';
import type { ControllerApis } from '../../metadata/channel/controller-apis.ts';

/** Protocol codes for config sources. */
const TOPIC_CONFIG = 1;
const DYNAMIC_DEFAULT_BROKER_CONFIG = 3;
const DEFAULT_CONFIG = 5;

function cluster(brokers = 3, configs: Record<string, string> = {}): ControllerHarness {
  const harness = new ControllerHarness(configs);
  for (let id = 1; id <= brokers; id++) harness.startBroker(id);
  return harness;
}

type Topics = Parameters<typeof createTopics>[0];

/**
 * Sends CreateTopics and returns the name, error code and message of each result, in order. Asserts that no
 * records are written if every topic fails.
 */
function createAll(harness: ControllerHarness, topics: Topics): [string, number, string | null][] {
  const { response, records } = harness.send(ApiKey.CREATE_TOPICS, createTopics(topics));
  const results = response.topics.map(
    ({ name, errorCode, errorMessage }) =>
      [name, errorCode, errorMessage ?? null] as [string, number, string | null],
  );
  if (results.every(([, code]) => code !== ErrorCode.NONE)) assert.deepEqual(records, []);
  return results;
}

const createOne = (harness: ControllerHarness, topic: Topics[number]) =>
  createAll(harness, [topic])[0]?.slice(1);

test('CreateTopics writes the topic, config and partition records and returns the effective values', () => {
  const harness = cluster(1);
  const configs = [{ name: 'retention.ms', value: '5000' }];
  const { records, response } = harness.send(
    ApiKey.CREATE_TOPICS,
    createTopics([{ name: 'a', numPartitions: 2, replicationFactor: 1, configs }]),
  );
  assert.deepEqual(records, [
    'TopicRecord v0 name="a" topicId=a',
    'ConfigRecord v0 resourceType=2 resourceName="a" name="retention.ms" value="5000"',
    'PartitionRecord v2 partitionId=0 topicId=a replicas=[1] isr=[1] leader=1 leaderEpoch=0 partitionEpoch=0 directories=["dir1xxxxxxxxxxxxxxxxxA"]',
    'PartitionRecord v2 partitionId=1 topicId=a replicas=[1] isr=[1] leader=1 leaderEpoch=0 partitionEpoch=0 directories=["dir1xxxxxxxxxxxxxxxxxA"]',
  ]);
  const [topic] = response.topics;
  assert.equal(topic?.topicId, harness.controller.image.topics.byName('a')?.id);
  assert.equal(topic?.errorCode, ErrorCode.NONE);
  assert.equal(topic?.numPartitions, 2);
  assert.equal(topic?.replicationFactor, 1);
  const config = (name: string) => topic?.configs?.find((described) => described.name === name);
  assert.deepEqual(config('retention.ms'), {
    name: 'retention.ms',
    value: '5000',
    configSource: TOPIC_CONFIG,
    readOnly: false,
    isSensitive: false,
  });
  assert.equal(
    config('min.insync.replicas')?.configSource,
    DYNAMIC_DEFAULT_BROKER_CONFIG,
    'bootstrap sets it as a cluster-wide default',
  );
  assert.equal(config('segment.bytes')?.configSource, DEFAULT_CONFIG);
  assert.equal(config('internal.segment.bytes'), undefined);
});

test('a partition count or replication factor of -1 selects the broker default', () => {
  const harness = cluster(3, { 'num.partitions': '4', 'default.replication.factor': '2' });
  const [topic] = harness.send(ApiKey.CREATE_TOPICS, createTopics([{ name: 'a' }])).response.topics;
  assert.equal(topic?.numPartitions, 4);
  assert.equal(topic?.replicationFactor, 2);
  assert.equal(harness.controller.image.topics.byName('a')?.partitionCount, 4);
});

test('validateOnly returns the usual results without creating anything', () => {
  const harness = cluster();
  const { records, response } = harness.send(
    ApiKey.CREATE_TOPICS,
    createTopics([{ name: 'a' }, { name: '.' }], true),
  );
  assert.deepEqual(records, []);
  assert.deepEqual(
    response.topics.map(({ errorCode }) => errorCode),
    [ErrorCode.NONE, ErrorCode.INVALID_TOPIC_EXCEPTION],
  );
  assert.equal(harness.controller.image.topics.size, 0);
});

test('topic names are validated for syntax, length, existence, collisions and duplicates', () => {
  const harness = cluster();
  createAll(harness, [{ name: 'a.b' }, { name: 'taken' }]);
  const names = [
    '',
    '.',
    '..',
    'a b',
    'ä',
    'x'.repeat(250),
    'taken',
    'a_b',
    'a.b',
    '__cluster_metadata',
    'c.d',
    'c_d',
    'twice',
    'twice',
    'fine',
  ];
  assert.deepEqual(
    createAll(
      harness,
      names.map((name) => ({ name })),
    ).map(([name, code]) => [name.slice(0, 20), code]),
    [
      ['', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['.', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['..', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['a b', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['ä', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['xxxxxxxxxxxxxxxxxxxx', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['taken', ErrorCode.TOPIC_ALREADY_EXISTS],
      ['a_b', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['a.b', ErrorCode.TOPIC_ALREADY_EXISTS],
      ['__cluster_metadata', ErrorCode.INVALID_REQUEST],
      ['c.d', ErrorCode.NONE],
      ['c_d', ErrorCode.INVALID_TOPIC_EXCEPTION],
      ['twice', ErrorCode.INVALID_REQUEST],
      ['fine', ErrorCode.NONE],
    ],
  );
  const deleteRequest = { topics: [{ name: 'a.b', topicId: ZERO_UUID }], topicNames: [], timeoutMs: 1 };
  assert.equal(
    harness.send(ApiKey.DELETE_TOPICS, deleteRequest).response.responses[0]?.errorCode,
    ErrorCode.NONE,
  );
  assert.deepEqual(
    createOne(harness, { name: 'a_b' }),
    [ErrorCode.NONE, null],
    'the colliding topic has been deleted',
  );
});

test('invalid partition counts and replication factors are rejected', () => {
  const harness = cluster(2);
  assert.deepEqual(createOne(harness, { name: 'a', numPartitions: 0 }), [
    ErrorCode.INVALID_PARTITIONS,
    'Number of partitions was set to an invalid non-positive value.',
  ]);
  assert.equal(createOne(harness, { name: 'a', numPartitions: -2 })?.[0], ErrorCode.INVALID_PARTITIONS);
  assert.equal(
    createOne(harness, { name: 'a', replicationFactor: 0 })?.[0],
    ErrorCode.INVALID_REPLICATION_FACTOR,
  );
  assert.deepEqual(createOne(harness, { name: 'a', replicationFactor: 3 }), [
    ErrorCode.INVALID_REPLICATION_FACTOR,
    'Unable to replicate the partition 3 time(s): The target replication factor of 3 cannot be reached because only 2 broker(s) are registered.',
  ]);
  assert.equal(createOne(harness, { name: 'a', numPartitions: 10_001 })?.[0], ErrorCode.POLICY_VIOLATION);
  harness.heartbeat(1, { wantFence: true });
  harness.heartbeat(2, { wantFence: true });
  assert.deepEqual(createOne(harness, { name: 'a' }), [
    ErrorCode.INVALID_REPLICATION_FACTOR,
    'Unable to replicate the partition 1 time(s): All brokers are currently fenced.',
  ]);
});

test('a fenced replica of a new partition is not in its ISR', () => {
  const harness = cluster(3);
  harness.heartbeat(1, { wantFence: true });
  harness.createTopic('a', [[1, 2, 3]]);
  assert.equal(harness.partition('a', 0), '2 e0 isr=[2,3] elr=[] last=[]');
});

test('a broker that is shutting down gets no new replicas until it is fenced', () => {
  const harness = cluster(3);
  harness.createTopic('led', [[1, 2, 3]]);
  harness.heartbeat(1, { wantShutDown: true });
  const sizing = { numPartitions: 6, replicationFactor: 2 };
  assert.deepEqual(createOne(harness, { name: 'a', ...sizing }), [ErrorCode.NONE, null]);
  for (const [, { replicas }] of harness.controller.image.topics.byName('a')?.inOrder() ?? [])
    assert.ok(!replicas.includes(1));
  assert.match(
    String(createOne(harness, { name: 'b', ...sizing, replicationFactor: 3 })?.[1]),
    /only 2 broker/,
  );
  harness.heartbeat(1, { wantFence: true });
  for (const id of [2, 3]) harness.heartbeat(id);
  assert.equal(harness.heartbeat(1, { wantShutDown: true }).response.shouldShutDown, true);
  assert.deepEqual(createOne(harness, { name: 'b', ...sizing, replicationFactor: 3 }), [
    ErrorCode.NONE,
    null,
  ]);
});

test('valid manual assignments are used unchanged and invalid ones are rejected', () => {
  const harness = cluster(3);
  const assign = (name: string, assignments: ReturnType<typeof manualAssignments>, overrides: object = {}) =>
    createOne(harness, { name, assignments, ...overrides });
  assert.deepEqual(
    assign(
      'a',
      manualAssignments([
        [2, 1],
        [3, 2],
      ]),
    ),
    [ErrorCode.NONE, null],
  );
  assert.deepEqual(
    [...(harness.controller.image.topics.byName('a')?.inOrder() ?? [])].map(([, { replicas }]) => replicas),
    [
      [2, 1],
      [3, 2],
    ],
  );
  assert.equal(
    assign('b', manualAssignments([[1]]), { replicationFactor: 1 })?.[0],
    ErrorCode.INVALID_REQUEST,
  );
  assert.equal(assign('b', manualAssignments([[1]]), { numPartitions: 1 })?.[0], ErrorCode.INVALID_REQUEST);
  assert.equal(assign('b', manualAssignments([[]]))?.[0], ErrorCode.INVALID_REPLICA_ASSIGNMENT);
  assert.match(String(assign('b', manualAssignments([[1, 1]]))?.[1]), /more than once/);
  assert.match(String(assign('b', manualAssignments([[1, 9]]))?.[1]), /no such broker/);
  assert.match(String(assign('b', manualAssignments([[1, 2], [1]]))?.[1]), /not consistent/);
  assert.equal(
    assign('b', [{ partitionIndex: 1, brokerIds: [1] }])?.[0],
    ErrorCode.INVALID_REPLICA_ASSIGNMENT,
  );
  assert.equal(
    assign('b', [...manualAssignments([[1]]), ...manualAssignments([[2]])])?.[0],
    ErrorCode.INVALID_REPLICA_ASSIGNMENT,
  );
  harness.heartbeat(1, { wantFence: true });
  assert.match(String(assign('b', manualAssignments([[1]]))?.[1]), /fenced/);
});

test('an invalid config fails only its own topic', () => {
  const harness = cluster();
  const topics = [
    { name: 'a', configs: [{ name: 'retention.ms', value: 'soon' }] },
    { name: 'b', configs: [{ name: 'no.such.config', value: '1' }] },
    { name: 'c', configs: [{ name: 'retention.ms', value: null }] },
    { name: 'd', configs: [{ name: 'cleanup.policy', value: 'compact' }] },
  ];
  assert.deepEqual(
    createAll(harness, topics).map(([, code]) => code),
    [ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_CONFIG, ErrorCode.INVALID_CONFIG, ErrorCode.NONE],
  );
  assert.equal(
    harness.controller.image.configs.of(ConfigResourceType.TOPIC, 'd').get('cleanup.policy'),
    'compact',
  );
});

test('DeleteTopics deletes topics by name or id, along with their configs', () => {
  const harness = cluster(1);
  const configs = [{ name: 'retention.ms', value: '1' }];
  createAll(
    harness,
    ['a', 'b', 'c'].map((name) => ({ name, configs })),
  );
  const id = (name: string) => harness.controller.image.topics.byName(name)?.id ?? ZERO_UUID;
  const topics = [
    { name: 'a', topicId: ZERO_UUID },
    { name: null, topicId: id('b') },
    { name: null, topicId: 'nosuchnosuchnosuchnosA' },
    { name: 'zzz', topicId: ZERO_UUID },
    { name: null, topicId: ZERO_UUID },
    { name: 'c', topicId: id('c') },
  ];
  const { records, response } = harness.send(ApiKey.DELETE_TOPICS, { topics, topicNames: [], timeoutMs: 1 });
  assert.deepEqual(records, ['RemoveTopicRecord v0 topicId=a', 'RemoveTopicRecord v0 topicId=b']);
  assert.deepEqual(
    response.responses.map(({ name, errorCode }) => [name, errorCode]),
    [
      ['a', ErrorCode.NONE],
      ['b', ErrorCode.NONE],
      [null, ErrorCode.UNKNOWN_TOPIC_ID],
      ['zzz', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
      [null, ErrorCode.INVALID_REQUEST],
      ['c', ErrorCode.INVALID_REQUEST],
    ],
  );
  assert.equal(harness.controller.image.configs.of(ConfigResourceType.TOPIC, 'a').size, 0);
  const v5Result = harness.send(ApiKey.DELETE_TOPICS, { topics: [], topicNames: ['c'], timeoutMs: 1 }, 5);
  assert.equal(v5Result.response.responses[0]?.errorCode, ErrorCode.NONE);
  assert.equal(harness.controller.image.topics.size, 0);
});

test('DeleteTopics returns one error for a topic listed more than once and does not delete it', () => {
  const harness = cluster(1);
  createAll(
    harness,
    ['a', 'b', 'c', 'd'].map((name) => ({ name })),
  );
  const byId = (name: string) => ({
    name: null,
    topicId: harness.controller.image.topics.byName(name)?.id ?? ZERO_UUID,
  });
  const byName = (name: string) => ({ name, topicId: ZERO_UUID });
  const topics = [
    byName('a'),
    byName('a'),
    byName('a'),
    byId('b'),
    byId('b'),
    byId('c'),
    byName('c'),
    byName('d'),
  ];
  const { records, response } = harness.send(ApiKey.DELETE_TOPICS, { topics, topicNames: [], timeoutMs: 1 });
  assert.deepEqual(records, ['RemoveTopicRecord v0 topicId=d']);
  assert.deepEqual(
    response.responses.map(({ name, errorCode }) => [name, errorCode]),
    [
      ['a', ErrorCode.INVALID_REQUEST],
      [null, ErrorCode.INVALID_REQUEST],
      ['c', ErrorCode.INVALID_REQUEST],
      ['d', ErrorCode.NONE],
    ],
  );
  const v5Result = harness.send(
    ApiKey.DELETE_TOPICS,
    { topics: [], topicNames: ['a', 'b', 'a'], timeoutMs: 1 },
    5,
  );
  assert.deepEqual(v5Result.records, ['RemoveTopicRecord v0 topicId=b']);
});

test('DeleteTopics is rejected if topic deletion is disabled', () => {
  const harness = cluster(1, { 'delete.topic.enable': 'false' });
  createAll(harness, [{ name: 'a' }]);
  const request = { topics: [{ name: 'a', topicId: ZERO_UUID }], topicNames: ['a'], timeoutMs: 1 };
  assert.equal(
    harness.send(ApiKey.DELETE_TOPICS, request).response.responses[0]?.errorCode,
    ErrorCode.TOPIC_DELETION_DISABLED,
  );
  assert.equal(
    harness.send(ApiKey.DELETE_TOPICS, request, 2).response.responses[0]?.errorCode,
    ErrorCode.INVALID_REQUEST,
  );
});

type NewPartitions = ControllerApis[typeof ApiKey.CREATE_PARTITIONS]['request']['topics'][number];

test('CreatePartitions rejects invalid counts and assignments, and appends partitions with the replication factor of partition 0', () => {
  const harness = cluster(3);
  harness.createTopic('a', [[1, 2]]);
  const add = (...topics: Partial<NewPartitions>[]) =>
    harness.send(ApiKey.CREATE_PARTITIONS, {
      topics: topics.map((topic) => ({ name: 'a', count: 2, assignments: null, ...topic })),
      timeoutMs: 1,
      validateOnly: false,
    });
  const codes = (...topics: Partial<NewPartitions>[]) =>
    add(...topics).response.results.map((result) => result.errorCode);
  assert.deepEqual(codes({ count: 1 }), [ErrorCode.INVALID_PARTITIONS]);
  assert.deepEqual(codes({ count: 0 }), [ErrorCode.INVALID_PARTITIONS]);
  assert.deepEqual(codes({ name: 'b' }), [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION]);
  assert.deepEqual(codes({}, {}), [ErrorCode.INVALID_REQUEST]);
  assert.deepEqual(codes({ count: 3, assignments: [{ brokerIds: [1, 2] }] }), [
    ErrorCode.INVALID_REPLICA_ASSIGNMENT,
  ]);
  assert.deepEqual(codes({ assignments: [{ brokerIds: [1] }] }), [ErrorCode.INVALID_REPLICA_ASSIGNMENT]);
  assert.deepEqual(codes({ count: 10_002 }), [ErrorCode.POLICY_VIOLATION]);
  const { records } = add({ assignments: [{ brokerIds: [3, 1] }] });
  assert.equal(records.length, 1);
  assert.match(records[0] as string, /^PartitionRecord v2 partitionId=1 topicId=a replicas=\[3,1\]/);
  assert.deepEqual(codes({ count: 5 }), [ErrorCode.NONE]);
  const topic = harness.controller.image.topics.byName('a');
  assert.equal(topic?.partitionCount, 5);
  assert.equal(topic?.partition(4)?.replicas.length, 2);
});

test('CreatePartitions rejects coordinator topics, whose key placement depends on the partition count', () => {
  const harness = cluster(1);
  for (const name of ['__consumer_offsets', '__transaction_state', '__share_group_state']) {
    harness.createTopic(name, [[1], [1]]);
    for (const validateOnly of [true, false]) {
      const topics = [{ name, count: 3, assignments: null }];
      const { records, response } = harness.send(ApiKey.CREATE_PARTITIONS, {
        topics,
        timeoutMs: 1,
        validateOnly,
      });
      assert.deepEqual(records, []);
      assert.equal(response.results[0]?.errorCode, ErrorCode.INVALID_PARTITIONS);
      assert.match(response.results[0]?.errorMessage ?? '', /Cannot change the partition count of __\w+/);
    }
  }
});

test('AlterPartition accepts only a valid ISR proposed by the leader with the current epochs', () => {
  const harness = cluster(3);
  harness.createTopic('a', [[1, 2, 3]]);
  const { image } = harness.controller;
  const topicId = image.topics.byName('a')?.id as string;
  const epochOf = (id: number) => image.cluster.broker(id)?.epoch as number;
  const alter = (isr: number[], change: object = {}, brokerId = 1) => {
    const proposal = {
      partitionIndex: 0,
      leaderEpoch: 0,
      newIsr: [],
      newIsrWithEpochs: isr.map((id) => ({ brokerId: id, brokerEpoch: epochOf(id) })),
      leaderRecoveryState: RECOVERED,
      partitionEpoch: 0,
      ...change,
    };
    const request = {
      brokerId,
      brokerEpoch: epochOf(brokerId),
      topics: [{ topicId, partitions: [proposal] }],
    };
    const { records, response } = harness.send(ApiKey.ALTER_PARTITION, request);
    return { records, partition: response.topics[0]?.partitions[0] };
  };
  const code = (...args: Parameters<typeof alter>) => alter(...args).partition?.errorCode;
  assert.equal(code([1, 2], { leaderEpoch: 1 }), ErrorCode.NOT_CONTROLLER);
  assert.equal(code([1, 2], { partitionEpoch: 1 }), ErrorCode.NOT_CONTROLLER);
  assert.equal(code([1, 2], {}, 2), ErrorCode.INVALID_REQUEST);
  assert.equal(code([2, 3]), ErrorCode.INVALID_REQUEST);
  assert.equal(code([]), ErrorCode.INVALID_REQUEST);
  assert.equal(code([1, 1]), ErrorCode.INVALID_REQUEST);
  assert.equal(code([1], { leaderRecoveryState: RECOVERING }), ErrorCode.INVALID_REQUEST);
  assert.equal(code([1, 2], { partitionIndex: 5 }), ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  assert.equal(
    code([1, 2], { newIsrWithEpochs: [{ brokerId: 1, brokerEpoch: 3 }] }),
    ErrorCode.INELIGIBLE_REPLICA,
  );
  const shrunk = alter([1, 2]);
  assert.deepEqual(shrunk.records, ['PartitionChangeRecord v2 partitionId=0 topicId=a isr=[1,2]']);
  assert.deepEqual(shrunk.partition, {
    partitionIndex: 0,
    errorCode: ErrorCode.NONE,
    leaderId: 1,
    leaderEpoch: 0,
    isr: [1, 2],
    leaderRecoveryState: RECOVERED,
    partitionEpoch: 1,
  });
  assert.equal(code([1, 2, 3]), ErrorCode.INVALID_UPDATE_VERSION, 'the partition epoch is stale');
  assert.deepEqual(alter([1, 2], { partitionEpoch: 1 }).records, [], 'nothing changes');
  harness.heartbeat(3, { wantFence: true });
  assert.equal(code([1, 2, 3], { partitionEpoch: 1 }), ErrorCode.INELIGIBLE_REPLICA);
});

test('AlterPartition from a leader whose directory is offline elects another leader and returns NEW_LEADER_ELECTED', () => {
  const harness = cluster(2);
  harness.createTopic('a', [[1, 2]]);
  const { controller } = harness;
  const brokerEpoch = controller.image.cluster.broker(1)?.epoch as number;
  const logDirs = ['dirNxxxxxxxxxxxxxxxxxA'];
  const change = {
    brokerId: 1,
    brokerEpoch,
    fenced: 0,
    inControlledShutdown: 0,
    logDirs,
    cordonedLogDirs: null,
  };
  harness.append([metadataRecord('BrokerRegistrationChangeRecord', change, 2)]);
  const proposal = {
    partitionIndex: 0,
    leaderEpoch: 0,
    newIsr: [],
    newIsrWithEpochs: [1, 2].map((id) => ({ brokerId: id, brokerEpoch: -1 })),
    leaderRecoveryState: RECOVERED,
    partitionEpoch: 0,
  };
  const topicId = controller.image.topics.byName('a')?.id as string;
  const topics = [{ topicId, partitions: [proposal] }];
  const { response } = harness.send(ApiKey.ALTER_PARTITION, { brokerId: 1, brokerEpoch, topics });
  assert.equal(response.topics[0]?.partitions[0]?.errorCode, ErrorCode.NEW_LEADER_ELECTED);
  assert.equal(harness.partition('a', 0), '2 e1 isr=[1,2] elr=[] last=[]');
});
