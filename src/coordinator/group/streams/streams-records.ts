import {
  StreamsGroupCurrentMemberAssignmentKey,
  StreamsGroupCurrentMemberAssignmentValue,
} from '../../../protocol/records/streams-group-current-member-assignment.ts';
import {
  StreamsGroupMemberMetadataKey,
  StreamsGroupMemberMetadataValue,
} from '../../../protocol/records/streams-group-member-metadata.ts';
import {
  StreamsGroupMetadataKey,
  StreamsGroupMetadataValue,
} from '../../../protocol/records/streams-group-metadata.ts';
import {
  StreamsGroupTargetAssignmentMemberKey,
  StreamsGroupTargetAssignmentMemberValue,
} from '../../../protocol/records/streams-group-target-assignment-member.ts';
import {
  StreamsGroupTargetAssignmentMetadataKey,
  StreamsGroupTargetAssignmentMetadataValue,
} from '../../../protocol/records/streams-group-target-assignment-metadata.ts';
import {
  StreamsGroupTopologyKey,
  StreamsGroupTopologyValue,
} from '../../../protocol/records/streams-group-topology.ts';
import {
  type CoordinatorRecord,
  coordinatorRecord,
  type RecordType,
  recordType,
} from '../../runtime/coordinator-record.ts';
import type { MemberMetadata, StreamsMember } from './streams-member.ts';
import type { TaskSet } from './task-set.ts';
import { taskListsOf, type Tasks } from './tasks.ts';

/** Type 17: a streams group, its epoch and the inputs of its assignment. */
export const STREAMS_GROUP_METADATA = recordType(StreamsGroupMetadataKey, StreamsGroupMetadataValue, 0);
/** Type 19: a member. */
export const STREAMS_GROUP_MEMBER = recordType(
  StreamsGroupMemberMetadataKey,
  StreamsGroupMemberMetadataValue,
  0,
);
/** Type 20: the epoch of the target assignment. */
export const STREAMS_GROUP_TARGET_EPOCH = recordType(
  StreamsGroupTargetAssignmentMetadataKey,
  StreamsGroupTargetAssignmentMetadataValue,
  0,
);
/** Type 21: the target assignment of a member. */
export const STREAMS_GROUP_TARGET_ASSIGNMENT = recordType(
  StreamsGroupTargetAssignmentMemberKey,
  StreamsGroupTargetAssignmentMemberValue,
  0,
);
/** Type 22: the current assignment of a member. */
export const STREAMS_GROUP_CURRENT_ASSIGNMENT = recordType(
  StreamsGroupCurrentMemberAssignmentKey,
  StreamsGroupCurrentMemberAssignmentValue,
  0,
);
/** Type 23: the topology. */
export const STREAMS_GROUP_TOPOLOGY = recordType(StreamsGroupTopologyKey, StreamsGroupTopologyValue, 0);

export const STREAMS_GROUP_RECORD_TYPES: readonly RecordType[] = [
  STREAMS_GROUP_METADATA,
  STREAMS_GROUP_MEMBER,
  STREAMS_GROUP_TARGET_EPOCH,
  STREAMS_GROUP_TARGET_ASSIGNMENT,
  STREAMS_GROUP_CURRENT_ASSIGNMENT,
  STREAMS_GROUP_TOPOLOGY,
];

export function groupRecord(groupId: string, metadata: StreamsGroupMetadataValue): CoordinatorRecord {
  return coordinatorRecord(STREAMS_GROUP_METADATA, { groupId }, metadata);
}

export function topologyRecord(groupId: string, topology: StreamsGroupTopologyValue): CoordinatorRecord {
  return coordinatorRecord(STREAMS_GROUP_TOPOLOGY, { groupId }, topology);
}

export function memberRecord(groupId: string, memberId: string, metadata: MemberMetadata): CoordinatorRecord {
  return coordinatorRecord(STREAMS_GROUP_MEMBER, { groupId, memberId }, metadata);
}

export function targetEpochRecord(
  groupId: string,
  assignmentEpoch: number,
  assignmentTimestamp: number,
): CoordinatorRecord {
  return coordinatorRecord(STREAMS_GROUP_TARGET_EPOCH, { groupId }, { assignmentEpoch, assignmentTimestamp });
}

export function targetAssignmentRecord(groupId: string, memberId: string, target: Tasks): CoordinatorRecord {
  return coordinatorRecord(STREAMS_GROUP_TARGET_ASSIGNMENT, { groupId, memberId }, taskListsOf(target));
}

export function currentAssignmentRecord(groupId: string, member: StreamsMember): CoordinatorRecord {
  type Stored = StreamsGroupCurrentMemberAssignmentValue['activeTasks'];
  const { memberId, memberEpoch, previousMemberEpoch, state, assigned, pendingRevocation } = member;
  const withoutEpochs = (tasks: TaskSet): Stored =>
    tasks.toList().map((ids) => ({ ...ids, assignmentEpochs: null }));
  const withEpochs = (tasks: TaskSet): Stored =>
    tasks.toList().map((ids) => {
      const epochs = member.assignmentEpochs.get(ids.subtopologyId);
      // A task without an epoch is being assigned by this record.
      return {
        ...ids,
        assignmentEpochs: ids.partitions.map((partition) => epochs?.get(partition) ?? memberEpoch),
      };
    });
  return coordinatorRecord(
    STREAMS_GROUP_CURRENT_ASSIGNMENT,
    { groupId, memberId },
    {
      memberEpoch,
      previousMemberEpoch,
      state,
      activeTasks: withEpochs(assigned.active),
      standbyTasks: withoutEpochs(assigned.standby),
      warmupTasks: withoutEpochs(assigned.warmup),
      activeTasksPendingRevocation: withEpochs(pendingRevocation.active),
      standbyTasksPendingRevocation: withoutEpochs(pendingRevocation.standby),
      warmupTasksPendingRevocation: withoutEpochs(pendingRevocation.warmup),
    },
  );
}

/** Kafka's replay requires this order. */
export function memberTombstones(groupId: string, memberId: string): CoordinatorRecord[] {
  const key = { groupId, memberId };
  return [
    coordinatorRecord(STREAMS_GROUP_CURRENT_ASSIGNMENT, key, null),
    coordinatorRecord(STREAMS_GROUP_TARGET_ASSIGNMENT, key, null),
    coordinatorRecord(STREAMS_GROUP_MEMBER, key, null),
  ];
}

/** Returns the tombstones of a group that has no members, in the order that Kafka's replay requires. */
export function groupTombstones(groupId: string): CoordinatorRecord[] {
  return [
    coordinatorRecord(STREAMS_GROUP_TARGET_EPOCH, { groupId }, null),
    coordinatorRecord(STREAMS_GROUP_METADATA, { groupId }, null),
    coordinatorRecord(STREAMS_GROUP_TOPOLOGY, { groupId }, null),
  ];
}
