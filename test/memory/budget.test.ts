import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode } from '../../src/base/errors.ts';
import { findHealthProblems, uncachedSource } from '../../src/client/admin/cluster-health.ts';
import { topologyOf } from '../../src/coordinator/group/streams/testing/streams-fixtures.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { DeleteGroupsRequest, DeleteGroupsResponse } from '../../src/protocol/messages/delete-groups.ts';
import { JoinGroupRequest, JoinGroupResponse } from '../../src/protocol/messages/join-group.ts';
import { ShareFetchRequest, ShareFetchResponse } from '../../src/protocol/messages/share-fetch.ts';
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
  OffsetCommit,
  OffsetFetch,
  Produce,
} from '../broker/helpers/apis.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import type { Settings } from '../harness/cluster/virtual-node.ts';
import { parseMetrics } from '../harness/metrics-page.ts';
import { append, commit, idempotentBatch, initProducer, produceRequest, TOPIC } from './requests.ts';

const { NONE, COORDINATOR_LOAD_IN_PROGRESS, NOT_ENOUGH_REPLICAS } = ErrorCode;
const HOUR_MS = 3_600_000;

async function start(brokers = [1], overrides: Settings = {}) {
  const settings = {
    'odradek.memory.limit.bytes': String(1 << 20),
    'group.initial.rebalance.delay.ms': '0',
    ...overrides,
  };
  const cluster = await VirtualBrokers.startWith({ brokers, controllers: [1], settings });
  await cluster.createTopic(TOPIC, [[1], [1]]);
  const client = await cluster.connect(1);
  for (const keyType of [0, 1]) await cluster.wait(client.call(FindCoordinator, 3, { key: 'k', keyType }));
  await cluster.runFor(1000);
  const usedBytes = async (component: string) =>
    parseMetrics(await cluster.metrics(1)).get(`odradek_memory_used_bytes{component="${component}"}`);
  /** Returns how many entries were accepted before the first rejection. */
  const fill = async (rejection: number, add: (i: number) => Promise<number>): Promise<number> => {
    for (let i = 0; i < 1500; i++) {
      const code = await cluster.wait(add(i));
      if (code === rejection && i > 10) return i;
      assert.equal(code, NONE);
    }
    return assert.fail('nothing was rejected');
  };
  return { cluster, client, usedBytes, fill };
}

test('at their share, new producers are rejected until idle ones expire', async () => {
  const { cluster, client, usedBytes, fill } = await start([1], {
    'producer.id.expiration.ms': '25000',
    'producer.id.expiration.check.interval.ms': '5000',
    'log.flush.offset.checkpoint.interval.ms': '1000',
  });
  const open = cluster.producer({ transactionalId: 'open' });
  await cluster.wait(open.begin());
  await cluster.wait(open.send({ topic: TOPIC, partition: 0, value: 'v' }));
  const log = () => cluster.broker(1).partition(TOPIC, 0)?.log;
  const send = (id: number, sequence: number) =>
    append(client, idempotentBatch(1e6 + id, sequence, cluster.clock.wallMs()));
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
  await cluster.runFor(1000);
  cluster.node(1).kill('process');
  await cluster.startNode(1);
  await cluster.runFor(1000);
  assert.equal(log()?.producerCount, 3, 'recovery does not rebuild expired producers');
  await cluster.wait(
    (await cluster.connect(1)).call(DeleteTopics, 5, { topicNames: [TOPIC], timeoutMs: 5000 }),
  );
  await cluster.runFor(1000);
  assert.equal(await usedBytes('producers'), 0);
});

test('a late retry is recognized although producers have used their share', async () => {
  const { cluster, client, fill } = await start();
  const batch = (id: number) => idempotentBatch(1e6 + id, 0, cluster.clock.wallMs());
  await fill(NOT_ENOUGH_REPLICAS, (i) => append(client, batch(i)));
  await cluster.runFor(16 * 60_000);
  const retry = (await cluster.connect(1)).call(Produce, 11, produceRequest(batch(0)));
  assert.equal((await cluster.wait(retry)).responses[0]?.partitionResponses[0]?.baseOffset, 0);
});

test('near their share, producers that are idle by the clock of the broker are evicted', async () => {
  const { cluster, client, fill } = await start([1], { 'transaction.max.timeout.ms': String(3 * HOUR_MS) });
  const open = cluster.producer({ transactionalId: 'open', transactionTimeoutMs: 3 * HOUR_MS });
  await cluster.wait(open.begin());
  await cluster.wait(open.send({ topic: TOPIC, partition: 0, value: 'v' }));
  const log = () => cluster.broker(1).partition(TOPIC, 0)?.log;
  // Neither an old timestamp nor a future one says how long a producer has been idle.
  const backfill = (sequence: number) => idempotentBatch(1, sequence, cluster.clock.wallMs() - 5 * HOUR_MS);
  await cluster.wait(append(client, backfill(0)));
  await fill(NOT_ENOUGH_REPLICAS, (i) =>
    append(client, idempotentBatch(1e6 + i, 0, cluster.clock.wallMs() + HOUR_MS)),
  );
  await cluster.runFor(HOUR_MS - 60_000);
  const late = await cluster.connect(1);
  assert.equal((await cluster.wait(initProducer(late))).errorCode, COORDINATOR_LOAD_IN_PROGRESS);
  assert.equal(await cluster.wait(append(late, backfill(1))), NONE);
  const endOffset = log()?.logEndOffset;
  await cluster.runFor(4 * 60_000);
  assert.equal(log()?.producerCount, 2, 'the active producer and the open transaction remain');
  assert.equal(await cluster.wait(append(late, backfill(1))), NONE);
  assert.equal(log()?.logEndOffset, endOffset, 'the retry is not appended');
  assert.equal((await cluster.wait(initProducer(late))).errorCode, NONE);
  await cluster.wait(open.commit());
  await cluster.runFor(1000);
  cluster.node(1).kill('process');
  await cluster.startNode(1);
  await cluster.runFor(1000);
  assert.equal(log()?.producerCount, 2, 'recovery does not rebuild evicted producers');
});

test('producers may use the memory that groups leave, except for their reserve', async () => {
  const { client, fill, usedBytes } = await start();
  await fill(NOT_ENOUGH_REPLICAS, (i) => append(client, idempotentBatch(1e6 + i, 0)));
  assert.ok(Number(await usedBytes('producers')) > (1 << 20) * 0.3);
  await fill(COORDINATOR_LOAD_IN_PROGRESS, (i) => commit(client, `g${i}`));
  assert.ok(Number(await usedBytes('groups')) < (1 << 20) * 0.03);
});

test('each share that rejects logs one warning per minute', async () => {
  const { cluster, client, fill } = await start();
  const warned = () =>
    cluster
      .node(1)
      .log.flatMap(({ event, component }) => (event === 'broker.memory_share_full' ? [component] : []));
  await fill(COORDINATOR_LOAD_IN_PROGRESS, (i) => commit(client, `g${i}`));
  await fill(NOT_ENOUGH_REPLICAS, (i) => append(client, idempotentBatch(1e6 + i, 0)));
  await cluster.wait(commit(client, 'rejected'));
  assert.deepEqual(warned(), ['groups', 'producers']);
  await cluster.runFor(60_000);
  await cluster.wait(commit(client, 'rejected'));
  assert.deepEqual(warned(), ['groups', 'producers', 'groups']);
});

/** Commits an offset with 4,000 bytes of metadata, and returns the error code. */
async function commitLarge(client: TestClient, groupId: string): Promise<number> {
  const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: 'm'.repeat(4000) }];
  const request = { groupId, memberId: '', topics: [{ name: TOPIC, partitions }] };
  return (await client.call(OffsetCommit, 8, request)).topics[0]?.partitions[0]?.errorCode ?? -1;
}

/** Fills two brokers with groups and kills one. The other's heap is measured as full. */
async function deferTakeover() {
  const heapBytes = 1 << 20;
  const heap = { usedBytes: heapBytes };
  const memoryLimits = { heapBytes: () => heapBytes, usedHeapBytes: () => heap.usedBytes };
  const settings = { 'offsets.topic.num.partitions': '2', 'offsets.topic.replication.factor': '2' };
  const cluster = await VirtualBrokers.startWith({
    brokers: [1, 2],
    controllers: [1],
    settings,
    memoryLimits,
  });
  await cluster.createTopic(TOPIC, [[1]]);
  const [survivor, other] = [await cluster.connect(1), await cluster.connect(2)];
  await cluster.wait(survivor.call(FindCoordinator, 3, { key: 'k', keyType: 0 }));
  await cluster.runFor(1000);
  const own: string[] = [];
  let foreign = '';
  for (let i = 0; i < 250; i++) {
    if ((await cluster.wait(commitLarge(survivor, `g${i}`))) === NONE) own.push(`g${i}`);
    if ((await cluster.wait(commitLarge(other, `g${i}`))) === NONE) foreign = `g${i}`;
  }
  cluster.node(2).kill('process');
  await cluster.runFor(30_000);
  const metrics = parseMetrics(await cluster.metrics(1));
  assert.ok(Number(metrics.get('odradek_memory_used_bytes{component="groups"}')) < heapBytes * 0.7);
  const fetch = () =>
    cluster.wait(survivor.call(OffsetFetch, 7, { groupId: foreign, topics: null, groups: [] }));
  assert.equal((await fetch()).errorCode, COORDINATOR_LOAD_IN_PROGRESS);
  return { cluster, survivor, own, fetch, heap };
}

test("a broker loads another one's groups if they are smaller than their estimate", async () => {
  const { cluster, fetch, heap } = await deferTakeover();
  heap.usedBytes /= 2;
  await cluster.runFor(11_000);
  assert.equal((await fetch()).topics[0]?.partitions[0]?.committedOffset, 7);
});

test("a broker loads another one's groups only when they fit into its heap", async () => {
  const { cluster, survivor, own, fetch } = await deferTakeover();
  assert.equal(await cluster.wait(commitLarge(survivor, own[0] as string)), NONE);
  await cluster.wait(
    survivor.call({ request: DeleteGroupsRequest, response: DeleteGroupsResponse }, 2, { groupsNames: own }),
  );
  await cluster.runFor(11_000);
  assert.equal((await fetch()).topics[0]?.partitions[0]?.committedOffset, 7);
});

test('a broker loads its own groups however large their estimate is', async () => {
  const topology = { brokers: [1], controllers: [1], settings: { 'offsets.topic.num.partitions': '1' } };
  let heapBytes = 8 << 20;
  const cluster = await VirtualBrokers.startWith({
    ...topology,
    memoryLimits: { heapBytes: () => heapBytes },
  });
  await cluster.createTopic(TOPIC, [[1]]);
  const client = await cluster.connect(1);
  await cluster.wait(client.call(FindCoordinator, 3, { key: 'k', keyType: 0 }));
  await cluster.runFor(1000);
  for (let i = 0; i < 120; i++) assert.equal(await cluster.wait(commitLarge(client, `g${i}`)), NONE);
  cluster.node(1).kill('process');
  heapBytes = 1 << 20;
  await cluster.startNode(1);
  await cluster.runFor(1000);
  assert.equal(await cluster.wait(commitLarge(await cluster.connect(1), 'g119')), NONE);
});

test('clients that do not read their responses are disconnected, and a burst of readers is not', async () => {
  const { cluster, client, usedBytes } = await start([1], { 'odradek.memory.limit.bytes': String(32 << 20) });
  await cluster.wait(commitLarge(client, 'g'));
  const topics = [{ name: TOPIC, partitionIndexes: Array.from({ length: 250 }, () => 0) }];
  const request = { groupId: 'g', topics, groups: [] };
  const clients: TestClient[] = [];
  while (clients.length < 12) clients.push(await cluster.connect(1));
  await cluster.wait(Promise.all(clients.map((each) => each.call(OffsetFetch, 7, request))));
  for (const each of clients) {
    each.setReading(false);
    for (let i = 0; i < 3; i++) each.sendOneWay(OffsetFetch.request, 7, request);
  }
  await cluster.runFor(3500);
  const bytes = Number(await usedBytes('responses'));
  assert.ok(bytes > 2 << 20 && bytes < 6 << 20, `${bytes} bytes`);
  await cluster.wait(client.call(OffsetFetch, 7, request));
  await cluster.runFor(7000);
  assert.ok(cluster.node(1).log.filter(({ event }) => event === 'connection.responses_unread').length > 0);
  assert.ok(Number(await usedBytes('responses')) <= 2 << 20);
  for (const each of clients) each.close();
  await cluster.runFor(1000);
  assert.equal(await usedBytes('responses'), 0);
});

test('a queued request is counted once', async () => {
  const { cluster, client, usedBytes } = await start();
  const topics = [{ topic: TOPIC, partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1 }] }];
  const fetch = encodeRequest(Fetch, 12, 1, 'c', { maxWaitMs: 5000, minBytes: 1, topics });
  const queued = encodeRequest(ApiVersions, 0, 2, 'c'.repeat(90), {});
  client.sendRaw(Buffer.concat([...fetch, ...queued] as Buffer[]));
  await cluster.runFor(100);
  assert.equal(await usedBytes('requests'), 100);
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
    const startMs = cluster.clock.monotonicMs();
    await cluster.wait(join(client, 'rejected'));
    assert.equal(cluster.clock.monotonicMs() - startMs >= 500, /consumer|share|streams/.test(type));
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

for (const [type, join] of Object.entries(JOINS).filter(([name]) => /classic|consumer/.test(name))) {
  test(`a limited number of ${type} members can join existing groups when offsets exceed the share`, async () => {
    const { cluster, client, fill } = await start();
    const count = await fill(COORDINATOR_LOAD_IN_PROGRESS, (i) => commit(client, `g${i}`));
    const partitions = [{ partitionIndex: 0, committedOffset: 0, committedMetadata: 'm'.repeat(500) }];
    await fill(COORDINATOR_LOAD_IN_PROGRESS, async (i) => {
      const request = { groupId: `g${i}`, memberId: '', topics: [{ name: TOPIC, partitions }] };
      return (await client.call(OffsetCommit, 8, request)).topics[0]?.partitions[0]?.errorCode ?? -1;
    });
    const tryJoin = async (i: number) => (await cluster.wait(join(client, `g${i}`))).errorCode;
    let joined = 0;
    while ((await tryJoin(joined)) === NONE) joined++;
    assert.ok(joined > 0 && joined < count / 4, `${joined} joined`);
    await cluster.runFor(60_000);
    assert.equal(await tryJoin(joined), NONE, 'the expired members made room');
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

test('an abandoned fetch session neither blocks share consumers nor makes the broker unhealthy', async () => {
  const { cluster, client } = await start();
  const partitions = Array.from({ length: 100 }, (_, partition) => ({
    partition,
    fetchOffset: 0,
    partitionMaxBytes: 1,
  }));
  const wait = { maxWaitMs: 0, minBytes: 0 };
  const { sessionId } = await cluster.wait(
    client.call(Fetch, 12, { ...wait, sessionEpoch: 0, topics: [{ topic: TOPIC, partitions }] }),
  );
  assert.notEqual(sessionId, 0);
  const { errorCode } = await cluster.wait(
    client.call({ request: ShareFetchRequest, response: ShareFetchResponse }, 1, {
      ...wait,
      groupId: 'g',
      memberId: 'AAAAAAAAAAAAAAAAAAAAAg',
      shareSessionEpoch: 0,
      maxRecords: 1,
      batchSize: 1,
      topics: [],
      forgottenTopicsData: [],
    }),
  );
  const findings = await cluster.wait(findHealthProblems(uncachedSource(cluster.admin)));
  assert.deepEqual([errorCode, findings.filter(({ code }) => code === 'memory_share_full')], [NONE, []]);
});

test('a follower connects through a listener whose share clients have used', async () => {
  const { cluster, client, usedBytes } = await start([1, 2]);
  await cluster.createTopic('replicated', [[1, 2]]);
  cluster.node(2).kill('process');
  await cluster.waitUntil('the ISR shrinks', () => cluster.partition('replicated').isr.length === 1);
  for (let i = 0; i < 55; i++) await cluster.connect(1);
  await cluster.runFor(100);
  assert.ok(Number(await usedBytes('connections')) < ((1 << 20) / 8) * 1.15);
  await cluster.startNode(2);
  await cluster.waitUntil('the ISR expands', () => cluster.partition('replicated').isr.length === 2);
  await cluster.wait(client.call(ApiVersions, 0, {}));
});
