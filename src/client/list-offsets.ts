import { ErrorCode, invalidatesMetadata } from '../base/errors.ts';
import { partitionKey } from '../base/partition-key.ts';
import type { ListOffsetsResponse } from '../protocol/messages/list-offsets.ts';
import { LIST_OFFSETS } from './apis.ts';
import { responseError, ClientError } from './client-error.ts';
import type { Cluster } from './cluster.ts';

/** Special ListOffsets timestamps (KIP-79, KIP-405, KIP-734). */
export const OffsetSpec = {
  /** The high watermark or, with `READ_COMMITTED`, the last stable offset. */
  LATEST: -1,
  /** The log start offset. */
  EARLIEST: -2,
  /** The record with the largest timestamp. */
  MAX_TIMESTAMP: -3,
  /** The first offset on the leader's disk. */
  EARLIEST_LOCAL: -4,
  /** The last offset in remote storage. */
  LATEST_TIERED: -5,
  /** The first offset that has not been uploaded. */
  EARLIEST_PENDING_UPLOAD: -6,
} as const;

/** An older broker would treat these as timestamps. */
const MIN_VERSIONS: Readonly<Record<number, number>> = {
  [OffsetSpec.EARLIEST_LOCAL]: 8,
  [OffsetSpec.LATEST_TIERED]: 9,
  [OffsetSpec.EARLIEST_PENDING_UPLOAD]: 11,
};

/** Controls which transactional records a consumer sees (KIP-98). */
export const IsolationLevel = {
  /** Read up to the high watermark. */
  READ_UNCOMMITTED: 0,
  /** Read up to the last stable offset, skipping aborted transactions. */
  READ_COMMITTED: 1,
} as const;

export type IsolationLevel = (typeof IsolationLevel)[keyof typeof IsolationLevel];

export interface OffsetQuery {
  readonly topic: string;
  readonly partition: number;
  /** Finds the first record with this timestamp or a later one. May also be an `OffsetSpec` value. */
  readonly timestampMs: number;
}

export interface OffsetLookupResult {
  readonly topic: string;
  readonly partition: number;
  /** -1 if no record matches or the lookup failed. */
  readonly offset: number;
  /**
   * The timestamp of the matching record. -1 for `EARLIEST` and `LATEST`, if no record matches, or if the
   * lookup failed.
   */
  readonly timestampMs: number;
  readonly leaderEpoch: number;
  readonly error: ClientError | null;
}

/**
 * Sends ListOffsets to the partition leaders in the cached metadata, without retrying. The meaning of
 * `LATEST` depends on `isolationLevel`. `done` is called once with the results in query order.
 */
export function listOffsets(
  cluster: Cluster,
  queries: readonly OffsetQuery[],
  done: (results: OffsetLookupResult[]) => void,
  isolationLevel: IsolationLevel = IsolationLevel.READ_UNCOMMITTED,
): void {
  const groups = groupByLeader(cluster, queries);
  const results = new Map<OffsetQuery, OffsetLookupResult>();
  let pendingRequests = groups.length;
  const finish = () => {
    if (--pendingRequests === 0) done(queries.map((query) => results.get(query) as OffsetLookupResult));
  };
  if (pendingRequests === 0) done([]);
  for (const { leader, queries: leaderQueries } of groups) {
    if (leader < 0) {
      for (const query of leaderQueries) results.set(query, errorResult(query, noLeaderError(query)));
      finish();
      continue;
    }
    sendToLeader(cluster, { leader, queries: leaderQueries }, isolationLevel, (response) => {
      for (const query of leaderQueries) results.set(query, toResult(query, response));
      finish();
    });
  }
}

interface LeaderQueries {
  readonly leader: number;
  readonly queries: OffsetQuery[];
}

/**
 * Splits the queries into requests by leader. Brokers reject duplicate partitions in a request, so repeated
 * queries for a partition go into separate requests.
 */
function groupByLeader(cluster: Cluster, queries: readonly OffsetQuery[]): LeaderQueries[] {
  const groups = new Map<string, LeaderQueries>();
  const occurrences = new Map<string, number>();
  for (const query of queries) {
    const { topic, partition } = query;
    const occurrence = (occurrences.get(partitionKey(topic, partition)) ?? 0) + 1;
    occurrences.set(partitionKey(topic, partition), occurrence);
    const leader = cluster.metadata.leader(topic, partition);
    const group = groups.get(`${leader}/${occurrence}`);
    if (group === undefined) groups.set(`${leader}/${occurrence}`, { leader, queries: [query] });
    else group.queries.push(query);
  }
  return [...groups.values()];
}

function sendToLeader(
  cluster: Cluster,
  { leader, queries }: LeaderQueries,
  isolationLevel: IsolationLevel,
  done: (response: ListOffsetsResponse | ClientError) => void,
): void {
  const topics = [...Map.groupBy(queries, ({ topic }) => topic)].map(([name, partitions]) => ({
    name,
    partitions: partitions.map(({ topic, partition, timestampMs }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: cluster.metadata.leaderEpoch(topic, partition),
      timestamp: timestampMs,
    })),
  }));
  // A replica ID of -1 identifies a consumer.
  const request = { replicaId: -1, isolationLevel, topics, timeoutMs: cluster.requestTimeoutMs };
  cluster.send(leader, listOffsetsCall(queries), () => request, {}, done);
}

/** Restricts ListOffsets to the versions that understand all the queries. */
export function listOffsetsCall(queries: readonly { readonly timestampMs: number }[]): typeof LIST_OFFSETS {
  const minVersion = queries.reduce(
    (version, { timestampMs }) => Math.max(version, MIN_VERSIONS[timestampMs] ?? 0),
    LIST_OFFSETS.minVersion,
  );
  return { ...LIST_OFFSETS, minVersion };
}

function toResult(query: OffsetQuery, response: ListOffsetsResponse | ClientError): OffsetLookupResult {
  if (response instanceof ClientError) return errorResult(query, response);
  const result = response.topics
    .find(({ name }) => name === query.topic)
    ?.partitions.find(({ partitionIndex }) => partitionIndex === query.partition);
  const operation = `list offsets for ${query.topic}-${query.partition}`;
  if (result === undefined) {
    return errorResult(
      query,
      new ClientError('MALFORMED_RESPONSE', `${operation}: the partition is missing from the response`),
    );
  }
  if (result.errorCode !== ErrorCode.NONE)
    return errorResult(query, responseError(operation, result.errorCode));
  const { topic, partition } = query;
  const { offset, leaderEpoch } = result;
  return { topic, partition, offset, timestampMs: Number(result.timestamp), leaderEpoch, error: null };
}

function errorResult(query: OffsetQuery, error: ClientError): OffsetLookupResult {
  const { topic, partition } = query;
  return { topic, partition, offset: -1, timestampMs: -1, leaderEpoch: -1, error };
}

function noLeaderError({ topic, partition }: OffsetQuery): ClientError {
  return responseError(`list offsets for ${topic}-${partition}`, ErrorCode.LEADER_NOT_AVAILABLE);
}

/** Whether a failed lookup may succeed after a metadata refresh. */
export function needsMetadataRefresh(error: ClientError): boolean {
  return error.reason === 'BROKER_ANSWER' ? invalidatesMetadata(error.errorCode) : error.retriable;
}
