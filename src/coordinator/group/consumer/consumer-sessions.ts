import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { ConfigResourceType } from '../../../metadata/configs/configurations-image.ts';
import { type CoordinatorResult, EMPTY_RESULT } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { type ConsumerMember, MemberState } from './consumer-member.ts';

/** Removes a member that has left or timed out. */
export type FenceMember = (group: ConsumerGroup, member: ConsumerMember) => CoordinatorResult<unknown>;

/** Delay before retrying to fence a member that missed its rebalance timeout, if the write failed. */
const FENCE_RETRY_MS = 500;

type TimeoutKind = 'session' | 'rebalance' | 'join' | 'sync';

/** A member's timers. Each is null until it is first scheduled. */
type MemberTimers = Record<TimeoutKind, CallbackTimer | null>;

/**
 * Tracks the timeouts of consumer group members. Timers are not persisted or rolled back, so each timer
 * rechecks its condition when it fires. Heartbeats restart only the session timer.
 */
export class ConsumerSessions {
  readonly #state: GroupState;
  readonly #fence: FenceMember;
  readonly #timersByMember = new Map<string, MemberTimers>();

  constructor(state: GroupState, fence: FenceMember) {
    this.#state = state;
    this.#fence = fence;
  }

  sessionTimeoutMs(groupId: string): number {
    const { consumer } = this.#state.config;
    return this.#groupConfig(groupId, 'consumer.session.timeout.ms') ?? consumer.sessionTimeoutMs;
  }

  heartbeatIntervalMs(groupId: string): number {
    const { consumer } = this.#state.config;
    return this.#groupConfig(groupId, 'consumer.heartbeat.interval.ms') ?? consumer.heartbeatIntervalMs;
  }

  #groupConfig(groupId: string, name: string): number | null {
    const value = this.#state.metadata().configs.of(ConfigResourceType.GROUP, groupId).get(name);
    return value === undefined ? null : Number(value);
  }

  resetSessionTimeout(
    groupId: string,
    memberId: string,
    timeoutMs: number = this.sessionTimeoutMs(groupId),
  ): void {
    this.#schedule(groupId, memberId, 'session', timeoutMs, () => true);
  }

  /**
   * Starts the rebalance timeout, within which the member must revoke its partitions. Does nothing if the
   * member has none to revoke, or is a classic member, which gets a join timeout instead.
   */
  scheduleRebalanceTimeout(groupId: string, member: ConsumerMember): void {
    if (member.classic !== null || member.state !== MemberState.UNREVOKED_PARTITIONS) return;
    const { memberEpoch } = member;
    this.#schedule(
      groupId,
      member.memberId,
      'rebalance',
      member.rebalanceTimeoutMs,
      (current) => current.state === MemberState.UNREVOKED_PARTITIONS && current.memberEpoch === memberEpoch,
    );
  }

  /** Starts the timeout for a classic member to rejoin, unless it is already running. */
  scheduleJoinTimeout(groupId: string, member: ConsumerMember): void {
    if (this.#timersByMember.get(memberKey(groupId, member.memberId))?.join?.scheduled === true) return;
    this.#schedule(
      groupId,
      member.memberId,
      'join',
      member.rebalanceTimeoutMs,
      ({ classic }) => classic !== null,
    );
  }

  /**
   * Starts the timeout for a classic member to send SyncGroup after it has joined, and cancels its join
   * timeout.
   */
  scheduleSyncTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    this.#cancel(groupId, memberId, 'join');
    this.#schedule(groupId, memberId, 'sync', timeoutMs, ({ classic }) => classic !== null);
  }

  cancelSyncTimeout(groupId: string, memberId: string): void {
    this.#cancel(groupId, memberId, 'sync');
  }

  /** Cancels all of a member's timers and removes its entry. */
  cancelTimers(groupId: string, memberId: string): void {
    const key = memberKey(groupId, memberId);
    for (const timer of Object.values(this.#timersByMember.get(key) ?? {})) {
      if (timer !== null) this.#state.context.cancel(timer);
    }
    this.#timersByMember.delete(key);
  }

  /** Number of members with timers. */
  get size(): number {
    return this.#timersByMember.size;
  }

  #cancel(groupId: string, memberId: string, kind: TimeoutKind): void {
    const timer = this.#timersByMember.get(memberKey(groupId, memberId))?.[kind] ?? null;
    if (timer !== null) this.#state.context.cancel(timer);
  }

  /**
   * Called when a timer fires for a member that is not in the group. The removal may be uncommitted, and a
   * rollback would restore the member without a timer, so this waits for the pending records and restarts the
   * session timeout if they fail.
   */
  #awaitRemoval(groupId: string, memberId: string): CoordinatorResult<unknown> {
    return {
      ...EMPTY_RESULT,
      onSettled: (errorCode) => {
        const isRunning = this.#timersByMember.get(memberKey(groupId, memberId))?.session?.scheduled === true;
        if (errorCode !== ErrorCode.NONE && !isRunning) this.resetSessionTimeout(groupId, memberId);
      },
    };
  }

  #expire(
    groupId: string,
    memberId: string,
    stillApplies: (member: ConsumerMember) => boolean,
  ): CoordinatorResult<unknown> {
    const group = this.#state.groups.get(groupId);
    const member = group instanceof ConsumerGroup ? group.members.get(memberId) : undefined;
    if (member === undefined) return this.#awaitRemoval(groupId, memberId);
    if (!stillApplies(member)) return EMPTY_RESULT;
    // If the write fails, the member gets another session timeout.
    this.resetSessionTimeout(groupId, memberId);
    return this.#fence(group as ConsumerGroup, member);
  }

  /** Retries the fencing if its write fails, because no heartbeat would restart the rebalance timer. */
  #retryOnFailure(
    key: string,
    timer: CallbackTimer,
    result: CoordinatorResult<unknown>,
  ): CoordinatorResult<unknown> {
    return {
      ...result,
      onSettled: (errorCode) => {
        result.onSettled?.(errorCode);
        if (errorCode !== ErrorCode.NONE && this.#timersByMember.get(key)?.rebalance === timer)
          this.#state.context.schedule(timer, FENCE_RETRY_MS);
      },
    };
  }

  #schedule(
    groupId: string,
    memberId: string,
    kind: TimeoutKind,
    delayMs: number,
    stillApplies: (member: ConsumerMember) => boolean,
  ): void {
    const key = memberKey(groupId, memberId);
    let timers = this.#timersByMember.get(key);
    if (timers === undefined) {
      this.#timersByMember.set(key, (timers = { session: null, rebalance: null, join: null, sync: null }));
    }
    const { context } = this.#state;
    // Every heartbeat restarts the session timer, so it is reused. The other timers capture a new condition
    // each time.
    const reusable = kind === 'session' ? timers.session : null;
    if (reusable !== null) {
      context.schedule(reusable, delayMs);
      return;
    }
    if (timers[kind] !== null) context.cancel(timers[kind]);
    const timer: CallbackTimer = new CallbackTimer(() => {
      // The timers of a removed member keep running, so its entry is cleaned up when its session expires.
      if (kind === 'session') this.cancelTimers(groupId, memberId);
      context.perform(() => {
        const result = this.#expire(groupId, memberId, stillApplies);
        return kind === 'rebalance' ? this.#retryOnFailure(key, timer, result) : result;
      });
    });
    timers[kind] = timer;
    context.schedule(timer, delayMs);
  }
}

function memberKey(groupId: string, memberId: string): string {
  return `${groupId}\0${memberId}`;
}
