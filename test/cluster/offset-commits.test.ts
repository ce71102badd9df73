// Continuously commits and fetches offsets while group coordinators are killed, stopped and restarted.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ErrorCode, errorName } from '../../src/base/errors.ts';
import { FindCoordinator, OffsetCommit, OffsetFetch } from '../broker/helpers/apis.ts';
import { TestClient } from '../broker/helpers/test-client.ts';
import type { NodeCluster } from '../harness/cluster/node-cluster.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { eventually, sleep } from '../harness/wait.ts';
import { waitForIsr, cliOf, prepareCluster, REPLICATED, CLUSTER_WAIT } from './odradek-cluster.ts';
import { IS_FULL } from '../harness/rounds.ts';

const GROUPS = 12;
const OUTAGES = [
  [1, 'kill'],
  [2, 'stop'],
  [3, 'kill'],
  [1, 'stop'],
] as const;
const RETRY_INTERVAL_MS = 20;
/** An OffsetCommit and OffsetFetch version that identifies topics by name. */
const TOPIC_NAME_VERSION = 9;
const KEY_TYPE_GROUP = 0;
/** Errors that every client handles by rediscovering the coordinator or retrying. */
const RETRIABLE_ERRORS: readonly string[] = [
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

  /**
   * Returns an open connection to the node.
   * @throws Error if the node is unreachable
   */
  async connectTo(id: number): Promise<TestClient> {
    let client = this.#clients.get(id);
    if (client === undefined || client.closeReason !== null) {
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
      await this.#retryOnCoordinator(async (client) => await this.#commit(client, next));
      this.committed = next;
      const read = await this.#retryOnCoordinator(async (client) => await this.#fetchOffset(client));
      assert.equal(read, next, `${this.#groupId} reads back its committed offset`);
    }
  }

  /** Retries `send` until it succeeds, looking up the coordinator through a random node on each attempt. */
  async #retryOnCoordinator<T>(send: (client: TestClient) => Promise<T | null>): Promise<T> {
    const attempt = async (): Promise<T | null> => {
      const bootstrapClient = await this.#connections.connectTo(1 + Math.floor(Math.random() * 3));
      const request = { keyType: KEY_TYPE_GROUP, coordinatorKeys: [this.#groupId] };
      const { coordinators } = await bootstrapClient.call(FindCoordinator, 6, request);
      const [coordinator] = coordinators;
      if (coordinator === undefined || !this.#recordResult(coordinator.errorCode)) return null;
      return await send(await this.#connections.connectTo(coordinator.nodeId));
    };
    return await eventually(this.#groupId, attempt, { ...CLUSTER_WAIT, intervalMs: RETRY_INTERVAL_MS });
  }

  async #commit(client: TestClient, committedOffset: number): Promise<true | null> {
    const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: '' }];
    const body = { groupId: this.#groupId, memberId: '', topics: [{ name: 't', partitions }] };
    const { topics } = await client.call(OffsetCommit, TOPIC_NAME_VERSION, body);
    return this.#recordResult(topics[0]?.partitions[0]?.errorCode ?? -1) ? true : null;
  }

  async #fetchOffset(client: TestClient): Promise<number | null> {
    const topics = [{ name: 't', partitionIndexes: [0] }];
    const body = { groups: [{ groupId: this.#groupId, topics }], requireStable: true };
    const [group] = (await client.call(OffsetFetch, TOPIC_NAME_VERSION, body)).groups;
    return this.#recordResult(group?.errorCode ?? -1)
      ? (group?.topics[0]?.partitions[0]?.committedOffset ?? -1)
      : null;
  }

  /** Records the error, if any, and returns whether the request succeeded. */
  #recordResult(errorCode: number): boolean {
    if (errorCode !== ErrorCode.NONE) this.#errors.add(errorName(errorCode));
    return errorCode === ErrorCode.NONE;
  }
}

test('coordinator failover loses no committed offsets and causes only retriable errors', async (t) => {
  const cluster = await prepareCluster(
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
  const restartNodes = async (): Promise<void> => {
    for (const [id, stopMethod] of OUTAGES.slice(0, IS_FULL ? undefined : 2)) {
      await sleep(500);
      const before = committers.map(({ committed }) => committed);
      await cluster.node(id).process[stopMethod]();
      const hasProgressed = () => committers.every(({ committed }, i) => committed > (before[i] ?? 0) + 3);
      await eventually(`all groups commit without node ${id}`, hasProgressed, CLUSTER_WAIT);
      await cluster.start([id]);
      await waitForIsr(cluster, id, '__consumer_offsets');
    }
  };
  try {
    await Promise.all([
      committing,
      restartNodes().finally(() => {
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
    [...errors].filter((name) => !RETRIABLE_ERRORS.includes(name)),
    [],
  );
});
