import { ErrorCode } from '../../../base/errors.ts';
import { CallbackTimer } from '../../../base/timer-wheel.ts';
import type { GroupMetadataKey, GroupMetadataValue } from '../../../protocol/records/group-metadata.ts';
import type { JoinGroupRequest } from '../../../protocol/messages/join-group.ts';
import type { LeaveGroupRequest } from '../../../protocol/messages/leave-group.ts';
import type { SyncGroupRequest } from '../../../protocol/messages/sync-group.ts';
import type { ResponseCallback, CoordinatorResult } from '../../runtime/coordinator-result.ts';
import type { GroupState } from '../group-state.ts';
import { ClassicGroup } from './classic-group.ts';
import { type ClientInfo, ClassicJoin } from './classic-join.ts';
import { type LeaveGroupResponseData, leaveGroup } from './classic-leave.ts';
import {
  ClassicMember,
  type JoinGroupResponseData,
  type MemberProtocol,
  NO_ASSIGNMENT,
  type SyncGroupResponseData,
} from './classic-member.ts';
import { ClassicRebalance, type ClassicResult, joinErrorResponse } from './classic-rebalance.ts';
import { ClassicSync } from './classic-sync.ts';

/** State of a downgraded consumer group that is not stored in its record. */
interface DowngradeState {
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

  join(
    client: ClientInfo,
    request: JoinGroupRequest,
    respond: ResponseCallback<JoinGroupResponseData>,
  ): ClassicResult {
    return this.#join.join(client, request, respond);
  }

  sync(request: SyncGroupRequest, respond: ResponseCallback<SyncGroupResponseData>): ClassicResult {
    return this.#sync.sync(request, respond);
  }

  leave(request: Pick<LeaveGroupRequest, 'groupId' | 'members'>): CoordinatorResult<LeaveGroupResponseData> {
    return leaveGroup(this.#state, this.#rebalance, request);
  }

  /**
   * Finishes downgrading a consumer group on the next tick, by which time its record has been replayed or
   * rolled back.
   */
  scheduleDowngradeCompletion(groupId: string, generationId: number, downgradeState: DowngradeState): void {
    const { context } = this.#state;
    const timer = new CallbackTimer(() => this.#completeDowngrade(groupId, generationId, downgradeState));
    context.schedule(timer, 0);
  }

  #completeDowngrade(groupId: string, generationId: number, { protocols, rebalance }: DowngradeState): void {
    const group = this.#state.groups.get(groupId);
    if (!(group instanceof ClassicGroup) || group.generationId !== generationId) return;
    for (const member of group.members.values()) {
      const memberProtocols = protocols.get(member.memberId);
      // Restore the protocols only in a stable group: once a rebalance has started, members send their
      // protocols again.
      if (memberProtocols !== undefined && group.state === 'Stable') {
        const { rebalanceTimeoutMs, sessionTimeoutMs } = member;
        group.update(member, { protocols: memberProtocols, rebalanceTimeoutMs, sessionTimeoutMs }, null);
      }
      group.resetSessionTimeout(member);
    }
    if (rebalance && group.state === 'Stable') {
      this.#state.context.perform(() => this.#rebalance.prepareRebalance(group));
    }
  }

  create(groupId: string): ClassicGroup {
    const group = new ClassicGroup(this.#state.context, groupId);
    this.#rebalance.initTimers(group);
    this.#state.groups.set(groupId, group);
    return group;
  }

  /** Replays a group's record; null deletes the group. */
  replay({ group: groupId }: GroupMetadataKey, value: GroupMetadataValue | null): void {
    if (value === null) {
      // A broker that skips share and streams records sees a simple group in their place, and may delete it.
      const type = this.#state.groups.get(groupId)?.type;
      if (type !== 'share' && type !== 'streams') this.#state.groups.delete(groupId);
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
    this.#rebalance.initTimers(group);
    this.#state.groups.set(groupId, group);
  }

  /**
   * Starts the session timers. Rebalances a group that exceeds the maximum size, or whose downgrade still
   * requires a rebalance.
   */
  onLoaded(): void {
    const { context, config } = this.#state;
    for (const group of this.#classicGroups()) {
      for (const member of group.members.values()) group.resetSessionTimeout(member);
      if (group.members.size > config.maxGroupSize || group.needsRebalance)
        context.perform(() => this.#rebalance.prepareRebalance(group));
    }
  }

  /** Fails pending requests with NOT_COORDINATOR so that clients find the new coordinator. */
  onUnloaded(): void {
    for (const group of this.#classicGroups()) {
      group.transitionTo('Dead');
      for (const member of group.members.values()) {
        group.completeJoinRequest(member, joinErrorResponse(member.memberId, ErrorCode.NOT_COORDINATOR));
        group.completeSyncRequest(member, {
          errorCode: ErrorCode.NOT_COORDINATOR,
          assignment: NO_ASSIGNMENT,
        });
      }
    }
  }

  *#classicGroups(): IterableIterator<ClassicGroup> {
    for (const group of this.#state.groups.view().values()) {
      if (group instanceof ClassicGroup) yield group;
    }
  }

  checkInvariants(): void {
    for (const group of this.#classicGroups()) group.checkInvariants();
  }
}
