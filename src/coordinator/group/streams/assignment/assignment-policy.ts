import type { Steps } from '../../../../base/steps.ts';
import { type GroupState, settingsOf } from '../../group-state.ts';
import type { AssignmentPolicy, TargetChange } from '../../modern/target-assigner.ts';
import type { WorkBudget } from '../../../../base/work-budget.ts';
import type { StreamsGroup } from '../streams-group.ts';
import { targetAssignmentRecord, targetEpochRecord } from '../streams-records.ts';
import { NO_TASKS, sameTasks, taskCountOf, type Tasks } from '../tasks.ts';
import { readySubtopologies } from '../topology/configure-topology.ts';
import type { TransientStates } from '../transient-state.ts';
import { assignSticky, type MemberSpec } from './sticky-assignor.ts';

/** Cost of a record apart from its tasks, in `WorkBudget` units. */
const RECORD_COST = 10;

export function streamsAssignmentPolicy(
  state: GroupState,
  transient: TransientStates,
): AssignmentPolicy<StreamsGroup, Tasks> {
  return {
    type: 'streams',
    computeChanges: (group, budget) => changedTargets(state, transient, group, budget),
    // Targets may overlap while they are being written, since reconciliation waits for a task's owner.
    orderWrites: (changes) => changes,
    staticMemberId: (group, instanceId) => group.staticMember(instanceId)?.memberId,
    recordCost,
    targetRecord: targetAssignmentRecord,
    epochRecord: targetEpochRecord,
  };
}

function recordCost(target: Tasks): number {
  return RECORD_COST + taskCountOf(target);
}

/** A topology that is not ready has no tasks. */
function* changedTargets(
  state: GroupState,
  transient: TransientStates,
  { data }: StreamsGroup,
  budget: WorkBudget,
): Steps<readonly TargetChange<Tasks>[]> {
  const { groupId } = data;
  const subtopologies = [...(readySubtopologies(data.topology, state.metadata())?.values() ?? [])].map(
    ({ subtopologyId, taskCount, stateChangelogTopics }) => ({
      subtopologyId,
      taskCount,
      isStateful: stateChangelogTopics.length > 0,
    }),
  );
  const standbyReplicas = settingsOf(state, groupId).get('streams.num.standby.replicas');
  const members: MemberSpec[] = [];
  for (const { memberId, metadata, assigned } of data.members.values()) {
    const { taskOffsets } = transient.offsetsOf(groupId, memberId);
    members.push({ memberId, processId: metadata.processId, assigned, taskOffsets });
    if (budget.shouldYield(1)) yield;
  }
  const targets = yield* assignSticky({ members, subtopologies, standbyReplicas }, budget);
  const changes: TargetChange<Tasks>[] = [];
  for (const { memberId, metadata } of data.members.values()) {
    const before = data.targetAssignment.get(memberId) ?? null;
    const after = targets.get(memberId) ?? NO_TASKS;
    if (before === null || !sameTasks(before, after))
      changes.push({ memberId, instanceId: metadata.instanceId, before, after });
    if (budget.shouldYield(recordCost(after))) yield;
  }
  return changes;
}
