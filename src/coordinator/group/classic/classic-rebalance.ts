import { assert } from '../../../base/assert.ts';
import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { type CoordinatorResult, NOTHING, recorded } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import type { ClassicGroup } from './classic-group.ts';
import { type ClassicMember, type JoinAnswer, NO_ASSIGNMENT } from './classic-member.ts';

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
  arm(group: ClassicGroup): void {
    group.joinTimer = this.#timer(group, () => this.completeJoin(group));
    group.syncTimer = this.#timer(group, () => this.#syncExpired(group));
    for (const member of group.members.values()) this.watch(group, member);
  }

  /** Creates a member's session timer; `resetSessionTimeout` starts it. */
  watch(group: ClassicGroup, member: ClassicMember): void {
    member.session = this.#timer(group, () => this.#sessionExpired(group, member));
  }

  /** Registers an issued member id, which expires unless the member joins within the session timeout. */
  addPending(group: ClassicGroup, memberId: string, sessionTimeoutMs: number): void {
    const timer = this.#timer(group, () => this.#pendingExpired(group, memberId));
    group.pendingMembers.set(memberId, timer);
    this.#state.context.schedule(timer, sessionTimeoutMs);
  }

  /** Starts a rebalance if the state allows it; otherwise tries to complete the current join phase. */
  beginOrComplete(group: ClassicGroup): ClassicResult {
    return group.canRebalance ? this.begin(group) : this.maybeCompleteJoin(group);
  }

  /** Starts a rebalance: all members must rejoin. */
  begin(group: ClassicGroup): ClassicResult {
    const { config } = this.#state;
    if (group.state === 'CompletingRebalance') this.resetAssignment(group, ErrorCode.REBALANCE_IN_PROGRESS);
    this.#cancelSync(group);
    const isInitial = group.state === 'Empty';
    if (isInitial) {
      const delayMs = config.initialRebalanceDelayMs;
      this.#delayInitial(group, delayMs, delayMs, Math.max(group.rebalanceTimeoutMs - delayMs, 0));
    }
    group.transitionTo('PreparingRebalance');
    if (isInitial) return NOTHING;
    if (group.hasAllMembersJoined) return this.completeJoin(group);
    this.#setJoinTimer(group, group.rebalanceTimeoutMs, () => this.completeJoin(group));
    return NOTHING;
  }

  /**
   * Completes the join phase if all members have joined. A group's first rebalance always waits for the
   * initial rebalance delay.
   */
  maybeCompleteJoin(group: ClassicGroup): ClassicResult {
    if (group.state !== 'PreparingRebalance' || group.previousState === 'Empty') return NOTHING;
    return group.hasAllMembersJoined ? this.completeJoin(group) : NOTHING;
  }

  /**
   * Completes the join phase with the members that have rejoined. Static members are kept until their
   * sessions expire.
   */
  completeJoin(group: ClassicGroup): ClassicResult {
    const { context } = this.#state;
    context.cancel(this.#joinTimer(group));
    for (const member of group.members.values()) {
      if (member.awaitingJoin === null && member.groupInstanceId === null) group.remove(member.memberId);
    }
    if (group.state === 'Dead') return NOTHING;
    if (!group.electJoinedLeader() && group.members.size > 0) {
      // No member has joined: wait until the sessions expire or a member joins.
      this.#setJoinTimer(group, group.rebalanceTimeoutMs, () => this.completeJoin(group));
      return NOTHING;
    }
    group.nextGeneration();
    if (group.state === 'Empty') {
      // A failed write is harmless: a reload would restore the previous generation, which has no active
      // members.
      return recorded([group.record(new Map())], () => {});
    }
    for (const member of group.members.values()) {
      group.answerJoin(member, joinAnswer(group, member.memberId, group.leaderId === member.memberId));
      group.keepSession(member);
      member.isNew = false;
      group.pendingSync.add(member.memberId);
    }
    context.schedule(this.#syncTimer(group), group.rebalanceTimeoutMs);
    return NOTHING;
  }

  /** Records a member's SyncGroup, and cancels the sync timeout after the last one. */
  synced(group: ClassicGroup, memberId: string): void {
    group.pendingSync.delete(memberId);
    if (group.pendingSync.size === 0) this.#state.context.cancel(this.#syncTimer(group));
  }

  /** Sets every member's assignment and completes the pending SyncGroup requests. */
  propagate(group: ClassicGroup, assignments: ReadonlyMap<string, Buffer>): void {
    for (const member of group.members.values()) {
      member.assignment = assignments.get(member.memberId) ?? NO_ASSIGNMENT;
    }
    for (const member of group.members.values()) {
      const answer = {
        protocolType: group.protocolType,
        protocolName: group.protocolName,
        assignment: member.assignment,
        errorCode: ErrorCode.NONE,
      };
      // A session timeout that expired while the SyncGroup was pending was ignored, so it must be restarted
      // here.
      if (group.answerSync(member, answer)) group.keepSession(member);
    }
  }

  /** Clears all assignments and fails the pending SyncGroup requests with `errorCode`. */
  resetAssignment(group: ClassicGroup, errorCode: ErrorCode): void {
    assert(group.state === 'CompletingRebalance', 'assignments can only be reset in CompletingRebalance');
    for (const member of group.members.values()) {
      member.assignment = NO_ASSIGNMENT;
      if (group.answerSync(member, { errorCode, assignment: NO_ASSIGNMENT })) group.keepSession(member);
    }
  }

  /** Removes a member and fails its pending requests. */
  removeMember(group: ClassicGroup, member: ClassicMember): void {
    group.answerJoin(member, failedJoin('', ErrorCode.UNKNOWN_MEMBER_ID));
    // Kafka leaves a pending SyncGroup unanswered here, so its client waits until the request times out.
    group.answerSync(member, { errorCode: ErrorCode.UNKNOWN_MEMBER_ID, assignment: NO_ASSIGNMENT });
    group.remove(member.memberId);
  }

  // Timeouts.

  #sessionExpired(group: ClassicGroup, member: ClassicMember): ClassicResult {
    if (group.members.get(member.memberId) !== member || member.hasSatisfiedHeartbeat) return NOTHING;
    this.removeMember(group, member);
    if (group.state === 'Stable' || group.state === 'CompletingRebalance') return this.beginOrComplete(group);
    if (group.state === 'PreparingRebalance' && group.hasAllMembersJoined) return this.completeJoin(group);
    return NOTHING;
  }

  #pendingExpired(group: ClassicGroup, memberId: string): ClassicResult {
    group.removePending(memberId);
    if (group.state === 'PreparingRebalance' && group.hasAllMembersJoined) return this.completeJoin(group);
    return NOTHING;
  }

  #syncExpired(group: ClassicGroup): ClassicResult {
    if (group.state !== 'CompletingRebalance' && group.state !== 'Stable') return NOTHING;
    if (group.pendingSync.size === 0) return NOTHING;
    for (const memberId of group.pendingSync) group.remove(memberId);
    return this.begin(group);
  }

  /** Extends the initial rebalance delay while members keep joining, within the rebalance timeout. */
  #delayInitial(group: ClassicGroup, forMs: number, delayMs: number, remainingMs: number): void {
    this.#setJoinTimer(group, forMs, () => {
      if (!group.newMemberAdded || remainingMs === 0) return this.completeJoin(group);
      group.newMemberAdded = false;
      const nextMs = Math.min(this.#state.config.initialRebalanceDelayMs, remainingMs);
      this.#delayInitial(group, nextMs, nextMs, Math.max(remainingMs - delayMs, 0));
      return NOTHING;
    });
  }

  #setJoinTimer(group: ClassicGroup, delayMs: number, work: () => ClassicResult): void {
    this.#state.context.cancel(this.#joinTimer(group));
    group.joinTimer = this.#timer(group, work);
    this.#state.context.schedule(group.joinTimer, delayMs);
  }

  #joinTimer(group: ClassicGroup): CallbackTimer {
    group.joinTimer ??= this.#timer(group, () => this.completeJoin(group));
    return group.joinTimer;
  }

  #syncTimer(group: ClassicGroup): CallbackTimer {
    group.syncTimer ??= this.#timer(group, () => this.#syncExpired(group));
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
  #timer(group: ClassicGroup, work: () => ClassicResult): CallbackTimer {
    const { context, groups } = this.#state;
    const onSettled = (errorCode: ErrorCode): void => {
      if (errorCode !== ErrorCode.NONE && !timer.scheduled) context.schedule(timer, 0);
    };
    const timer: CallbackTimer = new CallbackTimer(() =>
      context.perform(() => (groups.get(group.groupId) === group ? work() : { ...NOTHING, onSettled })),
    );
    return timer;
  }
}

/**
 * Builds a successful JoinGroup response for the current generation. Only the leader's response lists the
 * members.
 */
export function joinAnswer(group: ClassicGroup, memberId: string, withMembers: boolean): JoinAnswer {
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

export function failedJoin(memberId: string, errorCode: ErrorCode): JoinAnswer {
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
