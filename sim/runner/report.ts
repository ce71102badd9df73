import { Violation } from '../checkers/checker.ts';
import type { SimulationOptions, SimulationResult } from './simulate.ts';

/** Simulation options in a form that can be sent to a worker process. */
export type Task = Omit<SimulationOptions, 'print'>;

/** A simulation result in a form that can be sent back to the parent process. */
export type RunReport = Omit<SimulationResult, 'failure' | 'operations'> & {
  readonly task: Task;
  /** Null if every invariant held. */
  readonly failure: string | null;
  /** Number of operations that modified the disk. */
  readonly operations: number;
};

export function toReport(task: Task, result: SimulationResult): RunReport {
  const { failure, operations, ...rest } = result;
  const text = failure instanceof Violation ? failure.message : (failure?.stack ?? String(failure));
  return { ...rest, task, failure: failure === null ? null : text, operations: operations.length };
}

/**
 * Formats a one-line summary. For a failed run, adds the end of the trace, the violation and a replay
 * command.
 */
export function formatReport(report: RunReport): string {
  const { seed, scenario, events, virtualMs, acknowledged, observed, hash, failure, task } = report;
  const crashPoint = task.crashAt === undefined || task.crashAt === null ? null : task.crashAt;
  const crash = crashPoint === null ? '' : `, ${crashPoint.kind} at operation ${crashPoint.operation}`;
  const summary = `seed ${seed} ${scenario}${crash}: ${events} events, ${(virtualMs / 1000).toFixed(1)} virtual s, ${acknowledged} acknowledged, ${observed} read, hash ${hash}`;
  if (failure === null) return `ok     ${summary}`;
  const extraFlags = [
    crashPoint === null ? '' : ` --crash-at ${crashPoint.operation} --crash-kind ${crashPoint.kind}`,
    task.nodes === undefined ? '' : ` --nodes ${task.nodes}`,
    task.events === undefined ? '' : ` --events ${task.events}`,
  ].join('');
  return [
    ...report.lastLines,
    `FAILED ${summary}`,
    `       ${failure}`,
    `       replay: npm run sim -- --seed ${seed} --scenario ${scenario}${extraFlags} --trace`,
  ].join('\n');
}
