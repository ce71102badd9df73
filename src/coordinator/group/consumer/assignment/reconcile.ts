import type { Uuid } from '../../../../base/uuid.ts';
import { type ConsumerMember, MemberState } from '../consumer-member.ts';
import { NO_EPOCH } from '../partition-epochs.ts';
import { containsAny, type Partitions, type TopicPartitions } from '../../modern/partitions.ts';

/** Input for computing a member's next assignment. */
export interface ReconciliationInput {
  readonly targetEpoch: number;
  readonly target: Partitions;
  readonly hasSubscriptionChanged: boolean;
  /** The partitions the member reports owning; null if the request does not report them. */
  readonly owned: readonly TopicPartitions[] | null;
  isSubscribedTo(topicId: Uuid): boolean;
  /** Returns the epoch of the partition's owner, or `NO_EPOCH` if it has none. */
  partitionEpoch(topicId: Uuid, partition: number): number;
}

/**
 * Moves a member one step toward its target assignment (KIP-848, "Reconciliation"). Returns null if the
 * member is in an unknown state and must rejoin.
 *
 *     state                  condition                             next state
 *     STABLE                 at the target epoch                   unchanged, but revokes unsubscribed topics
 *     STABLE                 below the target epoch                (next)
 *     UNREVOKED_PARTITIONS   still owns partitions to revoke       unchanged, but revokes unsubscribed topics
 *     UNREVOKED_PARTITIONS   has revoked them                      (next)
 *     UNRELEASED_PARTITIONS                                        (next)
 *     UNKNOWN                reports that it owns nothing          (next)
 *
 * (next) is the first of these cases that applies:
 *
 *     (next)  owns partitions to revoke       UNREVOKED_PARTITIONS at its current epoch
 *             a target partition is not free  UNRELEASED_PARTITIONS at the target epoch, with the free ones
 *             else                            STABLE at the target epoch
 */
export function reconcile(member: ConsumerMember, input: ReconciliationInput): ConsumerMember | null {
  switch (member.state) {
    case MemberState.STABLE:
      if (member.memberEpoch !== input.targetEpoch)
        return computeNextAssignment(member, member.memberEpoch, input);
      return input.hasSubscriptionChanged ? revokeUnsubscribed(member, input) : member;
    case MemberState.UNREVOKED_PARTITIONS:
      if (!stillOwns(member.pendingRevocation, input))
        return computeNextAssignment(member, member.memberEpoch, input);
      return input.hasSubscriptionChanged ? revokeUnsubscribed(member, input) : member;
    case MemberState.UNRELEASED_PARTITIONS:
      return computeNextAssignment(member, member.memberEpoch, input);
    case MemberState.UNKNOWN:
      if (input.owned === null || input.owned.length > 0) return null;
      return computeNextAssignment(member, input.targetEpoch, input);
  }
}

/** A member that does not report its partitions is assumed to still own them. */
function stillOwns(revoked: Partitions, { owned }: ReconciliationInput): boolean {
  return owned === null || containsAny(revoked, owned);
}

/**
 * Revokes partitions of unsubscribed topics without waiting for a new target. Their next owner waits until
 * the revocation is confirmed.
 */
function revokeUnsubscribed(member: ConsumerMember, input: ReconciliationInput): ConsumerMember {
  const assigned = new Map<Uuid, readonly number[]>();
  const revoked = new Map(member.pendingRevocation);
  for (const [topicId, partitionIds] of member.assigned) {
    if (input.isSubscribedTo(topicId)) assigned.set(topicId, partitionIds);
    else revoked.set(topicId, union(revoked.get(topicId), partitionIds));
  }
  if (assigned.size === member.assigned.size) return member;
  if (!stillOwns(revoked, input)) return { ...member, assigned };
  return { ...member, state: MemberState.UNREVOKED_PARTITIONS, assigned, pendingRevocation: revoked };
}

function computeNextAssignment(
  member: ConsumerMember,
  memberEpoch: number,
  input: ReconciliationInput,
): ConsumerMember {
  const kept = new Map<Uuid, readonly number[]>();
  const revoked = new Map<Uuid, readonly number[]>();
  const added = new Map<Uuid, readonly number[]>();
  let hasUnreleased = false;
  for (const topicId of new Set([...input.target.keys(), ...member.assigned.keys()])) {
    const subscribed = input.isSubscribedTo(topicId);
    const targetPartitions = new Set(subscribed ? input.target.get(topicId) : undefined);
    const assigned = member.assigned.get(topicId) ?? [];
    const pending = member.pendingRevocation.get(topicId) ?? [];
    setIfNotEmpty(
      kept,
      topicId,
      assigned.filter((partition) => targetPartitions.has(partition)),
    );
    setIfNotEmpty(
      revoked,
      topicId,
      assigned.filter((partition) => !targetPartitions.has(partition)),
    );
    for (const partition of assigned) targetPartitions.delete(partition);
    // A partition is free if it has no owner, or if this member itself was revoking it.
    const free = [...targetPartitions].filter(
      (partition) => input.partitionEpoch(topicId, partition) === NO_EPOCH || pending.includes(partition),
    );
    if (free.length < targetPartitions.size) hasUnreleased = true;
    setIfNotEmpty(added, topicId, free);
  }
  if (revoked.size > 0 && stillOwns(revoked, input)) {
    return transition(member, {
      state: MemberState.UNREVOKED_PARTITIONS,
      memberEpoch,
      assigned: kept,
      pendingRevocation: revoked,
    });
  }
  for (const [topicId, partitionIds] of added) kept.set(topicId, union(kept.get(topicId), partitionIds));
  return transition(withoutRevokedEpochs(member), {
    state: hasUnreleased ? MemberState.UNRELEASED_PARTITIONS : MemberState.STABLE,
    memberEpoch: input.targetEpoch,
    assigned: kept,
    pendingRevocation: new Map(),
  });
}

/** A partition that the member has revoked and now gets back is assigned anew, with the new epoch. */
function withoutRevokedEpochs(member: ConsumerMember): ConsumerMember {
  if (member.pendingRevocation.size === 0) return member;
  const assignmentEpochs = new Map(member.assignmentEpochs);
  for (const [topicId, partitionIds] of member.pendingRevocation) {
    const epochs = new Map(assignmentEpochs.get(topicId));
    for (const partition of partitionIds) epochs.delete(partition);
    assignmentEpochs.set(topicId, epochs);
  }
  return { ...member, assignmentEpochs };
}

function transition(
  member: ConsumerMember,
  changes: Pick<ConsumerMember, 'state' | 'memberEpoch' | 'assigned' | 'pendingRevocation'>,
): ConsumerMember {
  return { ...member, ...changes, previousMemberEpoch: member.memberEpoch };
}

function setIfNotEmpty(
  partitions: Map<Uuid, readonly number[]>,
  topicId: Uuid,
  partitionIds: readonly number[],
): void {
  if (partitionIds.length > 0) partitions.set(topicId, partitionIds);
}

function union(a: readonly number[] | undefined, b: readonly number[]): readonly number[] {
  return [...new Set([...(a ?? []), ...b])].sort((x, y) => x - y);
}
