import type { Steps } from '../../../base/steps.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { MemberSpec } from '../modern/assignor.ts';
import type { Partitions } from '../modern/partitions.ts';
import type { WorkBudget } from '../../../base/work-budget.ts';

/** A member's share of one pool of partitions. */
interface Seat {
  readonly member: MemberSpec;
  readonly held: Set<Slot>;
}

interface Slot {
  readonly topicId: Uuid;
  readonly partition: number;
  holderCount: number;
}

/**
 * The `simple` assignor. Every partition gets at least one of its subscribers, and every member at least one
 * partition; partitions are shared only if there are more members than partitions. Members keep their
 * partitions as far as balance allows. If the subscriptions differ, each topic is balanced separately.
 */
export function* assignSimple(
  members: readonly MemberSpec[],
  assignable: Partitions,
  budget: WorkBudget,
): Steps<ReadonlyMap<string, Partitions>> {
  const subscribers = new Map<Uuid, MemberSpec[]>();
  for (const member of members) {
    for (const topicId of member.topicIds) {
      if (assignable.has(topicId)) listOf(subscribers, topicId).push(member);
    }
    if (budget.shouldYield(member.topicIds.size)) yield;
  }
  const isHomogeneous = [...subscribers.values()].every(({ length }) => length === members.length);
  const topicIds = [...subscribers.keys()].sort();
  const pools = isHomogeneous ? [topicIds] : topicIds.map((topicId) => [topicId]);
  const targets = new Map(members.map(({ memberId }) => [memberId, new Map<Uuid, number[]>()]));
  for (const [i, pool] of pools.entries()) {
    const candidates = subscribers.get(pool[0] as Uuid) ?? [];
    // Rotate the members, so that the remainders of different topics do not all go to the same ones.
    const start = i % Math.max(candidates.length, 1);
    const seats = [...candidates.slice(start), ...candidates.slice(0, start)].map(
      (member): Seat => ({ member, held: new Set() }),
    );
    yield* distribute(seats, slotsOf(pool, assignable), budget);
    for (const { member, held } of seats) {
      const target = targets.get(member.memberId) as Map<Uuid, number[]>;
      for (const { topicId, partition } of held) listOf(target, topicId).push(partition);
      if (budget.shouldYield(held.size)) yield;
    }
  }
  for (const target of targets.values()) for (const list of target.values()) list.sort((a, b) => a - b);
  return targets;
}

type Slots = ReadonlyMap<Uuid, ReadonlyMap<number, Slot>>;

function slotsOf(topicIds: readonly Uuid[], assignable: Partitions): Slots {
  const slotsOfTopic = (topicId: Uuid): Map<number, Slot> =>
    new Map(assignable.get(topicId)?.map((partition) => [partition, { topicId, partition, holderCount: 0 }]));
  return new Map(topicIds.map((topicId) => [topicId, slotsOfTopic(topicId)]));
}

function* distribute(seats: readonly Seat[], slots: Slots, budget: WorkBudget): Steps<void> {
  const all = [...slots.values()].flatMap((byPartition) => [...byPartition.values()]);
  if (all.length === 0) return;
  const sharing = Math.ceil(seats.length / all.length);
  const quota = Math.floor((all.length * sharing) / seats.length);
  // This many members get one partition more than the quota.
  let extras = (all.length * sharing) % seats.length;
  for (const seat of seats) {
    keepPrevious(seat, slots, { sharing, limit: quota });
    if (budget.shouldYield(quota)) yield;
  }
  for (const seat of seats) {
    if (extras === 0 || seat.held.size < quota) continue;
    keepPrevious(seat, slots, { sharing, limit: quota + 1 });
    if (seat.held.size > quota) extras--;
    if (budget.shouldYield(quota)) yield;
  }
  // Partitions without a holder come first, in case the members that remain cannot take every share.
  const open = all
    .filter(({ holderCount }) => holderCount < sharing)
    .sort((a, b) => a.holderCount - b.holderCount);
  for (const limit of [quota, quota + 1]) {
    const hungry = new Set(seats.filter(({ held }) => held.size < limit));
    for (const slot of open) {
      for (const seat of hungry) {
        if (slot.holderCount === sharing) break;
        take(seat, slot);
        if (seat.held.size === limit) hungry.delete(seat);
      }
      if (budget.shouldYield(sharing)) yield;
    }
  }
}

function keepPrevious(
  seat: Seat,
  slots: Slots,
  { sharing, limit }: { readonly sharing: number; readonly limit: number },
): void {
  for (const [topicId, byPartition] of slots) {
    for (const partition of seat.member.assignment.get(topicId) ?? []) {
      if (seat.held.size === limit) return;
      const slot = byPartition.get(partition);
      if (slot !== undefined && slot.holderCount < sharing) take(seat, slot);
    }
  }
}

function take({ held }: Seat, slot: Slot): void {
  if (held.has(slot)) return;
  held.add(slot);
  slot.holderCount++;
}

function listOf<K, V>(map: Map<K, V[]>, key: K): V[] {
  let list = map.get(key);
  if (list === undefined) map.set(key, (list = []));
  return list;
}
