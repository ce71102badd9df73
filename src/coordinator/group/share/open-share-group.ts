import { ErrorCode } from '../../../base/errors.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import type { GroupState } from '../group-state.ts';
import { Draft } from '../modern/draft.ts';
import { Rejection } from '../modern/rejection.ts';
import { applyShareRecord } from './apply-share-record.ts';
import { ShareGroup } from './share-group.ts';
import { GROUP_MEMORY_FULL } from '../group-admission.ts';

/** Returns the share group. A new one exists only once a record has been written for it. */
export function openShareGroup(
  { groups, context }: GroupState,
  groupId: string,
  create: boolean,
): ShareGroup | Rejection {
  const group = groups.get(groupId);
  if (group instanceof ShareGroup) return group;
  if (group !== undefined || !create) return Rejection.groupNotFound(groupId, group !== undefined, 'share');
  if (!context.memory.admitNew()) return GROUP_MEMORY_FULL;
  if (groups.size < GROUP_LIMITS.groupsPerShard) return ShareGroup.empty(groupId);
  return new Rejection(ErrorCode.COORDINATOR_NOT_AVAILABLE, 'There are too many groups.');
}

export function draftOf(group: ShareGroup): Draft<ShareGroup> {
  return new Draft(group, applyShareRecord);
}
