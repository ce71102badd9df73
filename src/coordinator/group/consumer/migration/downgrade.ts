import { ClassicGroup } from '../../classic/classic-group.ts';
import { ClassicMember, type MemberProtocol } from '../../classic/classic-member.ts';
import type { CoordinatorRecord } from '../../../runtime/coordinator-record.ts';
import type { GroupState } from '../../group-state.ts';
import type { ConsumerGroup } from '../consumer-group.ts';
import { type ConsumerMember, MemberState, ownedPartitions } from '../consumer-member.ts';
import { readSubscription, writeAssignment } from './embedded-protocol.ts';
import { groupTombstones } from '../records/group-tombstones.ts';
import { NO_PARTITIONS, samePartitions } from '../../modern/partitions.ts';

/** Takes over a consumer group that has been downgraded to a classic group. */
export interface DowngradeHandler {
  /**
   * On the next tick, when the records have been replayed, starts the session timers and, if `rebalance` is
   * set, a rebalance. Does nothing unless the group is then a classic group with this generation.
   * @param init `protocols` has all protocols that each member supports, since the record stores only one
   */
  scheduleDowngradeCompletion(
    groupId: string,
    generationId: number,
    init: { readonly protocols: ReadonlyMap<string, readonly MemberProtocol[]>; readonly rebalance: boolean },
  ): void;
}

/**
 * True if at least one member remains, all remaining members use the classic protocol, and the migration
 * policy and the maximum classic group size allow a downgrade.
 */
export function canDowngrade(
  state: GroupState,
  group: ConsumerGroup,
  leaving: readonly ConsumerMember[],
): boolean {
  const { config } = state;
  const remaining = group.members.size - leaving.length;
  const classicLeaving = leaving.filter(({ classic }) => classic !== null).length;
  return (
    remaining > 0 &&
    group.data.classicMemberCount - classicLeaving === remaining &&
    config.consumer.downgradeEnabled &&
    remaining <= config.maxGroupSize
  );
}

/**
 * True if the group can be downgraded once a static classic member replaces the last member that uses the
 * consumer protocol.
 */
export function canDowngradeAfterReplacing(
  state: GroupState,
  group: ConsumerGroup,
  replaced: ConsumerMember,
): boolean {
  const { config } = state;
  return (
    replaced.classic === null &&
    group.data.classicMemberCount === group.members.size - 1 &&
    config.consumer.downgradeEnabled &&
    group.members.size <= config.maxGroupSize
  );
}

/**
 * Returns the records that convert a non-empty consumer group to a classic group, or null if a member's
 * metadata is malformed. The group epoch becomes the generation. The consumer members' timers keep running
 * but have no effect when they fire.
 *
 * Each member is assigned the partitions it currently owns, whereas Kafka assigns its target. If the group
 * rebalances, this assignment is read only if the group is upgraded again before the rebalance completes, and
 * then no member may receive a partition that another still owns. If it does not rebalance, all members have
 * already reached their targets.
 *
 * @param change `leavingIds` has the ids of the members to omit
 */
export function downgrade(
  deps: {
    readonly state: GroupState;
    readonly downgradeHandler: DowngradeHandler;
  },
  group: ConsumerGroup,
  change: { readonly leavingIds: ReadonlySet<string>; readonly rebalance: boolean },
): readonly CoordinatorRecord[] | null {
  const { state, downgradeHandler } = deps;
  const { groupId, groupEpoch } = group;
  const classic = new ClassicGroup(state.context, groupId);
  const protocols = new Map<string, readonly MemberProtocol[]>();
  for (const [memberId, member] of group.members) {
    if (change.leavingIds.has(memberId) || member.classic === null) continue;
    protocols.set(memberId, member.classic.supportedProtocols);
    classic.add(toClassicMember(member, member.classic));
  }
  classic.generationId = groupEpoch;
  classic.protocolName = classic.selectProtocol();
  const assignments = new Map<string, Buffer>();
  for (const member of classic.members.values()) {
    const subscription = readSubscription(member.metadata(classic.protocolName) ?? Buffer.alloc(0));
    if (subscription === null) return null;
    const owned = ownedPartitions(group.members.get(member.memberId) as ConsumerMember);
    assignments.set(member.memberId, writeAssignment(owned, state.metadata(), subscription.version));
  }
  // A record with members but no leader indicates on replay that a rebalance is pending.
  if (change.rebalance) classic.leaderId = null;
  downgradeHandler.scheduleDowngradeCompletion(groupId, groupEpoch, {
    protocols,
    rebalance: change.rebalance,
  });
  return [...groupTombstones(group.data), classic.toRecord(assignments)];
}

/** True if every member is stable at the group epoch and has its target assignment. */
export function isReconciled(group: ConsumerGroup): boolean {
  for (const [memberId, member] of group.members) {
    const target = group.data.targetAssignment.get(memberId) ?? NO_PARTITIONS;
    if (member.memberEpoch !== group.groupEpoch || member.state !== MemberState.STABLE) return false;
    if (!samePartitions(member.assigned, target)) return false;
  }
  return true;
}

function toClassicMember(
  member: ConsumerMember,
  classic: NonNullable<ConsumerMember['classic']>,
): ClassicMember {
  return new ClassicMember({
    memberId: member.memberId,
    groupInstanceId: member.instanceId,
    clientId: member.clientId,
    clientHost: member.clientHost,
    rebalanceTimeoutMs: member.rebalanceTimeoutMs,
    sessionTimeoutMs: classic.sessionTimeoutMs,
    protocolType: 'consumer',
    protocols: classic.supportedProtocols,
    assignment: Buffer.alloc(0),
  });
}
