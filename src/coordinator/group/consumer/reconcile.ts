import type { Uuid } from '../../../base/uuid.ts';
import { type ConsumerMember, MemberState } from './consumer-member.ts';
import { NO_EPOCH } from './partition-epochs.ts';
import { holdsAny, type Partitions, type TopicPartitions } from './partitions.ts';

/** Input for computing a member's next assignment. */
export interface Reconciliation {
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
 *     UNREVOKED_PARTITIONS   still owns partitions to revoke       unchanged
 *     UNREVOKED_PARTITIONS   has revoked them                      (next)
 *     UNRELEASED_PARTITIONS                                        (next)
 *     UNKNOWN                reports that it owns nothing          (next)
 *
 *     (next)  partitions to revoke            UNREVOKED_PARTITIONS at its current epoch
 *             a target partition is not free  UNRELEASED_PARTITIONS at the target epoch, with the free partitions
 *             else                            STABLE at the target epoch
 */
export function reconcile(member: ConsumerMember, input: Reconciliation): ConsumerMember | null {
  switch (member.state) {
    case MemberState.STABLE:
      if (member.memberEpoch !== input.targetEpoch) return next(member, member.memberEpoch, input);
      return input.hasSubscriptionChanged ? giveUpUnsubscribed(member, input) : member;
    case MemberState.UNREVOKED_PARTITIONS:
      if (!stillOwns(member.pendingRevocation, input)) return next(member, member.memberEpoch, input);
      return input.hasSubscriptionChanged ? giveUpUnsubscribed(member, input) : member;
    case MemberState.UNRELEASED_PARTITIONS:
      return next(member, member.memberEpoch, input);
    case MemberState.UNKNOWN:
      if (input.owned === null || input.owned.length > 0) return null;
      return next(member, input.targetEpoch, input);
  }
}

/** A member that does not report its partitions is assumed to still own them. */
function stillOwns(revoked: Partitions, { owned }: Reconciliation): boolean {
  return owned === null || holdsAny(revoked, owned);
}

/**
 * Revokes partitions of unsubscribed topics without waiting for a new target. Their next owner waits until
 * the revocation is confirmed.
 */
function giveUpUnsubscribed(member: ConsumerMember, input: Reconciliation): ConsumerMember {
  const assigned = new Map<Uuid, readonly number[]>();
  const revoked = new Map(member.pendingRevocation);
  for (const [topicId, numbers] of member.assigned) {
    if (input.isSubscribedTo(topicId)) assigned.set(topicId, numbers);
    else revoked.set(topicId, union(revoked.get(topicId), numbers));
  }
  if (assigned.size === member.assigned.size) return member;
  if (!stillOwns(revoked, input)) return { ...member, assigned };
  return { ...member, state: MemberState.UNREVOKED_PARTITIONS, assigned, pendingRevocation: revoked };
}

function next(member: ConsumerMember, memberEpoch: number, input: Reconciliation): ConsumerMember {
  const kept = new Map<Uuid, readonly number[]>();
  const revoked = new Map<Uuid, readonly number[]>();
  const added = new Map<Uuid, readonly number[]>();
  let unreleased = false;
  for (const topicId of new Set([...input.target.keys(), ...member.assigned.keys()])) {
    const subscribed = input.isSubscribedTo(topicId);
    const wanted = new Set(subscribed ? input.target.get(topicId) : undefined);
    const assigned = member.assigned.get(topicId) ?? [];
    const pending = member.pendingRevocation.get(topicId) ?? [];
    put(
      kept,
      topicId,
      assigned.filter((partition) => wanted.has(partition)),
    );
    put(
      revoked,
      topicId,
      assigned.filter((partition) => !wanted.has(partition)),
    );
    for (const partition of assigned) wanted.delete(partition);
    const free = [...wanted].filter(
      (partition) => input.partitionEpoch(topicId, partition) === NO_EPOCH || pending.includes(partition),
    );
    if (free.length < wanted.size) unreleased = true;
    put(added, topicId, free);
  }
  if (revoked.size > 0 && stillOwns(revoked, input)) {
    return moved(member, {
      state: MemberState.UNREVOKED_PARTITIONS,
      memberEpoch,
      assigned: kept,
      pendingRevocation: revoked,
    });
  }
  for (const [topicId, numbers] of added) kept.set(topicId, union(kept.get(topicId), numbers));
  return moved(member, {
    state: unreleased ? MemberState.UNRELEASED_PARTITIONS : MemberState.STABLE,
    memberEpoch: input.targetEpoch,
    assigned: kept,
    pendingRevocation: new Map(),
  });
}

function moved(
  member: ConsumerMember,
  to: Pick<ConsumerMember, 'state' | 'memberEpoch' | 'assigned' | 'pendingRevocation'>,
): ConsumerMember {
  return { ...member, ...to, previousMemberEpoch: member.memberEpoch };
}

function put(into: Map<Uuid, readonly number[]>, topicId: Uuid, numbers: readonly number[]): void {
  if (numbers.length > 0) into.set(topicId, numbers);
}

function union(a: readonly number[] | undefined, b: readonly number[]): readonly number[] {
  return [...new Set([...(a ?? []), ...b])].sort((x, y) => x - y);
}
