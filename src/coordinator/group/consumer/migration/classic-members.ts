import { ErrorCode } from '../../../../base/errors.ts';
import { randomUuid } from '../../../../base/uuid.ts';
import type { HeartbeatRequest } from '../../../../protocol/messages/heartbeat.ts';
import type { JoinGroupRequest } from '../../../../protocol/messages/join-group.ts';
import type { LeaveGroupRequest } from '../../../../protocol/messages/leave-group.ts';
import type { SyncGroupRequest } from '../../../../protocol/messages/sync-group.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import { appendErrorToResponseError } from '../../../runtime/append-error.ts';
import {
  type ResponseCallback,
  responseResult,
  type CoordinatorResult,
  EMPTY_RESULT,
  errorResult,
} from '../../../runtime/coordinator-result.ts';
import type { HeartbeatResponseData } from '../../classic/classic-heartbeat.ts';
import type { ClientInfo } from '../../classic/classic-join.ts';
import type { LeaveGroupResponseData } from '../../classic/classic-leave.ts';
import {
  type JoinGroupResponseData,
  NO_ASSIGNMENT,
  type SyncGroupResponseData,
} from '../../classic/classic-member.ts';
import { type ClassicResult, joinErrorResponse } from '../../classic/classic-rebalance.ts';
import type { GroupState } from '../../group-state.ts';
import type { ConsumerGroup } from '../consumer-group.ts';
import { validateInstanceId, validateGroupSize } from '../../modern/member-epochs.ts';
import {
  type ClassicMemberMetadata,
  type ConsumerMember,
  MemberState,
  createConsumerMember,
} from '../consumer-member.ts';
import { sortedNames } from '../../modern/sorted-names.ts';
import type { ConsumerSessions } from '../consumer-sessions.ts';
import { type DowngradeHandler, downgrade, isReconciled, canDowngradeAfterReplacing } from './downgrade.ts';
import {
  type EmbeddedSubscription,
  readSubscription,
  withTopicIds,
  writeAssignment,
} from './embedded-protocol.ts';
import { GroupDraft } from '../group-draft.ts';
import type { Membership } from '../membership.ts';
import { NO_EPOCH } from '../partition-epochs.ts';
import { Rejection } from '../../modern/rejection.ts';

/** Removes members, which may downgrade the group to a classic group. */
export type RemoveMembers = <R>(
  group: ConsumerGroup,
  leaving: { readonly members: readonly ConsumerMember[]; readonly response: R | null },
) => CoordinatorResult<R>;

/**
 * From this version on, a new dynamic member is first issued an id and must then rejoin with it (KIP-394).
 */
const FIRST_VERSION_WITH_REQUIRED_MEMBER_ID = 4;

/** A JoinGroup in progress. */
interface JoinContext {
  readonly client: ClientInfo;
  readonly request: JoinGroupRequest;
  readonly subscription: EmbeddedSubscription;
  readonly memberId: string;
}

/**
 * Handles requests from consumer group members that use the classic protocol (KIP-848, "Online Migration").
 * JoinGroup performs one reconciliation step and returns the member epoch as the generation; the following
 * SyncGroup returns the member's assignment; Heartbeat tells the member when to rejoin. There is no leader,
 * because the coordinator computes the assignment.
 */
export class ClassicMembers {
  readonly #state: GroupState;
  readonly #membership: Membership;
  readonly #sessions: ConsumerSessions;
  readonly #downgradeHandler: DowngradeHandler;
  readonly #remove: RemoveMembers;

  constructor(
    state: GroupState,
    deps: {
      readonly membership: Membership;
      readonly sessions: ConsumerSessions;
      readonly downgradeHandler: DowngradeHandler;
      readonly remove: RemoveMembers;
    },
  ) {
    this.#state = state;
    this.#membership = deps.membership;
    this.#sessions = deps.sessions;
    this.#downgradeHandler = deps.downgradeHandler;
    this.#remove = deps.remove;
  }

  /** Handles JoinGroup. Calls `respond` exactly once. */
  join(
    group: ConsumerGroup,
    client: ClientInfo,
    originalRequest: JoinGroupRequest,
    respond: ResponseCallback<JoinGroupResponseData>,
  ): ClassicResult {
    // Version 0 has no separate rebalance timeout.
    const request =
      client.apiVersion === 0
        ? { ...originalRequest, rebalanceTimeoutMs: originalRequest.sessionTimeoutMs }
        : originalRequest;
    const reject = (errorCode: ErrorCode, memberId = ''): ClassicResult => {
      respond(joinErrorResponse(memberId, errorCode));
      return EMPTY_RESULT;
    };
    const { config, context } = this.#state;
    const { sessionTimeoutMs, groupInstanceId } = request;
    if (sessionTimeoutMs < config.minSessionTimeoutMs || sessionTimeoutMs > config.maxSessionTimeoutMs) {
      return reject(ErrorCode.INVALID_SESSION_TIMEOUT, request.memberId);
    }
    const { upgradeEnabled, downgradeEnabled, maxSize } = config.consumer;
    if (!upgradeEnabled && !downgradeEnabled) return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    const isNew = request.memberId === '';
    const memberId = isNew ? randomUuid(context.random) : request.memberId;
    const sizeRejection = validateGroupSize(group, memberId, maxSize, group.staticMember(groupInstanceId));
    if (sizeRejection !== null) return reject(sizeRejection.errorCode);
    if (!supportsProtocols(group, request)) return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    if (isNew && groupInstanceId === null && client.apiVersion >= FIRST_VERSION_WITH_REQUIRED_MEMBER_ID) {
      respond(joinErrorResponse(memberId, ErrorCode.MEMBER_ID_REQUIRED));
      return EMPTY_RESULT;
    }
    // All of a consumer's protocols carry the same subscription, so the first is enough.
    const subscription = readSubscription(request.protocols[0]?.metadata ?? NO_ASSIGNMENT);
    if (subscription === null) return reject(ErrorCode.UNKNOWN_SERVER_ERROR);
    const joined = this.#join(group, { client, request, subscription, memberId });
    if (joined instanceof Rejection) return reject(joined.errorCode);
    return this.#joinResult(joined, request, respond);
  }

  #join(
    group: ConsumerGroup,
    join: JoinContext,
  ):
    | {
        readonly draft: GroupDraft;
        readonly member: ConsumerMember;
        readonly downgradeRecords: readonly CoordinatorRecord[] | null;
      }
    | Rejection {
    const { request, subscription, memberId } = join;
    const draft = new GroupDraft(group);
    const member = this.#getOrCreateMember(draft, join);
    if (member instanceof Rejection) return member;
    const replaced = group.staticMember(request.groupInstanceId);
    const shouldDowngrade =
      replaced !== undefined && canDowngradeAfterReplacing(this.#state, group, replaced);
    const updated = updatedMember(member, join);
    const change = this.#membership.updateSubscription(draft, group, {
      member,
      updated,
      filterAuthorizedTopics: null,
    });
    if (change instanceof Rejection) return change;
    const hasChanged = change.namesChanged || change.regex !== 'none';
    this.#membership.maybeBumpGroupEpoch(draft, hasChanged);
    // After a downgrade the group leader computes the assignment, so no new target is needed.
    if (!shouldDowngrade) this.#membership.maybeUpdateTargetAssignment(draft);
    // A downgrade with a stale target starts a classic rebalance, which replaces reconciliation.
    if (!shouldDowngrade || draft.group.assignmentEpoch >= draft.group.groupEpoch) {
      const rejection = this.#membership.reconcile(draft, memberId, {
        hasSubscriptionChanged: hasChanged,
        owned: withTopicIds(subscription.owned, this.#state.metadata()),
      });
      if (rejection !== null) return rejection;
    }
    const reconciled = draft.group.members.get(memberId) as ConsumerMember;
    const deps = { state: this.#state, downgradeHandler: this.#downgradeHandler };
    // After a downgrade, only a rebalance can finish an incomplete reconciliation. Unlike Kafka, start one in
    // that case too.
    const rebalance = hasChanged || !isReconciled(draft.group);
    const downgradeOptions = { leavingIds: new Set<string>(), rebalance };
    // The generation is the epoch that the other members know, so they can commit before they rejoin.
    const converted = draft.group.with({ groupEpoch: group.groupEpoch });
    return {
      draft,
      member: reconciled,
      downgradeRecords: shouldDowngrade ? downgrade(deps, converted, downgradeOptions) : null,
    };
  }

  #getOrCreateMember(draft: GroupDraft, { request, memberId }: JoinContext): ConsumerMember | Rejection {
    const { group } = draft;
    const instanceId = request.groupInstanceId;
    if (instanceId === null) return group.members.get(memberId) ?? createConsumerMember(memberId);
    const existing = group.staticMember(instanceId);
    if (request.memberId !== '')
      return validateInstanceId(existing, memberId, instanceId) ?? (existing as ConsumerMember);
    if (existing === undefined) return createConsumerMember(memberId);
    const replacement = { ...existing, memberId, memberEpoch: 0, previousMemberEpoch: 0 };
    this.#membership.replaceStaticMember(draft, existing, replacement);
    return replacement;
  }

  #joinResult(
    joined: {
      readonly draft: GroupDraft;
      readonly member: ConsumerMember;
      readonly downgradeRecords: readonly CoordinatorRecord[] | null;
    },
    request: JoinGroupRequest,
    respond: ResponseCallback<JoinGroupResponseData>,
  ): ClassicResult {
    const { draft, member, downgradeRecords } = joined;
    const { groupId, sessionTimeoutMs, rebalanceTimeoutMs } = request;
    // Start the session timeout now rather than on success, because a write that times out may still be
    // committed.
    if (downgradeRecords === null)
      this.#sessions.resetSessionTimeout(groupId, member.memberId, sessionTimeoutMs);
    return {
      ...EMPTY_RESULT,
      records: [...draft.records, ...(downgradeRecords ?? [])],
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) {
          respond(joinErrorResponse(request.memberId, appendErrorToResponseError(errorCode)));
          return;
        }
        if (downgradeRecords === null)
          this.#sessions.scheduleSyncTimeout(groupId, member.memberId, rebalanceTimeoutMs);
        respond({
          errorCode: ErrorCode.NONE,
          memberId: member.memberId,
          generationId: member.memberEpoch,
          protocolType: 'consumer',
          protocolName: firstProtocol(member.classic)?.name ?? null,
          leader: '',
          skipAssignment: false,
          members: [],
        });
      },
    };
  }

  /**
   * Handles SyncGroup. Calls `respond` immediately if the request is rejected, and otherwise waits for the
   * member's assignment to be committed.
   */
  sync(
    group: ConsumerGroup,
    request: SyncGroupRequest,
    respond: ResponseCallback<SyncGroupResponseData>,
  ): ClassicResult {
    const { groupId } = group;
    const reject = (errorCode: ErrorCode): ClassicResult => {
      respond({ errorCode, assignment: NO_ASSIGNMENT });
      return EMPTY_RESULT;
    };
    const member = findClassicMember(group, request);
    if (member instanceof Rejection) return reject(member.errorCode);
    const first = firstProtocol(member.classic);
    const { protocolType, protocolName } = request;
    if (protocolType !== null && protocolType !== 'consumer')
      return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    if (protocolName !== null && protocolName !== first?.name)
      return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    // The member must rejoin to catch up with the group, unless it first has partitions to revoke,
    // which it learns from this response.
    const isBehind = member.memberEpoch < this.#membership.reachableEpoch(group);
    if (isBehind && member.state !== MemberState.UNREVOKED_PARTITIONS) {
      this.#sessions.scheduleJoinTimeout(groupId, member);
      return reject(ErrorCode.REBALANCE_IN_PROGRESS);
    }
    const subscription = readSubscription(first?.metadata ?? NO_ASSIGNMENT);
    const assignment = writeAssignment(member.assigned, this.#state.metadata(), subscription?.version ?? 0);
    return {
      ...EMPTY_RESULT,
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) {
          respond({ errorCode: appendErrorToResponseError(errorCode), assignment: NO_ASSIGNMENT });
          return;
        }
        this.#sessions.cancelSyncTimeout(groupId, member.memberId);
        this.#sessions.resetSessionTimeout(groupId, member.memberId, member.classic?.sessionTimeoutMs);
        respond({ errorCode: ErrorCode.NONE, protocolType, protocolName, assignment });
      },
    };
  }

  heartbeat(group: ConsumerGroup, request: HeartbeatRequest): CoordinatorResult<HeartbeatResponseData> {
    const member = findClassicMember(group, request);
    if (member instanceof Rejection) return errorResult(member.errorCode);
    this.#sessions.resetSessionTimeout(group.groupId, member.memberId, member.classic?.sessionTimeoutMs);
    // A classic member advances only by rejoining: to reach a new epoch, to confirm a revocation, or to take
    // over partitions that have been released.
    const mustRejoin =
      member.memberEpoch < this.#membership.reachableEpoch(group) ||
      member.state === MemberState.UNREVOKED_PARTITIONS ||
      (member.state === MemberState.UNRELEASED_PARTITIONS && !hasUnreleasedPartitions(group, member));
    if (!mustRejoin) return responseResult({ errorCode: ErrorCode.NONE });
    this.#sessions.scheduleJoinTimeout(group.groupId, member);
    return responseResult({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS });
  }

  /** Handles a LeaveGroup request normalized to version 3. */
  leave(
    group: ConsumerGroup,
    request: Pick<LeaveGroupRequest, 'groupId' | 'members'>,
  ): CoordinatorResult<LeaveGroupResponseData> {
    const leaving = new Set<ConsumerMember>();
    const members = request.members.map(({ memberId, groupInstanceId }) => {
      const member = findMember(group, memberId, groupInstanceId);
      if (!(member instanceof Rejection)) leaving.add(member);
      const errorCode = member instanceof Rejection ? member.errorCode : ErrorCode.NONE;
      return { memberId, groupInstanceId, errorCode };
    });
    return this.#remove(group, { members: [...leaving], response: { errorCode: ErrorCode.NONE, members } });
  }
}

/** Classic members must have a protocol in common, just as they must in a classic group. */
function supportsProtocols(group: ConsumerGroup, { protocolType, protocols }: JoinGroupRequest): boolean {
  const { classicProtocols, classicMemberCount } = group.data;
  return (
    protocolType === 'consumer' &&
    protocols.some(({ name }) => (classicProtocols.get(name) ?? 0) === classicMemberCount)
  );
}

function firstProtocol(classic: ClassicMemberMetadata) {
  return classic?.supportedProtocols[0];
}

/** Applies a JoinGroup request to the member. The metadata is copied because the request buffer is reused. */
function updatedMember(
  member: ConsumerMember,
  { client, request, subscription }: JoinContext,
): ConsumerMember {
  return {
    ...member,
    instanceId: request.groupInstanceId ?? member.instanceId,
    rackId: subscription.rackId ?? member.rackId,
    rebalanceTimeoutMs:
      request.rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    subscribedTopicNames: sortedNames(subscription.topics),
    // Classic clients resolve regular expressions themselves.
    subscribedTopicRegex: '',
    clientId: client.clientId,
    clientHost: `/${client.clientHost}`,
    classic: {
      sessionTimeoutMs: request.sessionTimeoutMs,
      supportedProtocols: request.protocols.map(({ name, metadata }) => ({
        name,
        metadata: Buffer.from(metadata),
      })),
    },
  };
}

/**
 * Finds the member that sent a request, and checks that it uses the classic protocol and has the current
 * generation.
 */
function findClassicMember(
  group: ConsumerGroup,
  request: {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly generationId: number;
  },
): ConsumerMember | Rejection {
  const { memberId, groupInstanceId, generationId } = request;
  const member = findMember(group, memberId, groupInstanceId, false);
  if (member instanceof Rejection) return member;
  if (member.classic === null) {
    return new Rejection(
      ErrorCode.UNKNOWN_MEMBER_ID,
      `Member ${memberId} does not use the classic protocol.`,
    );
  }
  if (member.memberEpoch === generationId) return member;
  return new Rejection(ErrorCode.ILLEGAL_GENERATION, `Member ${memberId} is in epoch ${member.memberEpoch}.`);
}

/**
 * Looks up a member by member id or instance id. With `allowEmptyMemberId`, the instance id alone is enough,
 * as when an admin client removes a static member.
 */
function findMember(
  group: ConsumerGroup,
  memberId: string,
  groupInstanceId: string | null,
  allowEmptyMemberId = true,
): ConsumerMember | Rejection {
  if (groupInstanceId === null) {
    return group.members.get(memberId) ?? Rejection.unknownMember(group.groupId, memberId);
  }
  const existing = group.staticMember(groupInstanceId);
  const effectiveMemberId =
    allowEmptyMemberId && memberId === '' && existing !== undefined ? existing.memberId : memberId;
  return validateInstanceId(existing, effectiveMemberId, groupInstanceId) ?? (existing as ConsumerMember);
}

/** True if another member still owns a partition in this member's target assignment. */
function hasUnreleasedPartitions(group: ConsumerGroup, member: ConsumerMember): boolean {
  for (const [topicId, partitions] of group.data.targetAssignment.get(member.memberId) ?? []) {
    const assigned = member.assigned.get(topicId) ?? [];
    for (const partition of partitions) {
      if (!assigned.includes(partition) && group.partitionEpoch(topicId, partition) !== NO_EPOCH) return true;
    }
  }
  return false;
}
