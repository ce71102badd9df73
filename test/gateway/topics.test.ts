import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { ConfigSource } from '../../src/config/dynamic/config-synonyms.ts';
import { Empty } from '../../src/gateway/api/common.ts';
import {
  CreatedTopic,
  PartitionResults,
  ReassignmentPlan,
  TopicConfigs,
  TopicDetail,
  TopicList,
} from '../../src/gateway/api/topics/model.ts';
import { toTopicConfig } from '../../src/gateway/api/topics/topic-configs.ts';
import { Broker } from '../../src/index.ts';
import { ApiCalls, startRestricted } from '../harness/gateway/api-calls.ts';
import { startTestGateway } from '../harness/gateway/in-process.ts';
import { retryUntilPasses } from '../harness/wait.ts';

const cluster = await Broker.startCluster({
  nodes: 3,
  settings: {
    'log.retention.hours': 48,
    'auto.leader.rebalance.enable': false,
  },
});
const gateway = await startTestGateway({ bootstrap: cluster.bootstrapServers });
const api = new ApiCalls(gateway);
after(async () => {
  await gateway.close();
  await cluster.close();
});

function create(name: string, partitionCount: number, replicationFactor: number): Promise<CreatedTopic> {
  return api.ok(CreatedTopic, 'POST /topics', { name, partitionCount, replicationFactor });
}

function describe(name: string): Promise<TopicDetail> {
  return api.ok(TopicDetail, `GET /topics/${name}`);
}

/** Reassigns the partitions in order, and waits until they have moved. */
async function assign(name: string, ...targets: number[][]): Promise<void> {
  const partitions = targets.map((replicas, partition) => ({ partition, replicas }));
  await api.ok(PartitionResults, `POST /topics/${name}/reassignment`, { partitions });
  await retryUntilPasses(async () => {
    const topic = await describe(name);
    assert.deepEqual(
      topic.partitions.map(({ replicas }) => replicas),
      targets,
    );
    assert.equal(topic.reassigningPartitions + topic.underReplicatedPartitions, 0);
  });
}

test('a topic can be created, described, extended and deleted, and each change is visible immediately', async () => {
  const { topicId } = await create('orders', 2, 3);
  assert.equal((await describe('orders')).topicId, topicId);
  await cluster.produce('orders', [
    { partition: 1, value: 'a' },
    { partition: 1, value: 'b' },
  ]);
  await api.ok(Empty, 'POST /topics/orders/partitions', { partitionCount: 3 });
  assert.equal((await describe('orders')).partitionCount, 3);
  const topic = await retryUntilPasses(async () => {
    const described = await describe('orders');
    const ranges = described.partitions.map(({ startOffset, endOffset }) => `${startOffset}-${endOffset}`);
    assert.deepEqual([ranges, described.warnings], [['0-0', '0-2', '0-0'], []]);
    return described;
  });
  const { replicas = [], isr = [], leader, sizeBytes } = topic.partitions[1] ?? {};
  assert.deepEqual([replicas.toSorted((a, b) => a - b), isr.length, leader], [[1, 2, 3], 3, replicas[0]]);
  assert.ok(Number(sizeBytes) > 0);
  const { topics } = await api.ok(TopicList, 'GET /topics');
  assert.deepEqual(
    topics.find(({ name }) => name === 'orders'),
    {
      name: 'orders',
      isInternal: false,
      partitionCount: 3,
      replicationFactor: 3,
      underReplicatedPartitions: 0,
      offlinePartitions: 0,
      reassigningPartitions: 0,
      sizeBytes,
    },
  );
  await api.ok(Empty, 'DELETE /topics/orders');
  await api.fails(/^404 .*orders does not exist/, 'GET /topics/orders');
});

test('invalid requests fail with a 4xx error that says why', async () => {
  await create('taken', 2, 1);
  await api.fails(/^409 TOPIC_ALREADY_EXISTS/, 'POST /topics', { name: 'taken' });
  await api.fails(/^400 .*letters, digits/, 'POST /topics', { name: 'a b' });
  await api.fails(/^400 INVALID_TOPIC/, 'POST /topics', { name: '..' });
  await api.fails(/^400 INVALID_REPLICATION_FACTOR/, 'POST /topics', { name: 'new', replicationFactor: 4 });
  await api.fails(/^400 INVALID_CONFIG/, 'POST /topics', { name: 'new', configs: { 'retention.ms': 'x' } });
  await api.fails(/^400 .*partitionCount/, 'POST /topics', { name: 'new', partitionCount: 10_001 });
  await api.fails(/^400 INVALID_PARTITIONS/, 'POST /topics/taken/partitions', { partitionCount: 1 });
  await api.fails(/^404 /, 'DELETE /topics/missing');
  await api.fails(/^404 /, 'GET /topics/missing/configs');
  await api.fails(/^404 .*partitions 0 to 1/, 'POST /topics/taken/elections', { partitions: [2] });
  await api.fails(/^404 NO_REASSIGNMENT/, 'POST /topics/taken/reassignment/cancel', {});
  await api.fails(/^400 INVALID_REPLICA_ASSIGNMENT/, 'POST /topics/taken/reassignment', {
    partitions: [{ partition: 0, replicas: [9] }],
  });
  await api.fails(/^400 .*Broker 9/, 'POST /topics/taken/reassignment/plan', { brokers: [9] });
  await api.fails(/^400 .*requires 2 brokers/, 'POST /topics/taken/reassignment/plan', {
    brokers: [1, 1],
    replicationFactor: 2,
  });
});

test('a config reports its source and the default that it overrides', async () => {
  await api.ok(CreatedTopic, 'POST /topics', { name: 'tuned', configs: { 'cleanup.policy': 'compact' } });
  const read = async (name: string): Promise<unknown[]> => {
    const { configs } = await api.ok(TopicConfigs, 'GET /topics/tuned/configs');
    const config = configs.find((candidate) => candidate.name === name);
    return [config?.value, config?.source, config?.defaultValue];
  };
  assert.deepEqual(await read('cleanup.policy'), ['compact', 'topic', 'delete']);
  await api.ok(Empty, 'PATCH /topics/tuned/configs', {
    set: { 'retention.ms': '1000' },
    unset: ['cleanup.policy'],
  });
  assert.deepEqual(await read('retention.ms'), ['1000', 'topic', '172800000']);
  assert.deepEqual(await read('cleanup.policy'), ['delete', 'default', 'delete']);
  await api.fails(/^400 INVALID_CONFIG/, 'PATCH /topics/tuned/configs', {
    set: { 'retention.ms': '5', 'segment.bytes': 'big' },
  });
  await api.fails(/^400 INVALID_CONFIG.*retention\.m$/, 'PATCH /topics/tuned/configs', {
    unset: ['retention.m'],
  });
  await api.fails(/^400 .*No configs/, 'PATCH /topics/tuned/configs', {});
  assert.equal((await read('retention.ms'))[0], '1000');
});

test('the value and the default of a sensitive config are withheld', () => {
  const synonyms = [{ name: 'secret', value: 'inherited', source: ConfigSource.STATIC_BROKER }];
  const described = { name: 'secret', value: 'own', source: ConfigSource.TOPIC, synonyms };
  const { value, defaultValue } = toTopicConfig(
    { ...described, isSensitive: true, isReadOnly: false },
    new Map(),
  );
  assert.deepEqual([value, defaultValue], [null, null]);
});

test('records are deleted up to an offset, with a result for each partition', async () => {
  await create('trimmed', 2, 1);
  await cluster.produce(
    'trimmed',
    ['a', 'b', 'c'].map((value) => ({ partition: 0, value })),
  );
  const request = 'POST /topics/trimmed/delete-records';
  const before = (...offsets: string[]): unknown => ({
    partitions: offsets.map((beforeOffset, partition) => ({ partition, beforeOffset })),
  });
  await api.fails(/^400 .*beforeOffset/, request, before('-2'));
  await api.fails(/^400 .*beforeOffset/, request, before('9007199254740993'));
  await api.fails(/^400 OFFSET_OUT_OF_RANGE/, request, before('4'));
  await api.fails(/^404 .*Partition 2/, request, before('1', '0', '0'));
  const startOffsets = async () =>
    (await describe('trimmed')).partitions.map(({ startOffset }) => startOffset);
  await api.fails(/^400 OFFSET_OUT_OF_RANGE.*trimmed-1/, request, before('2', '7'));
  assert.deepEqual(await startOffsets(), ['0', '0']);
  await api.ok(PartitionResults, request, before('2', '0'));
  assert.deepEqual(await startOffsets(), ['2', '0']);
  await api.ok(PartitionResults, request, before('-1'));
  assert.deepEqual(await startOffsets(), ['3', '0']);
});

test('a proposed reassignment can be started, and an election restores the preferred leader', async () => {
  await create('moved', 2, 1);
  await assign('moved', [1], [1]);
  const goal = { brokers: [2, 3], replicationFactor: 2 };
  const plan = await api.ok(ReassignmentPlan, 'POST /topics/moved/reassignment/plan', goal);
  assert.deepEqual(
    plan.partitions.map(({ current }) => current),
    [[1], [1]],
  );
  assert.deepEqual(plan.partitions.map(({ replicas }) => replicas.join()).sort(), ['2,3', '3,2']);
  assert.equal((await describe('moved')).replicationFactor, 1);
  await assign('moved', ...plan.partitions.map(({ replicas }) => replicas));
  const leaders = (await describe('moved')).partitions.map(({ leader }) => leader ?? -1);
  const [first = 0, second = 0] = leaders;
  await assign('moved', [5 - first, first], [second, 5 - second]);
  const { results } = await api.ok(PartitionResults, 'POST /topics/moved/elections', {});
  assert.deepEqual(results, [{ partition: 0, error: null }]);
  assert.deepEqual(
    (await describe('moved')).partitions.map(({ leader }) => leader),
    [5 - first, second],
  );
});

test('a user sees and changes only what the ACLs allow', async (t) => {
  const { api: limited } = await startRestricted(t, ['visible', 'hidden'], [['topic', 'visible', 'READ']]);
  const list = await retryUntilPasses(async () => {
    const response = await limited.ok(TopicList, 'GET /topics');
    assert.deepEqual(
      response.topics.map(({ name, sizeBytes }) => [name, sizeBytes]),
      [['visible', null]],
    );
    return response;
  });
  assert.deepEqual(
    list.warnings.map(({ code }) => code),
    ['CLUSTER_AUTHORIZATION_FAILED'],
  );
  assert.equal((await limited.ok(TopicDetail, 'GET /topics/visible')).partitions[0]?.endOffset, '0');
  await limited.fails(/^403 TOPIC_AUTH/, 'GET /topics/hidden');
  await limited.fails(/^403 TOPIC_AUTH/, 'GET /topics/visible/configs');
  await limited.fails(/^403 TOPIC_AUTH/, 'POST /topics', { name: 'other' });
  await limited.fails(/^403 TOPIC_AUTH/, 'DELETE /topics/visible');
  await limited.fails(/^403 TOPIC_AUTH/, 'POST /topics/visible/delete-records', {
    partitions: [{ partition: 0, beforeOffset: '0' }],
  });
  await limited.fails(/^403 CLUSTER_AUTH/, 'POST /topics/visible/elections', {});
  await limited.fails(/^403 CLUSTER_AUTH/, 'POST /topics/visible/reassignment', {
    partitions: [{ partition: 0, replicas: [1] }],
  });
});

test('a plan that overcounts the current replicas does not raise the replication factor', async () => {
  await create('miscounted', 2, 1);
  const partitions = [[1, 2], [1]].map((current, partition) => ({ partition, current, replicas: [2, 3] }));
  const { results } = await api.ok(PartitionResults, 'POST /topics/miscounted/reassignment', { partitions });
  assert.deepEqual(
    results.map(({ error }) => error?.code),
    ['INVALID_REPLICATION_FACTOR', undefined],
  );
});

test('a read-only gateway proposes a reassignment but does not start it', async (t) => {
  const readOnly = await startTestGateway({ bootstrap: cluster.bootstrapServers, readOnly: true });
  t.after(() => readOnly.close());
  await create('frozen', 1, 1);
  const calls = new ApiCalls(readOnly);
  const plan = await calls.ok(ReassignmentPlan, 'POST /topics/frozen/reassignment/plan', {
    brokers: [1, 2],
    replicationFactor: 2,
  });
  await calls.fails(/^403 READ_ONLY/, 'POST /topics/frozen/reassignment', plan);
});

// This test comes last because it kills a broker.
test('with a dead broker, results are partial and a reassignment to it can be canceled', async () => {
  await create('degraded', 3, 1);
  await assign('degraded', [1], [1, 3], [3]);
  await cluster.produce('degraded', { partition: 0, value: 'a' });
  await cluster.nodes[2]?.kill();
  // Whether or not the broker has been fenced yet, the other brokers' partitions are described.
  assert.deepEqual(
    (await describe('degraded')).partitions.map(({ endOffset }) => endOffset).toSpliced(1, 1),
    ['1', null],
  );
  await retryUntilPasses(async () => assert.equal((await describe('degraded')).offlinePartitions, 1));
  await api.ok(PartitionResults, 'POST /topics/degraded/reassignment', {
    partitions: [{ partition: 0, replicas: [2, 3] }],
  });
  await retryUntilPasses(async () => {
    const [moving, lagging, offline] = (await describe('degraded')).partitions;
    assert.deepEqual(moving?.reassignment, {
      target: [2, 3],
      adding: [
        { broker: 2, isInSync: true, sizeBytes: moving?.sizeBytes },
        { broker: 3, isInSync: false, sizeBytes: null },
      ],
      removing: [1],
    });
    assert.deepEqual(
      [moving?.isUnderReplicated, lagging?.isUnderReplicated, lagging?.offlineReplicas],
      [false, true, [3]],
    );
    assert.deepEqual([offline?.leader, offline?.sizeBytes], [null, null]);
    const listed = (await api.ok(TopicList, 'GET /topics')).topics.find(({ name }) => name === 'degraded');
    assert.deepEqual(
      [
        listed?.reassigningPartitions,
        listed?.offlinePartitions,
        listed?.replicationFactor,
        listed?.sizeBytes,
      ],
      [1, 1, 2, null],
    );
  });
  const throttled = async () =>
    (await api.ok(TopicConfigs, 'GET /topics/degraded/configs')).configs.find(
      ({ name }) => name === 'follower.replication.throttled.replicas',
    )?.value;
  await retryUntilPasses(async () => assert.equal(await throttled(), '0:2,0:3'));
  await api.ok(PartitionResults, 'POST /topics/degraded/reassignment/cancel', {});
  await retryUntilPasses(async () => assert.equal(await throttled(), ''));
  const [restored] = (await describe('degraded')).partitions;
  assert.deepEqual([restored?.replicas, restored?.reassignment], [[1], null]);
});
