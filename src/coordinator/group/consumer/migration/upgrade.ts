import { ErrorCode } from '../../../../base/errors.ts';
import { partitionKey } from '../../../../base/partition-key.ts';
import type { ClassicGroup } from '../../classic/classic-group.ts';
import { type ClassicMember, NO_ASSIGNMENT } from '../../classic/classic-member.ts';
import { joinErrorResponse } from '../../classic/classic-rebalance.ts';
import { groupMetadataTombstone } from '../../group-records.ts';
import type { GroupState } from '../../group-state.ts';
import { ConsumerGroup } from '../consumer-group.ts';
import { type ConsumerMember, MemberState, createConsumerMember } from '../consumer-member.ts';
import { sortedNames } from '../../modern/sorted-names.ts';
import {
  currentAssignmentRecord,
  groupEpochRecord,
  memberRecord,
  targetEpochRecord,
  targetAssignmentRecord,
} from '../records/consumer-records.ts';
import type { ConsumerSessions } from '../consumer-sessions.ts';
import { type AssignmentError, readAssignment, readSubscription } from './embedded-protocol.ts';
import { GroupDraft } from '../group-draft.ts';
import { Rejection } from '../../modern/rejection.ts';
import { groupHash } from '../../modern/topic-hash.ts';

/**
 * Converts a non-empty classic group of consumers to a consumer group. Each member keeps its partitions,
 * takes the generation as its epoch, and continues to use the classic protocol. Pending JoinGroup and
 * SyncGroup requests fail with REBALANCE_IN_PROGRESS, so that their members rejoin.
 */
export function upgrade(
  state: GroupState,
  sessions: ConsumerSessions,
  classic: ClassicGroup,
): GroupDraft | Rejection {
  const { groupId } = classic;
  const { consumer } = state.config;
  if (!consumer.upgradeEnabled) return upgradeRejection(groupId, 'online upgrade is disabled');
  if (classic.protocolType !== 'consumer') {
    return upgradeRejection(groupId, 'the group does not use the consumer embedded protocol');
  }
  if (classic.members.size > consumer.maxSize) {
    return upgradeRejection(groupId, 'the group size exceeds the consumer group maximum size');
  }
  const members = convertMembers(state, classic);
  if (members instanceof Rejection) return members;
  const draft = new GroupDraft(ConsumerGroup.empty(groupId), [groupMetadataTombstone(groupId)]);
  const epoch = classic.generationId;
  for (const member of members) draft.push(memberRecord(groupId, member));
  const hash = groupHash(state.metadata(), draft.group.data);
  draft.push(
    groupEpochRecord(groupId, epoch, hash),
    ...members.map(({ memberId, assigned }) => targetAssignmentRecord(groupId, memberId, assigned)),
    targetEpochRecord(groupId, epoch),
    ...members.map((member) => currentAssignmentRecord(groupId, member)),
  );
  for (const member of classic.members.values()) {
    classic.completeJoinRequest(member, joinErrorResponse(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS));
    classic.completeSyncRequest(member, {
      errorCode: ErrorCode.REBALANCE_IN_PROGRESS,
      assignment: NO_ASSIGNMENT,
    });
    sessions.resetSessionTimeout(groupId, member.memberId, member.sessionTimeoutMs);
  }
  return draft;
}

function convertMembers(state: GroupState, classic: ClassicGroup): ConsumerMember[] | Rejection {
  const classicMembers = [...classic.members.values()];
  const selectedProtocol = classic.protocolName ?? '';
  // During a rebalance, new members may not support the protocol of the previous generation.
  const isSupportedByAll = classicMembers.every((member) => member.metadata(selectedProtocol) !== undefined);
  const protocol = isSupportedByAll ? selectedProtocol : classic.selectProtocol();
  const owned = new Set<string>();
  const members: ConsumerMember[] = [];
  for (const member of classicMembers) {
    const converted = convertMember(state, classic, member, protocol);
    if (converted === 'custom assignor') return customAssignorRejection(classic.groupId);
    if (converted === 'malformed')
      return upgradeRejection(classic.groupId, 'the embedded consumer protocol is malformed');
    for (const [topicId, partitionIds] of converted.assigned) {
      for (const partition of partitionIds) {
        const key = partitionKey(topicId, partition);
        if (owned.has(key)) return upgradeRejection(classic.groupId, 'a partition has two owners');
        owned.add(key);
      }
    }
    members.push(converted);
  }
  return members;
}

function convertMember(
  state: GroupState,
  classic: ClassicGroup,
  member: ClassicMember,
  protocol: string,
): ConsumerMember | AssignmentError {
  const assigned = readAssignment(member.assignment, state.metadata());
  if (typeof assigned === 'string') return assigned;
  const subscription = readSubscription(member.metadata(protocol) ?? NO_ASSIGNMENT);
  if (subscription === null) return 'malformed';
  return {
    ...createConsumerMember(member.memberId),
    memberEpoch: classic.generationId,
    previousMemberEpoch: classic.generationId,
    state: MemberState.STABLE,
    instanceId: member.groupInstanceId,
    rackId: subscription.rackId,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    clientId: member.clientId,
    clientHost: member.clientHost,
    subscribedTopicNames: sortedNames(subscription.topics),
    assigned,
    classic: {
      sessionTimeoutMs: member.sessionTimeoutMs,
      supportedProtocols: member.protocols.map(({ name, metadata }) => ({ name, metadata })),
    },
  };
}

function upgradeRejection(groupId: string, reason: string, advice = ''): Rejection {
  return new Rejection(
    ErrorCode.GROUP_ID_NOT_FOUND,
    `Cannot upgrade classic group ${groupId} to consumer group because ${reason}.${advice}`,
  );
}

function customAssignorRejection(groupId: string): Rejection {
  return upgradeRejection(
    groupId,
    'an unsupported custom assignor is in use',
    ' Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.',
  );
}
