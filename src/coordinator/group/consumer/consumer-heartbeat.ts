import { ErrorCode } from '../../../base/errors.ts';
import { randomUuid } from '../../../base/uuid.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../protocol/messages/consumer-group-heartbeat.ts';
import type { InputOf } from '../../../protocol/schema.ts';
import { type CoordinatorResult, refused, written } from '../../runtime/coordinator-result.ts';
import { GROUP_LIMITS } from '../group-config.ts';
import type { GroupState } from '../group-state.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { leaveForAWhile } from './consumer-leave.ts';
import {
  type ConsumerMember,
  LEAVE_GROUP_EPOCH,
  LEAVE_GROUP_STATIC_EPOCH,
  newConsumerMember,
  sortedNames,
} from './consumer-member.ts';
import type { ConsumerSessions, Fence } from './consumer-sessions.ts';
import type { GroupDraft } from './group-draft.ts';
import type { Membership } from './membership.ts';
import { holdsAll, samePartitions, topicPartitionsOf, type TopicPartitions } from './partitions.ts';
import { Refusal } from './refusal.ts';
import type { TopicFilter } from './regex-resolver.ts';

export type ConsumerHeartbeatAnswer = InputOf<typeof ConsumerGroupHeartbeatResponse>;

/** The client that sent a heartbeat. */
export interface ConsumerCaller {
  readonly clientId: string;
  readonly clientHost: string;
  readonly mayDescribe: TopicFilter;
}

/** Returns a draft of an existing group, a new group, or a classic group that is being upgraded. */
export type OpenGroup = (groupId: string, isJoining: boolean) => GroupDraft | Refusal;

/** Handles ConsumerGroupHeartbeat, which members send to join a group, stay in it and leave it. */
export class ConsumerHeartbeat {
  readonly #state: GroupState;
  readonly #membership: Membership;
  readonly #sessions: ConsumerSessions;
  readonly #open: OpenGroup;
  readonly #fence: Fence;

  constructor(
    state: GroupState,
    parts: {
      readonly membership: Membership;
      readonly sessions: ConsumerSessions;
      readonly open: OpenGroup;
      readonly fence: Fence;
    },
  ) {
    this.#state = state;
    this.#membership = parts.membership;
    this.#sessions = parts.sessions;
    this.#open = parts.open;
    this.#fence = parts.fence;
  }

  /** The request must already have passed `validateHeartbeat`. */
  heartbeat(
    caller: ConsumerCaller,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatAnswer> {
    const { memberEpoch } = request;
    const isLeaving = memberEpoch === LEAVE_GROUP_EPOCH || memberEpoch === LEAVE_GROUP_STATIC_EPOCH;
    const result = isLeaving ? this.#leave(request) : this.#goOn(caller, request);
    return result instanceof Refusal ? refuse(result) : result;
  }

  // Joins and regular heartbeats.

  #goOn(
    caller: ConsumerCaller,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatAnswer> | Refusal {
    const { groupId } = request;
    const draft = this.#open(groupId, request.memberEpoch === 0);
    if (draft instanceof Refusal) return draft;
    const before = draft.group;
    const full = fullness(before, request.memberId, this.#state.config.consumer.maxSize);
    if (full !== null) return full;
    const memberId = request.memberId === '' ? randomUuid(this.#state.context.random) : request.memberId;
    const member = this.#member(draft, memberId, request);
    if (member instanceof Refusal) return member;
    const updated = updatedMember(member, caller, request);
    const { mayDescribe } = caller;
    const change = this.#membership.subscribe(draft, before, { member, updated, mayDescribe });
    if (change instanceof Refusal) return change;
    const { namesChanged, regex } = change;
    this.#membership.raiseEpoch(draft, before.groupEpoch === 0 || namesChanged || regex === 'resolved');
    this.#membership.assign(draft);
    const refusal = this.#membership.reconcile(draft, memberId, {
      hasSubscriptionChanged: namesChanged || regex !== 'none',
      owned: request.topicPartitions,
    });
    if (refusal !== null) return refusal;
    this.#sessions.keep(groupId, memberId);
    const now = draft.group.members.get(memberId) as ConsumerMember;
    return written(draft.records, this.#answer(groupId, request, member, now));
  }

  #member(
    draft: GroupDraft,
    memberId: string,
    request: ConsumerGroupHeartbeatRequest,
  ): ConsumerMember | Refusal {
    const { group } = draft;
    const { instanceId, memberEpoch, topicPartitions } = request;
    const isJoining = memberEpoch === 0;
    if (instanceId === null) {
      const known = group.members.get(memberId);
      if (known === undefined) {
        return isJoining ? newConsumerMember(memberId) : Refusal.unknownMember(group.groupId, memberId);
      }
      return checkEpoch(known, memberEpoch, topicPartitions) ?? known;
    }
    const known = group.staticMember(instanceId);
    if (!isJoining) {
      const refusal = checkInstance(known, memberId, instanceId);
      if (refusal !== null) return refusal;
      return checkEpoch(known as ConsumerMember, memberEpoch, topicPartitions) ?? (known as ConsumerMember);
    }
    if (known === undefined) return group.members.get(memberId) ?? newConsumerMember(memberId);
    if (known.classic === null && known.memberEpoch !== LEAVE_GROUP_STATIC_EPOCH) {
      return new Refusal(
        ErrorCode.UNRELEASED_INSTANCE_ID,
        `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is owned by ${known.memberId} member.`,
      );
    }
    const successor = { ...known, memberId, memberEpoch: 0, previousMemberEpoch: 0 };
    this.#membership.replace(draft, known, successor);
    return successor;
  }

  #answer(
    groupId: string,
    request: ConsumerGroupHeartbeatRequest,
    before: ConsumerMember,
    now: ConsumerMember,
  ): ConsumerHeartbeatAnswer {
    const isFull =
      request.rebalanceTimeoutMs !== -1 &&
      (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) &&
      request.topicPartitions !== null;
    const tells = request.memberEpoch === 0 || isFull || !samePartitions(before.assigned, now.assigned);
    return {
      errorCode: ErrorCode.NONE,
      memberId: now.memberId,
      memberEpoch: now.memberEpoch,
      throttleTimeMs: 0,
      heartbeatIntervalMs: this.#sessions.heartbeatIntervalMs(groupId),
      assignment: tells ? { topicPartitions: topicPartitionsOf(now.assigned) } : null,
    };
  }

  // Leaving.

  #leave(request: ConsumerGroupHeartbeatRequest): CoordinatorResult<ConsumerHeartbeatAnswer> | Refusal {
    const { groupId, memberId, memberEpoch, instanceId } = request;
    const group = this.#state.groups.get(groupId);
    if (!(group instanceof ConsumerGroup)) return Refusal.groupNotFound(groupId, group !== undefined);
    const response = {
      errorCode: ErrorCode.NONE,
      memberId,
      memberEpoch,
      heartbeatIntervalMs: 0,
      throttleTimeMs: 0,
    };
    if (instanceId === null) {
      const member = group.members.get(memberId);
      if (member === undefined) return Refusal.unknownMember(groupId, memberId);
      return { ...this.#fence(group, member), response };
    }
    const member = group.staticMember(instanceId);
    const refusal = checkInstance(member, memberId, instanceId);
    if (refusal !== null) return refusal;
    if (memberEpoch === LEAVE_GROUP_STATIC_EPOCH)
      return leaveForAWhile(group, member as ConsumerMember, response);
    return { ...this.#fence(group, member as ConsumerMember), response };
  }
}

/** Returns a rejection if the group is full and `memberId` is not already a member. */
export function fullness(group: ConsumerGroup, memberId: string, maxSize: number): Refusal | null {
  const most = Math.min(maxSize, GROUP_LIMITS.members);
  if (group.members.size < most || (memberId !== '' && group.members.has(memberId))) return null;
  return new Refusal(
    ErrorCode.GROUP_MAX_SIZE_REACHED,
    `The consumer group has reached its maximum capacity of ${most} members.`,
  );
}

/** Returns a rejection if the instance id is unknown or belongs to another member. */
export function checkInstance(
  known: ConsumerMember | undefined,
  memberId: string,
  instanceId: string,
): Refusal | null {
  if (known === undefined)
    return new Refusal(ErrorCode.UNKNOWN_MEMBER_ID, `Instance id ${instanceId} is unknown.`);
  if (known.memberId === memberId) return null;
  return new Refusal(
    ErrorCode.FENCED_INSTANCE_ID,
    `Static member ${memberId} with instance id ${instanceId} was fenced by member ${known.memberId}.`,
  );
}

/**
 * Accepts the previous epoch too, since the member may have missed a response, provided that it owns only
 * partitions that are still assigned to it.
 */
function checkEpoch(
  member: ConsumerMember,
  memberEpoch: number,
  owned: readonly TopicPartitions[] | null,
): Refusal | null {
  if (memberEpoch === 0 || memberEpoch === member.memberEpoch) return null;
  const isGreater = memberEpoch > member.memberEpoch;
  const missedOne =
    memberEpoch === member.previousMemberEpoch && owned !== null && holdsAll(member.assigned, owned);
  if (!isGreater && missedOne) return null;
  return new Refusal(
    ErrorCode.FENCED_MEMBER_EPOCH,
    `The consumer group member has a ${isGreater ? 'greater' : 'smaller'} member epoch (${memberEpoch}) than the one known by the group coordinator (${member.memberEpoch}). The member must abandon all its partitions and rejoin.`,
  );
}

function updatedMember(
  member: ConsumerMember,
  caller: ConsumerCaller,
  request: ConsumerGroupHeartbeatRequest,
): ConsumerMember {
  return {
    ...member,
    instanceId: request.instanceId ?? member.instanceId,
    rackId: request.rackId ?? member.rackId,
    rebalanceTimeoutMs:
      request.rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    serverAssignor: request.serverAssignor ?? member.serverAssignor,
    subscribedTopicNames:
      request.subscribedTopicNames === null
        ? member.subscribedTopicNames
        : sortedNames(request.subscribedTopicNames),
    subscribedTopicRegex: request.subscribedTopicRegex ?? member.subscribedTopicRegex,
    clientId: caller.clientId,
    clientHost: `/${caller.clientHost}`,
    classic: null,
  };
}

function refuse({ errorCode, message }: Refusal): CoordinatorResult<ConsumerHeartbeatAnswer> {
  const response = {
    errorCode,
    errorMessage: message,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    throttleTimeMs: 0,
  };
  return { ...refused(errorCode), response };
}
