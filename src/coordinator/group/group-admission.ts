import { ErrorCode } from '../../base/errors.ts';
import type { GroupState } from './group-state.ts';
import { Rejection } from './modern/rejection.ts';

/** Clients retry this error without looking up the coordinator again. */
export const GROUP_MEMORY_FULL = new Rejection(
  ErrorCode.COORDINATOR_LOAD_IN_PROGRESS,
  "The broker's memory for groups is full. Delete unused groups or give the broker more memory.",
);

/** Whether there is memory for a member to join, and for its group if that is new. */
export function hasMemoryForMember(
  { groups, context }: GroupState,
  groupId: string,
  memberId: string,
): boolean {
  const group = groups.get(groupId);
  if (group === undefined) return context.memory.admitNew();
  return group.members.has(memberId) || context.memory.admitTransient();
}
