import { ErrorCode } from '../../../../base/errors.ts';
import type { GroupSettings } from '../../../../config/group-settings.ts';
import type { StreamsGroupHeartbeatRequest } from '../../../../protocol/messages/streams-group-heartbeat.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import type { Draft } from '../../modern/draft.ts';
import {
  LEAVE_GROUP_STATIC_EPOCH,
  validateInstanceId,
  validateMemberEpoch,
} from '../../modern/member-epochs.ts';
import { Rejection } from '../../modern/rejection.ts';
import { NO_TOPOLOGY_EPOCH, type StreamsGroup } from '../streams-group.ts';
import {
  createStreamsMember,
  type MemberMetadata,
  sameAssignorInput,
  sameEntries,
  sameMetadata,
  type StreamsMember,
} from '../streams-member.ts';
import {
  currentAssignmentRecord,
  groupRecord,
  memberRecord,
  memberTombstones,
  targetAssignmentRecord,
  targetEpochRecord,
  topologyRecord,
} from '../streams-records.ts';
import { containsAllTasks, NO_TASKS, type Tasks } from '../tasks.ts';
import type { ConfiguredTopology } from '../topology/configure-topology.ts';
import type { Topology } from '../topology/topology.ts';
import { invalidRequest } from './heartbeat-validation.ts';

type Request = StreamsGroupHeartbeatRequest;

export interface StreamsClient {
  readonly clientId: string;
  readonly clientHost: string;
  readonly apiVersion: number;
}

/** Returns the member that sent a heartbeat, which must be in the group. */
export function findMember(
  group: StreamsGroup,
  { memberId, instanceId }: Request,
): StreamsMember | Rejection {
  const member = instanceId === null ? group.members.get(memberId) : group.staticMember(instanceId);
  const rejection = instanceId === null ? null : validateInstanceId(member, memberId, instanceId);
  return rejection ?? member ?? Rejection.unknownMember(group.groupId, memberId);
}

/** Returns the member as it was before the heartbeat. A static member that joins replaces its predecessor. */
export function admitMember(
  draft: Draft<StreamsGroup>,
  request: Request,
  owned: Tasks | null,
): StreamsMember | Rejection {
  const { group } = draft;
  const { groupId, memberId, instanceId, memberEpoch } = request;
  if (memberEpoch !== 0) {
    const member = findMember(group, request);
    if (member instanceof Rejection) return member;
    const ownsOnlyAssigned = (): boolean => owned !== null && containsAllTasks(member.assigned, owned);
    return validateMemberEpoch('streams', member, memberEpoch, ownsOnlyAssigned) ?? member;
  }
  const predecessor = group.staticMember(instanceId);
  if (predecessor === undefined) return group.members.get(memberId) ?? createStreamsMember(memberId);
  if (predecessor.memberEpoch !== LEAVE_GROUP_STATIC_EPOCH) {
    return new Rejection(
      ErrorCode.UNRELEASED_INSTANCE_ID,
      `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is owned by ${predecessor.memberId} member.`,
    );
  }
  const member = { ...predecessor, memberId, memberEpoch: 0, previousMemberEpoch: 0 };
  const target = group.data.targetAssignment.get(predecessor.memberId) ?? NO_TASKS;
  draft.push(
    ...memberTombstones(groupId, predecessor.memberId),
    memberRecord(groupId, memberId, member.metadata),
    targetAssignmentRecord(groupId, memberId, target),
    currentAssignmentRecord(groupId, member),
  );
  return member;
}

/** Writes the member's metadata if it has changed. Returns true if the change needs a new assignment. */
export function updateMetadata(
  draft: Draft<StreamsGroup>,
  { metadata: before }: StreamsMember,
  client: StreamsClient,
  request: Request,
): boolean {
  const { rebalanceTimeoutMs } = request;
  const metadata: MemberMetadata = {
    instanceId: request.instanceId ?? before.instanceId,
    rackId: request.rackId ?? before.rackId,
    clientId: client.clientId,
    clientHost: `/${client.clientHost}`,
    rebalanceTimeoutMs: rebalanceTimeoutMs === -1 ? before.rebalanceTimeoutMs : rebalanceTimeoutMs,
    topologyEpoch: request.topology?.epoch ?? before.topologyEpoch,
    processId: request.processId ?? before.processId,
    userEndpoint: request.userEndpoint ?? (request.memberEpoch === 0 ? null : before.userEndpoint),
    clientTags: request.clientTags?.toSorted((a, b) => (a.key < b.key ? -1 : 1)) ?? before.clientTags,
  };
  if (sameMetadata(before, metadata)) return false;
  draft.push(memberRecord(request.groupId, request.memberId, metadata));
  // A static member may restart on another host without a rebalance.
  return request.instanceId === null || !sameAssignorInput(before, metadata);
}

/** Returns the group's topology, which the first member sets. Later members may have an older one. */
export function adoptTopology(draft: Draft<StreamsGroup>, { topology: sent }: Request): Topology | Rejection {
  const { groupId, topology } = draft.group.data;
  if (topology !== null) {
    if (sent === null || sent.epoch < topology.epoch || topology.equals(sent)) return topology;
    return invalidRequest('Topology updates are not supported yet.');
  }
  if (sent !== null) draft.push(topologyRecord(groupId, sent));
  return (
    draft.group.data.topology ??
    new Rejection(ErrorCode.FENCED_MEMBER_EPOCH, 'The group has no topology. The member must rejoin.')
  );
}

/** Bumps the group epoch if an input of the assignment has changed. Returns true if it did. */
export function maybeBumpGroupEpoch(
  draft: Draft<StreamsGroup>,
  configured: ConfiguredTopology,
  { settings, hasMemberChanged }: { readonly settings: GroupSettings; readonly hasMemberChanged: boolean },
): boolean {
  const { group } = draft;
  const { metadata, topology } = group.data;
  const { metadataHash } = configured;
  const validatedTopologyEpoch = (configured.status === null ? topology?.epoch : null) ?? NO_TOPOLOGY_EPOCH;
  const lastAssignmentConfigs = [
    { key: 'num.standby.replicas', value: String(settings.get('streams.num.standby.replicas')) },
    {
      key: 'rack.aware.assignment.tags',
      value: settings.get('streams.rack.aware.assignment.tags').join(','),
    },
  ].filter(({ value }) => value !== '');
  if (
    !hasMemberChanged &&
    metadata.epoch >= group.assignmentEpoch &&
    metadata.metadataHash === metadataHash &&
    metadata.validatedTopologyEpoch === validatedTopologyEpoch &&
    sameEntries(metadata.lastAssignmentConfigs ?? [], lastAssignmentConfigs)
  )
    return false;
  const epoch = group.nextGroupEpoch;
  draft.push(
    groupRecord(group.groupId, {
      ...metadata,
      epoch,
      metadataHash,
      validatedTopologyEpoch,
      lastAssignmentConfigs,
    }),
  );
  return true;
}

/** Returns the records that remove a member and release its tasks. */
export function removalRecords(group: StreamsGroup, { memberId }: StreamsMember): CoordinatorRecord[] {
  const { groupId, nextGroupEpoch: epoch } = group;
  const records = [
    ...memberTombstones(groupId, memberId),
    groupRecord(groupId, { ...group.data.metadata, epoch }),
  ];
  // The next member to join is assigned without waiting for the assignment interval.
  if (group.members.size === 1) records.push(targetEpochRecord(groupId, epoch, 0));
  return records;
}

/** Returns the record that reserves a static member's tasks for its successor until its session expires. */
export function temporaryLeaveRecord(groupId: string, member: StreamsMember): CoordinatorRecord {
  return currentAssignmentRecord(groupId, {
    ...member,
    memberEpoch: LEAVE_GROUP_STATIC_EPOCH,
    pendingRevocation: NO_TASKS,
    // The successor joins with epoch 0.
    assignmentEpochs: new Map(
      member.assigned.active
        .toList()
        .map(({ subtopologyId, partitions }) => [
          subtopologyId,
          new Map(partitions.map((partition) => [partition, 0])),
        ]),
    ),
  });
}
