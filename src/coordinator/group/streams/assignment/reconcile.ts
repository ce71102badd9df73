import type { StreamsGroup } from '../streams-group.ts';
import { isReconciledTo, MemberState, type StreamsMember } from '../streams-member.ts';
import { type BlockId, TaskSet } from '../task-set.ts';
import {
  containsAnyTask,
  NO_TASKS,
  sameTasks,
  taskCountOf,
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
  const missing = tasksByRole((role) => target[role].difference(assigned[role]));
  const available = tasksByRole((role) =>
    missing[role].filterBlocks((block) => ~unreleasedMask(group, member, role, block)),
  );
  // A member that already has a task's state changes its role in one step, so that the state stays open.
  const converted = tasksByRole((role) =>
    role === 'active' ? TaskSet.EMPTY : available[role].intersection(inAnyRole(assigned)),
  );
  const retained = tasksByRole((role) =>
    assigned[role].intersection(role === 'active' ? target.active : target[role].union(target.active)),
  );
  const revoked = tasksByRole((role) =>
    assigned[role].difference(
      role === 'active' ? retained.active : retained[role].union(inAnyRole(converted)),
    ),
  );
  if (taskCountOf(revoked) > 0 && mayStillOwn(owned, revoked)) {
    return {
      ...member,
      state: MemberState.UNREVOKED_TASKS,
      memberEpoch: revocationEpoch,
      previousMemberEpoch,
      assigned: tasksByRole((role) => retained[role].union(converted[role])),
      pendingRevocation: revoked,
    };
  }
  return {
    ...member,
    state: taskCountOf(available) < taskCountOf(missing) ? MemberState.UNRELEASED_TASKS : MemberState.STABLE,
    memberEpoch: group.assignmentEpoch,
    previousMemberEpoch,
    assigned: tasksByRole((role) => retained[role].difference(available.active).union(available[role])),
    pendingRevocation: NO_TASKS,
  };
}

/**
 * An active task has one owner in the group. Within a process a task has one owner in any role, because the
 * threads of a process share its state directory.
 */
function unreleasedMask(group: StreamsGroup, member: StreamsMember, role: TaskRole, block: BlockId): number {
  let unreleased = 0;
  for (const owner of group.data.taskOwners.get(block) ?? []) {
    if (role === 'active' && owner.role === 'active') unreleased |= owner.mask;
    else if (owner.processId === member.metadata.processId) {
      // The member's own task may change its role, but an active task becomes a warm-up only once revoked.
      const convertible =
        role === 'warmup' && owner.role === 'active' ? 0 : member.assigned[owner.role].maskOf(block);
      unreleased |= owner.mask & ~convertible;
    }
  }
  return unreleased;
}

function inAnyRole({ active, standby, warmup }: Tasks): TaskSet {
  return active.union(standby).union(warmup);
}
