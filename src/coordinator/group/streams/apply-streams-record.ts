import type { StreamsGroupCurrentMemberAssignmentValue } from '../../../protocol/records/streams-group-current-member-assignment.ts';
import type { StreamsGroupMetadataValue } from '../../../protocol/records/streams-group-metadata.ts';
import type { StreamsGroupTargetAssignmentMemberValue } from '../../../protocol/records/streams-group-target-assignment-member.ts';
import type { StreamsGroupTargetAssignmentMetadataValue } from '../../../protocol/records/streams-group-target-assignment-metadata.ts';
import type { StreamsGroupTopologyValue } from '../../../protocol/records/streams-group-topology.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { Draft } from '../modern/draft.ts';
import { INITIAL_EPOCH, type StreamsGroup, type StreamsGroupData } from './streams-group.ts';
import {
  createStreamsMember,
  type MemberMetadata,
  NO_METADATA,
  ownedTasks,
  type StreamsMember,
} from './streams-member.ts';
import {
  STREAMS_GROUP_MEMBER,
  STREAMS_GROUP_METADATA,
  STREAMS_GROUP_TARGET_ASSIGNMENT,
  STREAMS_GROUP_TARGET_EPOCH,
  STREAMS_GROUP_TOPOLOGY,
} from './streams-records.ts';
import { TASK_ROLES, tasksFrom } from './tasks.ts';
import { Topology } from './topology/topology.ts';

export function draftOf(group: StreamsGroup): Draft<StreamsGroup> {
  return new Draft(group, applyStreamsRecord);
}

/**
 * Returns the group with the record applied, or null if the record deletes the group. No record depends on
 * an earlier one, and a tombstone restores the initial value, so compaction cannot change the final state.
 */
export function applyStreamsRecord(
  group: StreamsGroup,
  { type, key, value }: CoordinatorRecord,
): StreamsGroup | null {
  const { memberId } = key as { readonly memberId: string };
  if (type === STREAMS_GROUP_METADATA)
    return value === null ? null : group.with({ metadata: value as StreamsGroupMetadataValue });
  if (type === STREAMS_GROUP_TOPOLOGY)
    return group.with({ topology: value === null ? null : new Topology(value as StreamsGroupTopologyValue) });
  if (type === STREAMS_GROUP_TARGET_EPOCH) {
    const target = value as StreamsGroupTargetAssignmentMetadataValue | null;
    return group.with({
      assignmentEpoch: target?.assignmentEpoch ?? INITIAL_EPOCH,
      assignmentTimestampMs: target?.assignmentTimestamp ?? 0,
    });
  }
  if (type === STREAMS_GROUP_TARGET_ASSIGNMENT) {
    const { targetAssignment } = group.data;
    const target = value as StreamsGroupTargetAssignmentMemberValue | null;
    if (target === null) return group.with({ targetAssignment: targetAssignment.delete(memberId) });
    return group.with({ targetAssignment: targetAssignment.set(memberId, tasksFrom(target)) });
  }
  if (value === null && !group.members.has(memberId)) return group;
  const member = group.members.get(memberId) ?? createStreamsMember(memberId);
  if (type === STREAMS_GROUP_MEMBER) return withMetadata(group, member, value as MemberMetadata | null);
  const assignment = value as StreamsGroupCurrentMemberAssignmentValue | null;
  const isGone = assignment === null && member.metadata === NO_METADATA;
  return group.with(replaceMember(group, member, isGone ? null : withAssignment(member, assignment)));
}

function withMetadata(
  group: StreamsGroup,
  member: StreamsMember,
  metadata: MemberMetadata | null,
): StreamsGroup {
  let { staticMembers } = group.data;
  const previousId = member.metadata.instanceId;
  if (previousId !== null && staticMembers.get(previousId) === member.memberId)
    staticMembers = staticMembers.delete(previousId);
  const instanceId = metadata?.instanceId ?? null;
  if (instanceId !== null) staticMembers = staticMembers.set(instanceId, member.memberId);
  const next = metadata === null ? null : { ...member, metadata };
  return group.with({ ...replaceMember(group, member, next), staticMembers });
}

function withAssignment(
  { memberId, metadata }: StreamsMember,
  value: StreamsGroupCurrentMemberAssignmentValue | null,
): StreamsMember {
  if (value === null) return { ...createStreamsMember(memberId), metadata };
  const { memberEpoch, previousMemberEpoch, state } = value;
  const assignmentEpochs = new Map<string, Map<number, number>>();
  for (const ids of [...value.activeTasksPendingRevocation, ...value.activeTasks]) {
    // Older records have no assignment epochs.
    const epochs = ids.assignmentEpochs?.length === ids.partitions.length ? ids.assignmentEpochs : [];
    const byPartition = assignmentEpochs.get(ids.subtopologyId) ?? new Map<number, number>();
    ids.partitions.forEach((partition, i) => byPartition.set(partition, epochs[i] ?? memberEpoch));
    assignmentEpochs.set(ids.subtopologyId, byPartition);
  }
  const pendingRevocation = tasksFrom({
    activeTasks: value.activeTasksPendingRevocation,
    standbyTasks: value.standbyTasksPendingRevocation,
    warmupTasks: value.warmupTasksPendingRevocation,
  });
  return {
    memberId,
    metadata,
    memberEpoch,
    previousMemberEpoch,
    state,
    assigned: tasksFrom(value),
    pendingRevocation,
    assignmentEpochs,
  };
}

/** Replaces or removes a member and updates the task owners. */
function replaceMember(
  { data }: StreamsGroup,
  before: StreamsMember,
  after: StreamsMember | null,
): Pick<StreamsGroupData, 'members' | 'taskOwners'> {
  const { memberId } = before;
  const taskOwners = data.taskOwners.toMutable();
  for (const role of TASK_ROLES) {
    for (const block of ownedTasks(before, role).blocks.keys()) {
      const others = taskOwners.get(block)?.filter((owner) => owner.memberId !== memberId) ?? [];
      if (others.length > 0) taskOwners.set(block, others);
      else taskOwners.delete(block);
    }
  }
  if (after === null) return { members: data.members.delete(memberId), taskOwners: taskOwners.freeze() };
  for (const role of TASK_ROLES) {
    const { processId } = after.metadata;
    for (const [block, mask] of ownedTasks(after, role).blocks)
      taskOwners.set(block, [...(taskOwners.get(block) ?? []), { memberId, processId, role, mask }]);
  }
  return { members: data.members.set(memberId, after), taskOwners: taskOwners.freeze() };
}
