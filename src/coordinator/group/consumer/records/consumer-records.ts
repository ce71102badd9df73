import {
  ConsumerGroupCurrentMemberAssignmentKey,
  ConsumerGroupCurrentMemberAssignmentValue,
} from '../../../../protocol/records/consumer-group-current-member-assignment.ts';
import {
  ConsumerGroupMemberMetadataKey,
  ConsumerGroupMemberMetadataValue,
} from '../../../../protocol/records/consumer-group-member-metadata.ts';
import {
  ConsumerGroupMetadataKey,
  ConsumerGroupMetadataValue,
} from '../../../../protocol/records/consumer-group-metadata.ts';
import {
  ConsumerGroupPartitionMetadataKey,
  ConsumerGroupPartitionMetadataValue,
} from '../../../../protocol/records/consumer-group-partition-metadata.ts';
import {
  ConsumerGroupRegularExpressionKey,
  ConsumerGroupRegularExpressionValue,
} from '../../../../protocol/records/consumer-group-regular-expression.ts';
import {
  ConsumerGroupTargetAssignmentMemberKey,
  ConsumerGroupTargetAssignmentMemberValue,
} from '../../../../protocol/records/consumer-group-target-assignment-member.ts';
import {
  ConsumerGroupTargetAssignmentMetadataKey,
  ConsumerGroupTargetAssignmentMetadataValue,
} from '../../../../protocol/records/consumer-group-target-assignment-metadata.ts';
import {
  type CoordinatorRecord,
  coordinatorRecord,
  type RecordType,
  recordType,
} from '../../../runtime/coordinator-record.ts';
import type { ConsumerMember } from '../consumer-member.ts';
import { type Partitions, topicPartitionsOf } from '../../modern/partitions.ts';
import type { ResolvedRegex } from '../subscription/resolved-regex.ts';

/** Type 3: a consumer group, its epoch and its metadata hash. */
export const CONSUMER_GROUP_METADATA = recordType(ConsumerGroupMetadataKey, ConsumerGroupMetadataValue, 0);
/** Type 4: legacy partition metadata. Only its tombstone is written, and its fields are ignored. */
export const CONSUMER_GROUP_PARTITION_METADATA = recordType(
  ConsumerGroupPartitionMetadataKey,
  ConsumerGroupPartitionMetadataValue,
  0,
);
/** Type 5: a member and its subscription. */
export const CONSUMER_GROUP_MEMBER = recordType(
  ConsumerGroupMemberMetadataKey,
  ConsumerGroupMemberMetadataValue,
  0,
);
/** Type 6: the epoch of the target assignment. */
export const CONSUMER_GROUP_TARGET_EPOCH = recordType(
  ConsumerGroupTargetAssignmentMetadataKey,
  ConsumerGroupTargetAssignmentMetadataValue,
  0,
);
/** Type 7: the target assignment of a member. */
export const CONSUMER_GROUP_TARGET_ASSIGNMENT = recordType(
  ConsumerGroupTargetAssignmentMemberKey,
  ConsumerGroupTargetAssignmentMemberValue,
  0,
);
/** Type 8: the current assignment of a member. */
export const CONSUMER_GROUP_CURRENT_ASSIGNMENT = recordType(
  ConsumerGroupCurrentMemberAssignmentKey,
  ConsumerGroupCurrentMemberAssignmentValue,
  0,
);
/** Type 16: the topics that match a regex. */
export const CONSUMER_GROUP_REGEX = recordType(
  ConsumerGroupRegularExpressionKey,
  ConsumerGroupRegularExpressionValue,
  0,
);

export const CONSUMER_RECORD_TYPES: readonly RecordType[] = [
  CONSUMER_GROUP_METADATA,
  CONSUMER_GROUP_PARTITION_METADATA,
  CONSUMER_GROUP_MEMBER,
  CONSUMER_GROUP_TARGET_EPOCH,
  CONSUMER_GROUP_TARGET_ASSIGNMENT,
  CONSUMER_GROUP_CURRENT_ASSIGNMENT,
  CONSUMER_GROUP_REGEX,
];

export function groupEpochRecord(groupId: string, epoch: number, metadataHash: bigint): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_METADATA, { groupId }, { epoch, metadataHash });
}

/** Deletes the group. */
export function groupEpochTombstone(groupId: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_METADATA, { groupId }, null);
}

export function partitionMetadataTombstone(groupId: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_PARTITION_METADATA, { groupId }, null);
}

/** Sets a member's metadata, including its subscription. */
export function memberRecord(groupId: string, member: ConsumerMember): CoordinatorRecord {
  return coordinatorRecord(
    CONSUMER_GROUP_MEMBER,
    { groupId, memberId: member.memberId },
    {
      instanceId: member.instanceId,
      rackId: member.rackId,
      clientId: member.clientId,
      clientHost: member.clientHost,
      subscribedTopicNames: [...member.subscribedTopicNames],
      subscribedTopicRegex: member.subscribedTopicRegex,
      rebalanceTimeoutMs: member.rebalanceTimeoutMs,
      serverAssignor: member.serverAssignor,
      classicMemberMetadata: member.classic,
    },
  );
}

export function memberTombstone(groupId: string, memberId: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_MEMBER, { groupId, memberId }, null);
}

/** Marks the target assignment of an epoch as complete. */
export function targetEpochRecord(
  groupId: string,
  assignmentEpoch: number,
  assignmentTimestamp = 0,
): CoordinatorRecord {
  return coordinatorRecord(
    CONSUMER_GROUP_TARGET_EPOCH,
    { groupId },
    { assignmentEpoch, assignmentTimestamp },
  );
}

export function targetEpochTombstone(groupId: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_TARGET_EPOCH, { groupId }, null);
}

export function targetAssignmentRecord(
  groupId: string,
  memberId: string,
  partitions: Partitions,
): CoordinatorRecord {
  return coordinatorRecord(
    CONSUMER_GROUP_TARGET_ASSIGNMENT,
    { groupId, memberId },
    { topicPartitions: topicPartitionsOf(partitions) },
  );
}

export function targetAssignmentTombstone(groupId: string, memberId: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_TARGET_ASSIGNMENT, { groupId, memberId }, null);
}

/** Sets a member's current assignment, state and epochs. */
export function currentAssignmentRecord(groupId: string, member: ConsumerMember): CoordinatorRecord {
  return coordinatorRecord(
    CONSUMER_GROUP_CURRENT_ASSIGNMENT,
    { groupId, memberId: member.memberId },
    {
      memberEpoch: member.memberEpoch,
      previousMemberEpoch: member.previousMemberEpoch,
      state: member.state,
      assignedPartitions: withAssignmentEpochs(member, member.assigned),
      partitionsPendingRevocation: withAssignmentEpochs(member, member.pendingRevocation),
    },
  );
}

function withAssignmentEpochs(
  member: ConsumerMember,
  owned: Partitions,
): ConsumerGroupCurrentMemberAssignmentValue['assignedPartitions'] {
  // A partition that has no epoch yet is being assigned now.
  const currentEpoch = Math.max(member.memberEpoch, 0);
  return topicPartitionsOf(owned).map(({ topicId, partitions }) => {
    const epochs = member.assignmentEpochs.get(topicId);
    const assignmentEpochs = partitions.map((partition) => epochs?.get(partition) ?? currentEpoch);
    // Null stands for the member epoch. It halves the record that shares a batch with the first assignment.
    const isDefault = assignmentEpochs.every((epoch) => epoch === currentEpoch);
    return { topicId, partitions, assignmentEpochs: isDefault ? null : assignmentEpochs };
  });
}

export function currentAssignmentTombstone(groupId: string, memberId: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_CURRENT_ASSIGNMENT, { groupId, memberId }, null);
}

export function regexRecord(groupId: string, regex: string, resolved: ResolvedRegex): CoordinatorRecord {
  return coordinatorRecord(
    CONSUMER_GROUP_REGEX,
    { groupId, regularExpression: regex },
    { topics: [...resolved.topics], version: resolved.version, timestamp: resolved.timestampMs },
  );
}

/** Deletes a resolved regex. */
export function regexTombstone(groupId: string, regex: string): CoordinatorRecord {
  return coordinatorRecord(CONSUMER_GROUP_REGEX, { groupId, regularExpression: regex }, null);
}
