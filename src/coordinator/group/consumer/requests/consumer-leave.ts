import { type CoordinatorResult, EMPTY_RESULT } from '../../../runtime/coordinator-result.ts';
import type { GroupState } from '../../group-state.ts';
import type { ConsumerGroup } from '../consumer-group.ts';
import { type ConsumerMember, hasRegex, NO_ASSIGNMENT_EPOCHS } from '../consumer-member.ts';
import { LEAVE_GROUP_STATIC_EPOCH } from '../../modern/member-epochs.ts';
import {
  currentAssignmentRecord,
  groupEpochRecord,
  regexTombstone,
  targetEpochRecord,
} from '../records/consumer-records.ts';
import { GroupDraft } from '../group-draft.ts';
import { memberTombstones } from '../records/group-tombstones.ts';
import { NO_PARTITIONS } from '../../modern/partitions.ts';
import { groupHash } from '../../modern/topic-hash.ts';

/**
 * Removes members, releasing their partitions and bumping the group epoch. Their timers are not canceled,
 * because a rollback may restore the members; a timer that fires for a removed member has no effect.
 */
export function removeMembers<R>(
  state: GroupState,
  group: ConsumerGroup,
  removal: { readonly members: readonly ConsumerMember[]; readonly response: R | null },
): CoordinatorResult<R> {
  const { members, response } = removal;
  if (members.length === 0) return { ...EMPTY_RESULT, response };
  const { groupId } = group;
  const draft = new GroupDraft(group);
  for (const { memberId } of members) draft.push(...memberTombstones(groupId, memberId));
  for (const regex of new Set(
    members.filter(hasRegex).map((member) => member.subscribedTopicRegex as string),
  )) {
    if (!draft.group.data.subscribedRegexes.has(regex)) draft.push(regexTombstone(groupId, regex));
  }
  const hash = groupHash(state.metadata(), draft.group.data);
  draft.push(groupEpochRecord(groupId, group.groupEpoch + 1, hash));
  // The next member to join is assigned without waiting for the assignment interval.
  if (draft.group.isEmpty) draft.push(targetEpochRecord(groupId, group.groupEpoch + 1, 0));
  return { ...EMPTY_RESULT, records: draft.records, response };
}

/**
 * Handles a static member that leaves temporarily. Until its session expires, a member with the same instance
 * id can replace it and take over its assignment.
 */
export function leaveTemporarily<R>(
  group: ConsumerGroup,
  member: ConsumerMember,
  response: R,
): CoordinatorResult<R> {
  const departed = {
    ...member,
    memberEpoch: LEAVE_GROUP_STATIC_EPOCH,
    pendingRevocation: NO_PARTITIONS,
    // Stores epoch 0 for every partition, which is the epoch with which the replacement joins.
    assignmentEpochs: NO_ASSIGNMENT_EPOCHS,
  };
  return { ...EMPTY_RESULT, records: [currentAssignmentRecord(group.groupId, departed)], response };
}
