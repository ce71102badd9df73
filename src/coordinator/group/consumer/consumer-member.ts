import type { ConsumerGroupCurrentMemberAssignmentValue } from '../../../protocol/records/consumer-group-current-member-assignment.ts';
import type { ConsumerGroupMemberMetadataValue } from '../../../protocol/records/consumer-group-member-metadata.ts';
import {
  NO_PARTITIONS,
  type Partitions,
  partitionsFrom,
  samePartitions,
  topicPartitionsOf,
} from '../modern/partitions.ts';
import { sameNames, sortedNames } from '../modern/sorted-names.ts';
import { LEAVE_GROUP_EPOCH } from '../modern/member-epochs.ts';
import type { Uuid } from '../../../base/uuid.ts';

/**
 * A member's reconciliation state (KIP-848), as stored in records.
 *
 *     state                 meaning                                     exits when
 *     STABLE                has its assignment for its epoch            the target has a newer epoch
 *     UNREVOKED_PARTITIONS  has not yet confirmed a revocation          it confirms the revocation
 *     UNRELEASED_PARTITIONS waits for partitions that others still own  the partitions are released
 *     UNKNOWN               written by a newer version                  it rejoins
 */
export const MemberState = {
  STABLE: 0,
  UNREVOKED_PARTITIONS: 1,
  UNRELEASED_PARTITIONS: 2,
  UNKNOWN: 127,
} as const;
export type MemberState = (typeof MemberState)[keyof typeof MemberState];

/**
 * Classic protocol data of a member that joined a consumer group with JoinGroup; null for a member that uses
 * the consumer protocol.
 */
export type ClassicMemberMetadata = ConsumerGroupMemberMetadataValue['classicMemberMetadata'];

/** An immutable member of a consumer group. */
export interface ConsumerMember {
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly previousMemberEpoch: number;
  readonly state: MemberState;
  /** Set for a static member (KIP-345). */
  readonly instanceId: string | null;
  readonly rackId: string | null;
  /** Maximum time for revoking partitions; -1 until the member has sent it. */
  readonly rebalanceTimeoutMs: number;
  readonly clientId: string;
  /** Includes the leading slash of Java's `InetAddress.toString()`. */
  readonly clientHost: string;
  /** Sorted, without duplicates. */
  readonly subscribedTopicNames: readonly string[];
  /** Empty or null if the member has no regex subscription. */
  readonly subscribedTopicRegex: string | null;
  readonly serverAssignor: string | null;
  readonly assigned: Partitions;
  readonly pendingRevocation: Partitions;
  /** The member epoch at which each assigned or unrevoked partition was assigned (KIP-1251). */
  readonly assignmentEpochs: AssignmentEpochs;
  readonly classic: ClassicMemberMetadata;
}

type AssignmentEpochs = ReadonlyMap<Uuid, ReadonlyMap<number, number>>;

export const NO_ASSIGNMENT_EPOCHS: AssignmentEpochs = new Map();

export function createConsumerMember(memberId: string): ConsumerMember {
  return {
    memberId,
    memberEpoch: 0,
    previousMemberEpoch: -1,
    state: MemberState.STABLE,
    instanceId: null,
    rackId: null,
    rebalanceTimeoutMs: -1,
    clientId: '',
    clientHost: '',
    subscribedTopicNames: [],
    subscribedTopicRegex: '',
    serverAssignor: null,
    assigned: NO_PARTITIONS,
    pendingRevocation: NO_PARTITIONS,
    assignmentEpochs: NO_ASSIGNMENT_EPOCHS,
    classic: null,
  };
}

/** Applies a member metadata record to the member. */
export function withSubscription(
  member: ConsumerMember,
  value: ConsumerGroupMemberMetadataValue,
): ConsumerMember {
  return {
    ...member,
    instanceId: value.instanceId,
    rackId: value.rackId,
    rebalanceTimeoutMs: value.rebalanceTimeoutMs,
    clientId: value.clientId,
    clientHost: value.clientHost,
    subscribedTopicNames: sortedNames(value.subscribedTopicNames),
    subscribedTopicRegex: value.subscribedTopicRegex,
    serverAssignor: value.serverAssignor,
    classic: value.classicMemberMetadata,
  };
}

/** Applies a current assignment record to the member. A null value is a tombstone. */
export function withCurrentAssignment(
  member: ConsumerMember,
  value: ConsumerGroupCurrentMemberAssignmentValue | null,
): ConsumerMember {
  if (value === null) {
    return {
      ...member,
      memberEpoch: LEAVE_GROUP_EPOCH,
      previousMemberEpoch: LEAVE_GROUP_EPOCH,
      assigned: NO_PARTITIONS,
      pendingRevocation: NO_PARTITIONS,
      assignmentEpochs: NO_ASSIGNMENT_EPOCHS,
    };
  }
  return {
    ...member,
    memberEpoch: value.memberEpoch,
    previousMemberEpoch: value.previousMemberEpoch,
    state: STATES.has(value.state) ? (value.state as MemberState) : MemberState.UNKNOWN,
    assigned: partitionsFrom(value.assignedPartitions),
    pendingRevocation: partitionsFrom(value.partitionsPendingRevocation),
    assignmentEpochs: assignmentEpochsFrom(value),
  };
}

/** A record without assignment epochs counts as assigning all its partitions at the member epoch. */
function assignmentEpochsFrom(value: ConsumerGroupCurrentMemberAssignmentValue): AssignmentEpochs {
  const byTopic = new Map<Uuid, Map<number, number>>();
  const defaultEpoch = Math.max(value.memberEpoch, 0);
  for (const topic of [...value.assignedPartitions, ...value.partitionsPendingRevocation]) {
    const epochs = byTopic.get(topic.topicId) ?? new Map<number, number>();
    byTopic.set(topic.topicId, epochs);
    topic.partitions.forEach((partition, i) =>
      epochs.set(partition, topic.assignmentEpochs?.[i] ?? defaultEpoch),
    );
  }
  return byTopic;
}

const STATES: ReadonlySet<number> = new Set(Object.values(MemberState));

/** True if the member has its complete assignment for `assignmentEpoch`. */
export function isReconciledTo(member: ConsumerMember, assignmentEpoch: number): boolean {
  return member.state === MemberState.STABLE && member.memberEpoch === assignmentEpoch;
}

export function hasRegex(member: ConsumerMember): boolean {
  return member.subscribedTopicRegex !== null && member.subscribedTopicRegex !== '';
}

/** Compares the fields stored in the member metadata record. */
export function sameSubscription(a: ConsumerMember, b: ConsumerMember): boolean {
  return (
    a.instanceId === b.instanceId &&
    a.rackId === b.rackId &&
    a.rebalanceTimeoutMs === b.rebalanceTimeoutMs &&
    a.clientId === b.clientId &&
    a.clientHost === b.clientHost &&
    a.subscribedTopicRegex === b.subscribedTopicRegex &&
    a.serverAssignor === b.serverAssignor &&
    sameNames(a.subscribedTopicNames, b.subscribedTopicNames) &&
    sameClassicMetadata(a.classic, b.classic)
  );
}

/** Compares the fields stored in the current assignment record. */
export function sameCurrentAssignment(a: ConsumerMember, b: ConsumerMember): boolean {
  return (
    a.memberEpoch === b.memberEpoch &&
    a.previousMemberEpoch === b.previousMemberEpoch &&
    a.state === b.state &&
    samePartitions(a.assigned, b.assigned) &&
    samePartitions(a.pendingRevocation, b.pendingRevocation)
  );
}

function sameClassicMetadata(a: ClassicMemberMetadata, b: ClassicMemberMetadata): boolean {
  if (a === null || b === null) return a === b;
  if (a.sessionTimeoutMs !== b.sessionTimeoutMs) return false;
  if (a.supportedProtocols.length !== b.supportedProtocols.length) return false;
  return a.supportedProtocols.every(({ name, metadata }, i) => {
    const other = b.supportedProtocols[i];
    return other !== undefined && other.name === name && other.metadata.equals(metadata);
  });
}

/** Returns the partitions that a member owns, including those pending revocation. */
export function ownedPartitions({ assigned, pendingRevocation }: ConsumerMember): Partitions {
  if (pendingRevocation.size === 0) return assigned;
  return partitionsFrom([...topicPartitionsOf(assigned), ...topicPartitionsOf(pendingRevocation)]);
}
