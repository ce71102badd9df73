/** Single attempts to read and write the schemas topic's only partition. Every method throws ClientError. */
import { ErrorCode } from '../../../base/errors.ts';
import { topicMirrorOf, topicMirrorRequest } from '../../../client/admin/topic-mirror.ts';
import { DESCRIBE_CONFIGS, PRODUCE } from '../../../client/apis.ts';
import type { Call } from '../../../client/call.ts';
import { ClientError, type Done, responseError, toPromise } from '../../../client/client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster } from '../../../client/cluster.ts';
import { IsolationLevel, listOffsets, OffsetSpec } from '../../../client/list-offsets.ts';
import type { TopicInfo } from '../../../client/metadata-cache.ts';
import { type DecodedChunk, decodeChunk, recordsByBatch } from '../../../client/reader/chunk.ts';
import { Fetch, type FetchResult } from '../../../client/reader/fetch.ts';
import { addToSequence, type BatchView, REGISTRY_PRODUCER_ID } from '../../../records/batch.ts';
import { buildBatch } from '../../../records/builder.ts';
import type { RecordView } from '../../../records/reader.ts';
import type { StoreRecord } from '../state/records.ts';

/** Short, so that an unresponsive leader is abandoned soon after it has been replaced. */
const ATTEMPT_TIMEOUT_MS = 3_000;
const MAX_FETCH_BYTES = 1024 * 1024;
/** Every record has it, because compaction can remove any other record of the batch. */
const EXPECTED_OFFSET_HEADER = 'odradek.offset';

export interface FetchedBatch {
  readonly baseOffset: number;
  /** The log end offset that the writer's decision was based on. The batch is stale at any other offset. */
  readonly expectedOffset: number;
  readonly leaderEpoch: number;
  /** The sequence number that follows this batch, or null if another producer wrote it. */
  readonly nextSequence: number | null;
  readonly records: readonly RecordView[];
}

export interface FetchedRecords extends Pick<DecodedChunk, 'nextOffset' | 'lastEpoch'> {
  readonly batches: readonly FetchedBatch[];
}

export class SchemasPartition {
  readonly #cluster: Cluster;
  readonly #topic: string;
  #isMetadataStale = true;

  constructor(ports: ClientPorts, options: ClientOptions, topic: string) {
    this.#cluster = new Cluster(ports, { ...options, requestTimeoutMs: ATTEMPT_TIMEOUT_MS });
    this.#topic = topic;
  }

  /** Returns the topic's metadata, which is refreshed after any failure, or null if it does not exist. */
  async describe(): Promise<TopicInfo | null> {
    const cluster = this.#cluster;
    if (this.#isMetadataStale)
      await toPromise((done: Done<true>) =>
        cluster.refresh([this.#topic], false, (error) => done(error ?? true)),
      );
    const topic = cluster.metadata.topic(this.#topic);
    this.#isMetadataStale = topic?.errorCode !== ErrorCode.NONE;
    if (topic === undefined || topic.errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION) return null;
    if (topic.errorCode !== ErrorCode.NONE) throw responseError(`describe ${this.#topic}`, topic.errorCode);
    return topic;
  }

  invalidateMetadata(): void {
    this.#isMetadataStale = true;
  }

  /** Returns the mirror that writes the topic, according to the leader, which enforces it. */
  async mirror(): Promise<string | null> {
    const mirror = topicMirrorOf(await this.#send(DESCRIBE_CONFIGS, () => topicMirrorRequest(this.#topic)));
    if (mirror instanceof ClientError) throw mirror;
    return mirror;
  }

  /** Unlike Fetch, ListOffsets fails while a new leader's high watermark may still lag (KIP-207). */
  async offset(spec: keyof typeof OffsetSpec): Promise<number> {
    const query = { topic: this.#topic, partition: 0, timestampMs: OffsetSpec[spec] };
    return await toPromise((done: Done<number>) =>
      listOffsets(this.#cluster, [query], ([result]) => done(result?.error ?? result?.offset ?? 0)),
    );
  }

  /** Returns null if the log no longer contains what was read before `fetchOffset`. */
  async fetch(fetchOffset: number, lastEpoch: number): Promise<FetchedRecords | null> {
    const { metadata, ports } = this.#cluster;
    const topic = this.#topic;
    const target = {
      topic,
      topicId: metadata.topicId(topic),
      partition: 0,
      fetchOffset,
      leaderEpoch: metadata.leaderEpoch(topic, 0),
      lastFetchedEpoch: lastEpoch,
      maxBytes: MAX_FETCH_BYTES,
    };
    // Writers compare offsets with the high watermark, which an open transaction must not hide.
    const options = {
      isolationLevel: IsolationLevel.READ_UNCOMMITTED,
      maxWaitMs: 0,
      maxBytes: MAX_FETCH_BYTES,
    };
    const result = await new Promise<FetchResult | undefined>((resolve) => {
      new Fetch([target], options).send(this.#cluster, metadata.leader(topic, 0), (results) =>
        resolve(results.get(target)),
      );
    });
    if (result === undefined) throw this.#missingPartition('fetch');
    if (result instanceof ClientError) {
      if (result.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE) return null;
      throw result;
    }
    if (result.divergence !== null) return null;
    const chunk = await toPromise((done: Done<DecodedChunk>) => decodeChunk(result, ports.compute, done));
    return { ...chunk, batches: Array.from(recordsByBatch(chunk), toFetchedBatch) };
  }

  /** Success proves only that some batch with this sequence number is committed, not that it is this one. */
  async append(records: readonly StoreRecord[], baseSequence: number, expectedOffset: number): Promise<void> {
    const { metadata, ports } = this.#cluster;
    const name = this.#topic;
    const timestampMs = ports.clock.wallMs();
    const headers = [{ key: EXPECTED_OFFSET_HEADER, value: Buffer.from(String(expectedOffset)) }];
    const input = records.map((record) => ({ ...record, timestampMs, headers }));
    const batch = buildBatch(
      { records: input, producerId: REGISTRY_PRODUCER_ID, producerEpoch: 0, baseSequence },
      ports.compute,
    );
    const response = await this.#send(PRODUCE, () => ({
      transactionalId: null,
      acks: -1,
      timeoutMs: ATTEMPT_TIMEOUT_MS,
      topicData: [{ name, topicId: metadata.topicId(name), partitionData: [{ index: 0, records: batch }] }],
    }));
    const result = response.responses[0]?.partitionResponses[0];
    if (result === undefined) throw this.#missingPartition('produce to');
    if (result.errorCode !== ErrorCode.NONE)
      throw responseError(`produce to ${name}`, result.errorCode, result.errorMessage);
  }

  close(): void {
    this.#cluster.close();
  }

  #send<Request, Response>(
    call: Call<Request, Response>,
    build: (version: number) => Request,
  ): Promise<Response> {
    const leader = this.#cluster.metadata.leader(this.#topic, 0);
    if (leader < 0) return Promise.reject(responseError(this.#topic, ErrorCode.LEADER_NOT_AVAILABLE));
    return toPromise((done: Done<Response>) => this.#cluster.send(leader, call, build, {}, done));
  }

  #missingPartition(operation: string): ClientError {
    const name = `${operation} ${this.#topic}`;
    return new ClientError('MALFORMED_RESPONSE', `${name}: the partition is missing from the response`);
  }
}

function toFetchedBatch([batch, records]: [BatchView, RecordView[]]): FetchedBatch {
  const isOwn = batch.producerId === REGISTRY_PRODUCER_ID;
  return {
    baseOffset: batch.baseOffset,
    expectedOffset: expectedOffsetOf(batch, records[0]?.headers ?? []),
    leaderEpoch: batch.partitionLeaderEpoch,
    nextSequence: isOwn ? addToSequence(batch.lastSequence, 1) : null,
    records,
  };
}

/** @param headers of any record in the batch */
export function expectedOffsetOf(
  { producerId, baseOffset }: { readonly producerId: number | bigint; readonly baseOffset: number },
  headers: Iterable<{ readonly key: string | Buffer; readonly value: Buffer | null }>,
): number {
  // A batch from another producer may be a copy, whose offsets differ from the original's.
  if (Number(producerId) !== REGISTRY_PRODUCER_ID) return baseOffset;
  const value = [...headers].find(({ key }) => String(key) === EXPECTED_OFFSET_HEADER)?.value;
  return value ? Number(value.toString()) : baseOffset;
}
