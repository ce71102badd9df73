import type { Task } from './report.ts';
import { simulate } from './simulate.ts';

/** Summary of the disk operations of a run without crashes. */
export interface OperationSummary {
  readonly count: number;
  /** Count per kind of operation, most frequent first. */
  readonly kinds: readonly (readonly [string, number])[];
}

/**
 * Runs a seed without crashes and counts its disk operations.
 * @throws the run's failure, if any
 */
export async function countOperations(task: Task): Promise<OperationSummary> {
  const { failure, operations } = await simulate({ ...task, crashAt: null });
  if (failure !== null) throw failure;
  const kinds = new Map<string, number>();
  for (const operation of operations) kinds.set(operation, (kinds.get(operation) ?? 0) + 1);
  return { count: operations.length, kinds: [...kinds].sort((a, b) => b[1] - a[1]) };
}

/** Selects every `count`-th operation, starting with the one-based `index`. */
export interface Shard {
  readonly index: number;
  readonly count: number;
}

/**
 * Yields two tasks per operation in the shard: one kills the process at that operation, the other cuts the
 * power.
 */
export function* crashTasks(task: Task, operationCount: number, shard: Shard): Generator<Task> {
  for (let operation = shard.index; operation <= operationCount; operation += shard.count) {
    for (const kind of ['kill', 'power'] as const) yield { ...task, crashAt: { operation, kind } };
  }
}
