import { ErrorCode } from '../../../base/errors.ts';
import type { ClassicGroup } from '../classic/classic-group.ts';
import { type ClassicMember, NO_ASSIGNMENT } from '../classic/classic-member.ts';
import { failedJoin } from '../classic/classic-rebalance.ts';
import { groupMetadataTombstone } from '../group-records.ts';
import type { GroupState } from '../group-state.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { type ConsumerMember, MemberState, newConsumerMember, sortedNames } from './consumer-member.ts';
import {
  currentRecord,
  groupEpochRecord,
  memberRecord,
  targetEpochRecord,
  targetRecord,
} from './consumer-records.ts';
import type { ConsumerSessions } from './consumer-sessions.ts';
import { type AssignmentProblem, readAssignment, readSubscription } from './embedded-protocol.ts';
import { GroupDraft } from './group-draft.ts';
import { Refusal } from './refusal.ts';
import { groupHash } from './topic-hash.ts';

/**
 * Converts a non-empty classic group of consumers to a consumer group. Each member keeps its partitions,
 * takes the generation as its epoch, and continues to use the classic protocol. Pending JoinGroup and
 * SyncGroup requests fail with REBALANCE_IN_PROGRESS, so that their members rejoin.
 */
export function upgrade(
  state: GroupState,
  sessions: ConsumerSessions,
  classic: ClassicGroup,
): GroupDraft | Refusal {
  const { groupId } = classic;
  const { consumer } = state.config;
  if (!consumer.mayUpgrade) return refused(groupId, 'online upgrade is disabled');
  if (classic.protocolType !== 'consumer') {
    return refused(groupId, 'the group does not use the consumer embedded protocol');
  }
  if (classic.members.size > consumer.maxSize) {
    return refused(groupId, 'the group size exceeds the consumer group maximum size');
  }
  const members = membersOf(state, classic);
  if (members instanceof Refusal) return members;
  const draft = new GroupDraft(ConsumerGroup.empty(groupId), [groupMetadataTombstone(groupId)]);
  const epoch = classic.generationId;
  for (const member of members) draft.push(memberRecord(groupId, member));
  const hash = groupHash(state.metadata(), draft.group.data);
  draft.push(
    groupEpochRecord(groupId, epoch, hash),
    ...members.map(({ memberId, assigned }) => targetRecord(groupId, memberId, assigned)),
    targetEpochRecord(groupId, epoch),
    ...members.map((member) => currentRecord(groupId, member)),
  );
  for (const member of classic.members.values()) {
    classic.answerJoin(member, failedJoin(member.memberId, ErrorCode.REBALANCE_IN_PROGRESS));
    classic.answerSync(member, { errorCode: ErrorCode.REBALANCE_IN_PROGRESS, assignment: NO_ASSIGNMENT });
    sessions.keep(groupId, member.memberId, member.sessionTimeoutMs);
  }
  return draft;
}

function membersOf(state: GroupState, classic: ClassicGroup): ConsumerMember[] | Refusal {
  const all = [...classic.members.values()];
  const agreed = classic.protocolName ?? '';
  const isSpoken = all.every((member) => member.metadata(agreed) !== undefined);
  const protocol = isSpoken ? agreed : classic.selectProtocol();
  const owned = new Set<string>();
  const members: ConsumerMember[] = [];
  for (const member of all) {
    const next = memberOf(state, classic, member, protocol);
    if (next === 'custom assignor') return customAssignor(classic.groupId);
    if (next === 'malformed') return refused(classic.groupId, 'the embedded consumer protocol is malformed');
    for (const [topicId, numbers] of next.assigned) {
      for (const number of numbers) {
        const key = `${topicId}-${number}`;
        if (owned.has(key)) return refused(classic.groupId, 'a partition has two owners');
        owned.add(key);
      }
    }
    members.push(next);
  }
  return members;
}

function memberOf(
  state: GroupState,
  classic: ClassicGroup,
  member: ClassicMember,
  protocol: string,
): ConsumerMember | AssignmentProblem {
  const assigned = readAssignment(member.assignment, state.metadata());
  if (typeof assigned === 'string') return assigned;
  const subscription = readSubscription(member.metadata(protocol) ?? NO_ASSIGNMENT);
  if (subscription === null) return 'malformed';
  return {
    ...newConsumerMember(member.memberId),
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

function refused(groupId: string, why: string, advice = ''): Refusal {
  return new Refusal(
    ErrorCode.GROUP_ID_NOT_FOUND,
    `Cannot upgrade classic group ${groupId} to consumer group because ${why}.${advice}`,
  );
}

function customAssignor(groupId: string): Refusal {
  return refused(
    groupId,
    'an unsupported custom assignor is in use',
    ' Please refer to the documentation or switch to a default assignor before re-attempting the upgrade.',
  );
}
