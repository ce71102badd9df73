import type { Steps } from '../../../base/steps.ts';
import type { Uuid } from '../../../base/uuid.ts';
import type { TopicsImage } from '../../../metadata/topics/topics-image.ts';
import type { GroupState } from '../group-state.ts';
import type { MemberSpec } from '../modern/assignor.ts';
import { NO_PARTITIONS, type Partitions, recordCost, samePartitions } from '../modern/partitions.ts';
import type { AssignmentPolicy, TargetChange } from '../modern/target-assigner.ts';
import type { WorkBudget } from '../../../base/work-budget.ts';
import type { ShareGroup } from './share-group.ts';
import { targetAssignmentRecord, targetEpochRecord } from './share-records.ts';
import { assignSimple } from './simple-assignor.ts';

export function shareAssignmentPolicy(state: GroupState): AssignmentPolicy<ShareGroup, Partitions> {
  return {
    type: 'share',
    computeChanges: (group, budget) => changedTargets(group, state.metadata().topics, budget),
    // Members may share a partition, so any order is valid.
    orderWrites: (changes) => changes,
    staticMemberId: () => undefined,
    recordCost,
    targetRecord: targetAssignmentRecord,
    epochRecord: targetEpochRecord,
  };
}

/** True if a partition has been initialized since the target assignment was computed. */
export function hasUnassignedPartitions(group: ShareGroup, topics: TopicsImage): boolean {
  const unassigned = new Map(
    [...assignablePartitions(group, topics)].map(([id, list]) => [id, new Set(list)]),
  );
  for (const target of group.data.targetAssignment.values())
    for (const [topicId, partitions] of target)
      for (const partition of partitions) unassigned.get(topicId)?.delete(partition);
  return [...unassigned.values()].some(({ size }) => size > 0);
}

/** Returns the initialized partitions of the subscribed topics that still exist. */
function assignablePartitions(group: ShareGroup, topics: TopicsImage): Partitions {
  const assignable = new Map<Uuid, readonly number[]>();
  for (const { topicId, partitions } of group.data.storedTopics.initialized.values()) {
    const topic = topics.byId(topicId);
    if (topic !== undefined && group.isSubscribedTo(topic.name) && partitions.length > 0)
      assignable.set(topicId, partitions);
  }
  return assignable;
}

function* changedTargets(
  group: ShareGroup,
  topics: TopicsImage,
  budget: WorkBudget,
): Steps<readonly TargetChange<Partitions>[]> {
  const { targetAssignment } = group.data;
  const members: MemberSpec[] = [];
  for (const { memberId, subscribedTopicNames } of group.members.values()) {
    const topicIds = new Set(subscribedTopicNames.flatMap((name) => topics.byName(name)?.id ?? []));
    members.push({
      memberId,
      instanceId: null,
      topicIds,
      assignment: targetAssignment.get(memberId) ?? NO_PARTITIONS,
    });
    if (budget.shouldYield(subscribedTopicNames.length)) yield;
  }
  members.sort((a, b) => (a.memberId < b.memberId ? -1 : 1));
  const changes: TargetChange<Partitions>[] = [];
  for (const [memberId, after] of yield* assignSimple(members, assignablePartitions(group, topics), budget)) {
    const before = targetAssignment.get(memberId) ?? null;
    if (before === null || !samePartitions(before, after))
      changes.push({ memberId, instanceId: null, before, after });
    if (budget.shouldYield(recordCost(after))) yield;
  }
  return changes;
}
