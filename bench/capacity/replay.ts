/** Prepares the requests of idempotent producers and tailing consumers for `limits/load.c` to replay. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Uuid, ZERO_UUID } from '../../src/base/uuid.ts';
import type { Admin } from '../../src/client/admin/admin.ts';
import { OffsetSpec } from '../../src/client/list-offsets.ts';
import type { PartitionInfo, TopicInfo } from '../../src/client/metadata-cache.ts';
import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { encodeRequest } from '../../src/protocol/headers.ts';
import { FetchRequest } from '../../src/protocol/messages/fetch.ts';
import { ProduceRequest } from '../../src/protocol/messages/produce.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { eventually } from '../../test/harness/wait.ts';
import { type LoadOptions, type LoadReport, runGenerator, runLoad, withDirectory } from '../harness.ts';
import { MAX_IN_FLIGHT, type Shape, VALUE_BYTES } from './shapes.ts';

/** The Java client's versions, which `limits/clients.c` parses. */
const PRODUCE_VERSION = 13;
const FETCH_VERSION = 18;
const WAIT_OPTIONS = { timeoutMs: 15_000, intervalMs: 50 };

export interface ReplayOptions extends Pick<LoadOptions, 'seconds' | 'cpu' | 'onBoundary'> {
  /** 0 keeps the maximum number of requests in flight instead. */
  readonly recordsPerSecond: number;
}

/** A load that can run repeatedly against one server. */
export interface Replay {
  /** @throws Error on any error code, or if a record is lost or duplicated */
  run(options: ReplayOptions): Promise<LoadReport>;
  close(): Promise<void>;
}

interface ClientConnection {
  readonly leader: number;
  readonly frames: readonly Buffer[];
}

/**
 * Each run has a new epoch, which restarts the sequence numbers without adding producer state. It is shared
 * by all topics, because kfake keeps one epoch per producer ID.
 */
let producerEpoch = 0;

/** A load on a topic of its own. The brokers must listen on 127.0.0.1. */
export class KafkaReplay implements Replay {
  readonly #admin: Admin;
  readonly #shape: Shape;
  readonly #topic: TopicInfo;

  private constructor(admin: Admin, shape: Shape, topic: TopicInfo) {
    this.#admin = admin;
    this.#shape = shape;
    this.#topic = topic;
  }

  /** Creates the topic, which `close` deletes. */
  static async open(admin: Admin, shape: Shape): Promise<KafkaReplay> {
    return new KafkaReplay(admin, shape, await createServedTopic(admin, shape.name, shape.partitions));
  }

  async run({ recordsPerSecond, onBoundary, ...options }: ReplayOptions): Promise<LoadReport> {
    const { producers, partitions, recordsPerBatch, readers } = this.#shape;
    const startOffsets = await endOffsets(this.#admin, this.#topic);
    // Brokers accept any producer ID. InitProducerId is not used, because kfake assigns IDs above 2^53.
    const producing = Array.from({ length: producers }, (_, id) => this.#producerConnections(id)).flat();
    producerEpoch++;
    const consuming = Array.from({ length: readers }, () => this.#readerConnections(startOffsets)).flat();
    const requestsPerCycle = sum(producing.map(({ frames }) => frames.length));
    const rate = (recordsPerSecond * requestsPerCycle) / (producers * partitions * recordsPerBatch);
    const report = await withDirectory((directory) => {
      const clients = this.#writeClientList(directory, [...producing, ...consuming]);
      return runGenerator({ ...options, clients, readers, rate, depth: MAX_IN_FLIGHT }, onBoundary);
    });
    // A broker acknowledges a duplicate batch without appending it.
    const appended = sum(await endOffsets(this.#admin, this.#topic)) - sum(startOffsets);
    if (appended !== report.records)
      throw new Error(`${report.records} records were acknowledged, but ${appended} were appended`);
    return report;
  }

  async close(): Promise<void> {
    const [result] = await this.#admin.deleteTopics([this.#shape.name]);
    if (result?.error) throw result.error;
  }

  /** Each producer cycles through all partitions, starting at its own. */
  #producerConnections(producerId: number): ClientConnection[] {
    const { topicId, partitions } = this.#topic;
    const first = producerId % partitions.length;
    const batch = batchOf(this.#shape, producerId);
    const sends = chunksOf(
      [...partitions.slice(first), ...partitions.slice(0, first)],
      this.#shape.batchesPerSend,
    );
    return leadersOf(partitions).map((leader) => ({
      leader,
      frames: sends
        .map((send) => ledBy(leader, send).map(({ partition }) => partition))
        .filter((indexes) => indexes.length > 0)
        .map((indexes) => produceFrame(`producer-${producerId}`, topicId, indexes, batch)),
    }));
  }

  #readerConnections(offsets: readonly number[]): ClientConnection[] {
    const { topicId, partitions } = this.#topic;
    const assignments = chunksOf(partitions, Math.ceil(partitions.length / this.#shape.consumersPerReader));
    return assignments.flatMap((assigned) =>
      leadersOf(assigned).map((leader) => ({
        leader,
        frames: [fetchFrame(topicId, ledBy(leader, assigned), offsets)],
      })),
    );
  }

  #writeClientList(directory: string, connections: readonly ClientConnection[]): string {
    const ports = new Map(this.#admin.knownBrokers.map(({ nodeId, port }) => [nodeId, port]));
    const lines = connections.map(({ leader, frames }, i) => {
      const port = ports.get(leader);
      if (port === undefined) throw new Error(`broker ${leader} has left the cluster`);
      const path = join(directory, String(i));
      writeFileSync(path, Buffer.concat(frames));
      return `${port} ${path}\n`;
    });
    const listPath = join(directory, 'clients');
    writeFileSync(listPath, lines.join(''));
    return listPath;
  }
}

/** Sends single-batch Produce requests to a bare server, which does not parse them. */
export function bareReplay(port: number, shape: Shape): Replay {
  const { producers: connections, recordsPerBatch } = shape;
  const frames = [produceFrame('producer-0', ZERO_UUID, [0], batchOf(shape, 0))];
  return {
    async run({ recordsPerSecond, ...options }) {
      const rate = recordsPerSecond / recordsPerBatch;
      const report = await runLoad(port, { ...options, frames, connections, rate, depth: MAX_IN_FLIGHT });
      return { ...report, records: report.responses * recordsPerBatch };
    },
    close: () => Promise.resolve(),
  };
}

/** Creates an unreplicated topic, and waits until every leader serves its partitions. */
async function createServedTopic(admin: Admin, name: string, numPartitions: number): Promise<TopicInfo> {
  const [result] = await admin.createTopics([{ name, numPartitions, replicationFactor: 1 }]);
  if (result?.error) throw result.error;
  const describe = async (): Promise<TopicInfo | null> => {
    const [topic] = await admin.describeTopics([name]);
    return topic?.partitions.filter(({ leader }) => leader >= 0).length === numPartitions ? topic : null;
  };
  const topic = await eventually(`every partition of ${name} has a leader`, describe, WAIT_OPTIONS);
  await endOffsets(admin, topic);
  return topic;
}

async function endOffsets(admin: Admin, { name: topic, partitions }: TopicInfo): Promise<number[]> {
  const queries = partitions.map(({ partition }) => ({ topic, partition, timestampMs: OffsetSpec.LATEST }));
  return (await admin.listOffsets(queries)).map(({ offset, error }) => {
    if (error !== null) throw error;
    return offset;
  });
}

function batchOf({ recordsPerBatch }: Shape, producerId: number): Buffer {
  const record = { key: Buffer.from('user-123456'), value: Buffer.alloc(VALUE_BYTES, 'v'), timestampMs: 0 };
  const records = Array.from({ length: recordsPerBatch }, () => record);
  return buildBatch({ records, producerId, producerEpoch, baseSequence: 0 }, new PortableCompute());
}

function produceFrame(
  clientId: string,
  topicId: Uuid,
  partitions: readonly number[],
  records: Buffer,
): Buffer {
  const parts = encodeRequest({ request: ProduceRequest }, PRODUCE_VERSION, 0, clientId, {
    transactionalId: null,
    acks: -1,
    timeoutMs: 30_000,
    topicData: [{ topicId, partitionData: partitions.map((index) => ({ index, records })) }],
  });
  return Buffer.concat(parts as Buffer[]);
}

/** Returns a request that opens a fetch session, with the Java consumer's default limits. */
function fetchFrame(topicId: Uuid, assigned: readonly PartitionInfo[], offsets: readonly number[]): Buffer {
  const partitions = assigned.map(({ partition, leaderEpoch }) => ({
    partition,
    currentLeaderEpoch: leaderEpoch,
    fetchOffset: offsets[partition] as number,
    partitionMaxBytes: 1 << 20,
  }));
  const parts = encodeRequest({ request: FetchRequest }, FETCH_VERSION, 0, 'consumer', {
    maxWaitMs: 500,
    minBytes: 1,
    maxBytes: 50 << 20,
    sessionEpoch: 0,
    topics: [{ topicId, partitions }],
    forgottenTopicsData: [],
  });
  return Buffer.concat(parts as Buffer[]);
}

function leadersOf(partitions: readonly PartitionInfo[]): number[] {
  return [...new Set(partitions.map(({ leader }) => leader))];
}

function ledBy(nodeId: number, partitions: readonly PartitionInfo[]): PartitionInfo[] {
  return partitions.filter(({ leader }) => leader === nodeId);
}

function chunksOf<T>(items: readonly T[], size: number): T[][] {
  return Array.from({ length: Math.ceil(items.length / size) }, (_, i) =>
    items.slice(i * size, (i + 1) * size),
  );
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0);
}
