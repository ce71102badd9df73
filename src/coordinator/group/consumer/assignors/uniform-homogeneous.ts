import { assert } from '../../../../base/assert.ts';
import type { Steps } from '../../../../base/steps.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import type { Partitions } from '../../modern/partitions.ts';
import type { GroupSpec, MemberSpec } from '../../modern/assignor.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';

/** Partitions without an owner, in the order in which they are assigned. */
interface UnassignedPartitions {
  readonly topicIds: Uuid[];
  readonly partitions: number[];
}

/** A member that has fewer partitions than its quota. */
interface UnfilledMember {
  readonly memberId: string;
  readonly remainingQuota: number;
}

/**
 * The `uniform` assignor for members with identical subscriptions. The quota is the total partition count
 * divided by the member count, and members keep their partitions up to the quota. The remainder of the
 * division raises some quotas by one: first for members that already own more than the quota, then for the
 * last members. Unassigned partitions then fill up the members below their quota. Runs in O(partitions +
 * members).
 */
export function* assignUniformHomogeneous(
  spec: GroupSpec,
  budget: WorkBudget,
): Steps<ReadonlyMap<string, Partitions>> {
  const partitionCounts = new Map<Uuid, number>();
  let total = 0;
  for (const topicId of spec.members[0]?.topicIds ?? []) {
    const count = spec.partitionCount(topicId);
    partitionCounts.set(topicId, count);
    total += count;
  }
  if (partitionCounts.size === 0) return new Map();
  const unassigned = yield* findUnassigned(spec, partitionCounts, budget);
  const memberCount = spec.members.length;
  const minimum = Math.floor(total / memberCount);
  let extraPartitions = total % memberCount;
  const targets = new Map<string, Partitions>();
  const unfilled: UnfilledMember[] = [];
  for (const [index, member] of spec.members.entries()) {
    let hasExtra = extraPartitions > 0;
    const kept = retainUpToQuota(member, {
      partitionCounts,
      quota: minimum + (hasExtra ? 1 : 0),
      unassigned,
    });
    let { quota: remainingQuota } = kept;
    // The member does not need the extra partition, and enough members follow that can take it.
    if (remainingQuota > 0 && hasExtra && memberCount - index > extraPartitions) {
      remainingQuota--;
      hasExtra = false;
    }
    if (remainingQuota > 0) unfilled.push({ memberId: member.memberId, remainingQuota });
    if (hasExtra) extraPartitions--;
    targets.set(member.memberId, kept.assignment);
    if (budget.shouldYield(1 + member.assignment.size)) yield;
  }
  let position = 0;
  for (const { memberId, remainingQuota } of unfilled) {
    const previous = targets.get(memberId);
    assert(previous !== undefined, 'unfilled member must have a target assignment');
    targets.set(
      memberId,
      withAddedPartitions(previous, unassigned, { start: position, end: position + remainingQuota }),
    );
    position += remainingQuota;
    if (budget.shouldYield(1 + previous.size + remainingQuota)) yield;
  }
  assert(position >= unassigned.partitions.length, 'all partitions must be assigned');
  return targets;
}

function* findUnassigned(
  spec: GroupSpec,
  partitionCounts: ReadonlyMap<Uuid, number>,
  budget: WorkBudget,
): Steps<UnassignedPartitions> {
  const assigned = new Map<Uuid, Uint8Array>();
  for (const [topicId, count] of partitionCounts) assigned.set(topicId, new Uint8Array(count));
  for (const { assignment } of spec.members) {
    for (const [topicId, partitions] of assignment) {
      const flags = assigned.get(topicId);
      if (flags !== undefined) for (const partition of partitions) flags[partition] = 1;
    }
    if (budget.shouldYield(1 + assignment.size)) yield;
  }
  const unassigned: UnassignedPartitions = { topicIds: [], partitions: [] };
  for (const [topicId, flags] of assigned) {
    for (let position = flags.indexOf(0); position !== -1; position = flags.indexOf(0, position + 1)) {
      unassigned.topicIds.push(topicId);
      unassigned.partitions.push(position);
    }
    // Scanning flags is much cheaper than processing partitions, so 16 flags count as one unit.
    if (budget.shouldYield(1 + (flags.length >> 4))) yield;
  }
  return unassigned;
}

/**
 * Returns the part of a member's previous target that fits the quota, and the unused quota. Excess partitions
 * are added to `unassigned`. An unchanged assignment reuses its map, which avoids an allocation per member.
 */
function retainUpToQuota(
  { assignment }: MemberSpec,
  bounds: {
    readonly partitionCounts: ReadonlyMap<Uuid, number>;
    readonly quota: number;
    readonly unassigned: UnassignedPartitions;
  },
): { readonly assignment: Partitions; readonly quota: number } {
  const { partitionCounts, unassigned } = bounds;
  let remainingQuota = bounds.quota;
  let changed: Map<Uuid, readonly number[]> | null = null;
  for (const [topicId, owned] of assignment) {
    const partitionCount = partitionCounts.get(topicId) ?? 0;
    // Drop the partitions of unsubscribed or deleted topics, and any that are beyond the partition count.
    const existing =
      (owned.at(-1) ?? 0) < partitionCount ? owned : owned.filter((partition) => partition < partitionCount);
    const retained = existing.length <= remainingQuota ? existing : existing.slice(0, remainingQuota);
    remainingQuota -= retained.length;
    if (retained === owned) continue;
    for (let i = retained.length; i < existing.length; i++) {
      unassigned.topicIds.push(topicId);
      unassigned.partitions.push(existing[i] as number);
    }
    changed ??= new Map(assignment);
    if (retained.length > 0) changed.set(topicId, retained);
    else changed.delete(topicId);
  }
  return { assignment: changed ?? assignment, quota: remainingQuota };
}

/** Returns `previous` plus the unassigned partitions in `[start, end)`. */
function withAddedPartitions(
  previous: Partitions,
  unassigned: UnassignedPartitions,
  { start, end }: { readonly start: number; readonly end: number },
): Partitions {
  const added = new Map<Uuid, number[]>();
  for (let position = start; position < end && position < unassigned.partitions.length; position++) {
    const topicId = unassigned.topicIds[position] as Uuid;
    const partitions = added.get(topicId);
    if (partitions === undefined) added.set(topicId, [unassigned.partitions[position] as number]);
    else partitions.push(unassigned.partitions[position] as number);
  }
  const target = new Map(previous);
  for (const [topicId, partitions] of added) {
    const kept = target.get(topicId);
    const merged = kept === undefined ? partitions : [...kept, ...partitions];
    target.set(
      topicId,
      merged.sort((a, b) => a - b),
    );
  }
  return target;
}
