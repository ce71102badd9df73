import type { StreamsGroup } from '../streams-group.ts';
import { isReconciledTo, MemberState, type StreamsMember } from '../streams-member.ts';
import {
  containsAnyTask,
  NO_TASKS,
  sameTasks,
  TASK_ROLES,
  taskCountOf,
  type TaskId,
  type TaskRole,
  type Tasks,
  tasksByRole,
} from '../tasks.ts';

/**
 * Moves a member one step toward its target assignment: it first revokes tasks, and then receives new ones
 * as their owners release them. Returns the same member if nothing changes, and null if it must rejoin.
 * @param owned the tasks that the member reports, or null if the heartbeat omits them
 */
export function reconcile(
  group: StreamsGroup,
  member: StreamsMember,
  owned: Tasks | null,
): StreamsMember | null {
  if (isReconciledTo(member, group.assignmentEpoch)) return member;
  const { state, memberEpoch } = member;
  if (state === MemberState.UNREVOKED_TASKS) {
    if (mayStillOwn(owned, member.pendingRevocation)) return member;
    // A further revocation gets an epoch of its own, which the target assignment's epoch bounds.
    return nextStep(group, member, {
      owned,
      revocationEpoch: Math.min(memberEpoch + 1, group.assignmentEpoch),
    });
  }
  if (state === MemberState.STABLE || state === MemberState.UNRELEASED_TASKS) {
    const next = nextStep(group, member, { owned, revocationEpoch: memberEpoch });
    const isUnchanged =
      next.state === state && next.memberEpoch === memberEpoch && sameTasks(next.assigned, member.assigned);
    return isUnchanged ? member : next;
  }
  if (owned === null || taskCountOf(owned) > 0) return null;
  return nextStep(group, member, { owned, revocationEpoch: group.assignmentEpoch });
}

function mayStillOwn(owned: Tasks | null, tasks: Tasks): boolean {
  return owned === null || containsAnyTask(owned, tasks);
}

function nextStep(
  group: StreamsGroup,
  member: StreamsMember,
  { owned, revocationEpoch }: { readonly owned: Tasks | null; readonly revocationEpoch: number },
): StreamsMember {
  const { assigned, memberEpoch: previousMemberEpoch } = member;
  const target = group.data.targetAssignment.get(member.memberId) ?? NO_TASKS;
  const missing = tasksByRole((role) => [...target[role]].filter((task) => !assigned[role].has(task)));
  const available = tasksByRole((role) =>
    [...missing[role]].filter((task) => isReleased(group, member, role, task)),
  );
  // A member that already has a task's state changes its role in one step, so that the state stays open.
  const converted = tasksByRole((role) =>
    role === 'active' ? [] : [...available[role]].filter((task) => hasTask(assigned, task)),
  );
  const isRetained = (role: TaskRole, task: TaskId): boolean =>
    target[role].has(task) || (role !== 'active' && target.active.has(task));
  const retained = tasksByRole((role) => [...assigned[role]].filter((task) => isRetained(role, task)));
  const revoked = tasksByRole((role) =>
    [...assigned[role]].filter(
      (task) => !retained[role].has(task) && (role === 'active' || !hasTask(converted, task)),
    ),
  );
  if (taskCountOf(revoked) > 0 && mayStillOwn(owned, revoked)) {
    return {
      ...member,
      state: MemberState.UNREVOKED_TASKS,
      memberEpoch: revocationEpoch,
      previousMemberEpoch,
      assigned: tasksByRole((role) => [...retained[role], ...converted[role]]),
      pendingRevocation: revoked,
    };
  }
  const memberEpoch = group.assignmentEpoch;
  const assignmentEpochs = new Map(member.assignmentEpochs);
  for (const task of available.active) assignmentEpochs.set(task, memberEpoch);
  return {
    ...member,
    state: taskCountOf(available) < taskCountOf(missing) ? MemberState.UNRELEASED_TASKS : MemberState.STABLE,
    memberEpoch,
    previousMemberEpoch,
    assigned: tasksByRole((role) => [
      ...[...retained[role]].filter((task) => !available.active.has(task)),
      ...available[role],
    ]),
    pendingRevocation: NO_TASKS,
    assignmentEpochs,
  };
}

/**
 * An active task has one owner in the group. Within a process a task has one owner in any role, because the
 * threads of a process share its state directory.
 */
function isReleased(group: StreamsGroup, member: StreamsMember, role: TaskRole, task: TaskId): boolean {
  return (group.data.taskOwners.get(task) ?? []).every((owner) => {
    if (role === 'active' && owner.role === 'active') return false;
    if (owner.processId !== member.metadata.processId) return true;
    // The member's own task may change its role, but an active task becomes a warm-up only once revoked.
    return member.assigned[owner.role].has(task) && !(role === 'warmup' && owner.role === 'active');
  });
}

function hasTask(tasks: Tasks, task: TaskId): boolean {
  return TASK_ROLES.some((role) => tasks[role].has(task));
}
