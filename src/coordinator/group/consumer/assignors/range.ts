import type { Steps } from '../../../../base/steps.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import { type Partitions, partitionCountOf } from '../../modern/partitions.ts';
import type { GroupSpec, MemberSpec } from '../../modern/assignor.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';

/** Assignment progress for one topic. */
interface Range {
  readonly partitionCount: number;
  quota: number;
  extraPartitions: number;
  nextPartition: number;
}

/**
 * The `range` assignor. Each topic is divided into one contiguous partition range per subscriber, and the
 * first subscribers get one extra partition if the division is uneven. Static members come first, ordered by
 * instance id, followed by dynamic members ordered by member id. As a result, topics with the same partition
 * count and subscribers are co-partitioned, and a static member keeps its partitions when it rejoins under a
 * new member id.
 */
export function* assignRange(spec: GroupSpec, budget: WorkBudget): Steps<ReadonlyMap<string, Partitions>> {
  const members = [...spec.members].sort(byInstanceThenMember);
  const subscribers = new Map<Uuid, number>();
  for (const { topicIds } of members) {
    for (const topicId of topicIds) subscribers.set(topicId, (subscribers.get(topicId) ?? 0) + 1);
    if (budget.shouldYield(topicIds.size)) yield;
  }
  const ranges = new Map<Uuid, Range>();
  for (const [topicId, count] of subscribers) {
    const partitionCount = spec.partitionCount(topicId);
    ranges.set(topicId, {
      partitionCount,
      quota: Math.floor(partitionCount / count),
      extraPartitions: partitionCount % count,
      nextPartition: 0,
    });
  }
  const targets = new Map<string, Partitions>();
  for (const member of members) {
    const target = takeRanges(member, ranges);
    targets.set(member.memberId, target);
    if (budget.shouldYield(member.topicIds.size + partitionCountOf(target))) yield;
  }
  return targets;
}

function takeRanges({ topicIds }: MemberSpec, ranges: ReadonlyMap<Uuid, Range>): Partitions {
  const assignment = new Map<Uuid, readonly number[]>();
  for (const topicId of topicIds) {
    const range = ranges.get(topicId) as Range;
    const start = range.nextPartition;
    const length = range.quota + (range.extraPartitions > 0 ? 1 : 0);
    if (range.extraPartitions > 0) range.extraPartitions--;
    range.nextPartition = Math.min(start + length, range.partitionCount);
    if (range.nextPartition > start) {
      assignment.set(
        topicId,
        Array.from({ length: range.nextPartition - start }, (_, i) => start + i),
      );
    }
  }
  return assignment;
}

function byInstanceThenMember(a: MemberSpec, b: MemberSpec): number {
  if (a.instanceId !== null && b.instanceId !== null) return compare(a.instanceId, b.instanceId);
  if (a.instanceId !== null) return -1;
  if (b.instanceId !== null) return 1;
  return compare(a.memberId, b.memberId);
}

function compare(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
