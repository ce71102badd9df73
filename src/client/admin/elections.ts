import { ErrorCode } from '../../base/errors.ts';
import { ElectLeadersRequest, ElectLeadersResponse } from '../../protocol/messages/elect-leaders.ts';
import { type Admin, notControllerError } from './admin.ts';
import { defineCall } from '../apis.ts';
import { responseError, type ClientError } from '../client-error.ts';
import type { TopicPartition } from '../consumer-protocol.ts';

const ELECT_LEADERS = defineCall(ElectLeadersRequest, ElectLeadersResponse);

const ELECTION_TIMEOUT_MS = 30_000;

/** Protocol codes from KIP-460. */
const ELECTION_TYPES = { preferred: 0, unclean: 1 } as const;

/**
 * `preferred` elects the preferred replica if it is in sync. `unclean` elects any live replica of a
 * leaderless partition, which may lose acknowledged records.
 */
export type ElectionType = keyof typeof ELECTION_TYPES;

export interface ElectionResult extends TopicPartition {
  /** False if no election was needed or the election failed. */
  readonly isElected: boolean;
  /** Null unless the election failed. */
  readonly error: ClientError | null;
}

/**
 * Triggers leader elections (KIP-183, KIP-460).
 * @param partitions null for all partitions, in which case the result lists only those that needed an
 * election.
 * @throws ClientError if no controller responds or the entire request is rejected.
 */
export async function electLeaders(
  admin: Admin,
  type: ElectionType,
  partitions: readonly TopicPartition[] | null,
): Promise<ElectionResult[]> {
  if (partitions?.length === 0) return [];
  const request = {
    electionType: ELECTION_TYPES[type],
    topicPartitions:
      partitions &&
      [...groupPartitionsByTopic(partitions)].map(([topic, indexes]) => ({ topic, partitions: indexes })),
    timeoutMs: ELECTION_TIMEOUT_MS,
  };
  const { replicaElectionResults } = await admin.requestController(
    ELECT_LEADERS,
    () => request,
    ({ errorCode, replicaElectionResults: results }) =>
      errorCode === ErrorCode.NONE
        ? notControllerError(
            'elect leaders',
            results.flatMap((topic) => topic.partitionResult),
          )
        : responseError('elect leaders', errorCode),
  );
  return replicaElectionResults.flatMap(({ topic, partitionResult }) =>
    partitionResult.map(({ partitionId: partition, errorCode, errorMessage }) => {
      const isFailed = errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.ELECTION_NOT_NEEDED;
      const operation = `elect a leader for ${topic}:${partition}`;
      const error = isFailed
        ? responseError(operation, errorCode, errorMessage ?? DEFAULT_ERROR_MESSAGES[errorCode])
        : null;
      return { topic, partition, isElected: errorCode === ErrorCode.NONE, error };
    }),
  );
}

/** Fallback messages for brokers that do not send one. */
const DEFAULT_ERROR_MESSAGES: Readonly<Record<number, string>> = {
  [ErrorCode.PREFERRED_LEADER_NOT_AVAILABLE]: 'the preferred replica is not in sync, or its broker is down',
  [ErrorCode.ELIGIBLE_LEADERS_NOT_AVAILABLE]: 'all replicas are on brokers that are down',
};

/** Groups partition indexes by topic, preserving their order. */
export function groupPartitionsByTopic(partitions: readonly TopicPartition[]): Map<string, number[]> {
  const topics = new Map<string, number[]>();
  for (const { topic, partition } of partitions) {
    const indexes = topics.get(topic);
    if (indexes === undefined) topics.set(topic, [partition]);
    else indexes.push(partition);
  }
  return topics;
}
