/**
 * Admin calls for replica state that Metadata does not report: eligible leader replicas and adding replicas.
 */
import { ErrorCode } from '../base/errors.ts';
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from '../protocol/messages/describe-topic-partitions.ts';
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../protocol/messages/list-partition-reassignments.ts';
import type { Admin } from './admin.ts';
import { callOf } from './apis.ts';
import { ClientError } from './client-error.ts';

const DESCRIBE_TOPIC_PARTITIONS = callOf(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse);
const LIST_PARTITION_REASSIGNMENTS = callOf(
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
);

/** The topic and partition at which the next page starts, or null for the first page. */
type Cursor = DescribeTopicPartitionsResponse['nextCursor'];

const PAGE_PARTITIONS = 2000;

/** Replicas outside the ISR that may be elected leader (KIP-966). */
export interface EligibleReplicas {
  /** Replicas that have all acknowledged records. */
  readonly elr: readonly number[];
  /** The last known leader of a leaderless partition. */
  readonly lastKnownElr: readonly number[];
}

/**
 * Returns the eligible leader replicas of the topics' partitions, keyed by `topic:partition`, or null if the
 * broker does not support the API (Apache Kafka before 3.8).
 * @throws ClientError
 */
export async function describeEligibleReplicas(
  admin: Admin,
  topics: readonly string[],
): Promise<ReadonlyMap<string, EligibleReplicas> | null> {
  const found = new Map<string, EligibleReplicas>();
  if (topics.length === 0) return found;
  // The cursor requires the topics to be sorted by name.
  const names = [...topics].sort().map((name) => ({ name }));
  let cursor: Cursor = null;
  do {
    const from: Cursor = cursor;
    const answer = await describePage(admin, names, from);
    if (answer === null) return null;
    for (const { name, partitions } of answer.topics)
      for (const { partitionIndex, eligibleLeaderReplicas, lastKnownElr } of partitions)
        found.set(`${name}:${partitionIndex}`, {
          elr: eligibleLeaderReplicas ?? [],
          lastKnownElr: lastKnownElr ?? [],
        });
    cursor = answer.nextCursor;
    if (
      cursor !== null &&
      cursor.topicName === from?.topicName &&
      cursor.partitionIndex <= from.partitionIndex
    )
      throw new ClientError('MALFORMED_RESPONSE', 'describe partitions: the response cursor did not advance');
  } while (cursor !== null);
  return found;
}

function describePage(
  admin: Admin,
  topics: readonly { readonly name: string }[],
  cursor: Cursor,
): Promise<DescribeTopicPartitionsResponse | null> {
  const request = { topics, responsePartitionLimit: PAGE_PARTITIONS, cursor };
  return ifServed(admin.request(DESCRIBE_TOPIC_PARTITIONS, () => request));
}

/**
 * Returns the number of replicas being added to each partition, keyed by `topic:partition`. The map is empty
 * if the cluster cannot list reassignments.
 * @throws ClientError
 */
export async function countAddedReplicas(admin: Admin): Promise<ReadonlyMap<string, number>> {
  const answer = await ifServed(admin.request(LIST_PARTITION_REASSIGNMENTS, () => ({ topics: null })));
  const added = new Map<string, number>();
  if (answer === null || answer.errorCode !== ErrorCode.NONE) return added;
  for (const { name, partitions } of answer.topics)
    for (const { partitionIndex, addingReplicas } of partitions)
      added.set(`${name}:${partitionIndex}`, addingReplicas.length);
  return added;
}

/** Resolves to null if the broker does not support the API. */
async function ifServed<T>(answer: Promise<T>): Promise<T | null> {
  try {
    return await answer;
  } catch (error) {
    if (error instanceof ClientError && error.reason === 'VERSION_UNSUPPORTED') return null;
    throw error;
  }
}
