/** One case of the share group table: a group of its own, and a transcript that can be compared. */
import assert from 'node:assert/strict';
import { ErrorCode, errorName } from '../../../src/base/errors.ts';
import type { Admin } from '../../../src/client/admin/admin.ts';
import { alterConfigs, ConfigOperation, ResourceType } from '../../../src/client/admin/configs.ts';
import type { ClientPorts } from '../../../src/client/cluster.ts';
import { Producer, type ProducerOptions } from '../../../src/client/producer/producer.ts';
import type { InputOf, MessageOf, MessageSpec } from '../../../src/protocol/schema.ts';
import { DescribeConfigs } from '../../broker/helpers/apis.ts';
import { type TestApi, TestClient } from '../../broker/helpers/test-client.ts';
import { AlterShareGroupOffsets, DescribeShareGroupOffsets } from '../../share/share-apis.ts';
import { type FetchOptions, ShareSessionClient } from '../../share/share-member.ts';
import { eventually } from '../wait.ts';

export const WAIT = { timeoutMs: 15_000 };
export const UNKNOWN_TOPIC_ID = 'dW5rbm93bi10b3BpYy1pZA';
/** A fetch that should return records waits this long for the share partition to load. */
export const PATIENT = { maxWaitMs: 20_000 };
const DRAIN_WAIT_MS = 1500;
const UNCOMPARED_FIELDS = /[eE]rrorMessage|throttleTimeMs|^(port|records)$/;

type Settings = Readonly<Record<string, string>>;
export type ShareCases = Readonly<Record<string, (c: ShareCase) => Promise<unknown>>>;

/** Two brokers. The first one hosts all partitions. */
export interface ShareBrokers {
  readonly ports: ClientPorts;
  readonly admin: Admin;
  readonly brokerPorts: readonly number[];
  readonly topicIds: Map<string, string>;
}

export class ShareCase {
  readonly groupId: string;
  readonly brokers: ShareBrokers;
  readonly transcript: [step: string, result: string][] = [];
  /**
   * The topic that sessions fetch from. The default, `t`, has four batches of five records in partition 0.
   */
  topic = 't';
  readonly #resources: { close(): void }[] = [];
  readonly #members = new Map<string, ShareSessionClient>();
  #client: TestClient | undefined;

  constructor(brokers: ShareBrokers, groupId: string) {
    this.brokers = brokers;
    this.groupId = groupId;
  }

  get topicId(): string {
    return this.brokers.topicIds.get(this.topic) ?? assert.fail(this.topic);
  }

  /** Adds a result to the transcript, without messages and IDs, and with its lists sorted. */
  note(step: string, result: unknown): void {
    const normalize = (key: string, value: unknown): unknown => {
      if (UNCOMPARED_FIELDS.test(key)) return undefined;
      if (/[eE]rrorCode$/.test(key)) return value === 0 ? undefined : errorName(value as number);
      if (!Array.isArray(value)) return value;
      return value.map(format).sort();
    };
    const format = (value: unknown): string => {
      let text = JSON.stringify(value, normalize).replace(/["\\]/g, '');
      for (const [name, id] of this.brokers.topicIds) text = text.replaceAll(id, `<${name}>`);
      // Which partition the assignor moves to a second member is arbitrary.
      return text.replace(/partitions:\[\d\]/g, 'partitions:[one]');
    };
    this.transcript.push([step, format(result)]);
  }

  async call<Q extends MessageSpec, R extends MessageSpec>(
    api: TestApi<Q, R>,
    version: number,
    body: InputOf<Q>,
  ): Promise<MessageOf<R>> {
    this.#client ??= await this.#connect(0);
    return await this.#client.call(api, version, body);
  }

  async member(memberId: string, brokerIndex = 0): Promise<ShareSessionClient> {
    const ids = { groupId: this.groupId, memberId, topicId: this.topicId };
    const member =
      this.#members.get(memberId) ?? new ShareSessionClient(await this.#connect(brokerIndex), ids);
    this.#members.set(memberId, member);
    return member;
  }

  async fetch(memberId: string, options: FetchOptions = PATIENT): Promise<void> {
    this.note(`${memberId} fetches`, await (await this.member(memberId)).fetch(options));
  }

  async acknowledge(memberId: string, text: string): Promise<void> {
    this.note(`${memberId}: ${text}`, await (await this.member(memberId)).acknowledge(text));
  }

  /** Notes all records that a new member can acquire, with their delivery counts. */
  async drain(memberId = 'z'): Promise<void> {
    const member = await this.member(memberId);
    const counts: number[] = [];
    for (let isEmpty = false; !isEmpty;) {
      const { responses } = await member.fetchResponse({ maxWaitMs: DRAIN_WAIT_MS });
      const ranges = responses.flatMap(({ partitions }) => partitions.flatMap((p) => p.acquiredRecords));
      for (const { firstOffset, lastOffset, deliveryCount } of ranges)
        for (let offset = firstOffset; offset <= lastOffset; offset++) counts[offset] = deliveryCount;
      isEmpty = ranges.length === 0;
    }
    this.note('delivery counts by offset', Array.from(counts, (count) => count || '.').join(''));
  }

  async noteLag(): Promise<void> {
    const { groups } = await this.call(DescribeShareGroupOffsets, 1, {
      groups: [{ groupId: this.groupId, topics: [{ topicName: this.topic, partitions: [0] }] }],
    });
    const partition = groups[0]?.topics[0]?.partitions[0];
    this.note('lag', partition?.lag ?? null);
    this.note('start offset', partition?.startOffset ?? null);
  }

  /** Creates the group, which starts at `startOffset`. */
  async startAt(startOffset: number, configs: Settings = {}): Promise<void> {
    const resource = { type: ResourceType.GROUP, name: this.groupId };
    const changes = Object.entries(configs).map(([name, value]) => ({
      name,
      value,
      operation: ConfigOperation.SET,
    }));
    if (changes.length > 0) {
      assert.equal((await alterConfigs(this.brokers.admin, [resource], changes))[0]?.error, null);
      const resources = [
        { resourceType: resource.type, resourceName: resource.name, configurationKeys: null },
      ];
      const isApplied = async () => {
        const { results } = await this.call(DescribeConfigs, 4, { resources });
        return changes.every(({ name, value }) =>
          results[0]?.configs.some((config) => config.name === name && config.value === value),
        );
      };
      await eventually('the group settings apply', isApplied, WAIT);
    }
    const topics = [{ topicName: this.topic, partitions: [{ partitionIndex: 0, startOffset }] }];
    let errorCodes: (number | undefined)[] = [];
    const isTopicKnown = async () => {
      const response = await this.call(AlterShareGroupOffsets, 0, { groupId: this.groupId, topics });
      errorCodes = [response.errorCode, response.responses[0]?.partitions[0]?.errorCode];
      return errorCodes[1] !== ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    };
    // Kafka's coordinators learn of a new topic asynchronously, after the broker accepts writes to it.
    await eventually('the coordinators know the topic', isTopicKnown, WAIT);
    assert.deepEqual(errorCodes, [ErrorCode.NONE, ErrorCode.NONE]);
  }

  /** Creates a topic with two partitions, and makes it the case's topic. */
  async createTopic(name = this.groupId, configs: Settings = {}): Promise<void> {
    const { admin, topicIds } = this.brokers;
    const assignments = [0, 1].map((partitionIndex) => ({ partitionIndex, brokerIds: [1] }));
    const [result] = await admin.createTopics([{ name, assignments, configs }]);
    assert.ok(result?.error === null);
    topicIds.set(name, result.topicId);
    this.topic = name;
  }

  producer(options: Partial<ProducerOptions> = {}): Producer {
    const bootstrap = [`127.0.0.1:${this.brokers.brokerPorts[0]}`];
    const producer = new Producer(this.brokers.ports, { bootstrap, ...options });
    this.#resources.push(producer);
    return producer;
  }

  /** Appends one batch of each size to partition 0. */
  async produce(sizes: readonly number[], producer = this.producer()): Promise<void> {
    const headers = [{ key: 'h', value: Buffer.from('header') }];
    for (const [batch, size] of sizes.entries()) {
      const records = Array.from({ length: size }, (_, i) => ({
        key: `k${i}`,
        value: `v${batch}.${i}`,
        headers,
      }));
      await Promise.all(
        records.map((record) => producer.send({ topic: this.topic, partition: 0, ...record })),
      );
    }
  }

  close(): void {
    for (const resource of this.#resources) resource.close();
  }

  async #connect(brokerIndex: number): Promise<TestClient> {
    const port = this.brokers.brokerPorts[brokerIndex] as number;
    const client = new TestClient(this.brokers.ports.network, { host: '127.0.0.1', port });
    this.#resources.push(client);
    await client.open();
    return client;
  }
}

/** Returns a case for each combination, named `state | request`. */
export function combine(states: ShareCases, requests: ShareCases, after: ShareCases[string]): ShareCases {
  const cases: Record<string, ShareCases[string]> = {};
  for (const [state, prepare] of Object.entries(states))
    for (const [request, send] of Object.entries(requests))
      cases[`${state} | ${request}`] = async (c) => {
        await prepare(c);
        c.note('response', await send(c));
        await after(c);
      };
  return cases;
}
