import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { GroupMetadataKey, GroupMetadataValue } from '../../../protocol/records/group-metadata.ts';
import type { JoinGroupRequest } from '../../../protocol/messages/join-group.ts';
import type { LeaveGroupRequest } from '../../../protocol/messages/leave-group.ts';
import type { SyncGroupRequest } from '../../../protocol/messages/sync-group.ts';
import type { Answer, CoordinatorResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import { type Caller, ClassicJoin } from './classic-join.ts';
import { type LeaveAnswer, leaveGroup } from './classic-leave.ts';
import {
  ClassicMember,
  type JoinAnswer,
  type MemberProtocol,
  NO_ASSIGNMENT,
  type SyncAnswer,
} from './classic-member.ts';
import { ClassicRebalance, type ClassicResult, failedJoin } from './classic-rebalance.ts';
import { ClassicSync } from './classic-sync.ts';

/** State of a downgraded consumer group that is not stored in its record. */
interface Adopted {
  readonly protocols: ReadonlyMap<string, readonly MemberProtocol[]>;
  readonly rebalance: boolean;
}

/**
 * Manages the classic groups of a shard: handles requests, replays records, and reacts to loading and
 * unloading.
 */
export class ClassicGroups {
  readonly #state: GroupState;
  readonly #rebalance: ClassicRebalance;
  readonly #join: ClassicJoin;
  readonly #sync: ClassicSync;

  constructor(state: GroupState) {
    this.#state = state;
    this.#rebalance = new ClassicRebalance(state);
    this.#join = new ClassicJoin(state, this.#rebalance);
    this.#sync = new ClassicSync(state, this.#rebalance);
  }

  join(caller: Caller, request: JoinGroupRequest, answer: Answer<JoinAnswer>): ClassicResult {
    return this.#join.join(caller, request, answer);
  }

  sync(request: SyncGroupRequest, answer: Answer<SyncAnswer>): ClassicResult {
    return this.#sync.sync(request, answer);
  }

  leave(request: Pick<LeaveGroupRequest, 'groupId' | 'members'>): CoordinatorResult<LeaveAnswer> {
    return leaveGroup(this.#state, this.#rebalance, request);
  }

  /**
   * Finishes downgrading a consumer group on the next tick, by which time its record has been replayed or
   * rolled back.
   */
  adopt(groupId: string, generationId: number, init: Adopted): void {
    const { context } = this.#state;
    const timer = new CallbackTimer(() => this.#adopt(groupId, generationId, init));
    context.schedule(timer, 0);
  }

  #adopt(groupId: string, generationId: number, { protocols, rebalance }: Adopted): void {
    const group = this.#state.groups.get(groupId);
    if (!(group instanceof ClassicGroup) || group.generationId !== generationId) return;
    for (const member of group.members.values()) {
      const spoken = protocols.get(member.memberId);
      // A member that has rejoined in the meantime has already sent its protocols again.
      if (spoken !== undefined && group.state === 'Stable') {
        const { rebalanceTimeoutMs, sessionTimeoutMs } = member;
        group.update(member, { protocols: spoken, rebalanceTimeoutMs, sessionTimeoutMs }, null);
      }
      group.keepSession(member);
    }
    if (rebalance && group.state === 'Stable') {
      this.#state.context.perform(() => this.#rebalance.begin(group));
    }
  }

  create(groupId: string): ClassicGroup {
    const group = new ClassicGroup(this.#state.context, groupId);
    this.#rebalance.arm(group);
    this.#state.groups.set(groupId, group);
    return group;
  }

  /** Replays a group's record; null deletes the group. */
  replay({ group: groupId }: GroupMetadataKey, value: GroupMetadataValue | null): void {
    if (value === null) {
      this.#state.groups.delete(groupId);
      return;
    }
    const group = new ClassicGroup(this.#state.context, groupId);
    for (const member of value.members) {
      group.add(
        new ClassicMember({
          memberId: member.memberId,
          groupInstanceId: member.groupInstanceId,
          clientId: member.clientId,
          clientHost: member.clientHost,
          // Older record versions have no separate rebalance timeout.
          rebalanceTimeoutMs:
            member.rebalanceTimeout === -1 ? member.sessionTimeout : member.rebalanceTimeout,
          sessionTimeoutMs: member.sessionTimeout,
          protocolType: value.protocolType,
          protocols: [{ name: value.protocol ?? '', metadata: member.subscription }],
          assignment: member.assignment,
        }),
      );
    }
    group.restore(value);
    this.#rebalance.arm(group);
    this.#state.groups.set(groupId, group);
  }

  /** Starts the session timers. A group that exceeds the maximum size is rebalanced to shrink it. */
  onLoaded(): void {
    const { context, config } = this.#state;
    for (const group of this.#all()) {
      for (const member of group.members.values()) group.keepSession(member);
      if (group.members.size > config.maxGroupSize || group.awaitsRebalance)
        context.perform(() => this.#rebalance.begin(group));
    }
  }

  /** Fails pending requests with NOT_COORDINATOR so that clients find the new coordinator. */
  onUnloaded(): void {
    for (const group of this.#all()) {
      group.transitionTo('Dead');
      for (const member of group.members.values()) {
        group.answerJoin(member, failedJoin(member.memberId, ErrorCode.NOT_COORDINATOR));
        group.answerSync(member, { errorCode: ErrorCode.NOT_COORDINATOR, assignment: NO_ASSIGNMENT });
      }
    }
  }

  *#all(): IterableIterator<ClassicGroup> {
    for (const group of this.#state.groups.view().values()) {
      if (group instanceof ClassicGroup) yield group;
    }
  }

  checkInvariants(): void {
    for (const group of this.#all()) group.checkInvariants();
  }
}
