import { ErrorCode } from '../../base/errors.ts';
import type { ConsumerGroupDescribeResponse } from '../../protocol/messages/consumer-group-describe.ts';
import type { DescribeGroupsResponse } from '../../protocol/messages/describe-groups.ts';
import type { ShareGroupDescribeResponse } from '../../protocol/messages/share-group-describe.ts';
import type { StreamsGroupDescribeResponse } from '../../protocol/messages/streams-group-describe.ts';
import { ProtocolError } from '../../protocol/protocol-error.ts';
import { responseError, type ClientError } from '../client-error.ts';
import { decodeAssignment, type TopicPartition } from '../consumer-protocol.ts';

/** Task IDs in Kafka Streams' notation: the subtopology and the partition, as in `0_3`. */
export interface StreamsTasks {
  readonly active: readonly string[];
  readonly standby: readonly string[];
  readonly warmup: readonly string[];
}

export interface StreamsMemberDetails {
  readonly processId: string;
  /** `host:port` for interactive queries, if configured. */
  readonly endpoint: string | null;
  readonly topologyEpoch: number;
  readonly tasks: StreamsTasks;
  readonly targetTasks: StreamsTasks;
}

export interface MemberDescription {
  readonly memberId: string;
  /** Null for a dynamic member. */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  /** The partitions that the member currently reads. In a streams group, those of its active tasks. */
  readonly assignment: readonly TopicPartition[];
  /** The target assignment. Null in a classic or share group. */
  readonly target: readonly TopicPartition[] | null;
  /** Null in a classic group. */
  readonly epoch: number | null;
  /** Present only in a streams group. */
  readonly streams?: StreamsMemberDetails;
}

export interface GroupDescription {
  readonly groupId: string;
  readonly type: 'classic' | 'consumer' | 'share' | 'streams';
  /** `consumer`, `connect` and so on. Empty in a classic group that only stores offsets. */
  readonly protocolType: string;
  readonly state: string;
  /** The protocol that the members selected, or the server-side assignor. Empty if there is none. */
  readonly assignor: string;
  /** Null in a classic group. */
  readonly epoch: number | null;
  readonly assignmentEpoch: number | null;
  readonly members: readonly MemberDescription[];
  /** A bit field of ACL operations. Meaningful only if it was requested. */
  readonly authorizedOperations?: number;
  /** Null on success. */
  readonly error: ClientError | null;
}

type ClassicGroup = DescribeGroupsResponse['groups'][number];
type ConsumerGroup = ConsumerGroupDescribeResponse['groups'][number];
type ShareGroup = ShareGroupDescribeResponse['groups'][number];
type StreamsGroup = StreamsGroupDescribeResponse['groups'][number];
type TaskAssignment = StreamsGroup['members'][number]['assignment'];
type MemberAssignment = ConsumerGroup['members'][number]['assignment'];

/** Older brokers report an unknown group with this state instead of an error. */
const DEAD = 'Dead';

/** Converts a DescribeGroups entry. */
export function fromClassicGroup(group: ClassicGroup): GroupDescription {
  const { groupId, errorCode, errorMessage, groupState, protocolType, protocolData } = group;
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND || (errorCode === ErrorCode.NONE && groupState === DEAD))
    return unknownGroup(groupId);
  const isConsumer = protocolType === 'consumer';
  return {
    groupId,
    type: 'classic',
    protocolType,
    state: groupState,
    assignor: protocolData,
    epoch: null,
    assignmentEpoch: null,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      host: hostOf(member.clientHost),
      assignment: isConsumer ? assignmentOf(member.memberAssignment) : [],
      target: null,
      epoch: null,
    })),
    authorizedOperations: group.authorizedOperations,
    error: errorOf(groupId, errorCode, errorMessage),
  };
}

/** The coordinator does not validate assignments, and one client's bad bytes must not hide its group. */
function assignmentOf(bytes: Buffer): TopicPartition[] {
  try {
    return decodeAssignment(bytes);
  } catch (error) {
    if (error instanceof ProtocolError) return [];
    throw error;
  }
}

/** Converts a ConsumerGroupDescribe entry. */
export function fromConsumerGroup(group: ConsumerGroup): GroupDescription {
  const { groupId, errorCode, errorMessage } = group;
  return {
    groupId,
    type: 'consumer',
    protocolType: 'consumer',
    state: group.groupState,
    assignor: group.assignorName,
    epoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      clientId: member.clientId,
      host: hostOf(member.clientHost),
      assignment: partitionsOf(member.assignment),
      target: partitionsOf(member.targetAssignment),
      epoch: member.memberEpoch,
    })),
    authorizedOperations: group.authorizedOperations,
    error: errorOf(groupId, errorCode, errorMessage),
  };
}

/** Converts a ShareGroupDescribe entry. */
export function fromShareGroup(group: ShareGroup): GroupDescription {
  const { groupId, errorCode, errorMessage } = group;
  return {
    groupId,
    type: 'share',
    protocolType: 'share',
    state: group.groupState,
    assignor: group.assignorName,
    epoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: null,
      clientId: member.clientId,
      host: hostOf(member.clientHost),
      assignment: partitionsOf(member.assignment),
      target: null,
      epoch: member.memberEpoch,
    })),
    authorizedOperations: group.authorizedOperations,
    error: errorOf(groupId, errorCode, errorMessage),
  };
}

/** Converts a StreamsGroupDescribe entry. */
export function fromStreamsGroup(group: StreamsGroup): GroupDescription {
  const { groupId, errorCode, errorMessage } = group;
  const inputTopics = new Map(
    group.topology?.subtopologies?.map(({ subtopologyId, sourceTopics, repartitionSourceTopics }) => [
      subtopologyId,
      [...sourceTopics, ...repartitionSourceTopics.map(({ name }) => name)],
    ]),
  );
  const inputsOf = ({ activeTasks }: TaskAssignment): TopicPartition[] =>
    activeTasks.flatMap(({ subtopologyId, partitions }) =>
      (inputTopics.get(subtopologyId) ?? []).flatMap((topic) =>
        partitions.map((partition) => ({ topic, partition })),
      ),
    );
  return {
    groupId,
    type: 'streams',
    protocolType: 'streams',
    state: group.groupState,
    assignor: group.assignorName ?? '',
    epoch: group.groupEpoch,
    assignmentEpoch: group.assignmentEpoch,
    members: group.members.map(({ userEndpoint, ...member }) => ({
      memberId: member.memberId,
      instanceId: member.instanceId,
      clientId: member.clientId,
      host: hostOf(member.clientHost),
      assignment: inputsOf(member.assignment),
      target: inputsOf(member.targetAssignment),
      epoch: member.memberEpoch,
      streams: {
        processId: member.processId,
        endpoint: userEndpoint === null ? null : `${userEndpoint.host}:${userEndpoint.port}`,
        topologyEpoch: member.topologyEpoch,
        tasks: tasksOf(member.assignment),
        targetTasks: tasksOf(member.targetAssignment),
      },
    })),
    authorizedOperations: group.authorizedOperations,
    error: errorOf(groupId, errorCode, errorMessage),
  };
}

function tasksOf({ activeTasks, standbyTasks, warmupTasks }: TaskAssignment): StreamsTasks {
  const ids = (tasks: typeof activeTasks) =>
    tasks.flatMap(({ subtopologyId, partitions }) =>
      partitions.toSorted((a, b) => a - b).map((partition) => `${subtopologyId}_${partition}`),
    );
  return { active: ids(activeTasks), standby: ids(standbyTasks), warmup: ids(warmupTasks) };
}

/** Returns the description of a group that does not exist. */
export function unknownGroup(groupId: string): GroupDescription {
  const emptyFields = { protocolType: '', assignor: '', epoch: null, assignmentEpoch: null, members: [] };
  const error = errorOf(groupId, ErrorCode.GROUP_ID_NOT_FOUND, null);
  return { groupId, type: 'classic', state: DEAD, ...emptyFields, error };
}

function errorOf(groupId: string, errorCode: ErrorCode, errorMessage: string | null): ClientError | null {
  return errorCode === ErrorCode.NONE
    ? null
    : responseError(`describe group ${groupId}`, errorCode, errorMessage);
}

function partitionsOf({ topicPartitions }: MemberAssignment): TopicPartition[] {
  return topicPartitions.flatMap(({ topicName, partitions }) =>
    partitions.map((partition) => ({ topic: topicName, partition })),
  );
}

/** Strips the leading slash of Java's `InetAddress` format. */
function hostOf(clientHost: string): string {
  return clientHost.replace(/^\//, '');
}
