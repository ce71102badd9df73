/** Builds the topic and partition entries of a Fetch response. */
import { appendItem } from '../../../base/append-item.ts';
import { ErrorCode } from '../../../base/errors.ts';
import type { FetchResponse } from '../../../protocol/messages/fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { LeaderHints } from '../../cluster/leader-hints.ts';
import { type FetchPartition, NO_TRANSACTIONS } from './fetch-partition.ts';

/** Earlier versions do not support KAFKA_STORAGE_ERROR. */
const FIRST_VERSION_WITH_STORAGE_ERROR = 6;
const NO_RECORDS = Buffer.alloc(0);
/**
 * Partition errors that do not prevent a fetch from being delayed; otherwise a client that keeps fetching a
 * deleted topic would busy-loop. They are reported when the fetch completes, which is immediately if every
 * partition has such an error and the client has not received any of them yet.
 */
export const DEFERRED_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.UNKNOWN_TOPIC_ID,
  ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
  ErrorCode.TOPIC_AUTHORIZATION_FAILED,
]);

export type Response = InputOf<typeof FetchResponse>;
type TopicResponse = Response['responses'][number];
type PartitionData = TopicResponse['partitions'][number];

/** Properties of the client that determine the form of the response. */
export interface FetchClient {
  readonly apiVersion: number;
  /** Whether the client uses read_committed and therefore needs the aborted transactions. */
  readonly readCommitted: boolean;
  /** Source of current leader hints, or null if the request version does not support them. */
  readonly hints: LeaderHints | null;
}

/**
 * Groups consecutive partitions by topic. Ownership of each partition's leased file range moves to the
 * response.
 */
export function buildTopicResponses(
  partitions: readonly FetchPartition[],
  client: FetchClient,
): TopicResponse[] {
  let topics: TopicResponse[] | null = null;
  let data: PartitionData[] = [];
  let last: FetchPartition | null = null;
  for (const partition of partitions) {
    const { topic, topicId } = partition;
    const entry = partitionData(partition, client);
    if (last !== null && last.topic === topic && last.topicId === topicId) {
      data.push(entry);
    } else {
      // Most responses have one partition, and pushing to an empty array would over-allocate.
      data = [entry];
      topics = appendItem(topics, { topic, topicId, partitions: data });
    }
    last = partition;
  }
  return topics ?? [];
}

function partitionData(partition: FetchPartition, client: FetchClient): PartitionData {
  const records = partition.range ?? NO_RECORDS;
  partition.range = null;
  const { errorCode } = partition;
  if (errorCode !== ErrorCode.NONE) return partitionError(partition, errorCode, client);
  return {
    partitionIndex: partition.partition,
    errorCode,
    highWatermark: partition.highWatermark,
    lastStableOffset: partition.lastStableOffset,
    logStartOffset: partition.logStartOffset,
    divergingEpoch: partition.divergingEpoch ?? undefined,
    abortedTransactions: client.readCommitted ? partition.aborted : null,
    preferredReadReplica: partition.preferredReplica,
    records,
  };
}

function partitionError(
  { topic, partition, highWatermark, logStartOffset }: FetchPartition,
  errorCode: ErrorCode,
  { apiVersion, hints }: FetchClient,
): PartitionData {
  const leaderChanged =
    errorCode === ErrorCode.NOT_LEADER_OR_FOLLOWER || errorCode === ErrorCode.FENCED_LEADER_EPOCH;
  const unknownToClient =
    errorCode === ErrorCode.KAFKA_STORAGE_ERROR && apiVersion < FIRST_VERSION_WITH_STORAGE_ERROR;
  return {
    partitionIndex: partition,
    errorCode: unknownToClient ? ErrorCode.NOT_LEADER_OR_FOLLOWER : errorCode,
    highWatermark,
    logStartOffset,
    abortedTransactions: DEFERRED_ERRORS.has(errorCode) ? NO_TRANSACTIONS : null,
    currentLeader: leaderChanged && hints !== null ? hints.hintFor(topic, partition) : undefined,
    records: NO_RECORDS,
  };
}
