import type { Uuid } from '../../../../base/uuid.ts';
import type { GroupState } from '../../group-state.ts';
import { type Partitions, recordCost, samePartitions } from '../../modern/partitions.ts';
import type { AssignmentPolicy, TargetChange } from '../../modern/target-assigner.ts';
import type { ConsumerGroup } from '../consumer-group.ts';
import { targetAssignmentRecord, targetEpochRecord } from '../records/consumer-records.ts';
import { changedTargets } from './target-changes.ts';

export function consumerAssignmentPolicy(state: GroupState): AssignmentPolicy<ConsumerGroup, Partitions> {
  const defaultAssignor = state.config.consumer.assignors[0] ?? 'uniform';
  return {
    type: 'consumer',
    computeChanges: (group, budget) => changedTargets(group, state.metadata(), { defaultAssignor, budget }),
    orderWrites,
    staticMemberId: (group, instanceId) => group.staticMember(instanceId)?.memberId,
    recordCost,
    targetRecord: targetAssignmentRecord,
    epochRecord: targetEpochRecord,
  };
}

/**
 * Orders the writes so that no member receives a partition that another target still contains. A member that
 * both loses and gains partitions is written twice: first with only the partitions that it keeps.
 */
function orderWrites(changes: readonly TargetChange<Partitions>[]): readonly TargetChange<Partitions>[] {
  const losses: TargetChange<Partitions>[] = [];
  const gains: TargetChange<Partitions>[] = [];
  for (const change of changes) {
    const { before, after } = change;
    const kept = before === null ? null : intersection(before, after);
    const losesAny = kept !== null && before !== null && !samePartitions(kept, before);
    if (losesAny) losses.push({ ...change, after: kept });
    if (kept === null || !samePartitions(kept, after)) gains.push(change);
  }
  return [...losses, ...gains];
}

function intersection(a: Partitions, b: Partitions): Partitions {
  const result = new Map<Uuid, readonly number[]>();
  for (const [topicId, partitionIds] of a) {
    const others = new Set(b.get(topicId));
    const common = partitionIds.filter((partition) => others.has(partition));
    if (common.length > 0) result.set(topicId, common);
  }
  return result;
}
