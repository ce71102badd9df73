/** Three real nodes with a topic that is produced to continuously, for share consumers to process. */
import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { Admin } from '../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import { electLeaders } from '../../src/client/admin/elections.ts';
import { Producer } from '../../src/client/producer/producer.ts';
import type { InputOf, MessageOf, MessageSpec } from '../../src/protocol/schema.ts';
import { type TestApi, TestClient } from '../broker/helpers/test-client.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { NodeCluster } from '../harness/cluster/node-cluster.ts';
import type { NodeProgram } from '../harness/cluster/node-program.ts';
import { eventually, retryUntilPasses } from '../harness/wait.ts';
import { DescribeShareGroupOffsets } from './share-apis.ts';
import type { ShareWorkers } from './share-workers.ts';

export const QUEUE = 'queue';
export const WAIT = { timeoutMs: 20_000, intervalMs: 200 };
const PARTITIONS = [0, 1, 2];
const PRODUCE_INTERVAL_MS = 100;
const RECORDS_PER_BATCH = 4;

const SETTINGS = {
  'default.replication.factor': '3',
  'min.insync.replicas': '2',
  'offsets.topic.num.partitions': '1',
  'offsets.topic.replication.factor': '3',
  'transaction.state.log.replication.factor': '3',
  'share.coordinator.state.topic.replication.factor': '3',
  'share.coordinator.state.topic.min.isr': '2',
  'group.share.heartbeat.interval.ms': '500',
  'group.share.min.heartbeat.interval.ms': '500',
};

export class QueueCluster {
  readonly cluster: NodeCluster;
  readonly admin: Admin;
  readonly producer: Producer;
  /** The offset after the last acknowledged record of each partition. */
  readonly endOffsets = PARTITIONS.map(() => 0);
  readonly #ports = realPorts();
  /** The acknowledged values by `partition:offset`. */
  readonly #produced = new Map<string, string>();
  readonly #sends: Promise<unknown>[] = [];
  readonly #errors: unknown[] = [];
  #timer: NodeJS.Timeout | undefined;

  private constructor(t: TestContext, cluster: NodeCluster) {
    this.cluster = cluster;
    const options = { bootstrap: cluster.bootstrap.split(','), requestTimeoutMs: 4000 };
    this.admin = new Admin(this.#ports.ports, options);
    this.producer = new Producer(this.#ports.ports, options);
    t.after(async () => {
      clearInterval(this.#timer);
      this.producer.close();
      this.admin.close();
      await this.#ports.close();
    });
  }

  /** Starts the nodes and the producer. The given groups start at the earliest offset. */
  static async start(
    t: TestContext,
    program: NodeProgram,
    groups: readonly string[],
    settings: Readonly<Record<string, string>> = {},
  ): Promise<QueueCluster> {
    const nodes = [1, 2, 3].map((id) => ({ id, roles: 'broker,controller' as const, program }));
    const plan = { voters: 'configured' as const, nodes, settings: { ...SETTINGS, ...settings } };
    const queue = new QueueCluster(t, await NodeCluster.start(t, plan));
    const results = [
      ...(await queue.admin.createTopics([{ name: QUEUE, numPartitions: PARTITIONS.length }])),
      ...(await alterConfigs(
        queue.admin,
        groups.map((name) => ({ type: ResourceType.GROUP, name })),
        [{ name: 'share.auto.offset.reset', operation: ConfigOperation.SET, value: 'earliest' }],
      )),
    ];
    for (const { error } of results) assert.equal(error, null);
    queue.#timer = setInterval(() => queue.#produce(), PRODUCE_INTERVAL_MS);
    return queue;
  }

  /** Returns the leader of each partition. */
  async leaders(topic: string): Promise<number[]> {
    const [{ partitions } = assert.fail(`no topic ${topic}`)] = await this.admin.describeTopics([topic]);
    return partitions.map(({ leader }) => leader);
  }

  async groupCoordinator(): Promise<number> {
    return (await this.leaders('__consumer_offsets'))[0] as number;
  }

  async connect(nodeId: number): Promise<TestClient> {
    const { port } = this.cluster.node(nodeId).process;
    const client = new TestClient(this.#ports.ports.network, { host: '127.0.0.1', port });
    await client.open();
    return client;
  }

  async callCoordinator<Q extends MessageSpec, R extends MessageSpec>(
    api: TestApi<Q, R>,
    version: number,
    body: InputOf<Q>,
  ): Promise<MessageOf<R>> {
    const client = await this.connect(await this.groupCoordinator());
    return await client.call(api, version, body).finally(() => client.close());
  }

  /** Returns the start offset and the lag of each of the group's partitions. */
  async offsets(groupId: string): Promise<{ startOffset: number; lag: number }[]> {
    const request = { groups: [{ groupId, topics: null }] };
    const { groups } = await this.callCoordinator(DescribeShareGroupOffsets, 1, request);
    return groups
      .flatMap(({ topics }) => topics.flatMap(({ partitions }) => partitions))
      .sort((a, b) => a.partitionIndex - b.partitionIndex)
      .map(({ startOffset, lag }) => ({ startOffset, lag }));
  }

  /** Waits until all replicas are in sync and the preferred ones lead, so that every node has every role. */
  async restoreLeaders(): Promise<void> {
    const isRestored = async (): Promise<boolean> => {
      await electLeaders(this.admin, 'preferred', null);
      return (await this.admin.describeTopics(null)).every(({ partitions }) =>
        partitions.every(({ leader, replicas, isr }) => leader === replicas[0] && isr.length === 3),
      );
    };
    await eventually('the preferred replicas lead', isRestored, WAIT);
  }

  /** Waits until each group has completed a record in every partition that is produced from now on. */
  async waitForProgress(groups: readonly ShareWorkers[], step: string): Promise<void> {
    const offsets = this.endOffsets.map((offset) => offset + 2 * RECORDS_PER_BATCH);
    for (const workers of groups) await workers.waitForOffsets(offsets, step, WAIT);
  }

  /** Stops producing, and checks that each group processes every record. */
  async finish(groups: readonly ShareWorkers[]): Promise<void> {
    clearInterval(this.#timer);
    await Promise.all(this.#sends);
    assert.deepEqual(this.#errors, []);
    for (const { group } of groups) {
      const lags = async () => (await this.offsets(group)).map(({ lag }) => lag);
      await retryUntilPasses(async () => assert.deepEqual(await lags(), [0, 0, 0], group), WAIT);
    }
    await Promise.all(groups.map((workers) => workers.stop()));
    for (const { group, fetched } of groups) {
      const missing = [...this.#produced].filter(([key, value]) => fetched.get(key) !== value);
      assert.deepEqual(missing, [], `${group} has missed records`);
      assert.equal(fetched.size, this.#produced.size);
    }
  }

  #produce(): void {
    for (const partition of PARTITIONS) {
      for (let i = 0; i < RECORDS_PER_BATCH; i++) {
        const value = String(this.#sends.length);
        const onSent = ({ offset }: { offset: number }): void => {
          this.#produced.set(`${partition}:${offset}`, value);
          this.endOffsets[partition] = offset + 1;
        };
        const sent = this.producer.send({ topic: QUEUE, partition, value });
        this.#sends.push(sent.then(onSent, (error) => this.#errors.push(error)));
      }
    }
  }
}
