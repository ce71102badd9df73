/**
 * The client behind `produce` and `records`. It uses a loopback connection so that its requests take the same
 * path as any other client's.
 */
import { BrokerError } from '../base/broker-error.ts';
import { ErrorCode, errorName, isRetriable } from '../base/errors.ts';
import { Admin, type NewTopic } from '../client/admin/admin.ts';
import { ClientError } from '../client/client-error.ts';
import type { ClientOptions, ClientPorts } from '../client/cluster.ts';
import { Consumer, type FetchedRecords } from '../client/consumer/consumer.ts';
import { IsolationLevel, OffsetSpec } from '../client/list-offsets.ts';
import { Producer, type ProducerRecord } from '../client/producer/producer.ts';
import type { Broker as Node } from '../node/broker.ts';
import type { PeerSecurity } from '../security/peer-security.ts';
import { type OutgoingRecord, placeRecord, toDestination } from '../topic-data/write/destination.ts';
import { watchPendingWrites } from './pending-writes.ts';
import {
  type ProducedRecord,
  type ProduceOptions,
  toProducerRecord,
  type Producible,
  type RecordsOptions,
  type TopicRecord,
} from './records.ts';
import { checkClockRuns } from './start-checks.ts';
import { topicConfigError } from './start-options.ts';
import { type OptionNames, rejectUnknownOptions } from './unknown-options.ts';

const PRODUCE_OPTIONS: OptionNames<ProduceOptions> = { timestamps: true };
const RECORDS_OPTIONS: OptionNames<RecordsOptions> = { partition: true, from: true };

/** Requests with this client ID are exempt from injected faults. */
export const EMBEDDED_CLIENT_ID = 'odradek-embedded';

/** Operation timeout, shorter than the default timeouts of common test runners. */
const TIMEOUT_MS = 4_000;
/** Longer for a cluster, which needs time to detect a failed node and move its leadership. */
const CLUSTER_TIMEOUT_MS = 15_000;
const RETRY_BACKOFF_MS = 20;
const POLL_INTERVAL_MS = 2;
/** Below `min.insync.replicas`, writes stay pending, and `records` returns what a consumer would see. */
const MAX_PENDING_WRITES_WAIT_MS = 2_000;

/** Offsets to read from a partition. `endOffset` is exclusive. */
interface OffsetRange {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly endOffset: number;
}

/** The admin client, producer and consumer are created on first use. */
export class EmbeddedClient {
  readonly #ports: ClientPorts;
  readonly #options: ClientOptions;
  readonly #autoCreateTopics: boolean;
  readonly #servingNodes: () => readonly Node[];
  readonly #timeoutMs: number;
  #admin: Admin | null = null;
  #producer: Producer | null = null;
  #consumer: Consumer | null = null;
  /** Serializes reads, because they share one consumer. */
  #lastRead: Promise<unknown> = Promise.resolve();
  #closed = false;

  /**
   * @param options `addresses` has the `host:port` of every node. If there is only one, the broker's
   * advertised address is ignored. `autoCreateTopics` mirrors `auto.create.topics.enable`.
   */
  constructor(
    ports: ClientPorts,
    options: {
      readonly addresses: readonly string[];
      readonly security: PeerSecurity;
      readonly timeoutMs: number | undefined;
      readonly autoCreateTopics: boolean;
      readonly servingNodes: () => readonly Node[];
    },
  ) {
    this.#ports = ports;
    this.#autoCreateTopics = options.autoCreateTopics;
    this.#servingNodes = options.servingNodes;
    this.#timeoutMs = options.timeoutMs ?? (options.addresses.length === 1 ? TIMEOUT_MS : CLUSTER_TIMEOUT_MS);
    this.#options = {
      bootstrap: options.addresses,
      security: options.security,
      clientId: EMBEDDED_CLIENT_ID,
      ignoreAdvertisedListeners: options.addresses.length === 1,
      requestTimeoutMs: this.#timeoutMs,
      retryBackoffMs: RETRY_BACKOFF_MS,
    };
  }

  /**
   * Creates the topics and waits until every running node has their metadata.
   * @throws BrokerError `TOPIC_ALREADY_EXISTS`, or `CONFIG_INVALID` if a topic is rejected
   */
  async createTopics(topics: readonly NewTopic[], options: { readonly ifNotExists: boolean }): Promise<void> {
    const results = await asBrokerErrors(() => this.#getAdmin().createTopics(topics));
    for (const { name, error } of results) {
      if (error !== null && error.errorCode !== ErrorCode.TOPIC_ALREADY_EXISTS)
        throw topicConfigError(name, [error.message]);
      if (error !== null && !options.ifNotExists)
        throw new BrokerError(errorName(error.errorCode), `topic ${name} already exists`);
      await this.#waitUntilVisible(name);
    }
  }

  /** Implements the public `produce` overloads. Returns an array only if the input is an array. */
  async produceInput(
    topic: string,
    input: Producible | readonly Producible[],
    options: ProduceOptions,
  ): Promise<ProducedRecord | ProducedRecord[]> {
    rejectUnknownOptions('produce', options, PRODUCE_OPTIONS);
    const isArray = isRecordArray(input);
    const records = (isArray ? input : [input]).map((item) => toProducerRecord(topic, item));
    const produced = await this.#produce(topic, records, options);
    return isArray ? produced : (produced[0] as ProducedRecord);
  }

  /**
   * Produces the records and waits for all acknowledgments.
   * @throws BrokerError for the first failure
   */
  async #produce(
    topic: string,
    records: readonly OutgoingRecord[],
    options: ProduceOptions,
  ): Promise<ProducedRecord[]> {
    checkClockRuns();
    // Without auto-creation, fail immediately for an unknown topic instead of retrying until the timeout.
    if (!this.#autoCreateTopics) await this.#listPartitions(topic);
    const hasTimestamps = records.some(({ timestampMs }) => timestampMs !== undefined);
    const placed = hasTimestamps ? await asBrokerErrors(() => this.#place(topic, records, options)) : records;
    return await asBrokerErrors(() => {
      const producer = this.#getProducer();
      return Promise.all(placed.map((record) => send(producer, record)));
    });
  }

  /** A program names partitions and internal topics on purpose, so only timestamps can be refused. */
  async #place(
    topic: string,
    records: readonly OutgoingRecord[],
    { timestamps }: ProduceOptions,
  ): Promise<OutgoingRecord[]> {
    const admin = this.#getAdmin();
    const [info] = await admin.describeTopics([topic], { allowAutoCreate: this.#autoCreateTopics });
    // The producer reports a topic that cannot be created.
    if (info === undefined || !(info.errorCode === ErrorCode.NONE || isRetriable(info.errorCode)))
      return [...records];
    await this.#waitUntilVisible(topic);
    const [described] = await admin.describeTopicConfigs([topic]);
    const destination = toDestination(topic, info.partitions.length, described?.configs ?? []);
    const policy = { timestamps, partitioning: 'keep', allowInternal: true, optionStyle: 'field' } as const;
    const nowMs = this.#ports.clock.wallMs();
    return records.map((record) => placeRecord(record, destination, policy, nowMs));
  }

  /**
   * Reads a topic's records, sorted by partition and offset.
   * @throws BrokerError
   */
  records(topic: string, options: RecordsOptions): Promise<TopicRecord[]> {
    rejectUnknownOptions('records', options, RECORDS_OPTIONS);
    const read = this.#lastRead.then(() => asBrokerErrors(() => this.#read(topic, options)));
    this.#lastRead = read.catch(() => undefined);
    return read;
  }

  /** Fails any operations in flight. */
  close(): void {
    this.#closed = true;
    this.#admin?.close();
    this.#producer?.close();
    this.#consumer?.close();
  }

  async #waitUntilVisible(topic: string): Promise<void> {
    const isVisible = (): boolean => this.#servingNodes().every((node) => node.topicId(topic) !== undefined);
    if (!(await this.#poll(isVisible, this.#timeoutMs)))
      throw new BrokerError('REQUEST_TIMED_OUT', `topic ${topic} was created but has not reached every node`);
  }

  /** Resolves to false on timeout. */
  async #poll(condition: () => boolean, timeoutMs: number): Promise<boolean> {
    const { clock } = this.#ports;
    const deadlineMs = clock.monotonicMs() + timeoutMs;
    while (!condition()) {
      if (clock.monotonicMs() > deadlineMs) return false;
      checkClockRuns();
      await new Promise<void>((done) => clock.schedule(clock.monotonicMs() + POLL_INTERVAL_MS, done));
      this.#checkOpen();
    }
    return true;
  }

  async #read(topic: string, options: RecordsOptions): Promise<TopicRecord[]> {
    const ranges = await this.#offsetRanges(topic, options);
    const consumer = this.#getConsumer();
    const records: TopicRecord[] = [];
    consumer.assign(ranges);
    try {
      while (ranges.some(({ partition, endOffset }) => consumer.position(topic, partition) < endOffset))
        for (const fetched of await consumer.fetch(this.#timeoutMs))
          for (const record of toTopicRecords(fetched, ranges)) records.push(record);
    } finally {
      consumer.assign([]);
    }
    return records.sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  }

  /** Returns the offset range to read from each partition, omitting empty ranges. */
  async #offsetRanges(topic: string, { partition, from = 0 }: RecordsOptions): Promise<OffsetRange[]> {
    const allPartitions = await this.#listPartitions(topic);
    if (partition !== undefined && !allPartitions.includes(partition))
      throw unknownTopicOrPartitionError(
        `partition ${partition} does not exist; topic ${topic} has partitions 0 to ${allPartitions.length - 1}`,
      );
    const partitions = partition === undefined ? allPartitions : [partition];
    await this.#poll(watchPendingWrites(this.#servingNodes(), topic, partitions), MAX_PENDING_WRITES_WAIT_MS);
    const queries = partitions.flatMap((partitionId) => [
      { topic, partition: partitionId, timestampMs: OffsetSpec.EARLIEST },
      { topic, partition: partitionId, timestampMs: OffsetSpec.LATEST },
    ]);
    const offsets = await this.#getAdmin().listOffsets(queries, IsolationLevel.READ_COMMITTED);
    return partitions
      .map((partitionId, i) => {
        // Each partition has two results: its earliest offset, then its latest.
        const offset = Math.max(from, offsets[2 * i]?.offset ?? 0);
        return { topic, partition: partitionId, offset, endOffset: offsets[2 * i + 1]?.offset ?? 0 };
      })
      .filter(({ offset, endOffset }) => offset < endOffset);
  }

  async #listPartitions(topic: string): Promise<number[]> {
    const [info] = await asBrokerErrors(() => this.#getAdmin().describeTopics([topic]));
    const errorCode = info?.errorCode ?? ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
    if (errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION)
      throw unknownTopicOrPartitionError(`topic ${topic} does not exist`);
    if (info === undefined || errorCode !== ErrorCode.NONE)
      throw new BrokerError(errorName(errorCode), `topic ${topic}: ${errorName(errorCode)}`);
    return info.partitions.map((_, partition) => partition);
  }

  #getAdmin(): Admin {
    this.#checkOpen();
    return (this.#admin ??= new Admin(this.#ports, { ...this.#options, timeoutMs: this.#timeoutMs }));
  }

  #getProducer(): Producer {
    this.#checkOpen();
    return (this.#producer ??= new Producer(this.#ports, {
      ...this.#options,
      lingerMs: 0,
      deliveryTimeoutMs: this.#timeoutMs,
      // The records are already in the caller's memory, so a buffer limit would gain nothing.
      maxBufferedBytes: Number.POSITIVE_INFINITY,
    }));
  }

  #getConsumer(): Consumer {
    this.#checkOpen();
    return (this.#consumer ??= new Consumer(this.#ports, {
      ...this.#options,
      // Only existing records are read, and a long poll would delay the next read.
      maxWaitMs: 0,
      offsetReset: 'earliest',
      isolationLevel: 'read_committed',
    }));
  }

  #checkOpen(): void {
    if (this.#closed) throw new BrokerError('CLOSED', 'the broker is closed');
  }
}

function isRecordArray(input: Producible | readonly Producible[]): input is readonly Producible[] {
  return Array.isArray(input);
}

function send(producer: Producer, record: ProducerRecord): Promise<ProducedRecord> {
  return new Promise((resolve, reject) => {
    producer.produce(record, (error, offset, _timestampMs, partition) => {
      if (error === null) resolve({ partition, offset });
      else reject(error);
    });
  });
}

/**
 * Converts fetched records, dropping those at or beyond the end offset that was listed when the read began.
 */
function toTopicRecords(
  { topic, partition, records }: FetchedRecords,
  ranges: readonly OffsetRange[],
): TopicRecord[] {
  const endOffset = ranges.find((range) => range.partition === partition)?.endOffset ?? 0;
  return records
    .filter(({ offset }) => offset < endOffset)
    .map(({ offset, timestampMs, exactTimestampMs, key, value, headers }) => {
      const record = { topic, partition, offset, timestamp: timestampMs, key, value, headers };
      return exactTimestampMs === undefined ? record : withExactTimestamp(record, exactTimestampMs);
    });
}

/** Only reading `timestamp` fails, so that such a record does not make its topic unreadable. */
function withExactTimestamp(record: TopicRecord, exactTimestamp: bigint): TopicRecord {
  const { topic, partition, offset } = record;
  return {
    ...record,
    exactTimestamp,
    get timestamp(): number {
      const subject = `the timestamp ${exactTimestamp} at offset ${offset} of ${topic}-${partition}`;
      throw new BrokerError('RECORD_INVALID', `${subject} exceeds 2^53 ms, so a number would round it`);
    },
  };
}

function unknownTopicOrPartitionError(message: string): BrokerError {
  return new BrokerError(errorName(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION), message);
}

/**
 * Converts a `ClientError` to a `BrokerError` whose code is the Kafka error name or the client's failure
 * reason.
 */
async function asBrokerErrors<T>(operation: () => Promise<T>): Promise<T> {
  try {
    return await operation();
  } catch (error) {
    if (!(error instanceof ClientError)) throw error;
    const code = error.reason === 'BROKER_ANSWER' ? errorName(error.errorCode) : error.reason;
    throw new BrokerError(code, error.message, { cause: error });
  }
}
