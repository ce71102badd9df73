import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import type { DescribeTopicPartitionsResponse } from '../../src/protocol/messages/describe-topic-partitions.ts';
import { AclOperation } from '../../src/security/authorizer.ts';
import { CreateTopics, DeleteTopics, DescribeTopicPartitions, Metadata } from './helpers/apis.ts';
import { batchOf, BrokerHarness } from './helpers/broker-harness.ts';
import { testInEnvs } from './helpers/test-env.ts';

const UNKNOWN_ID = 'AAAAAAAAAAAAAAAAAAAAAg';
/** The value of an authorized operations field that was not requested. */
const OPERATIONS_OMITTED = -(2 ** 31);

testInEnvs(
  'an unknown topic is auto-created if both client and broker allow it, and is usable immediately',
  async (env) => {
    const harness = await BrokerHarness.open(env, { 'num.partitions': '3' });
    const rejected = await harness.metadata(['t'], false);
    assert.equal(rejected.topics[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
    const created = await harness.metadata(['t', 'u'], true);
    assert.deepEqual(
      created.topics.map(({ name, errorCode, partitions }) => [name, errorCode, partitions.length]),
      [
        ['t', 0, 3],
        ['u', 0, 3],
      ],
    );
    for (const partition of [0, 1, 2]) {
      assert.equal((await harness.produce('t', batchOf(['x']), { partition })).errorCode, ErrorCode.NONE);
    }
    assert.equal(harness.broker.counters.topicsAutoCreated, 2);
    await harness.restart({ 'auto.create.topics.enable': 'false' });
    const disabled = await harness.metadata(['v'], true);
    assert.equal(disabled.topics[0]?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  },
);

testInEnvs('__consumer_offsets is auto-created with its own settings', async (env) => {
  const settings = { 'offsets.topic.num.partitions': '7', 'num.partitions': '2' };
  const harness = await BrokerHarness.open(env, settings);
  const name = '__consumer_offsets';
  const created = await harness.metadata([name], true);
  assert.deepEqual(
    created.topics.map(({ errorCode, isInternal, partitions }) => [errorCode, isInternal, partitions.length]),
    [[ErrorCode.NONE, true, 7]],
  );
  const written = await harness.produce(name, batchOf(['x']));
  assert.equal(written.errorCode, ErrorCode.INVALID_TOPIC_EXCEPTION);
});

testInEnvs(
  'missing topics include authorized operations, and an invalid request returns no brokers',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const topics = [{ name: 'missing' }, { name: 'not valid' }];
    const request = { topics, allowAutoTopicCreation: false, includeTopicAuthorizedOperations: true };
    const missing = await env.wait(harness.client.call(Metadata, 9, request));
    for (const { topicAuthorizedOperations } of missing.topics) assert.ok(topicAuthorizedOperations > 0);
    const described = await env.wait(
      harness.client.call(DescribeTopicPartitions, 0, { topics, responsePartitionLimit: 10 }),
    );
    for (const { topicAuthorizedOperations } of described.topics) assert.ok(topicAuthorizedOperations > 0);
    const invalid = await env.wait(harness.client.call(Metadata, 10, { topics: [{ name: null }] }));
    assert.equal(invalid.topics[0]?.errorCode, ErrorCode.INVALID_REQUEST);
    assert.deepEqual([invalid.brokers, invalid.clusterId, invalid.controllerId], [[], null, -1]);
  },
);

testInEnvs('concurrent requests that auto-create the same topic all succeed', async (env) => {
  const harness = await BrokerHarness.open(env);
  const other = await env.connect(harness.broker);
  const requestMetadata = (client: typeof other) =>
    client.call(Metadata, 9, { topics: [{ name: 'same' }], allowAutoTopicCreation: true });
  const responses = await env.wait(
    Promise.all([requestMetadata(harness.client), requestMetadata(other), requestMetadata(other)]),
  );
  for (const { topics } of responses) {
    assert.equal(topics[0]?.errorCode, ErrorCode.NONE);
    assert.equal(topics[0]?.partitions[0]?.leaderId, 1);
  }
});

testInEnvs('auto-creation rejects invalid topic names and skips __transaction_state', async (env) => {
  const harness = await BrokerHarness.open(env);
  const response = await harness.metadata(
    ['bad name', '..', 'x'.repeat(250), '', '__transaction_state'],
    true,
  );
  assert.deepEqual(
    response.topics.map(({ errorCode }) => errorCode),
    [
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ],
  );
  assert.equal(response.topics[4]?.isInternal, true);
});

testInEnvs('every Metadata version returns the brokers, cluster and topics', async (env) => {
  const harness = await BrokerHarness.open(env);
  const topicId = await harness.createTopic('t', 2);
  for (let version = 0; version <= 13; version++) {
    const response = await harness.metadata(['t'], false, version);
    assert.deepEqual(
      response.brokers.map(({ nodeId, port }) => [nodeId, port]),
      [[1, harness.broker.addresses[0]?.port]],
    );
    if (version >= 1) assert.equal(response.controllerId, 1);
    if (version >= 2) assert.equal(response.clusterId, harness.broker.clusterId);
    const [topic] = response.topics;
    assert.equal(topic?.name, 't');
    if (version >= 10) assert.equal(topic?.topicId, topicId);
    assert.deepEqual(
      topic?.partitions.map(({ partitionIndex, leaderId, replicaNodes, isrNodes, offlineReplicas }) => [
        partitionIndex,
        leaderId,
        replicaNodes,
        isrNodes,
        offlineReplicas,
      ]),
      [
        [0, 1, [1], [1], []],
        [1, 1, [1], [1], []],
      ],
    );
  }
});

testInEnvs('Metadata can request all topics, no topics, or topics by name or ID', async (env) => {
  const harness = await BrokerHarness.open(env);
  const ids = new Map<string, string>();
  for (const name of ['a', 'b', 'c']) ids.set(name, await harness.createTopic(name));
  const names = async (topics: Parameters<BrokerHarness['metadata']>[0], version: number) =>
    (await harness.metadata(topics, false, version)).topics.map(({ name }) => name ?? '').sort();
  assert.deepEqual(await names(null, 12), ['a', 'b', 'c']);
  assert.deepEqual(await names([], 12), []);
  assert.deepEqual(await names([], 0), ['a', 'b', 'c']);
  assert.deepEqual(await names(['b', 'b'], 12), ['b']);
  const byId = await env.wait(
    harness.client.call(Metadata, 12, {
      topics: [
        { topicId: ids.get('c'), name: null },
        { topicId: UNKNOWN_ID, name: null },
      ],
    }),
  );
  assert.deepEqual(
    byId.topics.map(({ name, errorCode }) => [name, errorCode]),
    [
      ['c', ErrorCode.NONE],
      [null, ErrorCode.UNKNOWN_TOPIC_ID],
    ],
  );
  // Versions 10 and 11 have a topic ID field, but lookup by ID is supported only from version 12.
  const oldVersion = await env.wait(
    harness.client.call(Metadata, 10, { topics: [{ topicId: ids.get('c'), name: 'c' }] }),
  );
  assert.equal(oldVersion.topics[0]?.errorCode, ErrorCode.INVALID_REQUEST);
});

testInEnvs(
  'a large response built incrementally is consistent with a small one and is not overtaken by it',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const topics = [
      { name: 'large', numPartitions: 1201, replicationFactor: 1, assignments: [], configs: [] },
      ...Array.from({ length: 150 }, (_, i) => ({
        name: `t${i}`,
        numPartitions: 2,
        replicationFactor: 1,
        assignments: [],
        configs: [],
      })),
    ];
    await env.wait(harness.client.call(CreateTopics, 7, { topics, timeoutMs: 60_000 }));
    for (let version = 0; version <= 13; version++) {
      // Version 0 requests all topics with an empty array instead of null.
      const all = version === 0 ? [] : null;
      const completionOrder: string[] = [];
      const first = harness.client.call(Metadata, version, { topics: all }).then((response) => {
        completionOrder.push('large');
        return response;
      });
      const second = harness.client.call(Metadata, version, { topics: [{ name: 't3' }] }).then((response) => {
        completionOrder.push('small');
        return response;
      });
      const [large, small] = await env.wait(Promise.all([first, second]));
      assert.deepEqual(completionOrder, ['large', 'small']);
      assert.equal(large.topics.length, 151);
      const indexes = large.topics
        .find(({ name }) => name === 'large')
        ?.partitions.map((partition) => partition.partitionIndex);
      assert.deepEqual(
        indexes,
        Array.from({ length: 1201 }, (_, i) => i),
      );
      assert.deepEqual(
        large.topics.find(({ name }) => name === 't3'),
        small.topics[0],
      );
      assert.deepEqual({ ...large, topics: [] }, { ...small, topics: [] });
    }
    const named = [...topics, { name: 'none' }].map(({ name }) => ({ name }));
    const mixed = await env.wait(
      harness.client.call(Metadata, 12, { topics: named, allowAutoTopicCreation: false }),
    );
    assert.deepEqual(
      mixed.topics.map(({ name }) => name),
      named.map(({ name }) => name),
    );
    assert.equal(mixed.topics.at(-1)?.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  },
);

testInEnvs('authorized operations are returned only when requested', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const requestMetadata = (include: boolean) =>
    env.wait(
      harness.client.call(Metadata, 9, {
        topics: [{ name: 't' }],
        includeClusterAuthorizedOperations: include,
        includeTopicAuthorizedOperations: include,
      }),
    );
  const omitted = await requestMetadata(false);
  assert.equal(omitted.clusterAuthorizedOperations, OPERATIONS_OMITTED);
  assert.equal(omitted.topics[0]?.topicAuthorizedOperations, OPERATIONS_OMITTED);
  const included = await requestMetadata(true);
  assert.ok((included.topics[0]?.topicAuthorizedOperations ?? 0) & (1 << AclOperation.WRITE), 'write');
  assert.ok(included.clusterAuthorizedOperations & (1 << AclOperation.CREATE), 'create');
});

testInEnvs(
  'topics survive a restart with their IDs, configs and records, and deleted topics stay deleted',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const keptId = await harness.createTopic('kept', 2, { 'max.message.bytes': '1000' });
    await harness.createTopic('deleted');
    await harness.produce('kept', batchOf(['x']), { partition: 1 });
    await harness.produce('deleted', batchOf(['y']));
    const deleted = await env.wait(
      harness.client.call(DeleteTopics, 5, { topicNames: ['deleted', 'unknown'], timeoutMs: 1000 }),
    );
    assert.deepEqual(deleted.responses.map(({ name, errorCode }) => `${name} ${errorCode}`).sort(), [
      `deleted ${ErrorCode.NONE}`,
      `unknown ${ErrorCode.UNKNOWN_TOPIC_OR_PARTITION}`,
    ]);
    await harness.restart();
    const { topics } = await harness.metadata(null);
    assert.deepEqual(
      topics.map(({ name, topicId }) => [name, topicId]),
      [['kept', keptId]],
    );
    assert.deepEqual(await harness.readAll('kept', 1), ['x']);
    const tooLarge = await harness.produce('kept', batchOf(['x'.repeat(1000)]));
    assert.equal(tooLarge.errorCode, ErrorCode.MESSAGE_TOO_LARGE);
  },
);

testInEnvs(
  'a topic with many partitions is usable as soon as CreateTopics returns, and is empty after being ' +
    'deleted and recreated',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const count = 150;
    await harness.createTopic('many', count);
    const results = await env.wait(
      Promise.all(
        Array.from({ length: count }, (_, partition) =>
          harness.sendProduce('many', batchOf([`${partition}`]), { partition, acks: 1 }),
        ),
      ),
    );
    for (const response of results)
      assert.equal(response.responses[0]?.partitionResponses[0]?.errorCode, ErrorCode.NONE);
    assert.deepEqual(await harness.readAll('many', count - 1), [`${count - 1}`]);
    await env.wait(harness.client.call(DeleteTopics, 4, { topicNames: ['many'], timeoutMs: 1000 }));
    await harness.createTopic('many', 1);
    assert.deepEqual(await harness.readAll('many', 0), []);
    harness.broker.checkInvariants();
  },
);

testInEnvs('invalid CreateTopics requests return specific errors', async (env) => {
  const harness = await BrokerHarness.open(env);
  await harness.createTopic('t');
  const create = async (
    name: string,
    numPartitions: number,
    replicationFactor: number,
    configs: [string, string][] = [],
  ) => {
    const response = await env.wait(
      harness.client.call(CreateTopics, 5, {
        topics: [
          {
            name,
            numPartitions,
            replicationFactor,
            assignments: [],
            configs: configs.map(([config, value]) => ({ name: config, value })),
          },
        ],
      }),
    );
    return response.topics[0]?.errorCode;
  };
  assert.equal(await create('t', 1, 1), ErrorCode.TOPIC_ALREADY_EXISTS);
  assert.equal(await create('bad name', 1, 1), ErrorCode.INVALID_TOPIC_EXCEPTION);
  assert.equal(await create('u', 0, 1), ErrorCode.INVALID_PARTITIONS);
  assert.equal(await create('u', 1, 2), ErrorCode.INVALID_REPLICATION_FACTOR);
  assert.equal(await create('u', 1, 1, [['no.such.config', 'x']]), ErrorCode.INVALID_CONFIG);
  assert.equal(await create('u', 1, 1, [['segment.bytes', 'many']]), ErrorCode.INVALID_CONFIG);
  assert.equal(await create('u', 1, 1), ErrorCode.NONE);
});

testInEnvs('DescribeTopicPartitions paginates topics in name order', async (env) => {
  const harness = await BrokerHarness.open(env);
  for (const [name, partitions] of [
    ['b', 3],
    ['a', 2],
    ['c', 1],
  ] as const)
    await harness.createTopic(name, partitions);
  const pages: string[][] = [];
  let cursor: { topicName: string; partitionIndex: number } | null = null;
  do {
    const response: DescribeTopicPartitionsResponse = await env.wait(
      harness.client.call(DescribeTopicPartitions, 0, { topics: [], responsePartitionLimit: 2, cursor }),
    );
    pages.push(
      response.topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex, leaderId }) => `${name}-${partitionIndex}@${leaderId}`),
      ),
    );
    cursor = response.nextCursor;
  } while (cursor !== null);
  assert.deepEqual(pages, [
    ['a-0@1', 'a-1@1'],
    ['b-0@1', 'b-1@1'],
    ['b-2@1', 'c-0@1'],
  ]);
  const named = await env.wait(
    harness.client.call(DescribeTopicPartitions, 0, { topics: [{ name: 'zzz' }, { name: 'a' }] }),
  );
  assert.deepEqual(
    named.topics.map(({ name, errorCode }) => [name, errorCode]),
    [
      ['a', ErrorCode.NONE],
      ['zzz', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
    ],
  );
});

testInEnvs(
  'topics created in bulk are usable as soon as CreateTopics returns and after a restart',
  async (env) => {
    const harness = await BrokerHarness.open(env);
    const names = Array.from({ length: 90 }, (_, i) => `many-${i}`);
    const topics = names.map((name) => ({
      name,
      numPartitions: 4,
      replicationFactor: 1,
      assignments: [],
      configs: [{ name: 'retention.ms', value: '1000000' }],
    }));
    const created = await env.wait(harness.client.call(CreateTopics, 7, { topics }));
    for (const { errorCode } of created.topics) assert.equal(errorCode, ErrorCode.NONE);
    for (const topic of names) {
      assert.equal(
        (await harness.produce(topic, batchOf(['x']), { partition: 3 })).errorCode,
        ErrorCode.NONE,
      );
    }
    await harness.restart();
    for (const topic of names) {
      assert.equal((await harness.produce(topic, batchOf(['y']), { partition: 3 })).baseOffset, 1);
    }
    const deletion = await env.wait(
      harness.client.call(DeleteTopics, 6, { topics: names.map((name) => ({ name })), timeoutMs: 10_000 }),
    );
    for (const { errorCode } of deletion.responses) assert.equal(errorCode, ErrorCode.NONE);
    const late = await harness.produce('many-89', batchOf(['z']), { partition: 3 });
    assert.equal(late.errorCode, ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  },
);
