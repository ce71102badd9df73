import { ErrorCode } from '../../../base/errors.ts';
import type { Steps } from '../../../base/steps.ts';
import { type Uuid, ZERO_UUID } from '../../../base/uuid.ts';
import type { OffsetFetchRequest, OffsetFetchResponse } from '../../../protocol/messages/offset-fetch.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { answered, type CoordinatorResult, refused } from '../../runtime/coordinator-result.ts';
import type { Group } from '../group.ts';
import type { GroupState } from '../group-state.ts';
import type { OffsetAndMetadata } from './offset-and-metadata.ts';
import type { GroupOffsets, OpenTransactions } from './offset-store.ts';

/** One group in an OffsetFetch request. */
export type FetchedGroup = OffsetFetchRequest['groups'][number];
/** One group in an OffsetFetch response. */
export type FetchedGroupAnswer = NonNullable<InputOf<typeof OffsetFetchResponse>['groups']>[number];
export type FetchedTopicAnswer = NonNullable<FetchedGroupAnswer['topics']>[number];
type TopicAnswer = FetchedTopicAnswer;
type PartitionAnswer = NonNullable<TopicAnswer['partitions']>[number];

/** Number of offsets read between yields. */
const OFFSETS_A_SLICE = 1_000;

/** An error, or the steps that build the response from a snapshot taken at the time of the call. */
export interface OffsetFetchOutcome {
  readonly errorCode: ErrorCode;
  readonly answer: Steps<FetchedGroupAnswer> | null;
}

/**
 * The immutable snapshot that a fetch reads: the committed state, or the latest state if the client requires
 * stable offsets.
 */
interface Sight {
  readonly group: Group | undefined;
  readonly offsets: GroupOffsets | undefined;
  /** Partitions with pending transactional commits, which are reported as unstable. */
  readonly open: OpenTransactions | undefined;
}

/**
 * Fetches a group's committed offsets, or all of them if `topics` is null. The caller must have resolved
 * topic ids to names.
 */
export function fetchCommittedOffsets(state: GroupState, request: FetchedGroup): OffsetFetchOutcome {
  const { context, groups, offsets } = state;
  return look(request, {
    group: context.committed(groups).get(request.groupId),
    offsets: context.committed(offsets.byGroup).get(request.groupId),
    open: undefined,
  });
}

/**
 * Fetches offsets for a client that requires stable offsets. Partitions with a pending transactional commit
 * get UNSTABLE_OFFSET_COMMIT. The response is built from a snapshot taken at the time of the call, and is
 * sent once that state is committed.
 */
export function fetchStableOffsets(
  state: GroupState,
  request: FetchedGroup,
): CoordinatorResult<Steps<FetchedGroupAnswer>> {
  const { errorCode, answer } = look(request, {
    group: state.groups.get(request.groupId),
    offsets: state.offsets.ofGroup(request.groupId),
    open: state.offsets.openOfGroup(request.groupId),
  });
  return answer === null ? refused(errorCode) : answered(answer);
}

function look(request: FetchedGroup, sight: Sight): OffsetFetchOutcome {
  const { memberId, memberEpoch } = request;
  const errorCode = sight.group?.fetchRefusal(memberId, memberEpoch) ?? ErrorCode.GROUP_ID_NOT_FOUND;
  // An unknown group is not an error: its offsets are returned as -1.
  if (errorCode !== ErrorCode.NONE && errorCode !== ErrorCode.GROUP_ID_NOT_FOUND)
    return { errorCode, answer: null };
  const offsets = errorCode === ErrorCode.NONE ? sight.offsets : undefined;
  const isUnstable = (topic: string, partition: number): boolean =>
    sight.open?.get(topic)?.has(partition) === true;
  return { errorCode: ErrorCode.NONE, answer: tell(request, offsets, isUnstable) };
}

function* tell(
  { groupId, topics }: FetchedGroup,
  offsets: GroupOffsets | undefined,
  isUnstable: IsUnstable,
): Steps<FetchedGroupAnswer> {
  return {
    groupId,
    topics: topics === null ? yield* all(offsets, isUnstable) : yield* named(topics, offsets, isUnstable),
  };
}

type IsUnstable = (topic: string, partition: number) => boolean;

function* all(offsets: GroupOffsets | undefined, isUnstable: IsUnstable): Steps<TopicAnswer[]> {
  const answers: TopicAnswer[] = [];
  let told = 0;
  for (const [name, partitions] of offsets ?? []) {
    const found: PartitionAnswer[] = [];
    for (const [index, offset] of partitions) {
      found.push(
        isUnstable(name, index) ? none(index, ErrorCode.UNSTABLE_OFFSET_COMMIT) : some(index, offset),
      );
      if (++told % OFFSETS_A_SLICE === 0) yield;
    }
    answers.push({ name, topicId: ZERO_UUID, partitions: found });
  }
  return answers;
}

function* named(
  topics: NonNullable<FetchedGroup['topics']>,
  offsets: GroupOffsets | undefined,
  isUnstable: IsUnstable,
): Steps<TopicAnswer[]> {
  const answers: TopicAnswer[] = [];
  let told = 0;
  for (const { name, topicId, partitionIndexes } of topics) {
    const committed = offsets?.get(name);
    const partitions: PartitionAnswer[] = [];
    for (const index of partitionIndexes) {
      const offset = committed?.get(index);
      if (isUnstable(name, index)) partitions.push(none(index, ErrorCode.UNSTABLE_OFFSET_COMMIT));
      else if (offset === undefined || isOfAnother(offset.topicId, topicId))
        partitions.push(none(index, ErrorCode.NONE));
      else partitions.push(some(index, offset));
      if (++told % OFFSETS_A_SLICE === 0) yield;
    }
    answers.push({ name, topicId, partitions });
  }
  return answers;
}

/** True if an offset was committed for an earlier topic of the same name. */
function isOfAnother(committed: Uuid, wanted: Uuid): boolean {
  return committed !== ZERO_UUID && wanted !== ZERO_UUID && committed !== wanted;
}

function some(partitionIndex: number, offset: OffsetAndMetadata): PartitionAnswer {
  return {
    partitionIndex,
    committedOffset: offset.committedOffset,
    committedLeaderEpoch: offset.leaderEpoch,
    metadata: offset.metadata,
    errorCode: ErrorCode.NONE,
  };
}

function none(partitionIndex: number, errorCode: ErrorCode): PartitionAnswer {
  return { partitionIndex, committedOffset: -1, committedLeaderEpoch: -1, metadata: '', errorCode };
}
