// Coordinator behavior in a virtual cluster with default timeouts when a broker hangs or its metadata lags.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hostOf } from '../../sim/cluster/cluster-node.ts';
import { errorName } from '../../src/base/errors.ts';
import { OffsetCommit, OffsetFetch } from './helpers/apis.ts';
import type { TestClient } from './helpers/test-client.ts';
import {
  addPartitions,
  endTxn,
  countOpenTransactions,
  produce,
  stateOf,
} from './helpers/transaction-requests.ts';
import { Cluster, CONTROLLER } from './helpers/virtual-cluster.ts';

const STATE_TOPIC = '__transaction_state';
const OFFSETS_TOPIC = '__consumer_offsets';

test('a coordinator with stale metadata rejects a partition that it could not write a marker to', async () => {
  const cluster = await Cluster.start();
  const [leader, coordinator] = [await cluster.connect(1), await cluster.connect(2)];
  await cluster.createTopic(leader, STATE_TOPIC, [2]);
  const producer = await cluster.init(coordinator, 'app');
  cluster.machines.internet.block(hostOf(CONTROLLER), hostOf(2), 'one-way');
  await cluster.createTopic(leader, 'new', [1]);
  assert.equal(await cluster.write(leader, producer, 'new'), 'NOT_ENOUGH_REPLICAS');
  cluster.machines.internet.heal();
  await cluster.advance(3_000);
  assert.equal(await cluster.write(leader, producer, 'new'), 'NONE');
  assert.equal(await cluster.wait(endTxn(coordinator, 5, producer, true)), 'NONE');
  await cluster.advance(100);
  assert.equal(await cluster.wait(countOpenTransactions(leader, 'new')), 0);
});

test('a marker that waits for a hung follower does not delay the start of other transactions', async () => {
  const cluster = await Cluster.start();
  const client = await cluster.connect(1);
  await cluster.createTopic(client, STATE_TOPIC, [1]);
  await cluster.createTopic(client, 'replicated', [1, 2]);
  await cluster.createTopic(client, 'local', [1]);
  const [first, second] = [await cluster.init(client, 'first'), await cluster.init(client, 'second')];
  assert.equal(await cluster.write(client, first, 'replicated'), 'NONE');
  cluster.freeze(2);
  await cluster.wait(endTxn(client, 5, first, true));
  await cluster.advance(100);
  const startMs = cluster.nowMs;
  assert.equal(await cluster.write(client, second, 'local'), 'NONE');
  assert.ok(cluster.nowMs - startMs < 100, `took ${cluster.nowMs - startMs} ms`);
});

/** With these settings, a hung broker is fenced after about 2 s. */
const SHORT_SESSIONS = { 'broker.session.timeout.ms': '2000', 'broker.heartbeat.interval.ms': '500' };

test('a marker in flight to a hung leader is resent to the new leader', async () => {
  const cluster = await Cluster.start(SHORT_SESSIONS);
  const [coordinator, leader] = [await cluster.connect(1), await cluster.connect(2)];
  await cluster.createTopic(coordinator, STATE_TOPIC, [1]);
  await cluster.createTopic(coordinator, 'a', [2, 1]);
  const producer = await cluster.init(coordinator, 'app');
  assert.equal(await cluster.write(leader, producer, 'a'), 'NONE');
  cluster.freeze(2);
  await cluster.wait(endTxn(coordinator, 5, producer, true));
  await cluster.advance(4_000);
  assert.equal(await cluster.wait(stateOf(coordinator, producer)), 'CompleteCommit');
});

test('a verification in flight to a hung coordinator is resent to the new coordinator', async () => {
  const cluster = await Cluster.start(SHORT_SESSIONS);
  const [leader, coordinator] = [await cluster.connect(1), await cluster.connect(2)];
  await cluster.createTopic(leader, STATE_TOPIC, [2, 1]);
  await cluster.createTopic(leader, 'a', [1]);
  const producer = await cluster.init(coordinator, 'app');
  cluster.freeze(2);
  const startMs = cluster.nowMs;
  // NOT_ENOUGH_REPLICAS is allowed because the new coordinator may still be loading.
  assert.match(await cluster.write(leader, producer, 'a'), /^(NONE|NOT_ENOUGH_REPLICAS)$/);
  assert.ok(cluster.nowMs - startMs < 4_000, `took ${cluster.nowMs - startMs} ms`);
  await cluster.advance(100);
  assert.equal(await cluster.write(leader, producer, 'a'), 'NONE');
});

/**
 * Makes broker 2 the leader of the coordinator partitions and topic `a`, then disconnects it from the
 * controller until it is fenced. Broker 1 takes over, but broker 2 does not learn of that.
 * @param prepare runs while broker 2 is still the coordinator; its result is returned as `prepared`
 */
async function deposeBroker2<T>(prepare: (cluster: Cluster, client: TestClient) => Promise<T>) {
  const cluster = await Cluster.start({ 'transaction.state.log.min.isr': '1' });
  const [successor, deposed] = [await cluster.connect(1), await cluster.connect(2)];
  for (const topic of [STATE_TOPIC, OFFSETS_TOPIC, 'a']) await cluster.createTopic(successor, topic, [2, 1]);
  const prepared = await prepare(cluster, deposed);
  cluster.machines.internet.block(hostOf(CONTROLLER), hostOf(2));
  await cluster.advance(12_000);
  return { cluster, successor, deposed, prepared };
}

/** Lets broker 2's heartbeats succeed again while withholding the metadata that deposed it. */
async function healBeforeMetadata(cluster: Cluster, durationMs: number): Promise<void> {
  cluster.machines.internet.heal();
  cluster.machines.internet.stallResponses('raft-2');
  await cluster.advance(durationMs);
}

for (const heartbeats of ['fail', 'succeed'])
  test(`a deposed coordinator whose heartbeats ${heartbeats} does not fail a producer based on stale state`, async () => {
    const { cluster, successor, deposed, prepared } = await deposeBroker2(async (cluster, client) => {
      const producer = await cluster.init(client, 'app');
      assert.equal(await cluster.wait(endTxn(client, 5, producer, true)), 'INVALID_TXN_STATE');
      return producer;
    });
    assert.equal(await cluster.write(successor, prepared, 'a'), 'NONE');
    if (heartbeats === 'succeed') await healBeforeMetadata(cluster, 3_000);
    const write = [{ topic: 'a', sequence: 0 }];
    assert.equal(await cluster.wait(produce(deposed, 11, prepared, write)), 'NOT_ENOUGH_REPLICAS');
    assert.equal(await cluster.wait(endTxn(successor, 5, prepared, true)), 'NONE');
    const next = { ...prepared, producerEpoch: prepared.producerEpoch + 1 };
    assert.equal(await cluster.write(deposed, next, 'a'), 'NOT_ENOUGH_REPLICAS');
    assert.equal(await cluster.wait(endTxn(deposed, 5, prepared, true)), 'COORDINATOR_NOT_AVAILABLE');
    assert.equal(await cluster.write(successor, next, 'a'), 'NONE');
  });

test('a deposed coordinator does not mistake a new commit for a retry of the previous one', async () => {
  const { cluster, successor, deposed, prepared } = await deposeBroker2(async (cluster, client) => {
    const producer = await cluster.init(client, 'app');
    assert.equal(await cluster.wait(addPartitions(client, producer, [['a', 0]])), 'NONE');
    assert.equal(await cluster.wait(endTxn(client, 4, producer, true)), 'NONE');
    await cluster.advance(100);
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
