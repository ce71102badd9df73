import type { Task } from './report.ts';
import { simulate } from './run.ts';

/** Summary of the disk operations of a run without crashes. */
export interface Operations {
  readonly count: number;
  /** Count per kind of operation, most frequent first. */
  readonly kinds: readonly (readonly [string, number])[];
}

/**
 * Runs a seed without crashes and counts its disk operations.
 * @throws the run's failure, if any
 */
export async function operationsOf(task: Task): Promise<Operations> {
  const { failure, operations } = await simulate({ ...task, crashAt: null });
  if (failure !== null) throw failure;
  const kinds = new Map<string, number>();
  for (const operation of operations) kinds.set(operation, (kinds.get(operation) ?? 0) + 1);
  return { count: operations.length, kinds: [...kinds].sort((a, b) => b[1] - a[1]) };
}

/** Selects every `count`-th operation, starting with the one-based `index`. */
export interface Part {
  readonly index: number;
  readonly of: number;
}

/**
 * Yields two tasks per operation in the shard: one kills the process at that operation, the other cuts the
 * power.
 */
export function* crashesAtEach(task: Task, count: number, part: Part): Generator<Task> {
  for (let operation = part.index; operation <= count; operation += part.of) {
    for (const kind of ['kill', 'power'] as const) yield { ...task, crashAt: { operation, kind } };
  }
}
