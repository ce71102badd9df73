// Coordinator behavior in a virtual cluster with default timeouts when a broker hangs or its metadata lags.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClusterMachines } from '../../sim/cluster/cluster-machines.ts';
import { BROKER_PORT, hostOf } from '../../sim/cluster/cluster-node.ts';
import type { ClusterFaults } from '../../sim/cluster/cluster-scenario.ts';
import { World } from '../../sim/core/world.ts';
import { errorName } from '../../src/base/errors.ts';
import { Random } from '../../src/base/random.ts';
import { CreateTopics, OffsetCommit, OffsetFetch } from './helpers/apis.ts';
import { TestClient } from './helpers/test-client.ts';
import {
  addPartitions,
  endTxn,
  initProducer,
  countOpenTransactions,
  type Producer,
  produce,
  stateOf,
} from './helpers/transaction-requests.ts';

const CONTROLLER = 9;
const STATE_TOPIC = '__transaction_state';
const OFFSETS_TOPIC = '__consumer_offsets';
const NO_FAULTS: ClusterFaults = {
  stopEveryMs: 0,
  powerShare: 0,
  killShare: 0,
  downMs: [0],
  partitionEveryMs: 0,
  freezeEveryMs: 0,
  dropConnectionEveryMs: 0,
  disk: 'fast',
  diskFaultEveryMs: 0,
  diskFaults: [],
  changeVotersEveryMs: 0,
};

/** Brokers 1 and 2 with a dedicated controller. */
class Cluster {
  readonly world = new World(new Random(1), {
    print: null,
    isIdempotent: () => true,
    hasRetention: () => false,
    checkInternals: true,
    checkers: [],
  });
  readonly machines: ClusterMachines;
  readonly #clients;

  constructor(settings: Readonly<Record<string, string>>) {
    const nodes = [1, 2, CONTROLLER].map((id) => ({
      id,
      isBroker: id !== CONTROLLER,
      isController: id === CONTROLLER,
    }));
    const plan = {
      nodes,
      hasDynamicVoters: false,
      faults: NO_FAULTS,
      settings: { 'transaction.state.log.num.partitions': '1', ...settings },
    };
    this.machines = new ClusterMachines(this.world, plan, []);
    this.#clients = this.machines.internet.host('client');
  }

  static async start(settings: Readonly<Record<string, string>> = {}): Promise<Cluster> {
    const cluster = new Cluster(settings);
    await cluster.machines.start();
    await cluster.machines.expectEventually(() => cluster.machines.findHealthProblem());
    return cluster;
  }

  get nowMs(): number {
    return this.world.clock.monotonicMs();
  }

  async wait<T>(promise: Promise<T>): Promise<T> {
    const result = await this.world.clock.drive(promise, 120_000);
    assert.equal(this.world.failure, null);
    return result;
  }

  advance(durationMs: number): Promise<void> {
    return this.wait(
      new Promise((resolve) => void this.world.clock.schedule(this.nowMs + durationMs, resolve)),
    );
  }

  async connect(brokerId: number): Promise<TestClient> {
    const client = new TestClient(this.#clients, { host: hostOf(brokerId), port: BROKER_PORT });
    await this.wait(client.open());
    return client;
  }

  async createTopic(client: TestClient, name: string, brokerIds: readonly number[]): Promise<void> {
    const topic = {
      name,
      numPartitions: -1,
      replicationFactor: -1,
      assignments: [{ partitionIndex: 0, brokerIds }],
      configs: [],
    };
    const { topics } = await this.wait(client.call(CreateTopics, 7, { topics: [topic] }));
    assert.equal(topics[0]?.errorCode, 0);
    await this.advance(600);
  }

  async init(client: TestClient, transactionalId: string): Promise<Producer> {
    const producer = await this.wait(initProducer(client, transactionalId));
    assert.equal(producer.error, 'NONE');
    return producer;
  }

  write(client: TestClient, producer: Producer, topic: string): Promise<string> {
    return this.wait(produce(client, 12, producer, [{ topic, sequence: 0 }]));
  }

  freeze(brokerId: number): void {
    this.machines.nodes.find(({ id }) => id === brokerId)?.machine.freeze();
  }
}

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
