import { assert } from '../../../../base/assert.ts';
import type { Steps } from '../../../../base/steps.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import type { Partitions } from '../partitions.ts';
import type { GroupSpec, MemberSpec } from './assignor.ts';
import type { Pace } from './pace.ts';

/** Partitions without an owner, in the order in which they are assigned. */
interface Free {
  readonly topicIds: Uuid[];
  readonly numbers: number[];
}

/** A member that has fewer partitions than its quota. */
interface Unfilled {
  readonly memberId: string;
  readonly quota: number;
}

/**
 * The `uniform` assignor for members with identical subscriptions. The quota is the total partition count
 * divided by the member count. Members keep their partitions up to the quota, and the remainder goes, one
 * each, to the first members that already own more than the quota. Unassigned partitions then fill up the
 * members below their quota. Runs in O(partitions + members).
 */
export function* assignUniformHomogeneous(
  spec: GroupSpec,
  pace: Pace,
): Steps<ReadonlyMap<string, Partitions>> {
  const partitionCounts = new Map<Uuid, number>();
  let total = 0;
  for (const topicId of spec.members[0]?.topicIds ?? []) {
    const count = spec.partitionCount(topicId);
    partitionCounts.set(topicId, count);
    total += count;
  }
  if (partitionCounts.size === 0) return new Map();
  const free = yield* findFree(spec, partitionCounts, pace);
  const memberCount = spec.members.length;
  const minimum = Math.floor(total / memberCount);
  let extras = total % memberCount;
  const targets = new Map<string, Partitions>();
  const unfilled: Unfilled[] = [];
  for (const [index, member] of spec.members.entries()) {
    let hasExtra = extras > 0;
    const kept = keep(member, { partitionCounts, quota: minimum + (hasExtra ? 1 : 0), free });
    let { quota } = kept;
    // The member does not need the extra partition, and enough members follow that can take it.
    if (quota > 0 && hasExtra && memberCount - index > extras) {
      quota--;
      hasExtra = false;
    }
    if (quota > 0) unfilled.push({ memberId: member.memberId, quota });
    if (hasExtra) extras--;
    targets.set(member.memberId, kept.assignment);
    if (pace.isOver(1 + member.assignment.size)) yield;
  }
  let at = 0;
  for (const { memberId, quota } of unfilled) {
    const before = targets.get(memberId);
    assert(before !== undefined, 'unfilled member must have a target assignment');
    targets.set(memberId, filled(before, free, { start: at, end: at + quota }));
    at += quota;
    if (pace.isOver(1 + before.size + quota)) yield;
  }
  assert(at >= free.numbers.length, 'all partitions must be assigned');
  return targets;
}

function* findFree(spec: GroupSpec, partitionCounts: ReadonlyMap<Uuid, number>, pace: Pace): Steps<Free> {
  const assigned = new Map<Uuid, Uint8Array>();
  for (const [topicId, count] of partitionCounts) assigned.set(topicId, new Uint8Array(count));
  for (const { assignment } of spec.members) {
    for (const [topicId, numbers] of assignment) {
      const flags = assigned.get(topicId);
      if (flags !== undefined) for (const number of numbers) flags[number] = 1;
    }
    if (pace.isOver(1 + assignment.size)) yield;
  }
  const free: Free = { topicIds: [], numbers: [] };
  for (const [topicId, flags] of assigned) {
    for (let at = flags.indexOf(0); at !== -1; at = flags.indexOf(0, at + 1)) {
      free.topicIds.push(topicId);
      free.numbers.push(at);
    }
    if (pace.isOver(1 + (flags.length >> 4))) yield;
  }
  return free;
}

/**
 * Returns the part of a member's previous target that fits the quota, and the unused quota. Excess partitions
 * are added to `unassigned`. An unchanged assignment reuses its map, which avoids an allocation per member.
 */
function keep(
  { assignment }: MemberSpec,
  bounds: {
    readonly partitionCounts: ReadonlyMap<Uuid, number>;
    readonly quota: number;
    readonly free: Free;
  },
): { readonly assignment: Partitions; readonly quota: number } {
  const { partitionCounts, free } = bounds;
  let left = bounds.quota;
  let changed: Map<Uuid, readonly number[]> | null = null;
  for (const [topicId, all] of assignment) {
    const partitionCount = partitionCounts.get(topicId) ?? 0;
    // The log may name partitions that do not exist; they are ignored.
    const there = (all.at(-1) ?? 0) < partitionCount ? all : all.filter((each) => each < partitionCount);
    const mine = there.length <= left ? there : there.slice(0, left);
    left -= mine.length;
    if (mine === all) continue;
    for (let i = mine.length; i < there.length; i++) {
      free.topicIds.push(topicId);
      free.numbers.push(there[i] as number);
    }
    changed ??= new Map(assignment);
    if (mine.length > 0) changed.set(topicId, mine);
    else changed.delete(topicId);
  }
  return { assignment: changed ?? assignment, quota: left };
}

/** Returns `previous` plus the unassigned partitions in `[start, end)`. */
function filled(
  before: Partitions,
  free: Free,
  { start, end }: { readonly start: number; readonly end: number },
): Partitions {
  const added = new Map<Uuid, number[]>();
  for (let at = start; at < end && at < free.numbers.length; at++) {
    const topicId = free.topicIds[at] as Uuid;
    const numbers = added.get(topicId);
    if (numbers === undefined) added.set(topicId, [free.numbers[at] as number]);
    else numbers.push(free.numbers[at] as number);
  }
  const target = new Map(before);
  for (const [topicId, numbers] of added) {
    const kept = target.get(topicId);
    const all = kept === undefined ? numbers : [...kept, ...numbers];
    target.set(
      topicId,
      all.sort((a, b) => a - b),
    );
  }
  return target;
}
