import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { topologyOf } from '../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../../src/protocol/messages/join-group.ts';
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../src/protocol/messages/share-group-heartbeat.ts';
import {
  StreamsGroupHeartbeatRequest,
  StreamsGroupHeartbeatResponse,
} from '../../src/protocol/messages/streams-group-heartbeat.ts';
import {
  ApiVersions,
  ConsumerGroupHeartbeat,
  DeleteTopics,
  Fetch,
  FindCoordinator,
} from '../broker/helpers/apis.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { parseMetrics } from '../harness/metrics-page.ts';
import { append, commit, idempotentBatch, initProducer, TOPIC } from './requests.ts';

const { NONE, COORDINATOR_LOAD_IN_PROGRESS, NOT_ENOUGH_REPLICAS } = ErrorCode;

async function start() {
  const settings = {
    'odradek.memory.limit.bytes': String(1 << 20),
    'odradek.producer.id.min.idle.ms': '20000',
    'group.initial.rebalance.delay.ms': '0',
  };
  const cluster = await VirtualBrokers.startWith({ brokers: [1], controllers: [1], settings });
  await cluster.createTopic(TOPIC, [[1], [1]]);
  const client = await cluster.connect(1);
  for (const keyType of [0, 1]) await cluster.wait(client.call(FindCoordinator, 3, { key: 'k', keyType }));
  await cluster.runFor(1000);
  const usedBytes = async (component: string) =>
    parseMetrics(await cluster.metrics(1)).get(`odradek_memory_used_bytes{component="${component}"}`);
  /** Returns how many entries were accepted before the first rejection. */
  const fill = async (rejection: number, add: (i: number) => Promise<number>): Promise<number> => {
    for (let i = 0; i < 500; i++) {
      const code = await cluster.wait(add(i));
      if (code === rejection && i > 10) return i;
      assert.equal(code, NONE);
    }
    return assert.fail('nothing was rejected');
  };
  return { cluster, client, usedBytes, fill };
}

test('at their share, new producers are rejected until idle ones are evicted', async () => {
  const { cluster, client, usedBytes, fill } = await start();
  const open = cluster.producer({ transactionalId: 'open' });
  await cluster.wait(open.begin());
  await cluster.wait(open.send({ topic: TOPIC, partition: 0, value: 'v' }));
  const log = () => cluster.broker(1).partition(TOPIC, 0)?.log;
  const send = (id: number, sequence: number) => append(client, idempotentBatch(1e6 + id, sequence));
  const count = await fill(NOT_ENOUGH_REPLICAS, (i) => send(i, 0));
  assert.equal((await cluster.wait(initProducer(client))).errorCode, COORDINATOR_LOAD_IN_PROGRESS);
  await cluster.runFor(19_000);
  assert.equal(log()?.producerCount, count + 1, 'all of them may still retry');
  assert.equal(await cluster.wait(send(0, 1)), NONE);
  assert.equal(await cluster.wait(send(count, 0)), NOT_ENOUGH_REPLICAS);
  await cluster.runFor(15_000);
  assert.equal(log()?.producerCount, 2, 'the active producer and the open transaction remain');
  assert.equal(await cluster.wait(send(count, 1)), NOT_ENOUGH_REPLICAS, 'it would overtake sequence 0');
  for (const sequence of [0, 1]) assert.equal(await cluster.wait(send(count, sequence)), NONE);
  await cluster.wait(open.commit());
  await cluster.runFor(65_000);
  cluster.node(1).kill('process');
  await cluster.startNode(1);
  await cluster.runFor(1000);
  assert.equal(log()?.producerCount, 3, 'recovery does not rebuild evicted producers');
  await cluster.wait(
    (await cluster.connect(1)).call(DeleteTopics, 5, { topicNames: [TOPIC], timeoutMs: 5000 }),
  );
  await cluster.runFor(1000);
  assert.equal(await usedBytes('producers'), 0);
});

const member = { memberId: 'm', memberEpoch: 0, rebalanceTimeoutMs: 10_000 };
const JOINS: Record<string, (client: TestClient, groupId: string) => Promise<{ errorCode: number }>> = {
  simple: async (client, groupId) => ({ errorCode: await commit(client, groupId) }),
  classic: (client, groupId) =>
    client.call({ request: JoinGroupRequest, response: JoinGroupResponse }, 3, {
      ...member,
      groupId,
      memberId: '',
      sessionTimeoutMs: 10_000,
      protocolType: 'p',
      protocols: [{ name: 'n', metadata: Buffer.alloc(5000) }],
    }),
  consumer: (client, groupId) =>
    client.call(ConsumerGroupHeartbeat, 1, {
      ...member,
      groupId,
      subscribedTopicNames: [TOPIC],
      topicPartitions: [],
    }),
  share: (client, groupId) =>
    client.call({ request: ShareGroupHeartbeatRequest, response: ShareGroupHeartbeatResponse }, 1, {
      ...member,
      groupId,
      subscribedTopicNames: [TOPIC],
    }),
  streams: (client, groupId) =>
    client.call({ request: StreamsGroupHeartbeatRequest, response: StreamsGroupHeartbeatResponse }, 0, {
      ...member,
      groupId,
      endpointInformationEpoch: 0,
      processId: 'p',
      topology: topologyOf({ sourceTopics: [TOPIC] }),
      activeTasks: [],
      standbyTasks: [],
      warmupTasks: [],
    }),
};

for (const [type, join] of Object.entries(JOINS)) {
  test(`new ${type} groups are rejected at the share, and deleting them frees all their memory`, async () => {
    const { cluster, client, usedBytes, fill } = await start();
    assert.equal(await cluster.wait(commit(client, 'existing')), NONE);
    const count = await fill(
      COORDINATOR_LOAD_IN_PROGRESS,
      async (i) => (await join(client, `g${i}`)).errorCode,
    );
    assert.equal(await cluster.wait(commit(client, 'existing')), NONE);
    const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
    assert.ok(findings.some(({ code }) => code === 'memory_share_full'));
    await cluster.runFor(60_000);
    const groupsNames = ['existing', ...Array.from({ length: count }, (_, i) => `g${i}`)];
    await cluster.wait(
      client.call({ request: DeleteGroupsRequest, response: DeleteGroupsResponse }, 2, { groupsNames }),
    );
    assert.equal(await usedBytes('groups'), 0);
  });
}

test('new transactional IDs are rejected at their share, and known ones are not', async () => {
  const { cluster, client, fill } = await start();
  await fill(COORDINATOR_LOAD_IN_PROGRESS, async (i) => (await initProducer(client, `id${i}`)).errorCode);
  assert.equal((await cluster.wait(initProducer(client, 'id0'))).errorCode, NONE);
});

test('a consumer fetches without a session when the sessions have used their share', async () => {
  const { client, fill } = await start();
  const noSession = Number.POSITIVE_INFINITY;
  const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }];
  await fill(noSession, async () => {
    const { errorCode, sessionId } = await client.call(Fetch, 12, {
      maxWaitMs: 0,
      minBytes: 0,
      sessionEpoch: 0,
      topics,
    });
    return errorCode === NONE && sessionId === 0 ? noSession : errorCode;
  });
});

test('a connection above the share waits until another one closes', async () => {
  const { cluster, client, usedBytes } = await start();
  for (let i = 0; i < 100 && Number(await usedBytes('connections')) < (1 << 20) / 8; i++)
    await cluster.wait((await cluster.connect(1)).call(ApiVersions, 0, {}));
  const waiting = await cluster.connect(1);
  const response = waiting.call(ApiVersions, 0, {});
  await cluster.runFor(1000);
  assert.deepEqual(waiting.receivedCorrelationIds, []);
  client.close();
  await cluster.wait(response);
});
