import { ErrorCode } from '../../../../base/errors.ts';
import { randomUuid } from '../../../../base/uuid.ts';
import type {
  ConsumerGroupHeartbeatRequest,
  ConsumerGroupHeartbeatResponse,
} from '../../../../protocol/messages/consumer-group-heartbeat.ts';
import type { InputOf } from '../../../../protocol/schema.ts';
import { type CoordinatorResult, errorResult, writeResult } from '../../../runtime/coordinator-result.ts';
import type { GroupState } from '../../group-state.ts';
import { ConsumerGroup } from '../consumer-group.ts';
import { leaveTemporarily } from './consumer-leave.ts';
import { type ConsumerMember, createConsumerMember } from '../consumer-member.ts';
import {
  LEAVE_GROUP_EPOCH,
  LEAVE_GROUP_STATIC_EPOCH,
  validateGroupSize,
  validateInstanceId,
  validateMemberEpoch,
} from '../../modern/member-epochs.ts';
import { sortedNames } from '../../modern/sorted-names.ts';
import type { ConsumerSessions, FenceMember } from '../consumer-sessions.ts';
import type { GroupDraft } from '../group-draft.ts';
import type { Membership } from '../membership.ts';
import { containsAll, samePartitions, topicPartitionsOf } from '../../modern/partitions.ts';
import { Rejection } from '../../modern/rejection.ts';
import type { TopicFilter } from '../subscription/regex-resolver.ts';

export type ConsumerHeartbeatResponseData = InputOf<typeof ConsumerGroupHeartbeatResponse>;

/** The client that sent a heartbeat. */
export interface HeartbeatClientInfo {
  readonly clientId: string;
  readonly clientHost: string;
  readonly filterAuthorizedTopics: TopicFilter;
}

/** Returns a draft of an existing group, a new group, or a classic group that is being upgraded. */
export type OpenGroup = (groupId: string, isJoining: boolean) => GroupDraft | Rejection;

/** Handles ConsumerGroupHeartbeat, which members send to join a group, stay in it and leave it. */
export class ConsumerHeartbeat {
  readonly #state: GroupState;
  readonly #membership: Membership;
  readonly #sessions: ConsumerSessions;
  readonly #open: OpenGroup;
  readonly #fence: FenceMember;

  constructor(
    state: GroupState,
    deps: {
      readonly membership: Membership;
      readonly sessions: ConsumerSessions;
      readonly open: OpenGroup;
      readonly fence: FenceMember;
    },
  ) {
    this.#state = state;
    this.#membership = deps.membership;
    this.#sessions = deps.sessions;
    this.#open = deps.open;
    this.#fence = deps.fence;
  }

  /**
   * Handles a join, a regular heartbeat or a leave. The request must already have passed `validateHeartbeat`.
   */
  heartbeat(
    client: HeartbeatClientInfo,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatResponseData> {
    const { memberEpoch } = request;
    const isLeaving = memberEpoch === LEAVE_GROUP_EPOCH || memberEpoch === LEAVE_GROUP_STATIC_EPOCH;
    const result = isLeaving ? this.#leave(request) : this.#handleHeartbeat(client, request);
    return result instanceof Rejection ? rejectionResult(result) : result;
  }

  // Joins and regular heartbeats.

  #handleHeartbeat(
    client: HeartbeatClientInfo,
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatResponseData> | Rejection {
    const { groupId } = request;
    const draft = this.#open(groupId, request.memberEpoch === 0);
    if (draft instanceof Rejection) return draft;
    const previous = draft.group;
    const { maxSize, assignors } = this.#state.config.consumer;
    const replaced = previous.staticMember(request.instanceId);
    const sizeRejection = validateGroupSize(previous, request.memberId, maxSize, replaced);
    if (sizeRejection !== null) return sizeRejection;
    const memberId = request.memberId === '' ? randomUuid(this.#state.context.random) : request.memberId;
    const member = this.#getOrCreateMember(draft, memberId, request);
    if (member instanceof Rejection) return member;
    const updated = updatedMember(member, client, request);
    const { filterAuthorizedTopics } = client;
    const change = this.#membership.updateSubscription(draft, previous, {
      member,
      updated,
      filterAuthorizedTopics,
    });
    if (change instanceof Rejection) return change;
    const { namesChanged, regex } = change;
    const [defaultAssignor = ''] = assignors;
    const assignorChanged =
      member.serverAssignor !== updated.serverAssignor &&
      previous.preferredAssignor(defaultAssignor) !== draft.group.preferredAssignor(defaultAssignor);
    // A new group must advance from epoch 0. An unresolved regex bumps the epoch later, when its topics are
    // known.
    this.#membership.maybeBumpGroupEpoch(
      draft,
      previous.groupEpoch === 0 || namesChanged || assignorChanged || regex === 'resolved',
    );
    this.#membership.maybeUpdateTargetAssignment(draft);
    const rejection = this.#membership.reconcile(draft, memberId, {
      hasSubscriptionChanged: namesChanged || regex !== 'none',
      owned: request.topicPartitions,
    });
    if (rejection !== null) return rejection;
    this.#sessions.resetSessionTimeout(groupId, memberId);
    const reconciled = draft.group.members.get(memberId) as ConsumerMember;
    return writeResult(draft.records, this.#buildResponse(groupId, request, member, reconciled));
  }

  #getOrCreateMember(
    draft: GroupDraft,
    memberId: string,
    request: ConsumerGroupHeartbeatRequest,
  ): ConsumerMember | Rejection {
    const { group } = draft;
    const { instanceId, memberEpoch, topicPartitions } = request;
    const isJoining = memberEpoch === 0;
    const checked = (member: ConsumerMember): ConsumerMember | Rejection =>
      validateMemberEpoch(
        'consumer',
        member,
        memberEpoch,
        () => topicPartitions !== null && containsAll(member.assigned, topicPartitions),
      ) ?? member;
    if (instanceId === null) {
      const existing = group.members.get(memberId);
      if (existing === undefined) {
        return isJoining ? createConsumerMember(memberId) : Rejection.unknownMember(group.groupId, memberId);
      }
      return checked(existing);
    }
    const existing = group.staticMember(instanceId);
    if (!isJoining) {
      return validateInstanceId(existing, memberId, instanceId) ?? checked(existing as ConsumerMember);
    }
    if (existing === undefined) return group.members.get(memberId) ?? createConsumerMember(memberId);
    // The current owner of the instance id must leave first. A classic static member never announces that it
    // is leaving, so it can always be replaced.
    if (existing.classic === null && existing.memberEpoch !== LEAVE_GROUP_STATIC_EPOCH) {
      return new Rejection(
        ErrorCode.UNRELEASED_INSTANCE_ID,
        `Static member ${memberId} with instance id ${instanceId} cannot join the group because the instance id is owned by ${existing.memberId} member.`,
      );
    }
    const replacement = { ...existing, memberId, memberEpoch: 0, previousMemberEpoch: 0 };
    this.#membership.replaceStaticMember(draft, existing, replacement);
    return replacement;
  }

  #buildResponse(
    groupId: string,
    request: ConsumerGroupHeartbeatRequest,
    previous: ConsumerMember,
    reconciled: ConsumerMember,
  ): ConsumerHeartbeatResponseData {
    // After an error a client sends all fields. It may have missed a response, so a full request gets the
    // assignment again.
    const isFullRequest =
      request.rebalanceTimeoutMs !== -1 &&
      (request.subscribedTopicNames !== null || request.subscribedTopicRegex !== null) &&
      request.topicPartitions !== null;
    const includesAssignment =
      request.memberEpoch === 0 || isFullRequest || !samePartitions(previous.assigned, reconciled.assigned);
    return {
      errorCode: ErrorCode.NONE,
      memberId: reconciled.memberId,
      memberEpoch: reconciled.memberEpoch,
      throttleTimeMs: 0,
      heartbeatIntervalMs: this.#sessions.heartbeatIntervalMs(groupId),
      assignment: includesAssignment ? { topicPartitions: topicPartitionsOf(reconciled.assigned) } : null,
    };
  }

  // Leaving.

  #leave(
    request: ConsumerGroupHeartbeatRequest,
  ): CoordinatorResult<ConsumerHeartbeatResponseData> | Rejection {
    const { groupId, memberId, memberEpoch, instanceId } = request;
    const group = this.#state.groups.get(groupId);
    if (!(group instanceof ConsumerGroup)) return Rejection.groupNotFound(groupId, group !== undefined);
    const response = {
      errorCode: ErrorCode.NONE,
      memberId,
      memberEpoch,
      heartbeatIntervalMs: 0,
      throttleTimeMs: 0,
    };
    if (instanceId === null) {
      const member = group.members.get(memberId);
      if (member === undefined) return Rejection.unknownMember(groupId, memberId);
      return { ...this.#fence(group, member), response };
    }
    const member = group.staticMember(instanceId);
    const rejection = validateInstanceId(member, memberId, instanceId);
    if (rejection !== null) return rejection;
    if (memberEpoch === LEAVE_GROUP_STATIC_EPOCH)
      return leaveTemporarily(group, member as ConsumerMember, response);
    return { ...this.#fence(group, member as ConsumerMember), response };
  }
}

/**
 * Applies a heartbeat to the member. A field that is null or -1 is unchanged since the previous heartbeat.
 */
function updatedMember(
  member: ConsumerMember,
  client: HeartbeatClientInfo,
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
    clientId: client.clientId,
    clientHost: `/${client.clientHost}`,
    classic: null,
  };
}

function rejectionResult({
  errorCode,
  message,
}: Rejection): CoordinatorResult<ConsumerHeartbeatResponseData> {
  const response = {
    errorCode,
    errorMessage: message,
    memberEpoch: 0,
    heartbeatIntervalMs: 0,
    throttleTimeMs: 0,
  };
  return { ...errorResult(errorCode), response };
}
