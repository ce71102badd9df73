import { ErrorCode } from '../../../base/errors.ts';
import type { LeaveGroupRequest, LeaveGroupResponse } from '../../../protocol/messages/leave-group.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { responseResult, type CoordinatorResult, errorResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import type { ClassicMember } from './classic-member.ts';
import type { ClassicRebalance } from './classic-rebalance.ts';

/** LeaveGroup response in the version 3 format, with one entry per member. */
export type LeaveGroupResponseData = InputOf<typeof LeaveGroupResponse>;
type MemberIdentity = LeaveGroupRequest['members'][number];

/**
 * Handles a LeaveGroup request normalized to version 3. An admin client may remove a static member by
 * instance id alone.
 */
export function leaveGroup(
  state: GroupState,
  rebalance: ClassicRebalance,
  request: Pick<LeaveGroupRequest, 'groupId' | 'members'>,
): CoordinatorResult<LeaveGroupResponseData> {
  const { groupId, members } = request;
  if (groupId === '') return errorResult(ErrorCode.INVALID_GROUP_ID);
  const group = state.groups.get(groupId);
  if (!(group instanceof ClassicGroup)) {
    return responseResult({
      errorCode: ErrorCode.NONE,
      members: members.map((member) => memberResponse(member, ErrorCode.UNKNOWN_MEMBER_ID)),
    });
  }
  if (group.state === 'Dead') return errorResult(ErrorCode.COORDINATOR_NOT_AVAILABLE);
  const memberResponses = members.map((member) =>
    memberResponse(member, removeLeavingMember(group, rebalance, member)),
  );
  const response: LeaveGroupResponseData = { errorCode: ErrorCode.NONE, members: memberResponses };
  if (!memberResponses.some(({ errorCode }) => errorCode === ErrorCode.NONE)) return responseResult(response);
  if (group.state === 'Stable' || group.state === 'CompletingRebalance') {
    return { ...rebalance.maybePrepareRebalanceOrCompleteJoin(group), response };
  }
  if (group.state === 'PreparingRebalance') return { ...rebalance.maybeCompleteJoin(group), response };
  return responseResult(response);
}

function removeLeavingMember(
  group: ClassicGroup,
  rebalance: ClassicRebalance,
  { memberId, groupInstanceId }: MemberIdentity,
): ErrorCode {
  // An admin client is removing a static member by its instance id.
  if (memberId === '') {
    const staticMemberId = group.staticMembers.get(groupInstanceId ?? '');
    if (groupInstanceId === null || staticMemberId === undefined) return ErrorCode.UNKNOWN_MEMBER_ID;
    rebalance.removeMember(group, group.members.get(staticMemberId) as ClassicMember);
    return ErrorCode.NONE;
  }
  if (group.pendingMembers.has(memberId)) {
    group.removePending(memberId);
    return ErrorCode.NONE;
  }
  const errorCode = group.validateMember(memberId, groupInstanceId);
  if (errorCode === ErrorCode.NONE)
    rebalance.removeMember(group, group.members.get(memberId) as ClassicMember);
  return errorCode;
}

function memberResponse({ memberId, groupInstanceId }: MemberIdentity, errorCode: ErrorCode) {
  return { memberId, groupInstanceId, errorCode };
}
