import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import {
  type CoordinatorResult,
  EMPTY_RESULT,
  appliedWriteResult,
} from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import type { ClassicGroup } from './classic-group.ts';
import { type ClassicMember, type JoinGroupResponseData, NO_ASSIGNMENT } from './classic-member.ts';

/** A result without a response: classic groups respond through the callbacks of their pending requests. */
export type ClassicResult = CoordinatorResult<never>;

/**
 * Drives a classic group from one generation to the next: `prepareRebalance` → members join → `completeJoin`
 * → the leader's SyncGroup → Stable. Also handles the session and rebalance timeouts.
 */
export class ClassicRebalance {
  readonly #state: GroupState;

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** Creates the group's timers. Called once per group. */
  initTimers(group: ClassicGroup): void {
    group.joinTimer = this.#createTimer(group, () => this.completeJoin(group));
    group.syncTimer = this.#createTimer(group, () => this.#onSyncTimeout(group));
    for (const member of group.members.values()) this.initSessionTimer(group, member);
  }

  /** Creates a member's session timer; `resetSessionTimeout` starts it. */
  initSessionTimer(group: ClassicGroup, member: ClassicMember): void {
    member.sessionTimer = this.#createTimer(group, () => this.#onSessionTimeout(group, member));
  }

  /** Registers an issued member id, which expires unless the member joins within the session timeout. */
  addPending(group: ClassicGroup, memberId: string, sessionTimeoutMs: number): void {
    const timer = this.#createTimer(group, () => this.#onPendingMemberTimeout(group, memberId));
    group.pendingMembers.set(memberId, timer);
    this.#state.context.schedule(timer, sessionTimeoutMs);
  }

  /** Starts a rebalance if the state allows it; otherwise tries to complete the current join phase. */
  maybePrepareRebalanceOrCompleteJoin(group: ClassicGroup): ClassicResult {
    return group.canRebalance ? this.prepareRebalance(group) : this.maybeCompleteJoin(group);
  }

  /**
   * Starts a rebalance: all members must rejoin. An empty group first waits for the initial rebalance delay.
   */
  prepareRebalance(group: ClassicGroup): ClassicResult {
    const { config } = this.#state;
    if (group.state === 'CompletingRebalance') this.resetAssignment(group, ErrorCode.REBALANCE_IN_PROGRESS);
    this.#cancelSync(group);
    const isInitial = group.state === 'Empty';
    if (isInitial) {
      const delayMs = config.initialRebalanceDelayMs;
      this.#scheduleInitialDelay(group, delayMs, delayMs, Math.max(group.rebalanceTimeoutMs - delayMs, 0));
    }
    group.transitionTo('PreparingRebalance');
    if (isInitial) return EMPTY_RESULT;
    if (group.hasAllMembersJoined) return this.completeJoin(group);
    this.#setJoinTimer(group, group.rebalanceTimeoutMs, () => this.completeJoin(group));
    return EMPTY_RESULT;
  }

  /**
   * Completes the join phase if all members have joined. Does nothing if the group was previously empty, so
   * that it keeps waiting for the initial rebalance delay.
   */
  maybeCompleteJoin(group: ClassicGroup): ClassicResult {
    if (group.state !== 'PreparingRebalance' || group.previousState === 'Empty') return EMPTY_RESULT;
    return group.hasAllMembersJoined ? this.completeJoin(group) : EMPTY_RESULT;
  }

  /**
   * Completes the join phase. Dynamic members that have not rejoined are removed; static members are kept
   * until their sessions expire.
   */
  completeJoin(group: ClassicGroup): ClassicResult {
    const { context } = this.#state;
    context.cancel(this.#joinTimer(group));
    for (const member of group.members.values()) {
      if (member.awaitingJoin === null && member.groupInstanceId === null) group.remove(member.memberId);
    }
    if (group.state === 'Dead') return EMPTY_RESULT;
    if (!group.electJoinedLeader() && group.members.size > 0) {
      // Only static members remain and none has rejoined, so there is no leader. Wait until one rejoins or
      // their sessions expire.
      this.#setJoinTimer(group, group.rebalanceTimeoutMs, () => this.completeJoin(group));
      return EMPTY_RESULT;
    }
    group.nextGeneration();
    if (group.state === 'Empty') {
      // A failed write is harmless: a reload would restore the previous generation, which has no active
      // members.
      return appliedWriteResult([group.toRecord(new Map())], () => {});
    }
    for (const member of group.members.values()) {
      group.completeJoinRequest(
        member,
        joinResponse(group, member.memberId, group.leaderId === member.memberId),
      );
      group.resetSessionTimeout(member);
      member.isNew = false;
      group.pendingSync.add(member.memberId);
    }
    context.schedule(this.#syncTimer(group), group.rebalanceTimeoutMs);
    return EMPTY_RESULT;
  }

  /** Records a member's SyncGroup, and cancels the sync timeout after the last one. */
  markSynced(group: ClassicGroup, memberId: string): void {
    group.pendingSync.delete(memberId);
    if (group.pendingSync.size === 0) this.#state.context.cancel(this.#syncTimer(group));
  }

  /** Sets every member's assignment and completes the pending SyncGroup requests. */
  propagateAssignment(group: ClassicGroup, assignments: ReadonlyMap<string, Buffer>): void {
    for (const member of group.members.values()) {
      member.assignment = assignments.get(member.memberId) ?? NO_ASSIGNMENT;
    }
    for (const member of group.members.values()) {
      const response = {
        protocolType: group.protocolType,
        protocolName: group.protocolName,
        assignment: member.assignment,
        errorCode: ErrorCode.NONE,
      };
      // A session timeout that expired while the SyncGroup was pending was ignored, so it must be restarted
      // here.
      if (group.completeSyncRequest(member, response)) group.resetSessionTimeout(member);
    }
  }

  /** Clears all assignments and fails the pending SyncGroup requests with `errorCode`. */
  resetAssignment(group: ClassicGroup, errorCode: ErrorCode): void {
    assert(group.state === 'CompletingRebalance', 'assignments can only be reset in CompletingRebalance');
    for (const member of group.members.values()) {
      member.assignment = NO_ASSIGNMENT;
      if (group.completeSyncRequest(member, { errorCode, assignment: NO_ASSIGNMENT }))
        group.resetSessionTimeout(member);
    }
  }

  /** Removes a member and fails its pending requests. */
  removeMember(group: ClassicGroup, member: ClassicMember): void {
    group.completeJoinRequest(member, joinErrorResponse('', ErrorCode.UNKNOWN_MEMBER_ID));
    // Kafka leaves a pending SyncGroup unanswered here, so its client waits until the request times out.
    group.completeSyncRequest(member, { errorCode: ErrorCode.UNKNOWN_MEMBER_ID, assignment: NO_ASSIGNMENT });
    group.remove(member.memberId);
  }

  // Timeouts.

  #onSessionTimeout(group: ClassicGroup, member: ClassicMember): ClassicResult {
    if (group.members.get(member.memberId) !== member || member.hasSatisfiedHeartbeat) return EMPTY_RESULT;
    this.removeMember(group, member);
    if (group.state === 'Stable' || group.state === 'CompletingRebalance')
      return this.maybePrepareRebalanceOrCompleteJoin(group);
    if (group.state === 'PreparingRebalance' && group.hasAllMembersJoined) return this.completeJoin(group);
    return EMPTY_RESULT;
  }

  #onPendingMemberTimeout(group: ClassicGroup, memberId: string): ClassicResult {
    group.removePending(memberId);
    if (group.state === 'PreparingRebalance' && group.hasAllMembersJoined) return this.completeJoin(group);
    return EMPTY_RESULT;
  }

  #onSyncTimeout(group: ClassicGroup): ClassicResult {
    if (group.state !== 'CompletingRebalance' && group.state !== 'Stable') return EMPTY_RESULT;
    if (group.pendingSync.size === 0) return EMPTY_RESULT;
    // Remove the members that joined but did not send SyncGroup within the rebalance timeout.
    for (const memberId of group.pendingSync) group.remove(memberId);
    return this.prepareRebalance(group);
  }

  /**
   * Waits for the initial rebalance delay, and extends it while members keep joining.
   * @param remainingMs how much of the rebalance timeout is left for extensions
   */
  #scheduleInitialDelay(group: ClassicGroup, timeoutMs: number, delayMs: number, remainingMs: number): void {
    this.#setJoinTimer(group, timeoutMs, () => {
      if (!group.newMemberAdded || remainingMs === 0) return this.completeJoin(group);
      group.newMemberAdded = false;
      const nextMs = Math.min(this.#state.config.initialRebalanceDelayMs, remainingMs);
      this.#scheduleInitialDelay(group, nextMs, nextMs, Math.max(remainingMs - delayMs, 0));
      return EMPTY_RESULT;
    });
  }

  #setJoinTimer(group: ClassicGroup, delayMs: number, operation: () => ClassicResult): void {
    this.#state.context.cancel(this.#joinTimer(group));
    group.joinTimer = this.#createTimer(group, operation);
    this.#state.context.schedule(group.joinTimer, delayMs);
  }

  #joinTimer(group: ClassicGroup): CallbackTimer {
    group.joinTimer ??= this.#createTimer(group, () => this.completeJoin(group));
    return group.joinTimer;
  }

  #syncTimer(group: ClassicGroup): CallbackTimer {
    group.syncTimer ??= this.#createTimer(group, () => this.#onSyncTimeout(group));
    return group.syncTimer;
  }

  #cancelSync(group: ClassicGroup): void {
    group.pendingSync.clear();
    this.#state.context.cancel(this.#syncTimer(group));
  }

  /**
   * Creates a timer that does nothing once the group has been replaced or deleted. If that change is rolled
   * back, which restores the group, the timer fires again.
   */
  #createTimer(group: ClassicGroup, operation: () => ClassicResult): CallbackTimer {
    const { context, groups } = this.#state;
    const onSettled = (errorCode: ErrorCode): void => {
      if (errorCode !== ErrorCode.NONE && !timer.scheduled) context.schedule(timer, 0);
    };
    const timer: CallbackTimer = new CallbackTimer(() =>
      context.perform(() =>
        groups.get(group.groupId) === group ? operation() : { ...EMPTY_RESULT, onSettled },
      ),
    );
    return timer;
  }
}

/**
 * Builds a successful JoinGroup response for the current generation.
 * @param withMembers whether to list the members, which only the leader needs to compute the assignment
 */
export function joinResponse(
  group: ClassicGroup,
  memberId: string,
  withMembers: boolean,
): JoinGroupResponseData {
  const protocol = group.protocolName ?? '';
  return {
    errorCode: ErrorCode.NONE,
    generationId: group.generationId,
    protocolType: group.protocolType,
    protocolName: group.protocolName,
    leader: group.leaderId ?? '',
    skipAssignment: false,
    memberId,
    members: withMembers
      ? [...group.members.values()].map((member) => ({
          memberId: member.memberId,
          groupInstanceId: member.groupInstanceId,
          metadata: member.metadata(protocol) ?? NO_ASSIGNMENT,
        }))
      : [],
  };
}

export function joinErrorResponse(memberId: string, errorCode: ErrorCode): JoinGroupResponseData {
  return {
    errorCode,
    generationId: -1,
    protocolType: null,
    protocolName: null,
    leader: '',
    memberId,
    members: [],
  };
}
