/** A three-broker cluster in virtual time, with helpers for share groups. */
import assert from 'node:assert/strict';
import { ErrorCode } from '../../src/base/errors.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../src/client/admin/configs.ts';
import type { Producer } from '../../src/client/producer/producer.ts';
import { partitionFor } from '../../src/coordinator/runtime/partition-for.ts';
import {
  AlterShareGroupOffsetsRequest,
  AlterShareGroupOffsetsResponse,
} from '../../src/protocol/messages/alter-share-group-offsets.ts';
import {
  DescribeShareGroupOffsetsRequest,
  DescribeShareGroupOffsetsResponse,
} from '../../src/protocol/messages/describe-share-group-offsets.ts';
import {
  ShareGroupHeartbeatRequest,
  ShareGroupHeartbeatResponse,
} from '../../src/protocol/messages/share-group-heartbeat.ts';
import type { InputOf, MessageOf, MessageSpec } from '../../src/protocol/schema.ts';
import { FindCoordinator } from '../broker/helpers/apis.ts';
import { type TestApi, TestClient } from '../broker/helpers/test-client.ts';
import { VirtualBrokers } from '../harness/cluster/virtual-brokers.ts';
import { type FetchOptions, ShareSessionClient } from './share-member.ts';

const Heartbeat = { request: ShareGroupHeartbeatRequest, response: ShareGroupHeartbeatResponse };
const AlterOffsets = { request: AlterShareGroupOffsetsRequest, response: AlterShareGroupOffsetsResponse };
const DescribeOffsets = {
  request: DescribeShareGroupOffsetsRequest,
  response: DescribeShareGroupOffsetsResponse,
};
export const STATE_TOPIC = '__share_group_state';

type Settings = Record<string, string>;

/** `ShareSessionClient` with calls that advance virtual time. */
export interface Member {
  readonly session: ShareSessionClient;
  fetch(options?: FetchOptions): Promise<string>;
  acknowledge(...args: Parameters<ShareSessionClient['acknowledge']>): Promise<string>;
  close(): Promise<string>;
}

export class ShareCluster {
  readonly brokers: VirtualBrokers;
  readonly #producer: Producer;

  private constructor(brokers: VirtualBrokers) {
    this.brokers = brokers;
    this.#producer = brokers.producer();
  }

  static async start(settings: Settings = {}, features: Record<string, number> = {}): Promise<ShareCluster> {
    const internalTopics = {
      'offsets.topic.num.partitions': '1',
      'offsets.topic.replication.factor': '3',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '3',
      'share.coordinator.state.topic.replication.factor': '3',
      'share.coordinator.state.topic.min.isr': '2',
    };
    const cluster = new ShareCluster(
      await VirtualBrokers.start({ ...internalTopics, ...settings }, features),
    );
    await cluster.call(1, FindCoordinator, 3, { key: 'any', keyType: 0 });
    await cluster.brokers.runFor(500);
    return cluster;
  }

  topicId(name: string): string {
    return this.brokers.image.topics.byName(name)?.id ?? assert.fail(`no topic ${name}`);
  }

  /** The partition of `__share_group_state` for a queue. */
  statePartition(name: string): number {
    return partitionFor(`${name}:${this.topicId(name)}:0`, 3);
  }

  get groupCoordinator(): number {
    return this.brokers.partition('__consumer_offsets').leader;
  }

  async connect(brokerId: number): Promise<TestClient> {
    const client = new TestClient(this.brokers.clientPorts.network, { host: `n${brokerId}`, port: 9092 });
    await this.brokers.wait(client.open());
    return client;
  }

  async call<Q extends MessageSpec, R extends MessageSpec>(
    brokerId: number,
    api: TestApi<Q, R>,
    version: number,
    body: InputOf<Q>,
  ): Promise<MessageOf<R>> {
    const client = await this.connect(brokerId);
    const response = await this.brokers.wait(client.call(api, version, body));
    client.close();
    return response;
  }

  /** Creates a topic with one partition, and a share group of the same name that reads it from the start. */
  async createQueue(
    name: string,
    options: { group?: Settings; topic?: Settings; replicas?: number[] } = {},
  ): Promise<void> {
    await this.brokers.createTopic(name, [options.replicas ?? [1, 2, 3]], options.topic);
    await this.configureGroup(name, { 'share.auto.offset.reset': 'earliest', ...options.group });
    assert.equal(await this.alterOffset(name, -1), ErrorCode.NONE);
  }

  async configureGroup(name: string, configs: Settings): Promise<void> {
    const changes = Object.entries(configs).map(([key, value]) => ({
      name: key,
      operation: ConfigOperation.SET,
      value,
    }));
    const results = await this.brokers.wait(
      alterConfigs(this.brokers.admin, [{ type: ResourceType.GROUP, name }], changes),
    );
    assert.deepEqual(
      results.map(({ error }) => error),
      [null],
    );
    await this.brokers.runFor(100);
  }

  /** Appends one batch of each size. */
  async produce(topic: string, ...sizes: number[]): Promise<void> {
    for (const size of sizes)
      await this.produceBatch(
        topic,
        Array.from({ length: size }, (_, i) => ({ value: `v${i}` })),
      );
  }

  async produceBatch(
    topic: string,
    records: { key?: string; value: string }[],
    producer = this.#producer,
  ): Promise<void> {
    await this.brokers.wait(
      Promise.all(records.map((record) => producer.send({ topic, partition: 0, ...record }))),
    );
  }

  async member(
    name: string,
    memberId = 'a',
    brokerId = this.brokers.partition(name).leader,
  ): Promise<Member> {
    const session = new ShareSessionClient(await this.connect(brokerId), {
      groupId: name,
      memberId,
      topicId: this.topicId(name),
    });
    return {
      session,
      fetch: (options) => this.brokers.wait(session.fetch(options)),
      acknowledge: (...args) => this.brokers.wait(session.acknowledge(...args)),
      close: () => this.brokers.wait(session.close()),
    };
  }

  heartbeat(request: InputOf<typeof ShareGroupHeartbeatRequest>): Promise<ShareGroupHeartbeatResponse> {
    return this.call(this.groupCoordinator, Heartbeat, 1, request);
  }

  async alterOffset(name: string, startOffset: number, indexes = [0]): Promise<number> {
    const topics = [
      { topicName: name, partitions: indexes.map((partitionIndex) => ({ partitionIndex, startOffset })) },
    ];
    const { errorCode, responses } = await this.call(this.groupCoordinator, AlterOffsets, 0, {
      groupId: name,
      topics,
    });
    return errorCode || (responses[0]?.partitions[0]?.errorCode ?? -1);
  }

  /** Returns the start offset and the lag of each of the group's partitions. */
  async offsets(groupId: string): Promise<[number, number][]> {
    const { groups } = await this.call(this.groupCoordinator, DescribeOffsets, 1, {
      groups: [{ groupId, topics: null }],
    });
    assert.equal(groups[0]?.errorCode, ErrorCode.NONE);
    return groups[0].topics.flatMap(({ partitions }) =>
      partitions.map(({ startOffset, lag }): [number, number] => [startOffset, lag]),
    );
  }
}
