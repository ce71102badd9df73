import { ErrorCode } from '../../base/errors.ts';
import type { ConsumerGroupDescribeResponse } from '../../protocol/messages/consumer-group-describe.ts';
import type { DescribeGroupsResponse } from '../../protocol/messages/describe-groups.ts';
import { responseError, type ClientError } from '../client-error.ts';
import { decodeAssignment, type TopicPartition } from '../consumer-protocol.ts';

/** A member of a classic or consumer group. */
export interface MemberDescription {
  readonly memberId: string;
  /** Null for a dynamic member. */
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  /** The partitions that the member currently owns. */
  readonly assignment: readonly TopicPartition[];
  /** The target assignment. Null in a classic group. */
  readonly target: readonly TopicPartition[] | null;
  /** Null in a classic group. */
  readonly epoch: number | null;
}

/** A classic or consumer group. */
export interface GroupDescription {
  readonly groupId: string;
  readonly type: 'classic' | 'consumer';
  readonly state: string;
  /** The protocol that the members selected, or the server-side assignor. Empty if there is none. */
  readonly assignor: string;
  /** Null in a classic group. */
  readonly epoch: number | null;
  readonly assignmentEpoch: number | null;
  readonly members: readonly MemberDescription[];
  /** Null on success. */
  readonly error: ClientError | null;
}

type ClassicGroup = DescribeGroupsResponse['groups'][number];
type ConsumerGroup = ConsumerGroupDescribeResponse['groups'][number];
type MemberAssignment = ConsumerGroup['members'][number]['assignment'];

/** Older brokers report an unknown group with this state instead of an error. */
const DEAD = 'Dead';

/**
 * Converts a DescribeGroups entry.
 * @throws ProtocolError if a consumer's assignment cannot be decoded.
 */
export function fromClassicGroup(group: ClassicGroup): GroupDescription {
  const { groupId, errorCode, errorMessage, groupState, protocolType, protocolData } = group;
  if (errorCode === ErrorCode.GROUP_ID_NOT_FOUND || (errorCode === ErrorCode.NONE && groupState === DEAD))
    return unknownGroup(groupId);
  const isConsumer = protocolType === 'consumer';
  return {
    groupId,
    type: 'classic',
    state: groupState,
    assignor: protocolData,
    epoch: null,
    assignmentEpoch: null,
    members: group.members.map((member) => ({
      memberId: member.memberId,
      instanceId: member.groupInstanceId,
      clientId: member.clientId,
      host: hostOf(member.clientHost),
      assignment: isConsumer ? decodeAssignment(member.memberAssignment) : [],
      target: null,
      epoch: null,
    })),
    error: errorOf(groupId, errorCode, errorMessage),
  };
}

/** Converts a ConsumerGroupDescribe entry. */
export function fromConsumerGroup(group: ConsumerGroup): GroupDescription {
  const { groupId, errorCode, errorMessage } = group;
  return {
    groupId,
    type: 'consumer',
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
    error: errorOf(groupId, errorCode, errorMessage),
  };
}

/** Returns the description of a group that does not exist. */
export function unknownGroup(groupId: string): GroupDescription {
  const emptyFields = { assignor: '', epoch: null, assignmentEpoch: null, members: [] };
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
