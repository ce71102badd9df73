/** Record batch helpers and a single-broker test harness. */
import type { Broker } from '../../../src/node/broker.ts';
import { FastCompute } from '../../../sim/virtual/compute.ts';
import { BATCH_HEADER_BYTES, BatchView } from '../../../src/records/batch.ts';
import { type BatchInput, buildBatch } from '../../../src/records/builder.ts';
import { type RecordView, readRecords } from '../../../src/records/reader.ts';
import { CreateTopics, Fetch, Metadata, Produce } from './apis.ts';
import type { TestClient } from './test-client.ts';
import type { TestEnv } from './test-env.ts';

/** Checksum implementation shared by tests. */
export const compute = new FastCompute();

/**
 * Builds an uncompressed batch with one record per value, all with the same timestamp. The default timestamp
 * is 2026-01-01T00:00:00Z.
 */
export function batchOf(
  values: readonly string[],
  overrides: Partial<BatchInput> = {},
  timestampMs = 1_767_225_600_000,
) {
  const records = values.map((value) => ({ key: null, value: Buffer.from(value), timestampMs }));
  return buildBatch({ records, ...overrides }, compute);
}

/** Decodes fetched records starting at `fromOffset`. Like a client, it ignores a partial batch at the end. */
export function recordsIn(bytes: Buffer | null, fromOffset = 0): RecordView[] {
  const records: RecordView[] = [];
  const view = new BatchView();
  for (let position = 0; bytes !== null && position + BATCH_HEADER_BYTES <= bytes.length;) {
    view.moveTo(bytes, position);
    if (position + view.sizeBytes > bytes.length) break;
    records.push(...readRecords(bytes, position).filter(({ offset }) => offset >= fromOffset));
    position += view.sizeBytes;
  }
  return records;
}

/** Returns the record values as strings. */
export function valuesOf(records: readonly RecordView[]): string[] {
  return records.map(({ value }) => value?.toString() ?? '');
}

interface ProduceOptions {
  readonly partition?: number;
  readonly acks?: number;
  readonly version?: number;
  readonly timeoutMs?: number;
  readonly clientId?: string;
}

/** A single broker with one client connection and shortcuts for common requests. */
export class BrokerHarness {
  readonly env: TestEnv;
  broker: Broker;
  client: TestClient;

  private constructor(env: TestEnv, broker: Broker, client: TestClient) {
    this.env = env;
    this.broker = broker;
    this.client = client;
  }

  /** Starts a broker and connects to it. */
  static async open(env: TestEnv, settings: Readonly<Record<string, string>> = {}): Promise<BrokerHarness> {
    const broker = await env.start(settings);
    return new BrokerHarness(env, broker, await env.connect(broker));
  }

  /**
   * Shuts the broker down cleanly and starts a new one on the same disk. Earlier settings are not carried
   * over.
   */
  async restart(settings: Readonly<Record<string, string>> = {}): Promise<void> {
    await this.env.wait(this.broker.close());
    await this.startNewBroker(settings);
  }

  /** Starts a new broker after the previous one was stopped or killed. */
  async startNewBroker(settings: Readonly<Record<string, string>> = {}): Promise<void> {
    this.broker = await this.env.start(settings);
    this.client = await this.env.connect(this.broker);
  }

  /** Creates a topic and returns its topic ID. */
  async createTopic(
    name: string,
    numPartitions = 1,
    configs: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const response = await this.env.wait(
      this.client.call(CreateTopics, 7, {
        topics: [
          {
            name,
            numPartitions,
            replicationFactor: 1,
            assignments: [],
            configs: Object.entries(configs).map(([config, value]) => ({ name: config, value })),
          },
        ],
      }),
    );
    const [topic] = response.topics;
    if (topic === undefined || topic.errorCode !== 0)
      throw new Error(`topic creation failed: ${JSON.stringify(topic)}`);
    return topic.topicId;
  }

  /** Produces to one partition and returns the partition response. */
  async produce(topic: string, records: Buffer | null, options: ProduceOptions = {}) {
    const response = await this.env.wait(this.sendProduce(topic, records, options));
    const result = response.responses[0]?.partitionResponses[0];
    if (result === undefined) throw new Error('Produce response has no partitions');
    return result;
  }

  /** Like `produce`, but does not advance time and resolves to the full response. */
  sendProduce(topic: string, records: Buffer | null, options: ProduceOptions = {}, client = this.client) {
    const { partition = 0, acks = -1, version = 12, timeoutMs = 5000, clientId = 'test' } = options;
    const body = {
      acks,
      timeoutMs,
      topicData: [{ name: topic, partitionData: [{ index: partition, records }] }],
    };
    return client.call(Produce, version, body, clientId);
  }

  /** Fetches one partition without a fetch session and returns the partition response. */
  async fetch(topic: string, fetchOffset: number, options: FetchOptions = {}) {
    const response = await this.env.wait(this.sendFetch(topic, fetchOffset, options));
    const result = response.responses[0]?.partitions[0];
    if (result === undefined) throw new Error('Fetch response has no partitions');
    return result;
  }

  /** Like `fetch`, but does not advance time and resolves to the full response. */
  sendFetch(topic: string, fetchOffset: number, options: FetchOptions = {}, client = this.client) {
    const { partition = 0, version = 12, maxWaitMs = 0, minBytes = 1, maxBytes = 1 << 20, ...rest } = options;
    return client.call(Fetch, version, {
      maxWaitMs,
      minBytes,
      maxBytes,
      isolationLevel: options.isolationLevel ?? 0,
      sessionEpoch: -1,
      topics: [
        {
          topic,
          partitions: [{ partition, fetchOffset, partitionMaxBytes: 1 << 20, ...rest.partitionFields }],
        },
      ],
    });
  }

  /** Fetches from offset 0 up to the high watermark and returns all values. */
  async readAll(topic: string, partition = 0): Promise<string[]> {
    const values: string[] = [];
    for (let offset = 0; ;) {
      const { errorCode, highWatermark, records } = await this.fetch(topic, offset, { partition });
      if (errorCode !== 0) throw new Error(`fetch at offset ${offset} failed with error ${errorCode}`);
      const fetched = recordsIn(records, offset);
      values.push(...valuesOf(fetched));
      const last = fetched.at(-1);
      if (last === undefined)
        return offset >= highWatermark
          ? values
          : Promise.reject(new Error('empty fetch below the high watermark'));
      offset = last.offset + 1;
    }
  }

  /**
   * Requests metadata for the named topics, or for all topics if `names` is null. `allowAutoTopicCreation` is
   * sent only from version 4, which introduced the field.
   */
  metadata(names: readonly string[] | null, allowAutoTopicCreation = false, version = 12) {
    return this.env.wait(
      this.client.call(Metadata, version, {
        topics: names === null ? null : names.map((name) => ({ name })),
        ...(version >= 4 ? { allowAutoTopicCreation } : {}),
      }),
    );
  }
}

export interface FetchOptions {
  readonly partition?: number;
  readonly version?: number;
  readonly maxWaitMs?: number;
  readonly minBytes?: number;
  readonly maxBytes?: number;
  readonly isolationLevel?: number;
  readonly partitionFields?: {
    readonly partitionMaxBytes?: number;
    readonly currentLeaderEpoch?: number;
    readonly lastFetchedEpoch?: number;
  };
}
