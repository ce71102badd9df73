/** A partition of a subtopology, in the notation of Kafka Streams: `<subtopologyId>_<partition>`. */
export type TaskId = string;

/** A standby replicates a task's state. A warm-up is a temporary standby, which Kafka 4.4 never assigns. */
export type TaskRole = 'active' | 'standby' | 'warmup';
export const TASK_ROLES: readonly TaskRole[] = ['active', 'standby', 'warmup'];

/** An immutable set of tasks for each role. */
export type Tasks = Readonly<Record<TaskRole, ReadonlySet<TaskId>>>;

/** The tasks of one subtopology as they appear in records and messages. */
export interface TaskIds {
  subtopologyId: string;
  partitions: number[];
}

export interface TaskLists {
  activeTasks: TaskIds[];
  standbyTasks: TaskIds[];
  warmupTasks: TaskIds[];
}

const NONE: ReadonlySet<TaskId> = new Set();
export const NO_TASKS: Tasks = { active: NONE, standby: NONE, warmup: NONE };

export function taskId(subtopologyId: string, partition: number): TaskId {
  return `${subtopologyId}_${partition}`;
}

export function parseTaskId(task: TaskId): { subtopologyId: string; partition: number } {
  const separator = task.lastIndexOf('_');
  return { subtopologyId: task.slice(0, separator), partition: Number(task.slice(separator + 1)) };
}

export function tasksByRole(tasksOf: (role: TaskRole) => readonly TaskId[]): Tasks {
  const setOf = (role: TaskRole): ReadonlySet<TaskId> => {
    const tasks = tasksOf(role);
    return tasks.length === 0 ? NONE : new Set(tasks);
  };
  return { active: setOf('active'), standby: setOf('standby'), warmup: setOf('warmup') };
}

type ReadonlyTaskIds = { readonly subtopologyId: string; readonly partitions: readonly number[] };

export function tasksFrom(lists: Readonly<Record<keyof TaskLists, readonly ReadonlyTaskIds[]>>): Tasks {
  return tasksByRole((role) =>
    lists[`${role}Tasks`].flatMap(({ subtopologyId, partitions }) =>
      partitions.map((partition) => taskId(subtopologyId, partition)),
    ),
  );
}

/** Converts to the wire format, sorted by subtopology and partition. */
export function taskIdsOf(tasks: Iterable<TaskId>): TaskIds[] {
  const bySubtopology = Map.groupBy(Array.from(tasks, parseTaskId), ({ subtopologyId }) => subtopologyId);
  return [...bySubtopology.keys()].sort().map((subtopologyId) => ({
    subtopologyId,
    partitions: (bySubtopology.get(subtopologyId) ?? [])
      .map(({ partition }) => partition)
      .sort((a, b) => a - b),
  }));
}

export function taskListsOf({ active, standby, warmup }: Tasks): TaskLists {
  return { activeTasks: taskIdsOf(active), standbyTasks: taskIdsOf(standby), warmupTasks: taskIdsOf(warmup) };
}

export function taskCountOf({ active, standby, warmup }: Tasks): number {
  return active.size + standby.size + warmup.size;
}

/** True if `tasks` has each of `others` in the same role. */
export function containsAllTasks(tasks: Tasks, others: Tasks): boolean {
  return TASK_ROLES.every((role) => [...others[role]].every((task) => tasks[role].has(task)));
}

/** True if `tasks` has any of `others` in the same role. */
export function containsAnyTask(tasks: Tasks, others: Tasks): boolean {
  return TASK_ROLES.some((role) => [...others[role]].some((task) => tasks[role].has(task)));
}

export function sameTasks(a: Tasks, b: Tasks): boolean {
  return a === b || (taskCountOf(a) === taskCountOf(b) && containsAllTasks(a, b));
}
