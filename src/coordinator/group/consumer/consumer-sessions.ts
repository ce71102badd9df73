import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import { ConfigResourceType } from '../../../metadata/configurations-image.ts';
import { type CoordinatorResult, NOTHING } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ConsumerGroup } from './consumer-group.ts';
import { type ConsumerMember, MemberState } from './consumer-member.ts';

/** Removes a member that has left or timed out. */
export type Fence = (group: ConsumerGroup, member: ConsumerMember) => CoordinatorResult<unknown>;

/** Delay before retrying a revocation timeout whose write failed. */
const FENCE_RETRY_MS = 500;

type Kind = 'session' | 'rebalance' | 'join' | 'sync';

/** A member's timers; null if never started. */
type Deadlines = Record<Kind, CallbackTimer | null>;

/**
 * Tracks the timeouts of consumer group members. Timers are neither durable nor rolled back, so a timer that
 * fires first checks that its condition still holds. Requests from the member restart them.
 */
export class ConsumerSessions {
  readonly #state: GroupState;
  readonly #fence: Fence;
  readonly #members = new Map<string, Deadlines>();

  constructor(state: GroupState, fence: Fence) {
    this.#state = state;
    this.#fence = fence;
  }

  sessionTimeoutMs(groupId: string): number {
    const { consumer } = this.#state.config;
    return this.#ofGroup(groupId, 'consumer.session.timeout.ms') ?? consumer.sessionTimeoutMs;
  }

  heartbeatIntervalMs(groupId: string): number {
    const { consumer } = this.#state.config;
    return this.#ofGroup(groupId, 'consumer.heartbeat.interval.ms') ?? consumer.heartbeatIntervalMs;
  }

  #ofGroup(groupId: string, name: string): number | null {
    const text = this.#state.metadata().configs.of(ConfigResourceType.GROUP, groupId).get(name);
    return text === undefined ? null : Number(text);
  }

  keep(groupId: string, memberId: string, timeoutMs: number = this.sessionTimeoutMs(groupId)): void {
    this.#set(groupId, memberId, 'session', timeoutMs, () => true);
  }

  /** Starts the timeout for revoking partitions. Classic members get a join timeout instead. */
  watchRevocation(groupId: string, member: ConsumerMember): void {
    if (member.classic !== null || member.state !== MemberState.UNREVOKED_PARTITIONS) return;
    const { memberEpoch } = member;
    this.#set(
      groupId,
      member.memberId,
      'rebalance',
      member.rebalanceTimeoutMs,
      (now) => now.state === MemberState.UNREVOKED_PARTITIONS && now.memberEpoch === memberEpoch,
    );
  }

  /** Starts the timeout for a classic member to rejoin, unless it is already running. */
  awaitJoin(groupId: string, member: ConsumerMember): void {
    if (this.#members.get(keyOf(groupId, member.memberId))?.join?.scheduled === true) return;
    this.#set(groupId, member.memberId, 'join', member.rebalanceTimeoutMs, ({ classic }) => classic !== null);
  }

  /** Starts the timeout for a classic member to send SyncGroup after it has joined. */
  awaitSync(groupId: string, memberId: string, timeoutMs: number): void {
    this.#stop(groupId, memberId, 'join');
    this.#set(groupId, memberId, 'sync', timeoutMs, ({ classic }) => classic !== null);
  }

  synced(groupId: string, memberId: string): void {
    this.#stop(groupId, memberId, 'sync');
  }

  /** Cancels the timers of a member that has left. */
  forget(groupId: string, memberId: string): void {
    const key = keyOf(groupId, memberId);
    for (const timer of Object.values(this.#members.get(key) ?? {})) {
      if (timer !== null) this.#state.context.cancel(timer);
    }
    this.#members.delete(key);
  }

  /** Number of members with timers. */
  get size(): number {
    return this.#members.size;
  }

  #stop(groupId: string, memberId: string, kind: Kind): void {
    const timer = this.#members.get(keyOf(groupId, memberId))?.[kind] ?? null;
    if (timer !== null) this.#state.context.cancel(timer);
  }

  /**
   * An uncommitted record may have removed the member, and a rollback would restore it without a timer. Wait
   * for the pending records and restart the session timeout if they fail.
   */
  #awaitRemoval(groupId: string, memberId: string): CoordinatorResult<unknown> {
    return {
      ...NOTHING,
      onSettled: (errorCode) => {
        const isRunning = this.#members.get(keyOf(groupId, memberId))?.session?.scheduled === true;
        if (errorCode !== ErrorCode.NONE && !isRunning) this.keep(groupId, memberId);
      },
    };
  }

  #expire(
    groupId: string,
    memberId: string,
    holds: (member: ConsumerMember) => boolean,
  ): CoordinatorResult<unknown> {
    const group = this.#state.groups.get(groupId);
    const member = group instanceof ConsumerGroup ? group.members.get(memberId) : undefined;
    if (member === undefined) return this.#awaitRemoval(groupId, memberId);
    if (!holds(member)) return NOTHING;
    // If the write fails, the member gets another session timeout.
    this.keep(groupId, memberId);
    return this.#fence(group as ConsumerGroup, member);
  }

  /** Heartbeats never restart the revocation timeout, so it must survive a rollback. */
  #retryOnFailure(
    key: string,
    timer: CallbackTimer,
    result: CoordinatorResult<unknown>,
  ): CoordinatorResult<unknown> {
    return {
      ...result,
      onSettled: (errorCode) => {
        result.onSettled?.(errorCode);
        if (errorCode !== ErrorCode.NONE && this.#members.get(key)?.rebalance === timer)
          this.#state.context.schedule(timer, FENCE_RETRY_MS);
      },
    };
  }

  #set(
    groupId: string,
    memberId: string,
    kind: Kind,
    delayMs: number,
    holds: (member: ConsumerMember) => boolean,
  ): void {
    const key = keyOf(groupId, memberId);
    let deadlines = this.#members.get(key);
    if (deadlines === undefined) {
      this.#members.set(key, (deadlines = { session: null, rebalance: null, join: null, sync: null }));
    }
    const { context } = this.#state;
    const reusable = kind === 'session' ? deadlines.session : null;
    if (reusable !== null) {
      context.schedule(reusable, delayMs);
      return;
    }
    if (deadlines[kind] !== null) context.cancel(deadlines[kind]);
    const timer: CallbackTimer = new CallbackTimer(() => {
      if (kind === 'session') this.forget(groupId, memberId);
      context.perform(() => {
        const result = this.#expire(groupId, memberId, holds);
        return kind === 'rebalance' ? this.#retryOnFailure(key, timer, result) : result;
      });
    });
    deadlines[kind] = timer;
    context.schedule(timer, delayMs);
  }
}

function keyOf(groupId: string, memberId: string): string {
  return `${groupId}\0${memberId}`;
}
