import { ErrorCode } from '../base/errors.ts';
import {
  AlterPartitionReassignmentsRequest,
  AlterPartitionReassignmentsResponse,
} from '../protocol/messages/alter-partition-reassignments.ts';
import {
  ListPartitionReassignmentsRequest,
  ListPartitionReassignmentsResponse,
} from '../protocol/messages/list-partition-reassignments.ts';
import type { Admin } from './admin.ts';
import { callOf } from './apis.ts';
import { brokerAnswer, type ClientError } from './client-error.ts';
import type { TopicPartition } from './consumer-protocol.ts';

const ALTER_REASSIGNMENTS = callOf(AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse);
const LIST_REASSIGNMENTS = callOf(ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse);

const TIMEOUT_MS = 30_000;
/** The controller applies each request atomically, which limits its size. */
const MAX_REQUEST_PARTITIONS = 1_000;

export interface PartitionMove extends TopicPartition {
  /** The target broker IDs, preferred leader first. Null cancels the reassignment in progress. */
  readonly replicas: readonly number[] | null;
}

/** The result of starting or canceling one reassignment. */
export interface MoveOutcome extends TopicPartition {
  readonly error: ClientError | null;
}

export interface OngoingMove extends TopicPartition {
  /** The target replicas. */
  readonly replicas: readonly number[];
  readonly adding: readonly number[];
  readonly removing: readonly number[];
}

/**
 * Starts or cancels partition reassignments (KIP-455).
 * @throws ClientError if an entire request is rejected.
 */
export async function movePartitions(admin: Admin, moves: readonly PartitionMove[]): Promise<MoveOutcome[]> {
  const outcomes: MoveOutcome[] = [];
  for (let from = 0; from < moves.length; from += MAX_REQUEST_PARTITIONS) {
    const topics = [...Map.groupBy(moves.slice(from, from + MAX_REQUEST_PARTITIONS), ({ topic }) => topic)];
    const request = {
      timeoutMs: TIMEOUT_MS,
      allowReplicationFactorChange: true,
      topics: topics.map(([name, of]) => ({
        name,
        partitions: of.map(({ partition, replicas }) => ({
          partitionIndex: partition,
          replicas: replicas && [...replicas],
        })),
      })),
    };
    const { responses } = await admin.requestController(
      ALTER_REASSIGNMENTS,
      () => request,
      ({ errorCode, errorMessage }) =>
        errorCode === ErrorCode.NONE ? null : brokerAnswer('reassign partitions', errorCode, errorMessage),
    );
    for (const { name: topic, partitions } of responses)
      for (const { partitionIndex: partition, errorCode, errorMessage } of partitions) {
        const isDone = errorCode === ErrorCode.NONE;
        const error = isDone ? null : brokerAnswer(`reassign ${topic}:${partition}`, errorCode, errorMessage);
        outcomes.push({ topic, partition, error });
      }
  }
  return outcomes;
}

/**
 * Lists the reassignments in progress.
 * @throws ClientError
 */
export async function movesUnderWay(admin: Admin): Promise<OngoingMove[]> {
  const { topics } = await admin.requestController(
    LIST_REASSIGNMENTS,
    () => ({ timeoutMs: TIMEOUT_MS, topics: null }),
    ({ errorCode, errorMessage }) =>
      errorCode === ErrorCode.NONE
        ? null
        : brokerAnswer('list partition reassignments', errorCode, errorMessage),
  );
  return topics.flatMap(({ name: topic, partitions }) =>
    partitions.map(({ partitionIndex: partition, replicas, addingReplicas, removingReplicas }) => ({
      topic,
      partition,
      replicas: replicas.filter((id) => !removingReplicas.includes(id)),
      adding: addingReplicas,
      removing: removingReplicas,
    })),
  );
}
