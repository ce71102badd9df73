import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { randomUuid } from '../../../base/uuid.ts';
import { fitsInString } from '../../../protocol/decoding.ts';
import type { JoinGroupRequest } from '../../../protocol/messages/join-group.ts';
import type { CoordinatorRecord } from '../../runtime/coordinator-record.ts';
import { appendErrorToResponseError } from '../../runtime/append-error.ts';
import { type ResponseCallback, EMPTY_RESULT, appliedWriteResult } from '../../runtime/coordinator-result.ts';
import { GROUP_LIMITS, NEW_MEMBER_JOIN_TIMEOUT_MS } from '../group-config.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import { ClassicMember, type JoinGroupResponseData, NO_ASSIGNMENT } from './classic-member.ts';
import {
  type ClassicRebalance,
  type ClassicResult,
  joinErrorResponse,
  joinResponse,
} from './classic-rebalance.ts';

/** The client that sent a request. */
export interface ClientInfo {
  readonly clientId: string;
  readonly clientHost: string;
  readonly apiVersion: number;
}

/** A JoinGroup in progress. */
interface JoinContext {
  readonly client: ClientInfo;
  readonly request: JoinGroupRequest;
  readonly respond: ResponseCallback<JoinGroupResponseData>;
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
   * Calls `respond` either immediately or when the join phase completes. If the record of a newly created
   * group cannot be written, `respond` is called with that error even if it has been called before. Copies
   * any request bytes that it retains.
   */
  join(
    client: ClientInfo,
    request: JoinGroupRequest,
    respond: ResponseCallback<JoinGroupResponseData>,
  ): ClassicResult {
    const { config, groups } = this.#state;
    const { groupId, memberId, sessionTimeoutMs } = request;
    const reject = (errorCode: ErrorCode): ClassicResult => {
      respond(joinErrorResponse(memberId, errorCode));
      return EMPTY_RESULT;
    };
    if (groupId === '') return reject(ErrorCode.INVALID_GROUP_ID);
    if (sessionTimeoutMs < config.minSessionTimeoutMs || sessionTimeoutMs > config.maxSessionTimeoutMs) {
      return reject(ErrorCode.INVALID_SESSION_TIMEOUT);
    }
    const current = groups.get(groupId);
    // An empty consumer or streams group is replaced by a classic group.
    const isReplaceable = current?.type === 'consumer' || current?.type === 'streams';
    const replaced = isReplaceable && current.isEmpty ? current : null;
    const existing = replaced === null ? current : undefined;
    if (existing !== undefined && !(existing instanceof ClassicGroup)) {
      return this.#rejectWithoutMemberId(respond, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    if (existing === undefined && memberId !== '') return reject(ErrorCode.UNKNOWN_MEMBER_ID);
    // Retriable, because deleted or expired groups will make room.
    if (existing === undefined && groups.size >= GROUP_LIMITS.groupsPerShard) {
      return reject(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    }
    const group = existing ?? this.#createGroup(groupId);
    const result = this.#joinGroup(group, { client, request, respond });
    if (existing !== undefined || result !== EMPTY_RESULT) return result;
    // The group must be in the log before a client depends on it.
    const records: CoordinatorRecord[] = [];
    replaced?.delete(records);
    return appliedWriteResult([...records, group.emptyRecord()], (errorCode) => {
      if (errorCode !== ErrorCode.NONE) respond(joinErrorResponse('', appendErrorToResponseError(errorCode)));
    });
  }

  #createGroup(groupId: string): ClassicGroup {
    const group = new ClassicGroup(this.#state.context, groupId);
    this.#rebalance.initTimers(group);
    this.#state.groups.set(groupId, group);
    return group;
  }

  #rejectWithoutMemberId(
    respond: ResponseCallback<JoinGroupResponseData>,
    errorCode: ErrorCode,
  ): ClassicResult {
    respond(joinErrorResponse('', errorCode));
    return EMPTY_RESULT;
  }

  #joinGroup(group: ClassicGroup, join: JoinContext): ClassicResult {
    const { request } = join;
    if (
      !this.#hasRoomFor(group, request.memberId) ||
      maxMetadataBytes(request) > GROUP_LIMITS.memberMetadataBytes
    )
      return this.#evict(group, join);
    return request.memberId === '' ? this.#joinNewMember(group, join) : this.#joinExistingMember(group, join);
  }

  /**
   * Rejects a member because the group is full or its metadata is too large. Removes the member, or discards
   * its issued id, so that no rebalance waits for it and its partitions are reassigned.
   */
  #evict(group: ClassicGroup, { request, respond }: JoinContext): ClassicResult {
    const member = group.members.get(request.memberId);
    if (member === undefined) group.remove(request.memberId);
    else this.#rebalance.removeMember(group, member);
    respond(joinErrorResponse('', ErrorCode.GROUP_MAX_SIZE_REACHED));
    return member === undefined
      ? this.#rebalance.maybeCompleteJoin(group)
      : this.#rebalance.maybePrepareRebalanceOrCompleteJoin(group);
  }

  /**
   * During a rebalance only members that have rejoined count toward the limit, so that an oversized group
   * shrinks.
   */
  #hasRoomFor(group: ClassicGroup, memberId: string): boolean {
    const maxSize = Math.min(this.#state.config.maxGroupSize, GROUP_LIMITS.members);
    const member = group.members.get(memberId);
    switch (group.state) {
      case 'Empty':
      case 'Dead':
        return true;
      case 'PreparingRebalance':
        return (member !== undefined && member.awaitingJoin !== null) || group.awaitingJoinCount < maxSize;
      default:
        return member !== undefined || group.members.size < maxSize;
    }
  }

  // Members without an id.

  #joinNewMember(group: ClassicGroup, join: JoinContext): ClassicResult {
    const { client, request, respond } = join;
    if (group.state === 'Dead')
      return this.#rejectWithoutMemberId(respond, ErrorCode.COORDINATOR_NOT_AVAILABLE);
    if (!group.supportsProtocols(request.protocolType, request.protocols)) {
      return this.#rejectWithoutMemberId(respond, ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    const { groupInstanceId } = request;
    const uuid = formatUuid(randomUuid(this.#state.context.random));
    const prefixed = `${groupInstanceId ?? client.clientId}-${uuid}`;
    // An id that cannot be encoded would fail every response that lists the group's members.
    const memberId = fitsInString(prefixed) ? prefixed : uuid;
    if (groupInstanceId !== null) {
      const existing = group.members.get(group.staticMembers.get(groupInstanceId) ?? '');
      return existing === undefined
        ? this.#addMember(group, memberId, join)
        : this.#rejoinStaticMember(group, existing, memberId, join);
    }
    if (client.apiVersion < FIRST_VERSION_WITH_REQUIRED_MEMBER_ID)
      return this.#addMember(group, memberId, join);
    if (group.pendingMembers.size >= GROUP_LIMITS.pendingMembers) {
      return this.#rejectWithoutMemberId(respond, ErrorCode.GROUP_MAX_SIZE_REACHED);
    }
    this.#rebalance.addPending(group, memberId, request.sessionTimeoutMs);
    respond(joinErrorResponse(memberId, ErrorCode.MEMBER_ID_REQUIRED));
    return EMPTY_RESULT;
  }

  #addMember(
    group: ClassicGroup,
    memberId: string,
    { client, request, respond }: JoinContext,
  ): ClassicResult {
    const member = new ClassicMember({
      memberId,
      groupInstanceId: request.groupInstanceId,
      clientId: client.clientId,
      clientHost: `/${client.clientHost}`,
      ...settingsFromRequest(request, client),
      protocolType: request.protocolType,
      assignment: NO_ASSIGNMENT,
    });
    member.isNew = true;
    member.awaitingJoin = respond;
    // A member that joins during the initial rebalance delay extends it.
    if (group.state === 'PreparingRebalance' && group.previousState === 'Empty') group.newMemberAdded = true;
    group.add(member);
    this.#rebalance.initSessionTimer(group, member);
    group.resetSessionTimeout(member, NEW_MEMBER_JOIN_TIMEOUT_MS);
    return this.#rebalance.maybePrepareRebalanceOrCompleteJoin(group);
  }

  /**
   * Handles a static member that rejoins under a new member id: the old id is fenced. A stable group does not
   * rebalance if the selected protocol stays the same.
   */
  #rejoinStaticMember(
    group: ClassicGroup,
    oldMember: ClassicMember,
    memberId: string,
    join: JoinContext,
  ): ClassicResult {
    const { client, request, respond } = join;
    const previousLeaderId = group.leaderId;
    const previousSettings = { ...settingsFromMember(oldMember), assignment: oldMember.assignment };
    const member = this.#replaceStaticMember(group, oldMember, memberId);
    group.resetSessionTimeout(member);
    group.update(member, settingsFromRequest(request, client), respond);
    // The leader may be computing an assignment for the old member id, which the new member would never
    // receive.
    if (group.state === 'CompletingRebalance') return this.#rebalance.prepareRebalance(group);
    if (group.state !== 'Stable') {
      assert(group.state === 'PreparingRebalance', 'a group with a static member cannot be empty');
      return this.#rebalance.maybeCompleteJoin(group);
    }
    if (group.protocolName !== group.selectProtocol())
      return this.#rebalance.maybePrepareRebalanceOrCompleteJoin(group);
    // Persist the new member id, or the next coordinator would fence the member.
    const assignments = new Map(
      [...group.members.values()].map((groupMember) => [groupMember.memberId, groupMember.assignment]),
    );
    return appliedWriteResult([group.toRecord(assignments)], (errorCode) => {
      if (group.members.get(memberId) !== member) return;
      if (errorCode === ErrorCode.NONE) {
        group.completeJoinRequest(member, staticRejoinResponse(group, member, client, previousLeaderId));
        return;
      }
      // The write failed, so restore the old member id and settings.
      group.update(member, previousSettings, null);
      const restored = this.#replaceStaticMember(group, member, oldMember.memberId);
      group.resetSessionTimeout(restored);
      respond({
        ...joinResponse(group, '', false),
        leader: previousLeaderId ?? '',
        errorCode: appendErrorToResponseError(errorCode),
      });
    });
  }

  #replaceStaticMember(group: ClassicGroup, oldMember: ClassicMember, memberId: string): ClassicMember {
    group.completeJoinRequest(oldMember, joinErrorResponse(oldMember.memberId, ErrorCode.FENCED_INSTANCE_ID));
    group.completeSyncRequest(oldMember, {
      errorCode: ErrorCode.FENCED_INSTANCE_ID,
      assignment: NO_ASSIGNMENT,
    });
    const { groupInstanceId, clientId, clientHost, protocolType, assignment } = oldMember;
    const member = new ClassicMember({
      ...settingsFromMember(oldMember),
      memberId,
      groupInstanceId,
      clientId,
      clientHost,
      protocolType,
      assignment,
    });
    this.#rebalance.initSessionTimer(group, member);
    group.replace(oldMember, member);
    return member;
  }

  // Members that have an id.

  #joinExistingMember(group: ClassicGroup, join: JoinContext): ClassicResult {
    const { client, request, respond } = join;
    const { memberId, groupInstanceId } = request;
    const reject = (errorCode: ErrorCode): ClassicResult => {
      respond(joinErrorResponse(memberId, errorCode));
      return EMPTY_RESULT;
    };
    if (group.state === 'Dead') return reject(ErrorCode.COORDINATOR_NOT_AVAILABLE);
    if (!group.supportsProtocols(request.protocolType, request.protocols)) {
      return reject(ErrorCode.INCONSISTENT_GROUP_PROTOCOL);
    }
    if (group.pendingMembers.has(memberId)) {
      // The id was issued to a dynamic member: a static member cannot use it.
      if (groupInstanceId !== null)
        return this.#rejectWithoutMemberId(respond, ErrorCode.UNKNOWN_SERVER_ERROR);
      return this.#addMember(group, memberId, join);
    }
    const errorCode = group.validateMember(memberId, groupInstanceId);
    if (errorCode !== ErrorCode.NONE) return reject(errorCode);
    const member = group.members.get(memberId) as ClassicMember;
    const rejoin = (): ClassicResult => {
      group.update(member, settingsFromRequest(request, client), respond);
      return this.#rebalance.maybePrepareRebalanceOrCompleteJoin(group);
    };
    const isLeader = group.leaderId === memberId;
    switch (group.state) {
      case 'PreparingRebalance':
        return rejoin();
      case 'CompletingRebalance':
        // With unchanged protocols, the member has probably missed the response to its first attempt, so
        // resend it.
        if (!member.matches(request.protocols)) return rejoin();
        respond(joinResponse(group, memberId, isLeader));
        return EMPTY_RESULT;
      case 'Stable':
        // Rebalance if the protocols have changed, or if the leader rejoins, which it does to compute a new
        // assignment after a topic has changed. Any other member just gets the current generation.
        if (isLeader || !member.matches(request.protocols)) return rejoin();
        respond(joinResponse(group, memberId, false));
        return EMPTY_RESULT;
      default:
        return reject(ErrorCode.UNKNOWN_MEMBER_ID);
    }
  }
}

/**
 * Extracts the member's protocols and timeouts. Version 0 has no separate rebalance timeout. The metadata is
 * copied because the request buffer is reused.
 */
function settingsFromRequest(request: JoinGroupRequest, { apiVersion }: ClientInfo) {
  return {
    protocols: request.protocols.map(({ name, metadata }) => ({ name, metadata: Buffer.from(metadata) })),
    rebalanceTimeoutMs: apiVersion === 0 ? request.sessionTimeoutMs : request.rebalanceTimeoutMs,
    sessionTimeoutMs: request.sessionTimeoutMs,
  };
}

function settingsFromMember({ protocols, rebalanceTimeoutMs, sessionTimeoutMs }: ClassicMember) {
  return { protocols, rebalanceTimeoutMs, sessionTimeoutMs };
}

/**
 * Builds the response for a static member that rejoined under a new member id. From version 9 on, a leader is
 * instructed to skip the assignment. Older versions get the previous leader's id instead, because a member
 * that sees itself as the leader would compute a new assignment.
 */
function staticRejoinResponse(
  group: ClassicGroup,
  member: ClassicMember,
  { apiVersion }: ClientInfo,
  previousLeaderId: string | null,
): JoinGroupResponseData {
  if (apiVersion < FIRST_VERSION_WITH_SKIPPED_ASSIGNMENT) {
    return { ...joinResponse(group, member.memberId, false), leader: previousLeaderId ?? '' };
  }
  const isLeader = group.leaderId === member.memberId;
  return { ...joinResponse(group, member.memberId, isLeader), skipAssignment: isLeader };
}

/** Returns the size of the largest protocol metadata, because the group record stores only one protocol's. */
function maxMetadataBytes({ protocols }: JoinGroupRequest): number {
  let bytes = 0;
  for (const { metadata } of protocols) bytes = Math.max(bytes, metadata.length);
  return bytes;
}

/** Formats a UUID like Java's `UUID.toString()`. */
function formatUuid(uuid: string): string {
  const hex = Buffer.from(uuid, 'base64url').toString('hex');
  return [hex.slice(0, 8), hex.slice(8, 12), hex.slice(12, 16), hex.slice(16, 20), hex.slice(20)].join('-');
}
