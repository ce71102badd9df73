// Protocol-level tests of consumers fetching from followers (KIP-392).
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { FetchResponse } from '../../src/protocol/messages/fetch.ts';
import { Fetch, ListOffsets } from '../broker/helpers/apis.ts';
import { recordsIn } from '../broker/helpers/broker-harness.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually } from '../harness/wait.ts';
import { waitForIsr, cliOf, partitionsOf, CLUSTER_WAIT, startInRacks } from './odradek-cluster.ts';

const TOPIC = 'orders';
/** Longer than the tests wait, so a response that is not immediate fails the test. */
const LONG_WAIT_MS = 20_000;
/** Indexed by node ID, which starts at 1. */
const RACKS = ['', 'a', 'b', 'c'];

type PartitionResponse = FetchResponse['responses'][number]['partitions'][number];

interface FetchOptions {
  readonly version?: number;
  readonly rack?: string;
  readonly maxWaitMs?: number;
  readonly leaderEpoch?: number;
  readonly readCommitted?: boolean;
}

/** Three nodes in different racks with a single-partition topic and a connection to each node. */
class RackCluster {
  readonly cluster: NodeCluster;
  readonly producer: Producer;
  readonly leader: number;
  readonly followers: readonly number[];
  readonly #clients: ReadonlyMap<number, TestClient>;

  private constructor(
    cluster: NodeCluster,
    producer: Producer,
    clients: ReadonlyMap<number, TestClient>,
    leader: number,
  ) {
    this.cluster = cluster;
    this.producer = producer;
    this.#clients = clients;
    this.leader = leader;
    this.followers = [...clients.keys()].filter((id) => id !== leader);
  }

  static async start(t: TestContext, settings: Readonly<Record<string, string>> = {}): Promise<RackCluster> {
    const cluster = await startInRacks(t, settings);
    await cliOf(cluster, 1).text(['topics', 'create', TOPIC, '--partitions', '1']);
    await waitForIsr(cluster, 1, TOPIC);
    const { ports, close } = realPorts();
    const clients = new Map<number, TestClient>();
    for (const { id, spec } of cluster.nodes) {
      const client = new TestClient(ports.network, { host: '127.0.0.1', port: spec.port ?? 0 });
      await client.open();
      clients.set(id, client);
    }
    const bootstrap = cluster.nodes.map(({ process }) => process.bootstrap);
    const producer = new Producer(ports, { bootstrap, transactionalId: 'writer', lingerMs: 0 });
    t.after(async () => {
      producer.close();
      for (const client of clients.values()) client.close();
      await close();
    });
    const [partition] = await partitionsOf(cluster, 1, TOPIC);
    return new RackCluster(cluster, producer, clients, partition?.leader ?? 0);
  }

  async fetch(nodeId: number, fetchOffset: number, options: FetchOptions = {}): Promise<PartitionResponse> {
    const { version = 12, rack = '', maxWaitMs = 0, leaderEpoch = -1, readCommitted = false } = options;
    const response = await this.#client(nodeId).call(Fetch, version, {
      maxWaitMs,
      minBytes: 1,
      isolationLevel: readCommitted ? 1 : 0,
      ...(version >= 11 ? { rackId: rack } : {}),
      topics: [
        {
          topic: TOPIC,
          partitions: [
            { partition: 0, fetchOffset, currentLeaderEpoch: leaderEpoch, partitionMaxBytes: 4 << 20 },
          ],
        },
      ],
    });
    return response.responses[0]?.partitions[0] as PartitionResponse;
  }

  async write(values: readonly (string | Buffer)[], end: 'commit' | 'abort' = 'commit'): Promise<void> {
    await this.producer.begin();
    await Promise.all(values.map((value) => this.producer.send({ topic: TOPIC, partition: 0, value })));
    await this.producer[end]();
  }

  /**
   * Waits until the high watermark and last stable offset are equal on all nodes, and returns that offset.
   */
  async waitForStableOffset(): Promise<number> {
    return await eventually(
      'all nodes have the same high watermark',
      async () => {
        const responses = await Promise.all([1, 2, 3].map((id) => this.fetch(id, 0)));
        const bounds = responses.flatMap(({ highWatermark, lastStableOffset }) => [
          highWatermark,
          lastStableOffset,
        ]);
        return new Set(bounds).size === 1 ? bounds[0] : null;
      },
      CLUSTER_WAIT,
    );
  }

  async listOffsetsError(nodeId: number): Promise<string> {
    const response = await this.#client(nodeId).call(ListOffsets, 7, {
      replicaId: -1,
      isolationLevel: 0,
      topics: [{ name: TOPIC, partitions: [{ partitionIndex: 0, currentLeaderEpoch: -1, timestamp: -1 }] }],
    });
    return errorName(response.topics[0]?.partitions[0]?.errorCode ?? ErrorCode.UNKNOWN_SERVER_ERROR);
  }

  #client(nodeId: number): TestClient {
    return this.#clients.get(nodeId) as TestClient;
  }
}

function valuesOf({ records }: PartitionResponse): string[] {
  return recordsIn(records).map(({ value }) => String(value).slice(0, 20));
}

async function checkRedirect(rackCluster: RackCluster): Promise<void> {
  const { leader, followers } = rackCluster;
  const sizes = [1, 3_000, 70_000, 900_000];
  for (const size of sizes) await rackCluster.write([`${size} ${'x'.repeat(size)}`]);
  await rackCluster.write(['aborted'], 'abort');
  await rackCluster.write(Array.from({ length: 300 }, (_, i) => `${i} ${'y'.repeat(i * 10)}`));
  const end = await rackCluster.waitForStableOffset();

  for (const follower of followers) {
    const redirect = await rackCluster.fetch(leader, 0, {
      rack: RACKS[follower] ?? '',
      maxWaitMs: LONG_WAIT_MS,
    });
    assert.equal(redirect.preferredReadReplica, follower);
    assert.equal(redirect.records?.length, 0);
    assert.equal(redirect.highWatermark, end);
    for (const readCommitted of [false, true]) {
      const fromFollower = await rackCluster.fetch(follower, 0, {
        rack: RACKS[follower] ?? '',
        readCommitted,
      });
      const fromLeader = await rackCluster.fetch(leader, 0, { readCommitted });
      assert.equal(fromFollower.preferredReadReplica, -1);
      assert.equal(valuesOf(fromFollower).length, valuesOf(fromLeader).length);
      assert.deepEqual(fromFollower, fromLeader);
      assert.equal(fromFollower.abortedTransactions?.length ?? 0, readCommitted ? 1 : 0);
    }
  }
  // The leader serves the fetch itself if the rack is its own, is empty, or has no replica.
  for (const rack of [RACKS[leader] ?? '', '', 'z'])
    assert.ok(((await rackCluster.fetch(leader, 0, { rack })).records?.length ?? 0) > 0, `rack ${rack}`);
}

async function checkRejections(rackCluster: RackCluster): Promise<void> {
  const { leader, followers } = rackCluster;
  await rackCluster.write(['one', 'two']);
  const end = await rackCluster.waitForStableOffset();
  const [follower = 0] = followers;
  const errorOf = async (id: number, offset: number, options: FetchOptions = {}) =>
    errorName((await rackCluster.fetch(id, offset, options)).errorCode);

  // Fetch version 11 is the first that may be served by a follower.
  assert.equal(await errorOf(follower, end, { version: 11 }), 'NONE');
  assert.equal(await errorOf(follower, end, { version: 10 }), 'NOT_LEADER_OR_FOLLOWER');
  assert.equal(await errorOf(leader, end, { version: 10 }), 'NONE');
  assert.equal(await errorOf(follower, end + 1), 'OFFSET_NOT_AVAILABLE');
  assert.equal(await errorOf(leader, end + 1), 'OFFSET_OUT_OF_RANGE');
  // No follower has this offset either, so the leader returns the error instead of redirecting.
  assert.equal(await errorOf(leader, end + 1, { rack: RACKS[follower] ?? '' }), 'OFFSET_OUT_OF_RANGE');
  assert.equal(await errorOf(follower, end, { leaderEpoch: 99 }), 'UNKNOWN_LEADER_EPOCH');
  assert.equal(await rackCluster.listOffsetsError(follower), 'NOT_LEADER_OR_FOLLOWER');

  // DeleteRecords completes only after every live follower has advanced its log start offset.
  await cliOf(rackCluster.cluster, leader).text(['topics', 'trim', `${TOPIC}:0`, '--offset', '1', '--yes']);
  for (const id of [leader, ...followers]) {
    assert.equal(await errorOf(id, 0), 'OFFSET_OUT_OF_RANGE', `node ${id}`);
    const { errorCode, logStartOffset } = await rackCluster.fetch(id, 1);
    assert.deepEqual([errorName(errorCode), logStartOffset], ['NONE', 1], `node ${id}`);
  }
}

async function checkDelayedFetch(rackCluster: RackCluster): Promise<void> {
  const { followers } = rackCluster;
  await rackCluster.write(['first']);
  let next = await rackCluster.waitForStableOffset();
  for (let round = 0; round < 20; round++) {
    const waiting = followers.map((id) =>
      rackCluster.fetch(id, next, { maxWaitMs: LONG_WAIT_MS / 4, readCommitted: round % 2 === 0 }),
    );
    await rackCluster.write([`${round} ${'x'.repeat(round * 40_000)}`]);
    for (const response of await Promise.all(waiting))
      assert.equal(valuesOf(response)[0]?.split(' ')[0], `${round}`);
    next = await rackCluster.waitForStableOffset();
  }
}

test('consumers fetch from followers', async (t) => {
  // With a long fetch wait, followers see a new high watermark in time only if the leader propagates it
  // immediately.
  const rackCluster = await RackCluster.start(t, { 'replica.fetch.wait.max.ms': String(LONG_WAIT_MS) });
  await t.test(
    'the leader redirects a consumer to the follower in its rack, which returns the same data',
    () => checkRedirect(rackCluster),
  );
  await t.test('a delayed fetch on a follower completes as soon as records are committed', () =>
    checkDelayedFetch(rackCluster),
  );
  await t.test(
    'a follower rejects unknown or deleted offsets, unknown epochs, old Fetch versions and ListOffsets',
    () => checkRejections(rackCluster),
  );
});
