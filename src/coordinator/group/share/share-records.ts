import {
  ShareGroupCurrentMemberAssignmentKey,
  ShareGroupCurrentMemberAssignmentValue,
} from '../../../protocol/records/share-group-current-member-assignment.ts';
import {
  ShareGroupMemberMetadataKey,
  ShareGroupMemberMetadataValue,
} from '../../../protocol/records/share-group-member-metadata.ts';
import {
  ShareGroupMetadataKey,
  ShareGroupMetadataValue,
} from '../../../protocol/records/share-group-metadata.ts';
import {
  ShareGroupStatePartitionMetadataKey,
  ShareGroupStatePartitionMetadataValue,
} from '../../../protocol/records/share-group-state-partition-metadata.ts';
import {
  ShareGroupTargetAssignmentMemberKey,
  ShareGroupTargetAssignmentMemberValue,
} from '../../../protocol/records/share-group-target-assignment-member.ts';
import {
  ShareGroupTargetAssignmentMetadataKey,
  ShareGroupTargetAssignmentMetadataValue,
} from '../../../protocol/records/share-group-target-assignment-metadata.ts';
import {
  type CoordinatorRecord,
  coordinatorRecord,
  type RecordType,
  recordType,
} from '../../runtime/coordinator-record.ts';
import { type Partitions, topicPartitionsOf } from '../modern/partitions.ts';
import type { ShareMember } from './share-member.ts';
import type { StoredTopics, TopicsById } from './stored-topics.ts';

/** Type 10: a member and its subscription. */
export const SHARE_GROUP_MEMBER = recordType(ShareGroupMemberMetadataKey, ShareGroupMemberMetadataValue, 0);
/** Type 11: a share group, its epoch and its metadata hash. */
export const SHARE_GROUP_METADATA = recordType(ShareGroupMetadataKey, ShareGroupMetadataValue, 0);
/** Type 12: the epoch of the target assignment. */
export const SHARE_GROUP_TARGET_EPOCH = recordType(
  ShareGroupTargetAssignmentMetadataKey,
  ShareGroupTargetAssignmentMetadataValue,
  0,
);
/** Type 13: the target assignment of a member. */
export const SHARE_GROUP_TARGET_ASSIGNMENT = recordType(
  ShareGroupTargetAssignmentMemberKey,
  ShareGroupTargetAssignmentMemberValue,
  0,
);
/** Type 14: the current assignment of a member. */
export const SHARE_GROUP_CURRENT_ASSIGNMENT = recordType(
  ShareGroupCurrentMemberAssignmentKey,
  ShareGroupCurrentMemberAssignmentValue,
  0,
);
/** Type 15: the partitions that have state in the share coordinators. */
export const SHARE_GROUP_STORED_TOPICS = recordType(
  ShareGroupStatePartitionMetadataKey,
  ShareGroupStatePartitionMetadataValue,
  0,
);

export const SHARE_GROUP_RECORD_TYPES: readonly RecordType[] = [
  SHARE_GROUP_MEMBER,
  SHARE_GROUP_METADATA,
  SHARE_GROUP_TARGET_EPOCH,
  SHARE_GROUP_TARGET_ASSIGNMENT,
  SHARE_GROUP_CURRENT_ASSIGNMENT,
  SHARE_GROUP_STORED_TOPICS,
];

/** Share group members never wait for a revocation, so this is their only state. */
const STABLE = 0;

export function groupEpochRecord(groupId: string, epoch: number, metadataHash: bigint): CoordinatorRecord {
  return coordinatorRecord(SHARE_GROUP_METADATA, { groupId }, { epoch, metadataHash });
}

export function memberRecord(groupId: string, member: ShareMember): CoordinatorRecord {
  const { memberId, rackId, clientId, clientHost } = member;
  const subscribedTopicNames = [...member.subscribedTopicNames];
  return coordinatorRecord(
    SHARE_GROUP_MEMBER,
    { groupId, memberId },
    { rackId, clientId, clientHost, subscribedTopicNames },
  );
}

export function targetEpochRecord(
  groupId: string,
  assignmentEpoch: number,
  assignmentTimestamp: number,
): CoordinatorRecord {
  return coordinatorRecord(SHARE_GROUP_TARGET_EPOCH, { groupId }, { assignmentEpoch, assignmentTimestamp });
}

export function targetAssignmentRecord(
  groupId: string,
  memberId: string,
  target: Partitions,
): CoordinatorRecord {
  return coordinatorRecord(
    SHARE_GROUP_TARGET_ASSIGNMENT,
    { groupId, memberId },
    { topicPartitions: topicPartitionsOf(target) },
  );
}

export function currentAssignmentRecord(groupId: string, member: ShareMember): CoordinatorRecord {
  const { memberId, memberEpoch, previousMemberEpoch, assigned } = member;
  return coordinatorRecord(
    SHARE_GROUP_CURRENT_ASSIGNMENT,
    { groupId, memberId },
    { memberEpoch, previousMemberEpoch, state: STABLE, assignedPartitions: topicPartitionsOf(assigned) },
  );
}

export function storedTopicsRecord(groupId: string, stored: StoredTopics): CoordinatorRecord {
  const list = (topics: TopicsById): ShareGroupStatePartitionMetadataValue['initializedTopics'] =>
    [...topics.values()].map((topic) => ({ ...topic, partitions: [...topic.partitions] }));
  return coordinatorRecord(
    SHARE_GROUP_STORED_TOPICS,
    { groupId },
    {
      initializingTopics: list(stored.initializing),
      initializedTopics: list(stored.initialized),
      deletingTopics: [...stored.deleting.values()].map(({ topicId, topicName }) => ({ topicId, topicName })),
    },
  );
}

/** Kafka's replay requires this order. */
export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  const key = { groupId, memberId };
  return [
    coordinatorRecord(SHARE_GROUP_CURRENT_ASSIGNMENT, key, null),
    coordinatorRecord(SHARE_GROUP_TARGET_ASSIGNMENT, key, null),
    coordinatorRecord(SHARE_GROUP_MEMBER, key, null),
  ];
}

/** Returns the tombstones of a group that has no members, in the order that Kafka's replay requires. */
export function groupTombstones(groupId: string): CoordinatorRecord[] {
  return [
    coordinatorRecord(SHARE_GROUP_TARGET_EPOCH, { groupId }, null),
    coordinatorRecord(SHARE_GROUP_STORED_TOPICS, { groupId }, null),
    coordinatorRecord(SHARE_GROUP_METADATA, { groupId }, null),
  ];
}
