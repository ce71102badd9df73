import { ErrorCode } from '../../../base/errors.ts';
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../protocol/messages/offset-commit.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import {
  type CoordinatorResult,
  refused,
  type TransactionalProducer,
  written,
} from '../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import { offsetCommitRecord } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';

export type OffsetCommitAnswer = InputOf<typeof OffsetCommitResponse>;
type TopicAnswer = OffsetCommitAnswer['topics'][number];

/** From this version on, an unknown group is reported as GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION. */
const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 9;
const NO_RETENTION_OF_ITS_OWN = -1;

/**
 * Handles OffsetCommit or, if `producer` is set, TxnOffsetCommit, whose offsets take effect when the
 * transaction commits. The caller must have authorized the topics, checked that the partitions exist, and
 * resolved topic ids to names.
 */
export function commitOffsets(
  state: GroupState,
  request: OffsetCommitRequest,
  apiVersion: number,
  producer: TransactionalProducer | null = null,
): CoordinatorResult<OffsetCommitAnswer> {
  const refusal = commitRefusal(state, request, apiVersion, producer !== null);
  if (refusal !== ErrorCode.NONE) return refused(refusal);
  const { wallMs } = state.context;
  const expireTimestampMs =
    request.retentionTimeMs === NO_RETENTION_OF_ITS_OWN ? -1 : wallMs + request.retentionTimeMs;
  const records: CoordinatorRecord[] = [];
  const topics: TopicAnswer[] = request.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((partition) => {
      const { partitionIndex } = partition;
      const metadata = partition.committedMetadata ?? '';
      if (metadata.length > state.config.offsetMetadataMaxLength) {
        return { partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE };
      }
      records.push(
        offsetCommitRecord(
          { groupId: request.groupId, topic: name, partition: partitionIndex },
          {
            recordOffset: -1,
            committedOffset: partition.committedOffset,
            leaderEpoch: partition.committedLeaderEpoch,
            metadata,
            commitTimestampMs: wallMs,
            expireTimestampMs,
            topicId,
          },
        ),
      );
      return { partitionIndex, errorCode: ErrorCode.NONE };
    }),
  }));
  return { ...written(records, { topics }), producer };
}

function commitRefusal(
  state: GroupState,
  request: OffsetCommitRequest,
  apiVersion: number,
  transactional: boolean,
): ErrorCode {
  const group = state.groups.get(request.groupId);
  if (group === undefined) {
    if (request.generationIdOrMemberEpoch >= 0) {
      return apiVersion >= FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND
        ? ErrorCode.GROUP_ID_NOT_FOUND
        : ErrorCode.ILLEGAL_GENERATION;
    }
    // A consumer that does not use group management: the records create a simple group.
    return state.groups.size < GROUP_LIMITS.groupsPerShard
      ? ErrorCode.NONE
      : ErrorCode.COORDINATOR_NOT_AVAILABLE;
  }
  const errorCode = group.commitRefusal({
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    generationIdOrMemberEpoch: request.generationIdOrMemberEpoch,
    apiVersion,
    transactional,
  });
  // Producers treat STALE_MEMBER_EPOCH as fatal, and ILLEGAL_GENERATION as a reason to abort.
  return transactional && errorCode === ErrorCode.STALE_MEMBER_EPOCH
    ? ErrorCode.ILLEGAL_GENERATION
    : errorCode;
}
