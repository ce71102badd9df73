import { ErrorCode } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import { ZERO_UUID } from '../../../base/uuid.ts';
import type { TopicsImage } from '../../../metadata/topics/topics-image.ts';
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../protocol/messages/offset-fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { responseResult, type CoordinatorResult, errorResult } from '../../runtime/coordinator-result.ts';
import type { Group } from '../group.ts';
import type { GroupState } from '../group-state.ts';
import { isOfDeletedTopic, type OffsetAndMetadata } from './offset-and-metadata.ts';
import type { GroupOffsets, OpenTransactions } from './offset-store.ts';

/** One group in an OffsetFetch request. */
export type OffsetFetchGroupRequest = OffsetFetchRequest['groups'][number];
/** One group in an OffsetFetch response. */
export type OffsetFetchGroupResponse = NonNullable<InputOf<typeof OffsetFetchResponse>['groups']>[number];
export type OffsetFetchTopicResponse = NonNullable<OffsetFetchGroupResponse['topics']>[number];
type TopicResponse = OffsetFetchTopicResponse;
type PartitionResponse = NonNullable<TopicResponse['partitions']>[number];

/** Number of offsets read between yields. */
const OFFSETS_PER_STEP = 1_000;

/** An error, or the steps that build the response from a snapshot taken at the time of the call. */
export interface OffsetFetchOutcome {
  readonly errorCode: ErrorCode;
  readonly response: Steps<OffsetFetchGroupResponse> | null;
}

/**
 * The immutable snapshot that a fetch reads: the committed state, or the latest state if the client requires
 * stable offsets.
 */
interface OffsetSnapshot {
  readonly image: TopicsImage;
  readonly deletedNames: ReadonlySet<string>;
  readonly group: Group | undefined;
  readonly offsets: GroupOffsets | undefined;
  /** Partitions with pending transactional commits, which are reported as unstable. */
  readonly openTransactions: OpenTransactions | undefined;
}

/**
 * Fetches a group's committed offsets for the requested partitions, or for all partitions if `topics` is
 * null. The caller must have resolved topic ids to names.
 */
export function fetchCommittedOffsets(
  state: GroupState,
  request: OffsetFetchGroupRequest,
  deletedNames: ReadonlySet<string>,
): OffsetFetchOutcome {
  const { context, groups, offsets } = state;
  return fetchFromSnapshot(request, {
    image: state.metadata().topics,
    deletedNames,
    group: context.committed(groups).get(request.groupId),
    offsets: context.committed(offsets.byGroup).get(request.groupId),
    openTransactions: undefined,
  });
}

/**
 * Fetches offsets for a client that requires stable offsets. Partitions with a pending transactional commit
 * get UNSTABLE_OFFSET_COMMIT. The response is built from a snapshot taken at the time of the call, and is
 * sent once that state is committed.
 */
export function fetchStableOffsets(
  state: GroupState,
  request: OffsetFetchGroupRequest,
  deletedNames: ReadonlySet<string>,
): CoordinatorResult<Steps<OffsetFetchGroupResponse>> {
  const { errorCode, response } = fetchFromSnapshot(request, {
    image: state.metadata().topics,
    deletedNames,
    group: state.groups.get(request.groupId),
    offsets: state.offsets.groupOffsets(request.groupId),
    openTransactions: state.offsets.openTransactionsFor(request.groupId),
  });
  return response === null ? errorResult(errorCode) : responseResult(response);
}

function fetchFromSnapshot(request: OffsetFetchGroupRequest, snapshot: OffsetSnapshot): OffsetFetchOutcome {
  const { memberId, memberEpoch } = request;
  const errorCode =
    snapshot.group?.validateOffsetFetch(memberId, memberEpoch) ?? ErrorCode.GROUP_ID_NOT_FOUND;
  // An unknown group is not an error; it is treated as a group without offsets.
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND)
    return { errorCode, response: null };
  const offsets = errorCode === ErrorCode.NONE ? snapshot.offsets : undefined;
  const isUnstable = (topic: string, partition: number): boolean =>
    snapshot.openTransactions?.get(topic)?.has(partition) === true;
  return {
    errorCode: ErrorCode.NONE,
    response: buildGroupResponse(request, offsets, snapshot, isUnstable),
  };
}

function* buildGroupResponse(
  { groupId, topics }: OffsetFetchGroupRequest,
  offsets: GroupOffsets | undefined,
  known: KnownTopics,
  isUnstable: IsUnstable,
): Steps<OffsetFetchGroupResponse> {
  return {
    groupId,
    topics:
      topics === null
        ? yield* fetchAllTopics(offsets, known, isUnstable)
        : yield* fetchRequestedTopics(topics, offsets, known, isUnstable),
  };
}

type KnownTopics = Pick<OffsetSnapshot, 'image' | 'deletedNames'>;
type IsUnstable = (topic: string, partition: number) => boolean;

function* fetchAllTopics(
  offsets: GroupOffsets | undefined,
  { image, deletedNames }: KnownTopics,
  isUnstable: IsUnstable,
): Steps<TopicResponse[]> {
  const responses: TopicResponse[] = [];
  let count = 0;
  for (const [name, partitions] of offsets ?? []) {
    const partitionResponses: PartitionResponse[] = [];
    const currentId = image.byName(name)?.id;
    for (const [index, offset] of partitions) {
      if (isUnstable(name, index))
        partitionResponses.push(noOffsetResponse(index, ErrorCode.UNSTABLE_OFFSET_COMMIT));
      else if (!isOfDeletedTopic(offset, currentId, deletedNames.has(name)))
        partitionResponses.push(offsetResponse(index, offset));
      if (++count % OFFSETS_PER_STEP === 0) yield;
    }
    if (partitionResponses.length > 0)
      responses.push({ name, topicId: ZERO_UUID, partitions: partitionResponses });
  }
  return responses;
}

function* fetchRequestedTopics(
  topics: NonNullable<OffsetFetchGroupRequest['topics']>,
  offsets: GroupOffsets | undefined,
  { image, deletedNames }: KnownTopics,
  isUnstable: IsUnstable,
): Steps<TopicResponse[]> {
  const responses: TopicResponse[] = [];
  let count = 0;
  for (const { name, topicId, partitionIndexes } of topics) {
    const committed = offsets?.get(name);
    const currentId = topicId === ZERO_UUID ? image.byName(name)?.id : topicId;
    const partitions: PartitionResponse[] = [];
    for (const index of partitionIndexes) {
      const offset = committed?.get(index);
      if (isUnstable(name, index)) partitions.push(noOffsetResponse(index, ErrorCode.UNSTABLE_OFFSET_COMMIT));
      else if (offset === undefined || isOfDeletedTopic(offset, currentId, deletedNames.has(name)))
        partitions.push(noOffsetResponse(index, ErrorCode.NONE));
      else partitions.push(offsetResponse(index, offset));
      if (++count % OFFSETS_PER_STEP === 0) yield;
    }
    responses.push({ name, topicId, partitions });
  }
  return responses;
}

function offsetResponse(partitionIndex: number, offset: OffsetAndMetadata): PartitionResponse {
  return {
    partitionIndex,
    committedOffset: offset.committedOffset,
    committedLeaderEpoch: offset.leaderEpoch,
    metadata: offset.metadata,
    errorCode: ErrorCode.NONE,
  };
}

function noOffsetResponse(partitionIndex: number, errorCode: ErrorCode): PartitionResponse {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode };
}
