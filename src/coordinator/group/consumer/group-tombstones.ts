import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import type { ConsumerGroupData } from './consumer-group-data.ts';
import {
  currentTombstone,
  groupEpochTombstone,
  memberTombstone,
  partitionMetadataTombstone,
  regexTombstone,
  targetEpochTombstone,
  targetTombstone,
} from './consumer-records.ts';

/**
 * Returns the tombstones that delete a group, ordered so that no remaining record refers to a deleted one.
 */
export function groupTombstones(data: ConsumerGroupData): CoordinatorRecord[] {
  const { groupId } = data;
  const memberIds = [...data.members.keys()];
  return [
    ...memberIds.map((memberId) => currentTombstone(groupId, memberId)),
    ...memberIds.map((memberId) => targetTombstone(groupId, memberId)),
    targetEpochTombstone(groupId),
    ...memberIds.map((memberId) => memberTombstone(groupId, memberId)),
    ...[...data.resolvedRegexes.keys()].map((regex) => regexTombstone(groupId, regex)),
    partitionMetadataTombstone(groupId),
    groupEpochTombstone(groupId),
  ];
}

export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  return [
    currentTombstone(groupId, memberId),
    targetTombstone(groupId, memberId),
    memberTombstone(groupId, memberId),
  ];
}
