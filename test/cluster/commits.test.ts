// Continuously commits and fetches offsets while group coordinators are killed, stopped and restarted.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { FindCoordinator, OffsetCommit, OffsetFetch } from '../broker/apis.ts';
import { TestClient } from '../broker/test-client.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { realPorts } from '../harness/own-client.ts';
import { eventually, sleep } from '../harness/wait.ts';
import { allInSync, cliOf, prepareOwn, REPLICATED, SOON } from './own-cluster.ts';

const GROUPS = 12;
const PAUSE_MS = 20;
/** An OffsetCommit and OffsetFetch version that identifies topics by name. */
const BY_NAME = 9;
const KEY_TYPE_GROUP = 0;
/** Errors that every client handles by rediscovering the coordinator or retrying. */
const PASSING: readonly string[] = [
  'COORDINATOR_LOAD_IN_PROGRESS',
  'COORDINATOR_NOT_AVAILABLE',
  'NOT_COORDINATOR',
];

/** One connection per node, reopened on demand. */
class Connections {
  readonly #cluster: NodeCluster;
  readonly #ports = realPorts();
  readonly #clients = new Map<number, TestClient>();

  constructor(cluster: NodeCluster) {
    this.#cluster = cluster;
  }

  /** @throws Error if the node is unreachable */
  async to(id: number): Promise<TestClient> {
    let client = this.#clients.get(id);
    if (client === undefined || client.closed !== null) {
      const address = { host: '127.0.0.1', port: this.#cluster.node(id).process.port };
      client = new TestClient(this.#ports.ports.network, address);
      this.#clients.set(id, client);
    }
    await client.open();
    return client;
  }

  async close(): Promise<void> {
    for (const client of this.#clients.values()) client.close();
    await this.#ports.close();
  }
}

/** Commits offsets 1, 2, 3 and so on for one group, and fetches each offset back. */
class Committer {
  readonly #groupId: string;
  readonly #connections: Connections;
  /** Names of the error codes received so far. */
  readonly #errors: Set<string>;
  committed = 0;

  constructor(groupId: string, connections: Connections, errors: Set<string>) {
    this.#groupId = groupId;
    this.#connections = connections;
    this.#errors = errors;
  }

  async run(isStopped: () => boolean): Promise<void> {
    while (!isStopped()) {
      const next = this.committed + 1;
      await this.#untilDone(async (client) => await this.#commit(client, next));
      this.committed = next;
      const read = await this.#untilDone(async (client) => await this.#read(client));
      assert.equal(read, next, `${this.#groupId} reads back its committed offset`);
    }
  }

  /** Retries `send` until it succeeds, looking up the coordinator through a random node on each attempt. */
  async #untilDone<T>(act: (client: TestClient) => Promise<T | null>): Promise<T> {
    const ask = async (): Promise<T | null> => {
      const finder = await this.#connections.to(1 + Math.floor(Math.random() * 3));
      const request = { keyType: KEY_TYPE_GROUP, coordinatorKeys: [this.#groupId] };
      const { coordinators } = await finder.call(FindCoordinator, 6, request);
      const [found] = coordinators;
      if (found === undefined || !this.#isFine(found.errorCode)) return null;
      return await act(await this.#connections.to(found.nodeId));
    };
    return await eventually(this.#groupId, ask, { ...SOON, intervalMs: PAUSE_MS });
  }

  async #commit(client: TestClient, committedOffset: number): Promise<true | null> {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }];
    const body = { groupId: this.#groupId, memberId: '', topics: [{ name: 't', partitions }] };
    const { topics } = await client.call(OffsetCommit, BY_NAME, body);
    return this.#isFine(topics[0]?.partitions[0]?.errorCode ?? -1) ? true : null;
  }

  async #read(client: TestClient): Promise<number | null> {
    const topics = [{ name: 't', partitionIndexes: [0] }];
    const body = { groups: [{ groupId: this.#groupId, topics }], requireStable: true };
    const [group] = (await client.call(OffsetFetch, BY_NAME, body)).groups;
    return this.#isFine(group?.errorCode ?? -1)
      ? (group?.topics[0]?.partitions[0]?.committedOffset ?? -1)
      : null;
  }

  #isFine(errorCode: number): boolean {
    if (errorCode !== ErrorCode.NONE) this.#errors.add(errorName(errorCode));
    return errorCode === ErrorCode.NONE;
  }
}

test('coordinator failover loses no committed offsets and causes only retriable errors', async (t) => {
  const cluster = await prepareOwn(
    t,
    ['broker,controller', 'broker,controller', 'broker,controller'],
    REPLICATED,
  );
  await cluster.format();
  await cluster.start();
  await cliOf(cluster, 1).text(['topics', 'create', 't', '--partitions', '1']);
  const connections = new Connections(cluster);
  const errors = new Set<string>();
  const committers = Array.from({ length: GROUPS }, (_, i) => new Committer(`g${i}`, connections, errors));
  let isStopped = false;
  const committing = Promise.all(committers.map((committer) => committer.run(() => isStopped)));
  const moving = async (): Promise<void> => {
    for (const [id, end] of [
      [1, 'kill'],
      [2, 'stop'],
      [3, 'kill'],
      [1, 'stop'],
    ] as const) {
      await sleep(500);
      const before = committers.map(({ committed }) => committed);
      await cluster.node(id).process[end]();
      const goesOn = () => committers.every(({ committed }, i) => committed > (before[i] ?? 0) + 3);
      await eventually(`all groups commit without node ${id}`, goesOn, SOON);
      await cluster.start([id]);
      await allInSync(cluster, id, '__consumer_offsets');
    }
  };
  try {
    await Promise.all([
      committing,
      moving().finally(() => {
        isStopped = true;
      }),
    ]);
  } finally {
    await Promise.allSettled([committing]);
    await connections.close();
  }
  const count = committers.reduce((sum, { committed }) => sum + committed, 0);
  t.diagnostic(`${count} commits; errors: ${[...errors].join(', ') || 'none'}`);
  assert.deepEqual(
    [...errors].filter((name) => !PASSING.includes(name)),
    [],
  );
});
