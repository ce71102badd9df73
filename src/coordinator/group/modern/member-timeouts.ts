import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { type CoordinatorResult, EMPTY_RESULT } from '../../runtime/coordinator-result.ts';
import { type GroupState, settingsOf } from '../group-state.ts';
import type { ModernGroup, ModernMember } from './modern-group.ts';

/** Removes a member that has left or timed out. */
export type Fence<G, M> = (group: G, member: M) => CoordinatorResult<unknown>;

/** Delay before retrying to fence a member that missed its rebalance timeout, if the write failed. */
const FENCE_RETRY_MS = 500;

/** Only classic members of consumer groups have join and sync timeouts. */
type TimeoutKind = 'session' | 'rebalance' | 'join' | 'sync';

/** A member's timers. Each is null until it is first scheduled. */
type MemberTimers = Record<TimeoutKind, CallbackTimer | null>;

/**
 * Tracks the timeouts of the members of all groups of one type. Timers are not persisted or rolled back, so
 * each timer rechecks its condition when it fires. Heartbeats restart only the session timer.
 */
export class MemberTimeouts<G extends ModernGroup<M>, M extends ModernMember> {
  readonly #state: GroupState;
  readonly #type: G['type'];
  readonly #fence: Fence<G, M>;
  readonly #timersByMember = new Map<string, MemberTimers>();

  constructor(state: GroupState, type: G['type'], fence: Fence<G, M>) {
    this.#state = state;
    this.#type = type;
    this.#fence = fence;
  }

  sessionTimeoutMs(groupId: string): number {
    const type: ModernGroup['type'] = this.#type;
    return settingsOf(this.#state, groupId).get(`${type}.session.timeout.ms`);
  }

  heartbeatIntervalMs(groupId: string): number {
    const type: ModernGroup['type'] = this.#type;
    return settingsOf(this.#state, groupId).get(`${type}.heartbeat.interval.ms`);
  }

  resetSessionTimeout(
    groupId: string,
    memberId: string,
    timeoutMs: number = this.sessionTimeoutMs(groupId),
  ): void {
    this.schedule(groupId, memberId, { kind: 'session', delayMs: timeoutMs, stillApplies: () => true });
  }

  isScheduled(groupId: string, memberId: string, kind: TimeoutKind): boolean {
    return this.#timersByMember.get(memberKey(groupId, memberId))?.[kind]?.scheduled === true;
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

  cancel(groupId: string, memberId: string, kind: TimeoutKind): void {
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
        const isRunning = this.isScheduled(groupId, memberId, 'session');
        if (errorCode !== ErrorCode.NONE && !isRunning) this.resetSessionTimeout(groupId, memberId);
      },
    };
  }

  #expire(
    groupId: string,
    memberId: string,
    stillApplies: (member: M) => boolean,
  ): CoordinatorResult<unknown> {
    const group = this.#state.groups.get(groupId);
    const member = group?.type === this.#type ? (group as G).members.get(memberId) : undefined;
    if (member === undefined) return this.#awaitRemoval(groupId, memberId);
    if (!stillApplies(member)) return EMPTY_RESULT;
    // If the write fails, the member gets another session timeout.
    this.resetSessionTimeout(groupId, memberId);
    return this.#fence(group as G, member);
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

  /** Starts a timeout that fences the member if `stillApplies` holds when it fires. */
  schedule(
    groupId: string,
    memberId: string,
    timeout: {
      readonly kind: TimeoutKind;
      readonly delayMs: number;
      readonly stillApplies: (member: M) => boolean;
    },
  ): void {
    const { kind, delayMs, stillApplies } = timeout;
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
