import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import type { ConsumerGroupData } from '../consumer-group-data.ts';
import {
  currentAssignmentTombstone,
  groupEpochTombstone,
  memberTombstone,
  partitionMetadataTombstone,
  regexTombstone,
  targetEpochTombstone,
  targetAssignmentTombstone,
} from './consumer-records.ts';

/**
 * Returns the tombstones that delete a group, ordered so that no remaining record refers to a deleted one.
 */
export function groupTombstones(data: ConsumerGroupData): CoordinatorRecord[] {
  const { groupId } = data;
  const memberIds = [...data.members.keys()];
  return [
    ...memberIds.map((memberId) => currentAssignmentTombstone(groupId, memberId)),
    ...memberIds.map((memberId) => targetAssignmentTombstone(groupId, memberId)),
    targetEpochTombstone(groupId),
    ...memberIds.map((memberId) => memberTombstone(groupId, memberId)),
    ...[...data.resolvedRegexes.keys()].map((regex) => regexTombstone(groupId, regex)),
    partitionMetadataTombstone(groupId),
    groupEpochTombstone(groupId),
  ];
}

export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  return [
    currentAssignmentTombstone(groupId, memberId),
    targetAssignmentTombstone(groupId, memberId),
    memberTombstone(groupId, memberId),
  ];
}
