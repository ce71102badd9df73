import { assert } from '../../../../base/assert.ts';
import type { Steps } from '../../../../base/steps.ts';
import type { Uuid } from '../../../../base/uuid.ts';
import type { MetadataImage } from '../../../../metadata/metadata-image.ts';
import type { TopicImage } from '../../../../metadata/topics/topics-image.ts';
import type { Assignor, GroupSpec, MemberSpec } from '../../modern/assignor.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';
import { assignRange } from '../assignors/range.ts';
import { assignUniform } from '../assignors/uniform.ts';
import type { ConsumerGroup } from '../consumer-group.ts';
import { type ConsumerMember } from '../consumer-member.ts';
import { hasName } from '../../modern/sorted-names.ts';
import { NO_PARTITIONS, recordCost, type Partitions, samePartitions } from '../../modern/partitions.ts';
import type { TargetChange } from '../../modern/target-assigner.ts';

const ASSIGNORS: ReadonlyMap<string, Assignor> = new Map([
  ['uniform', assignUniform],
  ['range', assignRange],
]);

export const ASSIGNOR_NAMES: readonly string[] = [...ASSIGNORS.keys()];

/** Runs the assignor and returns the members whose target assignment has changed. */
export function* changedTargets(
  group: ConsumerGroup,
  image: MetadataImage,
  { defaultAssignor, budget }: { readonly defaultAssignor: string; readonly budget: WorkBudget },
): Steps<readonly TargetChange<Partitions>[]> {
  const assign = ASSIGNORS.get(group.preferredAssignor(defaultAssignor)) ?? ASSIGNORS.get(defaultAssignor);
  assert(assign !== undefined, 'default assignor must exist');
  const spec = yield* buildGroupSpec(group, image, budget);
  const targets = yield* assign(spec, budget);
  const changes: TargetChange<Partitions>[] = [];
  for (const { memberId, instanceId } of spec.members) {
    const before = group.data.targetAssignment.get(memberId) ?? null;
    const after = targets.get(memberId) ?? NO_PARTITIONS;
    const isUnchanged = before !== null && samePartitions(before, after);
    if (!isUnchanged) changes.push({ memberId, instanceId, before, after });
    if (budget.shouldYield(isUnchanged ? 1 : recordCost(after))) yield;
  }
  return changes;
}

/** True if the topic exists and the member subscribes to it by name or by regex. */
export function isSubscribedTo(
  group: ConsumerGroup,
  member: ConsumerMember,
  topic: TopicImage | undefined,
): boolean {
  if (topic === undefined) return false;
  const byRegex = group.data.resolvedRegexes.get(member.subscribedTopicRegex ?? '')?.topics ?? [];
  return hasName(member.subscribedTopicNames, topic.name) || hasName(byRegex, topic.name);
}

/** Returns the ids of the existing topics that a member subscribes to by name or by regex. */
function subscribedTopicIds(
  group: ConsumerGroup,
  member: ConsumerMember,
  image: MetadataImage,
): ReadonlySet<Uuid> {
  const ids = new Set<Uuid>();
  const add = (name: string): void => {
    const topic = image.topics.byName(name);
    if (topic !== undefined) ids.add(topic.id);
  };
  member.subscribedTopicNames.forEach(add);
  group.data.resolvedRegexes.get(member.subscribedTopicRegex ?? '')?.topics.forEach(add);
  return ids;
}

function* buildGroupSpec(group: ConsumerGroup, image: MetadataImage, budget: WorkBudget): Steps<GroupSpec> {
  const { isHomogeneous } = group;
  const members: MemberSpec[] = [];
  let shared: ReadonlySet<Uuid> | null = null;
  for (const [memberId, member] of group.members) {
    // If all members have the same subscription, resolve it only once.
    const topicIds: ReadonlySet<Uuid> = shared ?? subscribedTopicIds(group, member, image);
    if (isHomogeneous) shared = topicIds;
    const assignment = group.data.targetAssignment.get(memberId) ?? NO_PARTITIONS;
    members.push({ memberId, instanceId: member.instanceId, topicIds, assignment });
    if (budget.shouldYield(isHomogeneous ? 1 : 1 + topicIds.size)) yield;
  }
  return {
    members,
    isHomogeneous,
    partitionCount: (topicId) => image.topics.byId(topicId)?.partitionCount ?? 0,
  };
}
