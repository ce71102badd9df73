import { ErrorCode } from '../../../base/errors.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import type { ModernGroup, ModernGroupType, ModernMember } from './modern-group.ts';
import { Rejection } from './rejection.ts';

/** Member epoch that a leaving member sends. */
export const LEAVE_GROUP_EPOCH = -1;
/** Member epoch that a static member sends to leave temporarily. */
export const LEAVE_GROUP_STATIC_EPOCH = -2;

/**
 * Accepts the current epoch, and epoch 0 from a member that rejoins. Also accepts the previous epoch, since
 * the member may have missed a response, provided that it owns only what is still assigned to it.
 */
export function validateMemberEpoch(
  type: ModernGroupType,
  member: ModernMember,
  memberEpoch: number,
  ownsOnlyAssigned: () => boolean,
): Rejection | null {
  if (memberEpoch === 0 || memberEpoch === member.memberEpoch) return null;
  const isGreater = memberEpoch > member.memberEpoch;
  if (!isGreater && memberEpoch === member.previousMemberEpoch && ownsOnlyAssigned()) return null;
  return new Rejection(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The ${type} group member has a ${isGreater ? 'greater' : 'smaller'} member epoch (${memberEpoch}) than the one known by the group coordinator (${member.memberEpoch}). The member must abandon all its partitions and rejoin.`,
  );
}

/** Returns a rejection if the group is full, unless the sender is a member or replaces a static one. */
export function validateGroupSize(
  group: ModernGroup,
  memberId: string,
  maxSize: number,
  replaced?: ModernMember,
): Rejection | null {
  if (replaced !== undefined) return null;
  const limit = Math.min(maxSize, GROUP_LIMITS.members);
  if (group.members.size < limit || (memberId !== '' && group.members.has(memberId))) return null;
  return new Rejection(
    ErrorCode.GROUP_MAX_SIZE_REACHED,
    `The ${group.type} group has reached its maximum capacity of ${limit} members.`,
  );
}

/** Returns a rejection if the instance id is unknown or belongs to another member. */
export function validateInstanceId(
  existing: ModernMember | undefined,
  memberId: string,
  instanceId: string,
): Rejection | null {
  if (existing === undefined)
    return new Rejection(ErrorCode.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`);
  if (existing.memberId === memberId) return null;
  return new Rejection(
    ErrorCode.FENCED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} was fenced by member ${existing.memberId}.`,
  );
}
