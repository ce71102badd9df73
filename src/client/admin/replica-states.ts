/**
 * Admin calls for replica state that Metadata does not report: eligible leader replicas and adding replicas.
 */
import { ErrorCode } from '../../base/errors.ts';
import { partitionKey, partitionKeyOf } from '../../base/partition-key.ts';
import {
  DescribeTopicPartitionsRequest,
  DescribeTopicPartitionsResponse,
} from '../../protocol/messages/describe-topic-partitions.ts';
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../../protocol/messages/list-partition-reassignments.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { ClientError } from '../client-error.ts';
import { type OngoingReassignment, toOngoingReassignments } from './reassignments.ts';

const DESCRIBE_TOPIC_PARTITIONS = defineCall(DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse);
const LIST_PARTITION_REASSIGNMENTS = defineCall(
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
);

/** The topic and partition at which the next page starts, or null for the first page. */
type Cursor = DescribeTopicPartitionsResponse['nextCursor'];

const PARTITIONS_PER_PAGE = 2000;

/** Replicas outside the ISR that may be elected leader (KIP-966). */
export interface EligibleReplicas {
  /** Replicas that have left the ISR but are known to have every committed record. */
  readonly elr: readonly number[];
  /** The last leader of a leaderless partition, and any other replicas that its recovery waits for. */
  readonly lastKnownElr: readonly number[];
}

export interface ReplicaAvailability extends EligibleReplicas {
  /** Replicas whose broker or log directory is offline. */
  readonly offlineReplicas: readonly number[];
}

/**
 * Returns the eligible leader replicas of the topics' partitions, keyed by `partitionKey`, or null if the
 * broker does not support the API (Apache Kafka before 3.8).
 * @throws ClientError
 */
export async function describeEligibleReplicas(
  admin: Admin,
  topics: readonly string[],
): Promise<ReadonlyMap<string, ReplicaAvailability> | null> {
  const result = new Map<string, ReplicaAvailability>();
  if (topics.length === 0) return result;
  // The cursor requires the topics to be sorted by name.
  const names = [...topics].sort().map((name) => ({ name }));
  let cursor: Cursor = null;
  do {
    const pageStart: Cursor = cursor;
    const response = await describePage(admin, names, pageStart);
    if (response === null) return null;
    for (const { name, partitions } of response.topics)
      for (const { partitionIndex, eligibleLeaderReplicas, lastKnownElr, offlineReplicas } of partitions)
        result.set(partitionKey(name ?? '', partitionIndex), {
          elr: eligibleLeaderReplicas ?? [],
          lastKnownElr: lastKnownElr ?? [],
          offlineReplicas,
        });
    // Reject a cursor that does not advance, because paging would never end.
    cursor = response.nextCursor;
    if (
      cursor !== null &&
      cursor.topicName === pageStart?.topicName &&
      cursor.partitionIndex <= pageStart.partitionIndex
    )
      throw new ClientError('MALFORMED_RESPONSE', 'describe partitions: the response cursor did not advance');
  } while (cursor !== null);
  return result;
}

function describePage(
  admin: Admin,
  topics: readonly { readonly name: string }[],
  cursor: Cursor,
): Promise<DescribeTopicPartitionsResponse | null> {
  const request = { topics, responsePartitionLimit: PARTITIONS_PER_PAGE, cursor };
  return nullIfUnsupported(admin.request(DESCRIBE_TOPIC_PARTITIONS, () => request));
}

/**
 * Returns the reassignments in progress, keyed by `partitionKey`, or null if the broker lacks the API,
 * responds with an error or cannot reach the controller in time.
 * @throws ClientError
 */
export async function tryListReassignments(
  admin: Admin,
): Promise<ReadonlyMap<string, OngoingReassignment> | null> {
  let hasReachedBroker = false;
  const response = await nullIfUnsupported(
    admin.requestForwarded(
      LIST_PARTITION_REASSIGNMENTS,
      () => ({ topics: null }),
      (body) => {
        hasReachedBroker = true;
        return [body];
      },
    ),
  ).catch((error: unknown) => {
    if (error instanceof ClientError && (error.reason === 'REQUEST_TIMEOUT' || hasReachedBroker)) return null;
    throw error;
  });
  if (response === null || response.errorCode !== ErrorCode.NONE) return null;
  return new Map(toOngoingReassignments(response).map((ongoing) => [partitionKeyOf(ongoing), ongoing]));
}

/** Resolves to null if the broker does not support the API. */
async function nullIfUnsupported<T>(response: Promise<T>): Promise<T | null> {
  try {
    return await response;
  } catch (error) {
    if (error instanceof ClientError && error.reason === 'VERSION_UNSUPPORTED') return null;
    throw error;
  }
}
