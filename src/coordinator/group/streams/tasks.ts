import { type ReadonlyTaskIds, type TaskIds, TaskSet } from './task-set.ts';

/** A standby replicates a task's state. A warm-up is a temporary standby, which Kafka 4.4 never assigns. */
export type TaskRole = 'active' | 'standby' | 'warmup';
export const TASK_ROLES: readonly TaskRole[] = ['active', 'standby', 'warmup'];

/** An immutable set of tasks for each role. */
export type Tasks = Readonly<Record<TaskRole, TaskSet>>;

/** A value per task, by subtopology id and partition. */
export type ByTask<V> = ReadonlyMap<string, ReadonlyMap<number, V>>;

export interface TaskOffset {
  readonly subtopologyId: string;
  readonly partition: number;
  readonly offset: bigint;
}

export interface TaskLists {
  activeTasks: TaskIds[];
  standbyTasks: TaskIds[];
  warmupTasks: TaskIds[];
}

export const NO_TASKS: Tasks = tasksByRole(() => TaskSet.EMPTY);

export function tasksByRole(tasksOf: (role: TaskRole) => TaskSet): Tasks {
  return { active: tasksOf('active'), standby: tasksOf('standby'), warmup: tasksOf('warmup') };
}

export function tasksFrom(lists: Readonly<Record<keyof TaskLists, readonly ReadonlyTaskIds[]>>): Tasks {
  return tasksByRole((role) => TaskSet.from(lists[`${role}Tasks`]));
}

export function taskListsOf({ active, standby, warmup }: Tasks): TaskLists {
  return { activeTasks: active.toList(), standbyTasks: standby.toList(), warmupTasks: warmup.toList() };
}

export function taskCountOf({ active, standby, warmup }: Tasks): number {
  return active.size + standby.size + warmup.size;
}

/** True if `tasks` has each of `others` in the same role. */
export function containsAllTasks(tasks: Tasks, others: Tasks): boolean {
  return TASK_ROLES.every((role) => others[role].difference(tasks[role]).size === 0);
}

/** True if `tasks` has any of `others` in the same role. */
export function containsAnyTask(tasks: Tasks, others: Tasks): boolean {
  return TASK_ROLES.some((role) => others[role].intersection(tasks[role]).size > 0);
}

export function sameTasks(a: Tasks, b: Tasks): boolean {
  return a === b || (taskCountOf(a) === taskCountOf(b) && containsAllTasks(a, b));
}
