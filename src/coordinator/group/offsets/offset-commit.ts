import { ErrorCode } from '../../../base/errors.ts';
import type { OffsetCommitRequest, OffsetCommitResponse } from '../../../protocol/messages/offset-commit.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import {
  type CoordinatorResult,
  errorResult,
  type TransactionalProducer,
  writeResult,
} from '../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import { offsetCommitRecord } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import { GROUP_MEMORY_FULL } from '../group-admission.ts';

export type OffsetCommitResponseData = InputOf<typeof OffsetCommitResponse>;
type TopicResponse = OffsetCommitResponseData['topics'][number];

/** From this version on, an unknown group is reported as GROUP_ID_NOT_FOUND instead of ILLEGAL_GENERATION. */
const FIRST_VERSION_WITH_GROUP_ID_NOT_FOUND = 9;
/** From this version on, a transactional commit with a stale epoch is reported as STALE_MEMBER_EPOCH. */
const FIRST_VERSION_WITH_STALE_MEMBER_EPOCH = 9;
const DEFAULT_RETENTION_TIME = -1;
/** Metadata may vary in length up to this without counting as growth. */
const SHORT_METADATA_LENGTH = 32;

/**
 * Handles OffsetCommit or, if `producer` is set, TxnOffsetCommit, whose offsets take effect when the
 * transaction commits. The caller must have authorized the topics, checked that the partitions exist, and
 * resolved topic ids to names.
 * @param apiVersion the OffsetCommit version, or for TxnOffsetCommit the version with the same error codes
 */
export function commitOffsets(
  state: GroupState,
  request: OffsetCommitRequest,
  apiVersion: number,
  producer: TransactionalProducer | null = null,
): CoordinatorResult<OffsetCommitResponseData> {
  const errorCode = validateCommitRequest(state, request, apiVersion, producer !== null);
  if (errorCode !== ErrorCode.NONE) return errorResult(errorCode);
  if (!admitOffsets(state, request)) return errorResult(GROUP_MEMORY_FULL.errorCode);
  const { wallMs } = state.context;
  const expireTimestampMs =
    request.retentionTimeMs === DEFAULT_RETENTION_TIME ? -1 : wallMs + request.retentionTimeMs;
  const records: CoordinatorRecord[] = [];
  const image = state.metadata().topics;
  const topics: TopicResponse[] = request.topics.map(({ name, topicId, partitions }) => ({
    name,
    topicId,
    partitions: partitions.map((partition) => {
      const { partitionIndex } = partition;
      // The topic may have been deleted while the transaction was being verified.
      if (topicId !== ZERO_UUID && image.byId(topicId) === undefined)
        return { partitionIndex, errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION };
      const metadata = partition.committedMetadata ?? '';
      if (metadata.length > state.config.offsetMetadataMaxLength) {
        return { partitionIndex, errorCode: ErrorCode.OFFSET_METADATA_TOO_LARGE };
      }
      records.push(
        offsetCommitRecord(
          { groupId: request.groupId, topic: name, partition: partitionIndex },
          {
            // Not stored in the record; it is filled in when the record is replayed.
            recordOffset: -1,
            committedOffset: partition.committedOffset,
            leaderEpoch: partition.committedLeaderEpoch,
            metadata,
            commitTimestampMs: wallMs,
            expireTimestampMs,
            topicId: image.byName(name)?.id ?? ZERO_UUID,
          },
        ),
      );
      return { partitionIndex, errorCode: ErrorCode.NONE };
    }),
  }));
  return { ...writeResult(records, { topics }), producer };
}

/** A commit that only replaces offsets is always admitted. */
function admitOffsets(
  { context, groups, offsets }: GroupState,
  { groupId, topics }: OffsetCommitRequest,
): boolean {
  if (!groups.has(groupId)) return context.memory.admitNew();
  const stored = offsets.groupOffsets(groupId);
  const grows = topics.some(({ name, partitions }) => {
    const topic = stored?.get(name);
    return partitions.some(({ partitionIndex, committedMetadata }) => {
      const previous = topic?.get(partitionIndex);
      return (
        previous === undefined ||
        (committedMetadata?.length ?? 0) > Math.max(previous.metadata.length, SHORT_METADATA_LENGTH)
      );
    });
  });
  return !grows || context.memory.admitGrowth();
}

function validateCommitRequest(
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
    // The client does not use group management, so the records implicitly create a classic group without
    // members. At the group limit, return a retriable error, because deleted or expired groups will make
    // room.
    return state.groups.size < GROUP_LIMITS.groupsPerShard
      ? ErrorCode.NONE
      : ErrorCode.COORDINATOR_NOT_AVAILABLE;
  }
  const errorCode = group.validateOffsetCommit({
    memberId: request.memberId,
    groupInstanceId: request.groupInstanceId,
    generationIdOrMemberEpoch: request.generationIdOrMemberEpoch,
    apiVersion,
    transactional,
    topics: request.topics.map((topic) =>
      topic.topicId === ZERO_UUID
        ? { ...topic, topicId: state.metadata().topics.byName(topic.name)?.id ?? ZERO_UUID }
        : topic,
    ),
  });
  // Older producers treat STALE_MEMBER_EPOCH as fatal, and ILLEGAL_GENERATION as a reason to abort.
  return transactional &&
    apiVersion < FIRST_VERSION_WITH_STALE_MEMBER_EPOCH &&
    errorCode === ErrorCode.STALE_MEMBER_EPOCH
    ? ErrorCode.ILLEGAL_GENERATION
    : errorCode;
}
