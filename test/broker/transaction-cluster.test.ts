// Coordinator behavior in a virtual cluster with default timeouts when a broker hangs or its metadata lags.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { errorName } from '../../src/base/errors.ts';
import { OffsetCommit, OffsetFetch } from './helpers/apis.ts';
import type { TestClient } from './helpers/test-client.ts';
import {
  addPartitions,
  endTxn,
  countOpenTransactions,
  initProducer,
  type Producer,
  produce,
  stateOf,
} from './helpers/transaction-requests.ts';
import { createTopic } from '../control/requests.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';

const STATE_TOPIC = '__transaction_state';
const OFFSETS_TOPIC = '__consumer_offsets';

function startCluster(overrides: Record<string, string> = {}): Promise<VirtualBrokers> {
  const settings = { 'transaction.state.log.num.partitions': '1', ...overrides };
  return VirtualBrokers.startWith({ brokers: [1, 2], controllers: [9], settings });
}

/** Gives the replicas time to create their logs and a coordinator time to load. */
async function createReadyTopic(cluster: VirtualBrokers, name: string, replicas: number[]): Promise<void> {
  await createTopic(cluster, name, replicas);
  await cluster.runFor(600);
}

async function init(cluster: VirtualBrokers, client: TestClient, transactionalId: string): Promise<Producer> {
  const producer = await cluster.wait(initProducer(client, transactionalId));
  assert.equal(producer.error, 'NONE');
  return producer;
}

function write(
  cluster: VirtualBrokers,
  client: TestClient,
  producer: Producer,
  topic: string,
): Promise<string> {
  return cluster.wait(produce(client, 12, producer, [{ topic, sequence: 0 }]));
}

test('a coordinator with stale metadata rejects a partition that it could not write a marker to', async () => {
  const cluster = await startCluster();
  const [leader, coordinator] = [await cluster.connect(1), await cluster.connect(2)];
  await createReadyTopic(cluster, STATE_TOPIC, [2]);
  const producer = await init(cluster, coordinator, 'app');
  cluster.internet.block('n9', 'n2', 'one-way');
  await createReadyTopic(cluster, 'new', [1]);
  assert.equal(await write(cluster, leader, producer, 'new'), 'NOT_ENOUGH_REPLICAS');
  cluster.internet.heal();
  await cluster.runFor(3_000);
  assert.equal(await write(cluster, leader, producer, 'new'), 'NONE');
  assert.equal(await cluster.wait(endTxn(coordinator, 5, producer, true)), 'NONE');
  await cluster.runFor(100);
  assert.equal(await cluster.wait(countOpenTransactions(leader, 'new')), 0);
});

test('a marker that waits for a hung follower does not delay the start of other transactions', async () => {
  const cluster = await startCluster();
  const client = await cluster.connect(1);
  await createReadyTopic(cluster, STATE_TOPIC, [1]);
  await createReadyTopic(cluster, 'replicated', [1, 2]);
  await createReadyTopic(cluster, 'local', [1]);
  const [first, second] = [await init(cluster, client, 'first'), await init(cluster, client, 'second')];
  assert.equal(await write(cluster, client, first, 'replicated'), 'NONE');
  cluster.node(2).freeze();
  await cluster.wait(endTxn(client, 5, first, true));
  await cluster.runFor(100);
  const startMs = cluster.nowMs;
  assert.equal(await write(cluster, client, second, 'local'), 'NONE');
  assert.ok(cluster.nowMs - startMs < 100, `took ${cluster.nowMs - startMs} ms`);
});

/** With these settings, a hung broker is fenced after about 2 s. */
const SHORT_SESSIONS = { 'broker.session.timeout.ms': '2000', 'broker.heartbeat.interval.ms': '500' };

test('a marker in flight to a hung leader is resent to the new leader', async () => {
  const cluster = await startCluster(SHORT_SESSIONS);
  const [coordinator, leader] = [await cluster.connect(1), await cluster.connect(2)];
  await createReadyTopic(cluster, STATE_TOPIC, [1]);
  await createReadyTopic(cluster, 'a', [2, 1]);
  const producer = await init(cluster, coordinator, 'app');
  assert.equal(await write(cluster, leader, producer, 'a'), 'NONE');
  cluster.node(2).freeze();
  await cluster.wait(endTxn(coordinator, 5, producer, true));
  await cluster.runFor(4_000);
  assert.equal(await cluster.wait(stateOf(coordinator, producer)), 'CompleteCommit');
});

test('a verification in flight to a hung coordinator is resent to the new coordinator', async () => {
  const cluster = await startCluster(SHORT_SESSIONS);
  const [leader, coordinator] = [await cluster.connect(1), await cluster.connect(2)];
  await createReadyTopic(cluster, STATE_TOPIC, [2, 1]);
  await createReadyTopic(cluster, 'a', [1]);
  const producer = await init(cluster, coordinator, 'app');
  cluster.node(2).freeze();
  const startMs = cluster.nowMs;
  // NOT_ENOUGH_REPLICAS is allowed because the new coordinator may still be loading.
  assert.match(await write(cluster, leader, producer, 'a'), /^(NONE|NOT_ENOUGH_REPLICAS)$/);
  assert.ok(cluster.nowMs - startMs < 4_000, `took ${cluster.nowMs - startMs} ms`);
  await cluster.runFor(100);
  assert.equal(await write(cluster, leader, producer, 'a'), 'NONE');
});

/**
 * Makes broker 2 the leader of the coordinator partitions and topic `a`, then disconnects it from the
 * controller until it is fenced. Broker 1 takes over, but broker 2 does not learn of that.
 * @param prepare runs while broker 2 is still the coordinator; its result is returned as `prepared`
 */
async function deposeBroker2<T>(prepare: (cluster: VirtualBrokers, client: TestClient) => Promise<T>) {
  const cluster = await startCluster({ 'transaction.state.log.min.isr': '1' });
  const [successor, deposed] = [await cluster.connect(1), await cluster.connect(2)];
  for (const topic of [STATE_TOPIC, OFFSETS_TOPIC, 'a']) await createReadyTopic(cluster, topic, [2, 1]);
  const prepared = await prepare(cluster, deposed);
  cluster.internet.block('n9', 'n2');
  await cluster.runFor(12_000);
  return { cluster, successor, deposed, prepared };
}

/** Lets broker 2's heartbeats succeed again while withholding the metadata that deposed it. */
async function healBeforeMetadata(cluster: VirtualBrokers, durationMs: number): Promise<void> {
  cluster.internet.heal();
  cluster.internet.stallResponses('raft-2');
  await cluster.runFor(durationMs);
}

for (const heartbeats of ['fail', 'succeed'])
  test(`a deposed coordinator whose heartbeats ${heartbeats} does not fail a producer based on stale state`, async () => {
    const { cluster, successor, deposed, prepared } = await deposeBroker2(async (cluster, client) => {
      const producer = await init(cluster, client, 'app');
      assert.equal(await cluster.wait(endTxn(client, 5, producer, true)), 'INVALID_TXN_STATE');
      return producer;
    });
    assert.equal(await write(cluster, successor, prepared, 'a'), 'NONE');
    if (heartbeats === 'succeed') await healBeforeMetadata(cluster, 3_000);
    const batches = [{ topic: 'a', sequence: 0 }];
    assert.equal(await cluster.wait(produce(deposed, 11, prepared, batches)), 'NOT_ENOUGH_REPLICAS');
    assert.equal(await cluster.wait(endTxn(successor, 5, prepared, true)), 'NONE');
    const next = { ...prepared, producerEpoch: prepared.producerEpoch + 1 };
    assert.equal(await write(cluster, deposed, next, 'a'), 'NOT_ENOUGH_REPLICAS');
    assert.equal(await cluster.wait(endTxn(deposed, 5, prepared, true)), 'COORDINATOR_NOT_AVAILABLE');
    assert.equal(await write(cluster, successor, next, 'a'), 'NONE');
  });

test('a deposed coordinator does not mistake a new commit for a retry of the previous one', async () => {
  const { cluster, successor, deposed, prepared } = await deposeBroker2(async (cluster, client) => {
    const producer = await init(cluster, client, 'app');
    assert.equal(await cluster.wait(addPartitions(client, producer, [['a', 0]])), 'NONE');
    assert.equal(await cluster.wait(endTxn(client, 4, producer, true)), 'NONE');
    await cluster.runFor(100);
    assert.equal(await cluster.wait(endTxn(client, 4, producer, true)), 'NONE');
    return producer;
  });
  assert.equal(await cluster.wait(addPartitions(successor, prepared, [['a', 0]])), 'NONE');
  assert.equal(await cluster.wait(endTxn(deposed, 4, prepared, true)), 'COORDINATOR_NOT_AVAILABLE');
});

test('a deposed group coordinator whose heartbeats succeed does not return stale offsets', async () => {
  const commit = async (client: TestClient, committedOffset: number) => {
    const topics = [
      { name: 'a', partitions: [{ partitionIndex: 0, committedOffset, committedMetadata: '' }] },
    ];
    const response = await client.call(OffsetCommit, 8, { groupId: 'g', topics });
    assert.equal(response.topics[0]?.partitions[0]?.errorCode, 0);
  };
  const { cluster, successor, deposed } = await deposeBroker2((cluster, client) =>
    cluster.wait(commit(client, 1)),
  );
  await cluster.wait(commit(successor, 2));
  await healBeforeMetadata(cluster, 6_000);
  const { groups } = await cluster.wait(
    deposed.call(OffsetFetch, 8, { groups: [{ groupId: 'g', topics: null }] }),
  );
  assert.deepEqual(groups[0]?.topics, []);
  assert.equal(errorName(groups[0]?.errorCode ?? -1), 'NOT_COORDINATOR');
});
