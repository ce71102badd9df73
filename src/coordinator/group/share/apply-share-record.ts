import type { ShareGroupCurrentMemberAssignmentValue } from '../../../protocol/records/share-group-current-member-assignment.ts';
import type { ShareGroupMemberMetadataValue } from '../../../protocol/records/share-group-member-metadata.ts';
import type { ShareGroupMetadataValue } from '../../../protocol/records/share-group-metadata.ts';
import type { ShareGroupStatePartitionMetadataValue } from '../../../protocol/records/share-group-state-partition-metadata.ts';
import type { ShareGroupTargetAssignmentMemberValue } from '../../../protocol/records/share-group-target-assignment-member.ts';
import type { ShareGroupTargetAssignmentMetadataValue } from '../../../protocol/records/share-group-target-assignment-metadata.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { LEAVE_GROUP_EPOCH } from '../modern/member-epochs.ts';
import { partitionsFrom } from '../modern/partitions.ts';
import { sameNames, sortedNames } from '../modern/sorted-names.ts';
import { withSubscriptions } from '../modern/subscription-counts.ts';
import type { ShareGroup } from './share-group.ts';
import { createShareMember, type ShareMember } from './share-member.ts';
import {
  SHARE_GROUP_CURRENT_ASSIGNMENT,
  SHARE_GROUP_MEMBER,
  SHARE_GROUP_METADATA,
  SHARE_GROUP_TARGET_ASSIGNMENT,
  SHARE_GROUP_TARGET_EPOCH,
} from './share-records.ts';
import { NO_STORED_TOPICS, NO_TOPICS, type StoredTopics, withPartitions } from './stored-topics.ts';

/** Returns the group with the record applied, or null if the record deletes the group. */
export function applyShareRecord(
  group: ShareGroup,
  { type, key, value }: CoordinatorRecord,
): ShareGroup | null {
  const { memberId } = key as { readonly memberId: string };
  if (type === SHARE_GROUP_METADATA) {
    const metadata = value as ShareGroupMetadataValue | null;
    if (metadata === null) return null;
    return group.with({ groupEpoch: metadata.epoch, metadataHash: metadata.metadataHash });
  }
  if (type === SHARE_GROUP_MEMBER)
    return withSubscription(group, memberId, value as ShareGroupMemberMetadataValue | null);
  if (type === SHARE_GROUP_CURRENT_ASSIGNMENT)
    return withAssignment(group, memberId, value as ShareGroupCurrentMemberAssignmentValue | null);
  if (type === SHARE_GROUP_TARGET_ASSIGNMENT) {
    const { targetAssignment } = group.data;
    const target = value as ShareGroupTargetAssignmentMemberValue | null;
    if (target === null) return group.with({ targetAssignment: targetAssignment.delete(memberId) });
    return group.with({
      targetAssignment: targetAssignment.set(memberId, partitionsFrom(target.topicPartitions)),
    });
  }
  if (type === SHARE_GROUP_TARGET_EPOCH) {
    const target = value as ShareGroupTargetAssignmentMetadataValue | null;
    return group.with({
      assignmentEpoch: target?.assignmentEpoch ?? -1,
      assignmentTimestampMs: target?.assignmentTimestamp ?? 0,
    });
  }
  return group.with({
    storedTopics: storedTopicsFrom(value as ShareGroupStatePartitionMetadataValue | null),
  });
}

function withSubscription(
  group: ShareGroup,
  memberId: string,
  value: ShareGroupMemberMetadataValue | null,
): ShareGroup {
  const before = group.members.get(memberId) ?? createShareMember(memberId);
  const removed = before.subscribedTopicNames;
  const added = sortedNames(value?.subscribedTopicNames ?? []);
  const subscribed = sameNames(removed, added)
    ? null
    : withSubscriptions(group.data, { source: 'name', removed, added });
  if (value === null) return group.with({ ...subscribed, members: group.members.delete(memberId) });
  const { rackId, clientId, clientHost } = value;
  const member: ShareMember = { ...before, rackId, clientId, clientHost, subscribedTopicNames: added };
  return group.with({ ...subscribed, members: group.members.set(memberId, member) });
}

function withAssignment(
  group: ShareGroup,
  memberId: string,
  value: ShareGroupCurrentMemberAssignmentValue | null,
): ShareGroup {
  const before = group.members.get(memberId);
  if (before === undefined && value === null) return group;
  const member: ShareMember = {
    ...(before ?? createShareMember(memberId)),
    memberEpoch: value?.memberEpoch ?? LEAVE_GROUP_EPOCH,
    previousMemberEpoch: value?.previousMemberEpoch ?? LEAVE_GROUP_EPOCH,
    assigned: partitionsFrom(value?.assignedPartitions ?? []),
  };
  return group.with({ members: group.members.set(memberId, member) });
}

function storedTopicsFrom(value: ShareGroupStatePartitionMetadataValue | null): StoredTopics {
  if (value === null) return NO_STORED_TOPICS;
  return {
    initializing: withPartitions(NO_TOPICS, value.initializingTopics),
    initialized: withPartitions(NO_TOPICS, value.initializedTopics),
    deleting: withPartitions(
      NO_TOPICS,
      value.deletingTopics.map((topic) => ({ ...topic, partitions: [] })),
    ),
  };
}
