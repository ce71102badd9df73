import { ErrorCode } from '../../base/errors.ts';
import type { Admin } from './admin.ts';
import { defineCall } from '../apis.ts';
import { ClientError, responseError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';
import { formatSomePartitions } from '../format-partitions.ts';
import {
  BalancerStatusRequest,
  BalancerStatusResponse,
  ThrottledReassignmentsRequest,
  ThrottledReassignmentsResponse,
} from '../../protocol/extensions/balancer-messages.ts';
import type { ListPartitionReassignmentsResponse } from '../../protocol/messages/list-partition-reassignments.ts';
import type { InputOf } from '../../protocol/schema.ts';

export const ALTER_REASSIGNMENTS = defineCall(ThrottledReassignmentsRequest, ThrottledReassignmentsResponse);
export const LIST_REASSIGNMENTS = defineCall(BalancerStatusRequest, BalancerStatusResponse);

const TIMEOUT_MS = 30_000;
/**
 * Larger reassignments are split, because the controller commits each request as one atomic batch of limited
 * size.
 */
const MAX_REQUEST_PARTITIONS = 1_000;
/** Bounds the time for which the controller encodes a response. */
const MAX_LISTED_PARTITIONS = 10_000;

export interface PartitionReassignment extends TopicPartition {
  /** The target broker IDs, preferred leader first. Null cancels the reassignment in progress. */
  readonly replicas: readonly number[] | null;
}

/** The result of starting or canceling one reassignment. */
export interface ReassignmentResult extends TopicPartition {
  readonly error: ClientError | null;
  /** Set if a throttle was requested, but the controller does not support that. */
  readonly isThrottleIgnored?: true;
}

export interface OngoingReassignment extends TopicPartition {
  /** The target replicas. */
  readonly replicas: readonly number[];
  readonly adding: readonly number[];
  readonly removing: readonly number[];
}

/**
 * Starts or cancels partition reassignments (KIP-455).
 * @param allowReplicationFactorChange has no effect on brokers that predate KIP-860
 * @param throttleBytesPerSecond if positive or `BALANCER_THROTTLE`, the controller throttles the
 * reassignments until they end
 * @throws ClientError if the first request fails. If a later one fails, the results report that error for
 * its partitions and for those not yet sent.
 */
export async function alterReassignments<Entry extends PartitionReassignment>(
  admin: Admin,
  reassignments: readonly Entry[],
  allowReplicationFactorChange: boolean | ((entry: Entry) => boolean) = true,
  throttleBytesPerSecond = 0,
): Promise<ReassignmentResult[]> {
  const groups =
    typeof allowReplicationFactorChange === 'boolean'
      ? new Map([[allowReplicationFactorChange, reassignments]])
      : Map.groupBy(reassignments, allowReplicationFactorChange);
  const results: ReassignmentResult[] = [];
  let sentCount = 0;
  for (const [isAllowed, group] of groups)
    for (let start = 0; start < group.length; start += MAX_REQUEST_PARTITIONS) {
      const entries = group.slice(start, start + MAX_REQUEST_PARTITIONS);
      sentCount += entries.length;
      try {
        results.push(...(await sendReassignments(admin, entries, isAllowed, throttleBytesPerSecond)));
      } catch (error) {
        if (results.length === 0 || !(error instanceof ClientError)) throw error;
        const unsent = [...groups.values()].flat().slice(sentCount);
        return results.concat(
          failAll(entries, 'may have taken effect', error),
          failAll(unsent, 'was not sent', error),
        );
      }
    }
  return results;
}

/** The results share one error, so that it can be reported once. */
function failAll(
  entries: readonly TopicPartition[],
  outcome: string,
  cause: ClientError,
): ReassignmentResult[] {
  const message = `${cause.message}; the request for ${formatSomePartitions(entries)} ${outcome}`;
  const error = new ClientError(cause.reason, message, { errorCode: cause.errorCode, cause });
  return entries.map(({ topic, partition }) => ({ topic, partition, error }));
}

async function sendReassignments(
  admin: Admin,
  reassignments: readonly PartitionReassignment[],
  allowReplicationFactorChange: boolean,
  throttleBytesPerSecond: number,
): Promise<ReassignmentResult[]> {
  const topics = [...Map.groupBy(reassignments, ({ topic }) => topic)];
  const request = {
    timeoutMs: TIMEOUT_MS,
    throttleBytesPerSecond,
    topics: topics.map(([name, partitions]) => ({
      name,
      partitions: partitions.map(({ partition, replicas }) => ({
        partitionIndex: partition,
        replicas: replicas && [...replicas],
      })),
    })),
  };
  const { responses, acceptedThrottle } = await admin.requestController(
    ALTER_REASSIGNMENTS,
    (version) => ({
      ...request,
      allowReplicationFactorChange: allowReplicationFactorChange || version < 1,
    }),
    ({ errorCode, errorMessage }) =>
      errorCode === ErrorCode.NONE ? null : responseError('reassign partitions', errorCode, errorMessage),
  );
  const results: ReassignmentResult[] = [];
  const isThrottleIgnored = throttleBytesPerSecond > 0 && !acceptedThrottle;
  for (const { name: topic, partitions } of responses)
    for (const { partitionIndex: partition, errorCode, errorMessage } of partitions) {
      const succeeded = errorCode === ErrorCode.NONE;
      const error = succeeded
        ? null
        : responseError(`reassign ${topic}:${partition}`, errorCode, errorMessage);
      results.push({ topic, partition, error, ...(isThrottleIgnored && { isThrottleIgnored }) });
    }
  return results;
}

/**
 * Lists the reassignments in progress.
 * @throws ClientError
 */
export function listOngoingReassignments(admin: Admin): Promise<OngoingReassignment[]> {
  return list(admin, { topics: null });
}

/**
 * Returns the controller's assignments. Kafka and earlier releases omit the partitions that are not moving.
 * @throws ClientError
 */
export async function listAssignments(
  admin: Admin,
  partitions: readonly TopicPartition[],
): Promise<OngoingReassignment[]> {
  const pages: OngoingReassignment[][] = [];
  for (let start = 0; start < partitions.length; start += MAX_LISTED_PARTITIONS) {
    const topics = Array.from(
      Map.groupBy(partitions.slice(start, start + MAX_LISTED_PARTITIONS), ({ topic }) => topic),
      ([name, entries]) => ({ name, partitionIndexes: entries.map(({ partition }) => partition) }),
    );
    pages.push(await list(admin, { topics, includeSettled: true }));
  }
  return pages.flat();
}

async function list(
  admin: Admin,
  request: InputOf<typeof BalancerStatusRequest>,
): Promise<OngoingReassignment[]> {
  const response = await admin.requestController(
    LIST_REASSIGNMENTS,
    () => ({ ...request, timeoutMs: TIMEOUT_MS }),
    ({ errorCode, errorMessage }) =>
      errorCode === ErrorCode.NONE
        ? null
        : responseError('list partition reassignments', errorCode, errorMessage),
  );
  return toOngoingReassignments(response);
}

export function toOngoingReassignments({
  topics,
}: ListPartitionReassignmentsResponse): OngoingReassignment[] {
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, replicas, addingReplicas, removingReplicas }) => ({
      topic,
      partition,
      // During a reassignment, the replica list still includes the replicas being removed.
      replicas: replicas.filter((id) => !removingReplicas.includes(id)),
      adding: addingReplicas,
      removing: removingReplicas,
    })),
  );
}
