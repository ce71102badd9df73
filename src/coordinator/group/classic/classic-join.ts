import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { randomUuid } from '../../../base/uuid.ts';
import type { JoinGroupRequest } from '../../../protocol/messages/join-group.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { appendErrorToAnswer } from '../../runtime/append-error.ts';
import { type Answer, NOTHING, recorded } from '../../runtime/coordinator-result.ts';
import { GROUP_LIMITS, NEW_MEMBER_JOIN_TIMEOUT_MS } from '../group-config.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import { ClassicMember, type JoinAnswer, NO_ASSIGNMENT } from './classic-member.ts';
import { type ClassicRebalance, type ClassicResult, failedJoin, joinAnswer } from './classic-rebalance.ts';

/** The client that sent a request. */
export interface Caller {
  readonly clientId: string;
  readonly clientHost: string;
  readonly apiVersion: number;
}

/** A JoinGroup in progress. */
interface Join {
  readonly caller: Caller;
  readonly request: JoinGroupRequest;
  readonly answer: Answer<JoinAnswer>;
}

/**
 * From this version on, a new dynamic member is first issued an id and must then rejoin with it (KIP-394).
 */
const FIRST_VERSION_WITH_REQUIRED_MEMBER_ID = 4;
/** From this version on, the response can instruct the leader to skip computing the assignment (KIP-814). */
const FIRST_VERSION_WITH_SKIPPED_ASSIGNMENT = 9;

/** Handles JoinGroup for classic groups. */
export class ClassicJoin {
  readonly #state: GroupState;
  readonly #rebalance: ClassicRebalance;

  constructor(state: GroupState, rebalance: ClassicRebalance) {
    this.#state = state;
    this.#rebalance = rebalance;
  }

  /**
   * Calls `respond` exactly once, either immediately or when the rebalance completes. Copies any request
   * bytes that it retains.
   */
  join(caller: Caller, request: JoinGroupRequest, answer: Answer<JoinAnswer>): ClassicResult {
    const { config, groups } = this.#state;
    const { groupId, memberId, sessionTimeoutMs } = request;
    const refuse = (errorCode: ErrorCode): ClassicResult => {
      answer(failedJoin(memberId, errorCode));
      return NOTHING;
    };
    if (groupId === '') return refuse(ErrorCode.INVALID_GROUP_ID);
    if (sessionTimeoutMs < config.minSessionTimeoutMs || sessionTimeoutMs > config.maxSessionTimeoutMs) {
      return refuse(ErrorCode.INVALID_SESSION_TIMEOUT);
    }
    const found = groups.get(groupId);
    // An empty consumer group is replaced by a classic group.
    const replaced = found?.type === 'consumer' && found.isEmpty ? found : null;
    const present = replaced === null ? found : undefined;
    if (present !== undefined && !(present instanceof ClassicGroup)) {
      return this.#refuseUnknown(answer, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    if (present === undefined && memberId !== '') return refuse(ErrorCode.UNKNOWN_MEMBER_ID);
    if (present === undefined && groups.size >= GROUP_LIMITS.groupsPerShard) {
      return refuse(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    }
    const group = present ?? this.#newGroup(groupId);
    const result = this.#joinGroup(group, { caller, request, answer });
    if (present !== undefined || result !== NOTHING) return result;
    // The group must be in the log before a client depends on it.
    const records: CoordinatorRecord[] = [];
    replaced?.delete(records);
    return recorded([...records, group.emptyRecord()], (errorCode) => {
      if (errorCode !== ErrorCode.NONE) answer(failedJoin('', appendErrorToAnswer(errorCode)));
    });
  }

  #newGroup(groupId: string): ClassicGroup {
    const group = new ClassicGroup(this.#state.context, groupId);
    this.#rebalance.arm(group);
    this.#state.groups.set(groupId, group);
    return group;
  }

  #refuseUnknown(answer: Answer<JoinAnswer>, errorCode: ErrorCode): ClassicResult {
    answer(failedJoin('', errorCode));
    return NOTHING;
  }

  #joinGroup(group: ClassicGroup, join: Join): ClassicResult {
    const { request, answer } = join;
    if (
      !this.#accepts(group, request.memberId) ||
      metadataBytes(request) > GROUP_LIMITS.memberMetadataBytes
    ) {
      const member = group.members.get(request.memberId);
      if (member === undefined) group.remove(request.memberId);
      else this.#rebalance.removeMember(group, member);
      return this.#refuseUnknown(answer, ErrorCode.GROUP_MAX_SIZE_REACHED);
    }
    return request.memberId === '' ? this.#joinNew(group, join) : this.#joinKnown(group, join);
  }

  /**
   * During a rebalance only members that have rejoined count toward the limit, so that an oversized group
   * shrinks.
   */
  #accepts(group: ClassicGroup, memberId: string): boolean {
    const most = Math.min(this.#state.config.maxGroupSize, GROUP_LIMITS.members);
    const member = group.members.get(memberId);
    switch (group.state) {
      case 'Empty':
      case 'Dead':
        return true;
      case 'PreparingRebalance':
        return (member !== undefined && member.awaitingJoin !== null) || group.awaitingJoinCount < most;
      default:
        return member !== undefined || group.members.size < most;
    }
  }

  // Members without an id.

  #joinNew(group: ClassicGroup, join: Join): ClassicResult {
    const { caller, request, answer } = join;
    if (group.state === 'Dead') return this.#refuseUnknown(answer, ErrorCode.COORDINATOR_NOT_AVAILABLE);
    if (!group.supports(request.protocolType, request.protocols)) {
      return this.#refuseUnknown(answer, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    const { groupInstanceId } = request;
    const memberId = `${groupInstanceId ?? caller.clientId}-${uuidText(randomUuid(this.#state.context.random))}`;
    if (groupInstanceId !== null) {
      const known = group.members.get(group.staticMembers.get(groupInstanceId) ?? '');
      return known === undefined
        ? this.#add(group, memberId, join)
        : this.#takeOver(group, known, memberId, join);
    }
    if (caller.apiVersion < FIRST_VERSION_WITH_REQUIRED_MEMBER_ID) return this.#add(group, memberId, join);
    if (group.pendingMembers.size >= GROUP_LIMITS.pendingMembers) {
      return this.#refuseUnknown(answer, ErrorCode.GROUP_MAX_SIZE_REACHED);
    }
    this.#rebalance.addPending(group, memberId, request.sessionTimeoutMs);
    answer(failedJoin(memberId, ErrorCode.MEMBER_ID_REQUIRED));
    return NOTHING;
  }

  #add(group: ClassicGroup, memberId: string, { caller, request, answer }: Join): ClassicResult {
    const member = new ClassicMember({
      memberId,
      groupInstanceId: request.groupInstanceId,
      clientId: caller.clientId,
      clientHost: `/${caller.clientHost}`,
      ...joined(request, caller),
      protocolType: request.protocolType,
      assignment: NO_ASSIGNMENT,
    });
    member.isNew = true;
    member.awaitingJoin = answer;
    if (group.state === 'PreparingRebalance' && group.previousState === 'Empty') group.newMemberAdded = true;
    group.add(member);
    this.#rebalance.watch(group, member);
    group.keepSession(member, NEW_MEMBER_JOIN_TIMEOUT_MS);
    return this.#rebalance.beginOrComplete(group);
  }

  /**
   * Handles a static member that rejoins under a new member id: the old id is fenced. If the
   * selected protocol stays the same, the group does not rebalance.
   */
  #takeOver(group: ClassicGroup, old: ClassicMember, memberId: string, join: Join): ClassicResult {
    const { caller, request, answer } = join;
    const leaderBefore = group.leaderId;
    const former = { ...joinedBefore(old), assignment: old.assignment };
    const member = this.#replace(group, old, memberId);
    group.keepSession(member);
    group.update(member, joined(request, caller), answer);
    if (group.state === 'CompletingRebalance') return this.#rebalance.begin(group);
    if (group.state !== 'Stable') {
      assert(group.state === 'PreparingRebalance', 'a group with a static member cannot be empty');
      return this.#rebalance.maybeCompleteJoin(group);
    }
    if (group.protocolName !== group.selectProtocol()) return this.#rebalance.beginOrComplete(group);
    const assignments = new Map([...group.members.values()].map((each) => [each.memberId, each.assignment]));
    return recorded([group.record(assignments)], (errorCode) => {
      if (group.members.get(memberId) !== member) return;
      if (errorCode === ErrorCode.NONE) {
        group.answerJoin(member, takenOver(group, member, caller, leaderBefore));
        return;
      }
      group.update(member, former, null);
      const restored = this.#replace(group, member, old.memberId);
      group.keepSession(restored);
      answer({
        ...joinAnswer(group, '', false),
        leader: leaderBefore ?? '',
        errorCode: appendErrorToAnswer(errorCode),
      });
    });
  }

  #replace(group: ClassicGroup, old: ClassicMember, memberId: string): ClassicMember {
    group.answerJoin(old, failedJoin(old.memberId, ErrorCode.FENCED_INSTANCE_ID));
    group.answerSync(old, { errorCode: ErrorCode.FENCED_INSTANCE_ID, assignment: NO_ASSIGNMENT });
    const { groupInstanceId, clientId, clientHost, protocolType, assignment } = old;
    const member = new ClassicMember({
      ...joinedBefore(old),
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      protocolType,
      assignment,
    });
    this.#rebalance.watch(group, member);
    group.replace(old, member);
    return member;
  }

  // Members that have an id.

  #joinKnown(group: ClassicGroup, join: Join): ClassicResult {
    const { caller, request, answer } = join;
    const { memberId, groupInstanceId } = request;
    const refuse = (errorCode: ErrorCode): ClassicResult => {
      answer(failedJoin(memberId, errorCode));
      return NOTHING;
    };
    if (group.state === 'Dead') return refuse(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    if (!group.supports(request.protocolType, request.protocols)) {
      return refuse(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    if (group.pendingMembers.has(memberId)) {
      // The id was issued to a dynamic member: a static member cannot use it.
      if (groupInstanceId !== null) return this.#refuseUnknown(answer, ErrorCode.UNKNOWN_SERVER_ERROR);
      return this.#add(group, memberId, join);
    }
    const errorCode = group.checkMember(memberId, groupInstanceId);
    if (errorCode !== ErrorCode.NONE) return refuse(errorCode);
    const member = group.members.get(memberId) as ClassicMember;
    const rejoin = (): ClassicResult => {
      group.update(member, joined(request, caller), answer);
      return this.#rebalance.beginOrComplete(group);
    };
    const isLeader = group.leaderId === memberId;
    switch (group.state) {
      case 'PreparingRebalance':
        return rejoin();
      case 'CompletingRebalance':
        // The member may have missed the response to its first attempt.
        if (!member.matches(request.protocols)) return rejoin();
        answer(joinAnswer(group, memberId, isLeader));
        return NOTHING;
      case 'Stable':
        // The leader rejoins to compute a new assignment, for example after a topic has changed.
        if (isLeader || !member.matches(request.protocols)) return rejoin();
        answer(joinAnswer(group, memberId, false));
        return NOTHING;
      default:
        return refuse(ErrorCode.UNKNOWN_MEMBER_ID);
    }
  }
}

/**
 * Extracts the member's protocols and timeouts. Version 0 has no separate rebalance timeout. The metadata is
 * copied because the request buffer is reused.
 */
function joined(request: JoinGroupRequest, { apiVersion }: Caller) {
  return {
    protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata: Buffer.from(metadata) })),
    rebalanceTimeoutMs: apiVersion === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
    sessionTimeoutMs: request.sessionTimeoutMs,
  };
}

function joinedBefore({ protocols, rebalanceTimeoutMs, sessionTimeoutMs }: ClassicMember) {
  return { protocols, rebalanceTimeoutMs, sessionTimeoutMs };
}

/**
 * Builds the response for a static member that rejoined under a new member id. From version 9 on, a leader is
 * instructed to skip the assignment. Older versions get the previous leader's id instead, because a member
 * that sees itself as the leader would compute a new assignment.
 */
function takenOver(
  group: ClassicGroup,
  member: ClassicMember,
  { apiVersion }: Caller,
  leaderBefore: string | null,
): JoinAnswer {
  if (apiVersion < FIRST_VERSION_WITH_SKIPPED_ASSIGNMENT) {
    return { ...joinAnswer(group, member.memberId, false), leader: leaderBefore ?? '' };
  }
  const isLeader = group.leaderId === member.memberId;
  return { ...joinAnswer(group, member.memberId, isLeader), skipAssignment: isLeader };
}

/** Returns the size of the largest protocol metadata, because the group record stores only one protocol's. */
function metadataBytes({ protocols }: JoinGroupRequest): number {
  let bytes = 0;
  for (const { metadata } of protocols) bytes = Math.max(bytes, metadata.length);
  return bytes;
}

/** Formats a UUID like Java's `UUID.toString()`. */
function uuidText(uuid: string): string {
  const hex = Buffer.from(uuid, 'base64url').toString('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-');
}
