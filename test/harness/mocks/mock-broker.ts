import assert from 'node:assert/strict';
import { ErrorCode } from '../../../src/base/errors.ts';
import type { Compute } from '../../../src/io/compute.ts';
import { ApiKey, apiByKey } from '../../../src/protocol/api-keys.ts';
import { codecOf } from '../../../src/protocol/codec.ts';
import { decodeRequestHeader, encodeResponse } from '../../../src/protocol/headers.ts';
import type { FetchRequest } from '../../../src/protocol/messages/fetch.ts';
import type { ListOffsetsRequest } from '../../../src/protocol/messages/list-offsets.ts';
import type { MetadataRequest } from '../../../src/protocol/messages/metadata.ts';
import type { ProduceRequest } from '../../../src/protocol/messages/produce.ts';
import { addToSequence, assignOffsetAndEpoch, BatchView, isCrcValid } from '../../../src/records/batch.ts';
import type { Reaction, ScriptedRequest } from './scripted-network.ts';

/** A request that the mock broker has received. */
export interface ReceivedRequest {
  readonly apiKey: number;
  readonly apiVersion: number;
  /** The decoded request, or null if its version is unsupported. */
  readonly body: unknown;
}

/**
 * A fault to inject for a request:
 * - null: none
 * - `lose-request`: close the connection without handling the request
 * - `lose-response`: handle the request, then close the connection
 * - `silence`: handle the request but never respond
 * - an error code: return it for InitProducerId or for each Produce or Fetch partition; `isAppended` appends
 *   the batch anyway
 */
export type InjectedFault =
  | null
  | 'lose-request'
  | 'lose-response'
  | 'silence'
  | { readonly errorCode: number; readonly isAppended?: boolean };

function isError(fault: InjectedFault): fault is Exclude<InjectedFault, string | null> {
  return fault !== null && typeof fault === 'object';
}

const INITIAL_LEADER_EPOCH = 3;
const EARLIEST_TIMESTAMP = -2n;
const MAX_FETCH_BATCHES = 3;
const MAX_RECENT_BATCHES = 5;

interface MockPartition {
  readonly batches: Buffer[];
  endOffset: number;
  leaderEpoch: number;
  /** End offsets of earlier epochs, by epoch. */
  readonly epochEnds: Map<number, number>;
  /** By producer ID: the producer epoch, and the sequences and offsets of the last five batches. */
  readonly producers: Map<
    number,
    { epoch: number; recentBatches: { firstSequence: number; next: number; offset: number }[] }
  >;
}

interface MockTopic {
  readonly id: string;
  readonly partitions: MockPartition[];
}

export interface MockBrokerOptions {
  readonly port: number;
  readonly clusterId?: string;
  readonly compute: Compute;
  /** Highest supported version by API key. Defaults to the highest version in the schema. */
  readonly maxVersions?: Readonly<Record<number, number>>;
}

const SUPPORTED_APIS: readonly number[] = [
  ApiKey.PRODUCE,
  ApiKey.FETCH,
  ApiKey.LIST_OFFSETS,
  ApiKey.METADATA,
  ApiKey.API_VERSIONS,
  ApiKey.INIT_PRODUCER_ID,
  ApiKey.UPDATE_FEATURES,
  ApiKey.SASL_HANDSHAKE,
  ApiKey.SASL_AUTHENTICATE,
];

/**
 * A minimal single-node broker for testing the client. It keeps topics in memory, deduplicates the last five
 * batches per producer and enforces fetch sessions strictly. Tests inject failures with `injectFault`.
 */
export class MockBroker {
  readonly topics = new Map<string, MockTopic>();
  injectFault: (request: ReceivedRequest) => InjectedFault = () => null;
  /** Set to false to report all partitions as leaderless. */
  hasLeaders = true;
  /** Every request in order of arrival. */
  readonly requests: ReceivedRequest[] = [];
  readonly #options: MockBrokerOptions;
  #nextProducerId = 100;
  #nextTopic = 1;
  #session = { id: 0, epoch: 0, partitions: new Map<string, FetchPartition>() };

  constructor(options: MockBrokerOptions) {
    this.#options = options;
  }

  createTopic(name: string, partitionCount: number): void {
    const id = Buffer.alloc(16, this.#nextTopic++).toString('base64url');
    const partitions = Array.from({ length: partitionCount }, () => ({
      batches: [],
      endOffset: 0,
      leaderEpoch: INITIAL_LEADER_EPOCH,
      epochEnds: new Map(),
      producers: new Map(),
    }));
    this.topics.set(name, { id, partitions });
  }

  /** Returns the partition's batches in offset order. */
  batches(topic: string, partition: number): readonly Buffer[] {
    return this.topics.get(topic)?.partitions[partition]?.batches ?? [];
  }

  /** Drops the last `count` batches and starts a new leader epoch, as an unclean election would. */
  truncate(topic: string, partition: number, count: number): void {
    const log = this.#partition(topic, partition);
    const [firstDropped] = log.batches.splice(-count);
    assert.ok(firstDropped !== undefined, 'the partition has no batch to truncate');
    log.endOffset = new BatchView().moveTo(firstDropped, 0).baseOffset;
    log.epochEnds.set(log.leaderEpoch++, log.endOffset);
    log.producers.clear();
  }

  /** Drops the fetch session, as a restart would. */
  clearSessions(): void {
    this.#session = { id: 0, epoch: 0, partitions: new Map() };
  }

  /** The request handler to register with the scripted network. */
  readonly host = ({ frame }: ScriptedRequest): Reaction => {
    const header = decodeRequestHeader(frame, 0, frame.length);
    const { apiKey, apiVersion, correlationId } = header;
    const api = apiByKey(apiKey);
    assert.ok(api !== null && SUPPORTED_APIS.includes(apiKey), `API ${apiKey} is not supported`);
    if (apiVersion > this.#maxVersion(apiKey)) {
      assert.equal(apiKey, ApiKey.API_VERSIONS, 'only ApiVersions may be sent with an unsupported version');
      this.requests.push({ apiKey, apiVersion, body: null });
      const body = {
        errorCode: ErrorCode.UNSUPPORTED_VERSION,
        apiKeys: [this.#rangeOf(ApiKey.API_VERSIONS)],
      };
      return frameOf(encodeResponse(api, 0, correlationId, body));
    }
    const codec = codecOf(api.request, apiVersion);
    const body: unknown = codec.decode(frame, header.bodyStart, frame.length);
    assert.equal(codec.lastEnd, frame.length, 'the request has trailing bytes');
    const request = { apiKey, apiVersion, body };
    this.requests.push(request);
    const fault = this.injectFault(request);
    if (fault === 'lose-request') return 'disconnect';
    const { errorCode, isAppended } = isError(fault) ? fault : { errorCode: 0 };
    if (isAppended === true) this.#handle(apiKey, body, 0);
    const response = this.#handle(apiKey, body, errorCode);
    if (fault === 'lose-response') return 'disconnect';
    if (fault === 'silence' || response === null) return 'silence';
    return frameOf(encodeResponse(api, apiVersion, correlationId, response as object));
  };

  #maxVersion(apiKey: number): number {
    const api = apiByKey(apiKey);
    return this.#options.maxVersions?.[apiKey] ?? api?.maxVersion ?? -1;
  }

  #rangeOf(apiKey: number) {
    return { apiKey, minVersion: apiByKey(apiKey)?.minVersion ?? 0, maxVersion: this.#maxVersion(apiKey) };
  }

  #handle(apiKey: number, body: unknown, errorCode: number): unknown {
    if (apiKey === ApiKey.API_VERSIONS)
      return { errorCode: 0, apiKeys: SUPPORTED_APIS.map((key) => this.#rangeOf(key)) };
    if (apiKey === ApiKey.INIT_PRODUCER_ID)
      return { throttleTimeMs: 0, errorCode, producerId: this.#nextProducerId++, producerEpoch: 0 };
    if (apiKey === ApiKey.UPDATE_FEATURES) return { errorCode, errorMessage: null, results: [] };
    if (apiKey === ApiKey.SASL_HANDSHAKE) return { errorCode, mechanisms: [] };
    if (apiKey === ApiKey.SASL_AUTHENTICATE) return { errorCode, authBytes: Buffer.alloc(0) };
    if (apiKey === ApiKey.METADATA) return this.#metadata(body as MetadataRequest);
    if (apiKey === ApiKey.LIST_OFFSETS) return this.#listOffsets(body as ListOffsetsRequest);
    if (apiKey === ApiKey.FETCH) return this.#fetch(body as FetchRequest, errorCode);
    return this.#produce(body as ProduceRequest, errorCode);
  }

  #metadata(request: MetadataRequest): unknown {
    const names = request.topics?.map(({ name }) => name as string) ?? [...this.topics.keys()];
    return {
      brokers: [{ nodeId: 1, host: 'model', port: this.#options.port }],
      clusterId: this.#options.clusterId ?? 'model',
      controllerId: 1,
      topics: names.map((name) => {
        if (!this.topics.has(name) && request.allowAutoTopicCreation) this.createTopic(name, 1);
        const topic = this.topics.get(name);
        if (topic === undefined)
          return { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, name, partitions: [] };
        return {
          errorCode: 0,
          name,
          topicId: topic.id,
          partitions: topic.partitions.map(({ leaderEpoch }, partitionIndex) => ({
            errorCode: 0,
            partitionIndex,
            leaderId: this.hasLeaders ? 1 : -1,
            leaderEpoch,
            replicaNodes: [1],
            isrNodes: [1],
          })),
        };
      }),
    };
  }

  #listOffsets(request: ListOffsetsRequest): unknown {
    return {
      topics: request.topics.map(({ name, partitions }) => ({
        name,
        partitions: partitions.map(({ partitionIndex, timestamp }) => ({
          partitionIndex,
          errorCode: 0,
          offset: timestamp === EARLIEST_TIMESTAMP ? 0 : this.#partition(name, partitionIndex).endOffset,
        })),
      })),
    };
  }

  #produce(request: ProduceRequest, errorCode: number): unknown {
    const responses = request.topicData.map((topic) => ({
      name: topic.name,
      topicId: topic.topicId,
      partitionResponses: topic.partitionData.map(({ index, records }) => {
        assert.ok(records !== null);
        const partition = this.#partition(this.#nameOf(topic), index);
        const outcome = errorCode === 0 ? this.#append(partition, Buffer.from(records)) : { errorCode };
        return { index, baseOffset: -1, ...outcome };
      }),
    }));
    return request.acks === 0 ? null : { responses };
  }

  #append(partition: MockPartition, batch: Buffer): { errorCode: number; baseOffset?: number } {
    const view = new BatchView().moveTo(batch, 0);
    assert.equal(view.sizeBytes, batch.length, 'expected exactly one complete batch per partition');
    assert.ok(isCrcValid(this.#options.compute, batch, 0, batch.length), 'invalid batch CRC');
    if (view.producerId >= 0) {
      const outcome = this.#checkSequence(partition, view);
      if (outcome !== null) return outcome;
    }
    const baseOffset = partition.endOffset;
    assignOffsetAndEpoch(batch, 0, baseOffset, partition.leaderEpoch);
    partition.batches.push(batch);
    partition.endOffset += view.lastOffsetDelta + 1;
    return { errorCode: 0, baseOffset };
  }

  /**
   * Records the batch's sequence and returns null if it is the expected one. Otherwise returns the
   * partition's response: the original offset for a duplicate, or an error.
   */
  #checkSequence(
    partition: MockPartition,
    view: BatchView,
  ): { errorCode: number; baseOffset?: number } | null {
    let producer = partition.producers.get(view.producerId);
    if (producer === undefined) {
      producer = { epoch: view.producerEpoch, recentBatches: [] };
      partition.producers.set(view.producerId, producer);
    }
    const duplicate = producer.recentBatches.find(({ firstSequence }) => firstSequence === view.baseSequence);
    if (duplicate !== undefined) return { errorCode: 0, baseOffset: duplicate.offset };
    if (view.baseSequence !== (producer.recentBatches.at(-1)?.next ?? 0)) {
      return { errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER };
    }
    const next = addToSequence(view.baseSequence, view.lastOffsetDelta + 1);
    producer.recentBatches.push({ firstSequence: view.baseSequence, next, offset: partition.endOffset });
    if (producer.recentBatches.length > MAX_RECENT_BATCHES) producer.recentBatches.shift();
    return null;
  }

  #fetch(request: FetchRequest, errorCode: number): unknown {
    const session = this.#session;
    const { sessionId, sessionEpoch } = request;
    // A positive epoch continues the session; any other epoch starts a new one.
    if (sessionEpoch > 0) {
      if (sessionId !== session.id) return { errorCode: ErrorCode.FETCH_SESSION_ID_NOT_FOUND, responses: [] };
      if (sessionEpoch !== session.epoch)
        return { errorCode: ErrorCode.INVALID_FETCH_SESSION_EPOCH, responses: [] };
      session.epoch++;
    } else {
      this.#session = { id: session.id + 1, epoch: 1, partitions: new Map() };
    }
    const { partitions } = this.#session;
    for (const topic of request.forgottenTopicsData) {
      for (const index of topic.partitions) {
        assert.ok(
          partitions.delete(`${this.#nameOf(topic)}-${index}`),
          'a forgotten partition is not in the fetch session',
        );
      }
    }
    for (const topic of request.topics) {
      const name = this.#nameOf(topic);
      for (const { partition, fetchOffset, lastFetchedEpoch } of topic.partitions) {
        partitions.set(`${name}-${partition}`, { name, partition, fetchOffset, lastFetchedEpoch });
      }
    }
    const responses = [...partitions.values()].map((fetchPartition) =>
      this.#read(fetchPartition, sessionEpoch > 0, errorCode),
    );
    return {
      errorCode: 0,
      sessionId: this.#session.id,
      responses: responses.filter((response) => response !== null),
    };
  }

  #read(fetchPartition: FetchPartition, incremental: boolean, errorCode: number): unknown {
    const { name, partition, fetchOffset, lastFetchedEpoch } = fetchPartition;
    const { batches, endOffset, epochEnds, leaderEpoch } = this.#partition(name, partition);
    const topic = { topic: name, topicId: this.topics.get(name)?.id };
    // For an epoch newer than the leader's, report the leader's epoch.
    const epoch = Math.min(lastFetchedEpoch, leaderEpoch);
    const epochEnd = epochEnds.get(epoch) ?? endOffset;
    if (epoch < lastFetchedEpoch || (epochEnds.has(epoch) && epochEnd < fetchOffset)) {
      const divergingEpoch = { epoch, endOffset: epochEnd };
      const diverging = { partitionIndex: partition, errorCode: 0, highWatermark: endOffset, divergingEpoch };
      return { ...topic, partitions: [{ ...diverging, records: Buffer.alloc(0) }] };
    }
    const view = new BatchView();
    const fetchedBatches = batches
      .filter((batch) => view.moveTo(batch, 0).endOffset > fetchOffset)
      .slice(0, MAX_FETCH_BATCHES);
    const code = fetchOffset > endOffset ? ErrorCode.OFFSET_OUT_OF_RANGE : errorCode;
    // An incremental response omits partitions that have nothing to report.
    if (incremental && code === 0 && fetchedBatches.length === 0) return null;
    // If there are several batches, truncate the last one, as a size-limited response may.
    const truncatedBytes = fetchedBatches.length > 1 ? 10 : 0;
    const records = Buffer.concat(fetchedBatches);
    return {
      ...topic,
      partitions: [
        {
          partitionIndex: partition,
          errorCode: code,
          highWatermark: endOffset,
          records: code === 0 ? records.subarray(0, records.length - truncatedBytes) : null,
        },
      ],
    };
  }

  #nameOf(topic: { readonly name?: string; readonly topic?: string; readonly topicId: string }): string {
    const name = topic.name || topic.topic;
    if (name !== undefined && name !== '') return name;
    const found = [...this.topics].find(([, { id }]) => id === topic.topicId);
    assert.ok(found !== undefined, `unknown topic ID ${topic.topicId}`);
    return found[0];
  }

  #partition(name: string, index: number): MockPartition {
    const partition = this.topics.get(name)?.partitions[index];
    assert.ok(partition !== undefined, `${name}-${index} does not exist`);
    return partition;
  }
}

interface FetchPartition {
  readonly name: string;
  readonly partition: number;
  readonly fetchOffset: number;
  readonly lastFetchedEpoch: number;
}

/** Joins an encoded response and strips its size prefix. */
function frameOf(parts: readonly unknown[]): Buffer {
  return Buffer.concat(parts as Buffer[]).subarray(4);
}
