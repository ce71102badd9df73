/**
 * Read-only admin client for views of a cluster that may be degraded. `Admin` retries until every broker has
 * responded. This client returns a broker's failure as a value, so that the other brokers' results survive.
 */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import type { MetadataResponse } from '../../protocol/messages/metadata.ts';
import { METADATA } from '../apis.ts';
import type { Call } from '../call.ts';
import { ClientError, type Done, responseError } from '../client-error.ts';
import { type ClientOptions, type ClientPorts, Cluster, type Target } from '../cluster.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { listOffsetsCall } from '../list-offsets.ts';
import { withRetries } from '../retry.ts';
import { groupByTopic } from './offset-results.ts';

/** How long an unresponsive broker can delay one step of a view. */
export const BROKER_TIMEOUT_MS = 5_000;
/** Long enough to try another broker after one has timed out. */
const METADATA_TIMEOUT_MS = 2 * BROKER_TIMEOUT_MS;

export type TopicMetadata = MetadataResponse['topics'][number];
export type PartitionMetadata = TopicMetadata['partitions'][number];

export interface PartialOffsets {
  /** By `partitionKey`. Omits deleted, unauthorized and leaderless partitions, and failed lookups. */
  readonly offsets: ReadonlyMap<string, number>;
  /** At most one for each broker. */
  readonly failures: readonly ClientError[];
}

export class BestEffortAdmin {
  readonly ports: ClientPorts;
  readonly #cluster: Cluster;

  constructor(ports: ClientPorts, options: ClientOptions) {
    this.ports = ports;
    this.#cluster = new Cluster(ports, { ...options, requestTimeoutMs: BROKER_TIMEOUT_MS });
  }

  /**
   * Fetches the live brokers and the named topics, or all topics if null. Topics are not cached, so
   * concurrent calls do not affect each other.
   * @throws ClientError if no broker responds.
   */
  async metadata(topics: readonly string[] | null): Promise<MetadataResponse> {
    const response = await withRetries(this.#cluster, METADATA_TIMEOUT_MS, (done: Done<MetadataResponse>) =>
      this.#cluster.send('any', METADATA, () => metadataRequest(topics), {}, done),
    );
    if (response.errorCode !== ErrorCode.NONE) throw responseError('Metadata', response.errorCode);
    this.#cluster.metadata.applyNodes(response);
    return response;
  }

  /** Adopts the brokers that another client has fetched, in place of a call to `metadata`. */
  useBrokers(response: MetadataResponse): void {
    this.#cluster.metadata.applyNodes(response);
  }

  /** Sends a request once. A broker ID must come from an earlier call to `metadata`. */
  send<Request, Response>(
    target: Target,
    call: Call<Request, Response>,
    buildRequest: (version: number) => Request,
    maxVersion: number = call.maxVersion,
  ): Promise<Response | ClientError> {
    return new Promise((resolve) => {
      this.#cluster.send(target, call, buildRequest, { maxVersion }, (result) =>
        resolve(result instanceof ClientError ? withTarget(result, call.name, target) : result),
      );
    });
  }

  /**
   * Looks up offsets with one request to each leader.
   * @param partitions may contain duplicates.
   * @param timestampMs an `OffsetSpec` value.
   */
  async listOffsets(
    { topics }: MetadataResponse,
    partitions: readonly TopicPartition[],
    timestampMs: number,
  ): Promise<PartialOffsets> {
    const wanted = new Set(partitions.map(partitionKeyOf));
    const queries = topics
      .flatMap(({ name, partitions: all }) =>
        all.map(({ partitionIndex, leaderId }) => ({
          topic: name ?? '',
          partition: partitionIndex,
          leaderId,
        })),
      )
      .filter((query) => query.leaderId >= 0 && wanted.has(partitionKeyOf(query)));
    const offsets = new Map<string, number>();
    const call = listOffsetsCall([{ timestampMs }]);
    const lookUp = async (leader: number, led: readonly TopicPartition[]): Promise<ClientError | null> => {
      const response = await this.send(leader, call, () => ({
        replicaId: -1,
        timeoutMs: BROKER_TIMEOUT_MS,
        topics: groupByTopic(led, ({ partition }) => ({ partitionIndex: partition, timestamp: timestampMs })),
      }));
      if (response instanceof ClientError) return response;
      let failure: ClientError | null = null;
      for (const { name: topic, partitions: results } of response.topics) {
        for (const { partitionIndex: partition, errorCode, offset } of results) {
          if (errorCode === ErrorCode.NONE) offsets.set(partitionKey(topic, partition), offset);
          else failure ??= responseError(`list offsets for ${topic}-${partition}`, errorCode);
        }
      }
      return failure;
    };
    const byLeader = [...Map.groupBy(queries, ({ leaderId }) => leaderId)];
    const failures = await Promise.all(byLeader.map(([leader, led]) => lookUp(leader, led)));
    return { offsets, failures: failures.filter((failure) => failure !== null) };
  }

  close(): void {
    this.#cluster.close();
  }
}

export function metadataRequest(topics: readonly string[] | null) {
  return { topics: topics?.map((name) => ({ name })) ?? null, allowAutoTopicCreation: false };
}

/** Connection errors mention only an address, but operators know brokers by ID. */
function withTarget(error: ClientError, api: string, target: Target): ClientError {
  const operation = target === 'any' ? api : `${api} on broker ${target}`;
  return new ClientError(error.reason, `${operation}: ${error.message}`, { errorCode: error.errorCode });
}
