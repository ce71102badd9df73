/**
 * Reads everything that clients can see on a node (record hashes, offsets, configs and groups) into a
 * comparable form.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { basename } from 'node:path';
import { Admin } from '../../src/client/admin/admin.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { Consumer } from '../../src/client/consumer/consumer.ts';
import { type CommittedOffset, GroupAdmin } from '../../src/client/admin/group-admin.ts';
import type { RecordView } from '../../src/records/reader.ts';
import {
  DescribeConfigs,
  DescribeLogDirs,
  DescribeProducers,
  OffsetForLeaderEpoch,
} from '../broker/helpers/apis.ts';
import type { TestClient } from '../broker/helpers/test-client.ts';
import { withClient } from '../harness/brokers/metadata-fixtures.ts';
import { realPorts } from '../harness/clients/real-ports.ts';
import { TIMEOUT_FACTOR } from '../harness/wait.ts';

/** Number of records hashed together in one span. */
const SPAN_RECORDS = 100;
const READ_TIMEOUT_MS = 60_000;
const HASH_DIGITS = 16;
const YEAR_MS = 365 * 86_400_000;
/** Config resource types, from Kafka's ConfigResource. */
const RESOURCE = { topic: 2, broker: 4, clientMetrics: 16, group: 32 } as const;
/** Sources of dynamic configs, from Kafka's DescribeConfigsResponse.ConfigSource. */
const DYNAMIC_SOURCES: ReadonlySet<number> = new Set([1, 2, 3, 7, 8]);

/** The offset range of up to `SPAN_RECORDS` consecutive records, with a hash of their content. */
export type Span = readonly [first: number, last: number, count: number, hash: string];

export interface PartitionContent {
  readonly start: number;
  readonly end: number;
  /** Name of the partition's log directory. */
  readonly directory: string;
  readonly spans: readonly Span[];
  /** Timestamps and the offsets that ListOffsets returns for them. */
  readonly byTime: readonly (readonly [timestampMs: number, offset: number])[];
  /**
   * For each leader epoch before the current one, the offset of the first record after it, or the log end
   * offset.
   */
  readonly epochEnds: readonly number[];
  /**
   * Idempotent producers whose last timestamp is more than a year in the future. Others are omitted because
   * they may expire.
   */
  readonly producers: readonly (readonly [id: number, epoch: number, sequence: number])[];
}

export interface TopicContent {
  readonly topicId: string;
  readonly configs: Readonly<Record<string, string | null>>;
  readonly partitions: readonly PartitionContent[];
  /** For compacted topics, the hash of each key's latest value, or null for a tombstone. */
  readonly newest?: Readonly<Record<string, string | null>>;
}

export interface GroupContent {
  readonly type: string;
  readonly state: string;
  readonly members: readonly string[];
  readonly offsets: readonly CommittedOffset[];
}

export interface ClusterContent {
  readonly clusterId: string | null;
  /** Dynamic configs of resources other than topics, by type and name. */
  readonly configs: Readonly<Record<string, Readonly<Record<string, string | null>>>>;
  readonly topics: Readonly<Record<string, TopicContent>>;
  readonly groups: Readonly<Record<string, GroupContent>>;
}

/** Resources whose configs are read. */
export type ConfigResources = readonly (readonly [type: keyof typeof RESOURCE, name: string])[];

/**
 * Reads a node's entire content, including all records, through a loopback port.
 * @param baseline earlier content of the same node. If given, `spans`, `byTime` and `epochEnds` cover only
 * the records and leader epochs that existed then. All other fields show the current state.
 */
export async function readCluster(
  port: number,
  resources: ConfigResources,
  baseline: ClusterContent | null = null,
): Promise<ClusterContent> {
  const { ports, close } = realPorts();
  const options = { bootstrap: [`127.0.0.1:${port}`], timeoutMs: READ_TIMEOUT_MS };
  const admin = new Admin(ports, options);
  const groups = new GroupAdmin(ports, options);
  try {
    return await withClient(port, async (client) => {
      const { clusterId } = await admin.describeCluster();
      const directories = await directoriesOf(client);
      const topics: Record<string, TopicContent> = {};
      for (const info of (await admin.describeTopics(null)).sort((a, b) => (a.name < b.name ? -1 : 1))) {
        if (info.isInternal) continue;
        const configs = await configsOf(client, 'topic', info.name);
        const source = { ports, client, admin, topic: info.name, directories, port };
        const baselinePartitions = baseline?.topics[info.name]?.partitions ?? [];
        const read = await Promise.all(
          info.partitions.map((partition, i) => readPartition(source, partition, baselinePartitions[i])),
        );
        topics[info.name] = {
          topicId: info.topicId,
          configs,
          partitions: read.map(({ content }) => content),
          ...(configs['cleanup.policy'] === 'compact'
            ? { newest: newestOf(read.flatMap(({ records }) => records)) }
            : {}),
        };
      }
      const configs: Record<string, Readonly<Record<string, string | null>>> = {};
      for (const [type, name] of resources) configs[`${type} ${name}`] = await configsOf(client, type, name);
      return { clusterId, configs, topics, groups: await groupsOf(groups) };
    });
  } finally {
    admin.close();
    groups.close();
    await close();
  }
}

interface TopicSource {
  readonly ports: ClientPorts;
  readonly client: TestClient;
  readonly admin: Admin;
  readonly topic: string;
  /** Name of the log directory of each `topic-partition`. */
  readonly directories: ReadonlyMap<string, string>;
  readonly port: number;
}

async function readPartition(
  source: TopicSource,
  { partition, leaderEpoch }: { readonly partition: number; readonly leaderEpoch: number },
  baseline: PartitionContent | undefined,
): Promise<{ readonly content: PartitionContent; readonly records: readonly RecordView[] }> {
  const { admin, client, topic, directories } = source;
  const offsetFor = async (timestampMs: number) => {
    const [found] = await admin.listOffsets([{ topic, partition, timestampMs }]);
    return found?.offset ?? Number.NaN;
  };
  // Timestamps -2 and -1 request the earliest and the latest offset.
  const [start, end] = [await offsetFor(-2), await offsetFor(-1)];
  const allRecords = start === end ? [] : await readRecords(source, partition, [start, end]);
  const records = allRecords.filter(({ offset }) => offset < (baseline?.end ?? end));
  const middle = records[records.length >> 1];
  if (middle !== undefined) {
    const [next] = await readRecords(source, partition, [middle.offset, middle.offset + 1]);
    assert.equal(
      next?.offset,
      middle.offset,
      `a fetch from the middle of ${topic}-${partition} starts at the requested offset`,
    );
  }
  const times = [records[0], middle, records.at(-1)].flatMap((record) => record?.timestampMs ?? []);
  const nextRecordOffset = (offset: number) =>
    records.find((record) => record.offset >= offset)?.offset ?? offset;
  const byTime: [number, number][] = [];
  for (const timestampMs of new Set(times)) byTime.push([timestampMs, await offsetFor(timestampMs)]);
  return {
    records: allRecords,
    content: {
      start,
      end,
      directory: directories.get(`${topic}-${partition}`) ?? 'none',
      spans: spansOf(records),
      byTime,
      epochEnds: (await epochEndsOf(client, topic, partition, baseline?.epochEnds.length ?? leaderEpoch)).map(
        nextRecordOffset,
      ),
      producers: await producersOf(client, topic, partition),
    },
  };
}

/** Reads the records in `[start, end)`. */
async function readRecords(
  { ports, port, topic }: TopicSource,
  partition: number,
  [start, end]: readonly [number, number],
): Promise<RecordView[]> {
  const consumer = new Consumer(ports, { bootstrap: [`127.0.0.1:${port}`], maxWaitMs: 100 });
  const records: RecordView[] = [];
  const deadlineMs = performance.now() + READ_TIMEOUT_MS * TIMEOUT_FACTOR;
  consumer.assign([{ topic, partition, offset: start }]);
  try {
    while (consumer.position(topic, partition) < end) {
      assert.ok(
        performance.now() < deadlineMs,
        `timed out reading ${topic}-${partition} up to offset ${end}`,
      );
      const fetched = await consumer.fetch(1_000);
      records.push(...fetched.flatMap((chunk) => chunk.records).filter(({ offset }) => offset < end));
    }
  } finally {
    consumer.close();
  }
  return records;
}

function spansOf(records: readonly RecordView[]): Span[] {
  const spans: Span[] = [];
  for (let from = 0; from < records.length; from += SPAN_RECORDS) {
    const span = records.slice(from, from + SPAN_RECORDS);
    const hash = createHash('sha256');
    for (const { offset, timestampMs, key, value, headers } of span) {
      hash.update(JSON.stringify([offset, timestampMs, key?.length ?? -1, value?.length ?? -1]));
      hash.update(key ?? '').update(value ?? '');
      for (const header of headers)
        hash.update(JSON.stringify([header.key, header.value?.toString('hex') ?? null]));
    }
    spans.push([
      span[0]?.offset ?? -1,
      span.at(-1)?.offset ?? -1,
      span.length,
      truncateHash(hash.digest('hex')),
    ]);
  }
  return spans;
}

function newestOf(records: readonly RecordView[]): Record<string, string | null> {
  const newest: Record<string, string | null> = {};
  for (const { key, value } of records) newest[String(key)] = value === null ? null : hashOf(value);
  return newest;
}

/** Hashes a value in the format of `TopicContent.newest`. */
export function hashOf(value: Buffer | string): string {
  return truncateHash(createHash('sha256').update(value).digest('hex'));
}

function truncateHash(hash: string): string {
  return hash.slice(0, HASH_DIGITS);
}

async function epochEndsOf(
  client: TestClient,
  topic: string,
  partition: number,
  epochs: number,
): Promise<number[]> {
  const ends: number[] = [];
  for (let epoch = 0; epoch < epochs; epoch++) {
    const response = await client.call(OffsetForLeaderEpoch, 4, {
      replicaId: -1,
      topics: [{ topic, partitions: [{ partition, currentLeaderEpoch: -1, leaderEpoch: epoch }] }],
    });
    ends.push(Number(response.topics[0]?.partitions[0]?.endOffset));
  }
  return ends;
}

async function producersOf(
  client: TestClient,
  name: string,
  partition: number,
): Promise<[number, number, number][]> {
  const response = await client.call(DescribeProducers, 0, {
    topics: [{ name, partitionIndexes: [partition] }],
  });
  const producers = response.topics[0]?.partitions[0]?.activeProducers ?? [];
  return producers
    .filter(({ lastTimestamp }) => lastTimestamp > Date.now() + YEAR_MS)
    .map(({ producerId, producerEpoch, lastSequence }): [number, number, number] => [
      Number(producerId),
      producerEpoch,
      lastSequence,
    ])
    .sort(([a], [b]) => a - b);
}

async function directoriesOf(client: TestClient): Promise<Map<string, string>> {
  const { results } = await client.call(DescribeLogDirs, 4, { topics: null });
  return new Map(
    results.flatMap(({ logDir, topics }) =>
      topics.flatMap(({ name, partitions }) =>
        partitions.map(({ partitionIndex }): [string, string] => [
          `${name}-${partitionIndex}`,
          basename(logDir),
        ]),
      ),
    ),
  );
}

async function configsOf(
  client: TestClient,
  type: keyof typeof RESOURCE,
  resourceName: string,
): Promise<Record<string, string | null>> {
  const resources = [{ resourceType: RESOURCE[type], resourceName, configurationKeys: null }];
  const { results } = await client.call(DescribeConfigs, 4, { resources });
  const dynamic = (results[0]?.configs ?? []).filter(({ configSource }) => DYNAMIC_SOURCES.has(configSource));
  return Object.fromEntries(dynamic.map(({ name, value }): [string, string | null] => [name, value]));
}

async function groupsOf(admin: GroupAdmin): Promise<Record<string, GroupContent>> {
  const groups: Record<string, GroupContent> = {};
  for (const { groupId, type, state } of await admin.listGroups()) {
    const [described] = await admin.describeGroups([groupId]);
    groups[groupId] = {
      type,
      state,
      members: (described?.members ?? []).map(({ memberId }) => memberId).sort(),
      offsets: await admin.committedOffsets(groupId),
    };
  }
  return groups;
}
