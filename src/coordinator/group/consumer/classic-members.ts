import { ErrorCode } from '../../../base/errors.ts';
import { randomUuid } from '../../../base/uuid.ts';
import type { HeartbeatRequest } from '../../../protocol/messages/heartbeat.ts';
import type { JoinGroupRequest } from '../../../protocol/messages/join-group.ts';
import type { LeaveGroupRequest } from '../../../protocol/messages/leave-group.ts';
import type { SyncGroupRequest } from '../../../protocol/messages/sync-group.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { appendErrorToAnswer } from '../../runtime/append-error.ts';
import {
  type Answer,
  answered,
  type CoordinatorResult,
  NOTHING,
  refused,
} from '../../runtime/coordinator-result.ts';
import type { HeartbeatAnswer } from '../classic/classic-heartbeat.ts';
import type { Caller } from '../classic/classic-join.ts';
import type { LeaveAnswer } from '../classic/classic-leave.ts';
import { type JoinAnswer, NO_ASSIGNMENT, type SyncAnswer } from '../classic/classic-member.ts';
import { type ClassicResult, failedJoin } from '../classic/classic-rebalance.ts';
import type { GroupState } from '../group-state.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { checkInstance, fullness } from './consumer-heartbeat.ts';
import {
  type ClassicMemberMetadata,
  type ConsumerMember,
  MemberState,
  newConsumerMember,
  sortedNames,
} from './consumer-member.ts';
import type { ConsumerSessions } from './consumer-sessions.ts';
import { type ClassicSide, downgrade, isReconciled, mayDowngradeReplacing } from './downgrade.ts';
import {
  type EmbeddedSubscription,
  readSubscription,
  withIds,
  writeAssignment,
} from './embedded-protocol.ts';
import { GroupDraft } from './group-draft.ts';
import type { Membership } from './membership.ts';
import { NO_EPOCH } from './partition-epochs.ts';
import { Refusal } from './refusal.ts';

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
interface Join {
  readonly caller: Caller;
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
  readonly #classicSide: ClassicSide;
  readonly #remove: RemoveMembers;

  constructor(
    state: GroupState,
    parts: {
      readonly membership: Membership;
      readonly sessions: ConsumerSessions;
      readonly classicSide: ClassicSide;
      readonly remove: RemoveMembers;
    },
  ) {
    this.#state = state;
    this.#membership = parts.membership;
    this.#sessions = parts.sessions;
    this.#classicSide = parts.classicSide;
    this.#remove = parts.remove;
  }

  /** Calls `respond` exactly once. */
  join(
    group: ConsumerGroup,
    caller: Caller,
    received: JoinGroupRequest,
    answer: Answer<JoinAnswer>,
  ): ClassicResult {
    // Version 0 has no separate rebalance timeout.
    const request =
      caller.apiVersion === 0 ? { ...received, rebalanceTimeoutMs: received.sessionTimeoutMs } : received;
    const refuse = (errorCode: ErrorCode, memberId = ''): ClassicResult => {
      answer(failedJoin(memberId, errorCode));
      return NOTHING;
    };
    const { config, context } = this.#state;
    const { sessionTimeoutMs, groupInstanceId } = request;
    if (sessionTimeoutMs < config.minSessionTimeoutMs || sessionTimeoutMs > config.maxSessionTimeoutMs) {
      return refuse(ErrorCode.INVALID_SESSION_TIMEOUT, request.memberId);
    }
    const isNew = request.memberId === '';
    const memberId = isNew ? randomUuid(context.random) : request.memberId;
    const full = fullness(group, memberId, config.consumer.maxSize);
    if (full !== null) return refuse(full.errorCode);
    if (!supports(group, request)) return refuse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    if (isNew && groupInstanceId === null && caller.apiVersion >= FIRST_VERSION_WITH_REQUIRED_MEMBER_ID) {
      answer(failedJoin(memberId, ErrorCode.MEMBER_ID_REQUIRED));
      return NOTHING;
    }
    const subscription = readSubscription(request.protocols[0]?.metadata ?? NO_ASSIGNMENT);
    if (subscription === null) return refuse(ErrorCode.UNKNOWN_SERVER_ERROR);
    const joined = this.#join(group, { caller, request, subscription, memberId });
    if (joined instanceof Refusal) return refuse(joined.errorCode);
    return this.#answerJoin(joined, request, answer);
  }

  #join(
    group: ConsumerGroup,
    join: Join,
  ):
    | {
        readonly draft: GroupDraft;
        readonly member: ConsumerMember;
        readonly downgraded: readonly CoordinatorRecord[] | null;
      }
    | Refusal {
    const { request, subscription, memberId } = join;
    const draft = new GroupDraft(group);
    const member = this.#member(draft, join);
    if (member instanceof Refusal) return member;
    const replaced = group.staticMember(request.groupInstanceId);
    const becomesClassic = replaced !== undefined && mayDowngradeReplacing(this.#state, group, replaced);
    const updated = updatedMember(member, join);
    const change = this.#membership.subscribe(draft, group, { member, updated, mayDescribe: null });
    if (change instanceof Refusal) return change;
    const hasChanged = change.namesChanged || change.regex !== 'none';
    this.#membership.raiseEpoch(draft, hasChanged);
    if (!becomesClassic) this.#membership.assign(draft);
    if (!becomesClassic || !hasChanged) {
      const refusal = this.#membership.reconcile(draft, memberId, {
        hasSubscriptionChanged: hasChanged,
        owned: withIds(subscription.owned, this.#state.metadata()),
      });
      if (refusal !== null) return refusal;
    }
    const now = draft.group.members.get(memberId) as ConsumerMember;
    const parts = { state: this.#state, classicSide: this.#classicSide };
    // Only a rebalance can finish an incomplete reconciliation; Kafka does not start one here.
    const rebalance = hasChanged || !isReconciled(draft.group);
    const none = { leaving: new Set<string>(), rebalance };
    return { draft, member: now, downgraded: becomesClassic ? downgrade(parts, draft.group, none) : null };
  }

  #member(draft: GroupDraft, { request, memberId }: Join): ConsumerMember | Refusal {
    const { group } = draft;
    const instanceId = request.groupInstanceId;
    if (instanceId === null) return group.members.get(memberId) ?? newConsumerMember(memberId);
    const known = group.staticMember(instanceId);
    if (request.memberId !== '')
      return checkInstance(known, memberId, instanceId) ?? (known as ConsumerMember);
    if (known === undefined) return newConsumerMember(memberId);
    const successor = { ...known, memberId, memberEpoch: 0, previousMemberEpoch: 0 };
    this.#membership.replace(draft, known, successor);
    return successor;
  }

  #answerJoin(
    joined: {
      readonly draft: GroupDraft;
      readonly member: ConsumerMember;
      readonly downgraded: readonly CoordinatorRecord[] | null;
    },
    request: JoinGroupRequest,
    answer: Answer<JoinAnswer>,
  ): ClassicResult {
    const { draft, member, downgraded } = joined;
    const { groupId, sessionTimeoutMs, rebalanceTimeoutMs } = request;
    // Start the session timeout now, since the client may never learn whether the records were committed.
    if (downgraded === null) this.#sessions.keep(groupId, member.memberId, sessionTimeoutMs);
    return {
      ...NOTHING,
      records: [...draft.records, ...(downgraded ?? [])],
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) {
          answer(failedJoin(request.memberId, appendErrorToAnswer(errorCode)));
          return;
        }
        if (downgraded === null) this.#sessions.awaitSync(groupId, member.memberId, rebalanceTimeoutMs);
        answer({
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

  /** Calls `respond` once the member's assignment is committed. */
  sync(group: ConsumerGroup, request: SyncGroupRequest, answer: Answer<SyncAnswer>): ClassicResult {
    const { groupId } = group;
    const refuse = (errorCode: ErrorCode): ClassicResult => {
      answer({ errorCode, assignment: NO_ASSIGNMENT });
      return NOTHING;
    };
    const member = classicMember(group, request);
    if (member instanceof Refusal) return refuse(member.errorCode);
    const first = firstProtocol(member.classic);
    const { protocolType, protocolName } = request;
    if (protocolType !== null && protocolType !== 'consumer')
      return refuse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    if (protocolName !== null && protocolName !== first?.name)
      return refuse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    if (group.groupEpoch > member.memberEpoch && member.state !== MemberState.UNREVOKED_PARTITIONS) {
      this.#sessions.awaitJoin(groupId, member);
      return refuse(ErrorCode.REBALANCE_IN_PROGRESS);
    }
    const subscription = readSubscription(first?.metadata ?? NO_ASSIGNMENT);
    const assignment = writeAssignment(member.assigned, this.#state.metadata(), subscription?.version ?? 0);
    return {
      ...NOTHING,
      onSettled: (errorCode) => {
        if (errorCode !== ErrorCode.NONE) {
          answer({ errorCode: appendErrorToAnswer(errorCode), assignment: NO_ASSIGNMENT });
          return;
        }
        this.#sessions.synced(groupId, member.memberId);
        this.#sessions.keep(groupId, member.memberId, member.classic?.sessionTimeoutMs);
        answer({ errorCode: ErrorCode.NONE, protocolType, protocolName, assignment });
      },
    };
  }

  heartbeat(group: ConsumerGroup, request: HeartbeatRequest): CoordinatorResult<HeartbeatAnswer> {
    const member = classicMember(group, request);
    if (member instanceof Refusal) return refused(member.errorCode);
    this.#sessions.keep(group.groupId, member.memberId, member.classic?.sessionTimeoutMs);
    const isBehind =
      member.memberEpoch < group.groupEpoch ||
      member.state === MemberState.UNREVOKED_PARTITIONS ||
      (member.state === MemberState.UNRELEASED_PARTITIONS && !waitsForOthers(group, member));
    if (!isBehind) return answered({ errorCode: ErrorCode.NONE });
    this.#sessions.awaitJoin(group.groupId, member);
    return answered({ errorCode: ErrorCode.REBALANCE_IN_PROGRESS });
  }

  /** Handles a LeaveGroup request normalized to version 3. */
  leave(
    group: ConsumerGroup,
    request: Pick<LeaveGroupRequest, 'groupId' | 'members'>,
  ): CoordinatorResult<LeaveAnswer> {
    const leaving = new Set<ConsumerMember>();
    const members = request.members.map(({ memberId, groupInstanceId }) => {
      const member = leavingMember(group, memberId, groupInstanceId);
      if (!(member instanceof Refusal)) leaving.add(member);
      const errorCode = member instanceof Refusal ? member.errorCode : ErrorCode.NONE;
      return { memberId, groupInstanceId, errorCode };
    });
    return this.#remove(group, { members: [...leaving], response: { errorCode: ErrorCode.NONE, members } });
  }
}

/** Classic members must have a protocol in common, just as they must in a classic group. */
function supports(group: ConsumerGroup, { protocolType, protocols }: JoinGroupRequest): boolean {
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
function updatedMember(member: ConsumerMember, { caller, request, subscription }: Join): ConsumerMember {
  return {
    ...member,
    instanceId: request.groupInstanceId ?? member.instanceId,
    rackId: subscription.rackId ?? member.rackId,
    rebalanceTimeoutMs:
      request.rebalanceTimeoutMs === -1 ? member.rebalanceTimeoutMs : request.rebalanceTimeoutMs,
    subscribedTopicNames: sortedNames(subscription.topics),
    // Classic clients resolve regular expressions themselves.
    subscribedTopicRegex: '',
    clientId: caller.clientId,
    clientHost: `/${caller.clientHost}`,
    classic: {
      sessionTimeoutMs: request.sessionTimeoutMs,
      supportedProtocols: request.protocols.map(({ name, metadata }) => ({
        name,
        metadata: Buffer.from(metadata),
      })),
    },
  };
}

/** Finds the member that sent a request and checks its generation. */
function classicMember(
  group: ConsumerGroup,
  request: {
    readonly memberId: string;
    readonly groupInstanceId: string | null;
    readonly generationId: number;
  },
): ConsumerMember | Refusal {
  const { memberId, groupInstanceId, generationId } = request;
  const member = leavingMember(group, memberId, groupInstanceId, false);
  if (member instanceof Refusal) return member;
  if (member.classic === null) {
    return new Refusal(ErrorCode.UNKNOWN_MEMBER_ID, `Member ${memberId} does not use the classic protocol.`);
  }
  if (member.memberEpoch === generationId) return member;
  return new Refusal(ErrorCode.ILLEGAL_GENERATION, `Member ${memberId} is in epoch ${member.memberEpoch}.`);
}

/**
 * Looks up a member by member id or instance id. With `mayOmitId`, the instance id alone is enough, as when
 * an admin client removes a static member.
 */
function leavingMember(
  group: ConsumerGroup,
  memberId: string,
  groupInstanceId: string | null,
  mayOmitId = true,
): ConsumerMember | Refusal {
  if (groupInstanceId === null) {
    return group.members.get(memberId) ?? Refusal.unknownMember(group.groupId, memberId);
  }
  const known = group.staticMember(groupInstanceId);
  const said = mayOmitId && memberId === '' && known !== undefined ? known.memberId : memberId;
  return checkInstance(known, said, groupInstanceId) ?? (known as ConsumerMember);
}

/** True if another member still owns a partition in this member's target assignment. */
function waitsForOthers(group: ConsumerGroup, member: ConsumerMember): boolean {
  for (const [topicId, numbers] of group.data.targetAssignment.get(member.memberId) ?? []) {
    const assigned = member.assigned.get(topicId) ?? [];
    for (const number of numbers) {
      if (!assigned.includes(number) && group.partitionEpoch(topicId, number) !== NO_EPOCH) return true;
    }
  }
  return false;
}
