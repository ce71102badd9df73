import type { GroupState } from '../group-state.ts';
import { type Fence, MemberTimeouts } from '../modern/member-timeouts.ts';
import type { ConsumerGroup } from './consumer-group.ts';
import { type ConsumerMember, MemberState } from './consumer-member.ts';

export type FenceMember = Fence<ConsumerGroup, ConsumerMember>;

/** Tracks the timeouts of consumer group members. */
export class ConsumerSessions extends MemberTimeouts<ConsumerGroup, ConsumerMember> {
  constructor(state: GroupState, fence: FenceMember) {
    super(state, 'consumer', fence);
  }

  /**
   * Starts the rebalance timeout, within which the member must revoke its partitions. Does nothing if the
   * member has none to revoke, or is a classic member, which gets a join timeout instead.
   */
  scheduleRebalanceTimeout(groupId: string, member: ConsumerMember): void {
    if (member.classic !== null || member.state !== MemberState.UNREVOKED_PARTITIONS) return;
    const { memberEpoch } = member;
    this.schedule(groupId, member.memberId, {
      kind: 'rebalance',
      delayMs: member.rebalanceTimeoutMs,
      stillApplies: (current) =>
        current.state === MemberState.UNREVOKED_PARTITIONS && current.memberEpoch === memberEpoch,
    });
  }

  /** Starts the timeout for a classic member to rejoin, unless it is already running. */
  scheduleJoinTimeout(groupId: string, { memberId, rebalanceTimeoutMs }: ConsumerMember): void {
    if (this.isScheduled(groupId, memberId, 'join')) return;
    this.schedule(groupId, memberId, { kind: 'join', delayMs: rebalanceTimeoutMs, stillApplies: isClassic });
  }

  /**
   * Starts the timeout for a classic member to send SyncGroup after it has joined, and cancels its join
   * timeout.
   */
  scheduleSyncTimeout(groupId: string, memberId: string, timeoutMs: number): void {
    this.cancel(groupId, memberId, 'join');
    this.schedule(groupId, memberId, { kind: 'sync', delayMs: timeoutMs, stillApplies: isClassic });
  }

  cancelSyncTimeout(groupId: string, memberId: string): void {
    this.cancel(groupId, memberId, 'sync');
  }
}

function isClassic({ classic }: ConsumerMember): boolean {
  return classic !== null;
}
