import { ErrorCode, invalidatesMetadata } from '../base/errors.ts';
import type { ListOffsetsResponse } from '../protocol/messages/list-offsets.ts';
import { LIST_OFFSETS } from './apis.ts';
import { brokerAnswer, ClientError } from './client-error.ts';
import type { Cluster } from './cluster.ts';

/** Special ListOffsets timestamps (KIP-79, KIP-734). */
export const OffsetSpec = {
  /** The offset of the next record to be appended. */
  LATEST: -1,
  /** The log start offset. */
  EARLIEST: -2,
  /** The record with the largest timestamp. */
  MAX_TIMESTAMP: -3,
} as const;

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

export interface FoundOffset {
  readonly topic: string;
  readonly partition: number;
  /** -1 if no record matches or the lookup failed. */
  readonly offset: number;
  /** The record's timestamp, or -1 if the query was not by timestamp. */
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
  done: (found: FoundOffset[]) => void,
  isolationLevel: IsolationLevel = IsolationLevel.READ_UNCOMMITTED,
): void {
  const groups = groupsOf(cluster, queries);
  const results = new Map<OffsetQuery, FoundOffset>();
  let open = groups.length;
  const finish = () => {
    if (--open === 0) done(queries.map((query) => results.get(query) as FoundOffset));
  };
  if (open === 0) done([]);
  for (const { leader, queries: asked } of groups) {
    if (leader < 0) {
      for (const query of asked) results.set(query, failed(query, noLeader(query)));
      finish();
      continue;
    }
    askLeader(cluster, { leader, queries: asked }, isolationLevel, (answer) => {
      for (const query of asked) results.set(query, outcomeOf(query, answer));
      finish();
    });
  }
}

interface Group {
  readonly leader: number;
  readonly queries: OffsetQuery[];
}

/**
 * Splits the queries into requests by leader. Brokers reject duplicate partitions in a request, so repeated
 * queries for a partition go into separate requests.
 */
function groupsOf(cluster: Cluster, queries: readonly OffsetQuery[]): Group[] {
  const groups = new Map<string, Group>();
  const times = new Map<string, number>();
  for (const query of queries) {
    const { topic, partition } = query;
    const time = (times.get(`${topic}-${partition}`) ?? 0) + 1;
    times.set(`${topic}-${partition}`, time);
    const leader = cluster.metadata.leader(topic, partition);
    const group = groups.get(`${leader}/${time}`);
    if (group === undefined) groups.set(`${leader}/${time}`, { leader, queries: [query] });
    else group.queries.push(query);
  }
  return [...groups.values()];
}

function askLeader(
  cluster: Cluster,
  { leader, queries }: Group,
  isolationLevel: IsolationLevel,
  done: (answer: ListOffsetsResponse | ClientError) => void,
): void {
  const topics = [...Map.groupBy(queries, ({ topic }) => topic)].map(([name, partitions]) => ({
    name,
    partitions: partitions.map(({ topic, partition, timestampMs }) => ({
      partitionIndex: partition,
      currentLeaderEpoch: cluster.metadata.leaderEpoch(topic, partition),
      timestamp: timestampMs,
    })),
  }));
  const request = { replicaId: -1, isolationLevel, topics, timeoutMs: cluster.requestTimeoutMs };
  cluster.send(leader, LIST_OFFSETS, () => request, {}, done);
}

function outcomeOf(query: OffsetQuery, answer: ListOffsetsResponse | ClientError): FoundOffset {
  if (answer instanceof ClientError) return failed(query, answer);
  const found = answer.topics
    .find(({ name }) => name === query.topic)
    ?.partitions.find(({ partitionIndex }) => partitionIndex === query.partition);
  const what = `list offsets for ${query.topic}-${query.partition}`;
  if (found === undefined) {
    return failed(
      query,
      new ClientError('MALFORMED_RESPONSE', `${what}: the partition is missing from the response`),
    );
  }
  if (found.errorCode !== ErrorCode.NONE) return failed(query, brokerAnswer(what, found.errorCode));
  const { topic, partition } = query;
  const { offset, leaderEpoch } = found;
  return { topic, partition, offset, timestampMs: Number(found.timestamp), leaderEpoch, error: null };
}

function failed(query: OffsetQuery, error: ClientError): FoundOffset {
  const { topic, partition } = query;
  return { topic, partition, offset: -1, timestampMs: -1, leaderEpoch: -1, error };
}

function noLeader({ topic, partition }: OffsetQuery): ClientError {
  return brokerAnswer(`list offsets for ${topic}-${partition}`, ErrorCode.LEADER_NOT_AVAILABLE);
}

/** Whether a failed lookup may succeed after a metadata refresh. */
export function needsMetadata(error: ClientError): boolean {
  return error.reason === 'BROKER_ANSWER' ? invalidatesMetadata(error.errorCode) : error.retriable;
}
