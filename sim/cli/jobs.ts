import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import { ignoreCrashRejections } from './crash-rejections.ts';
import { toReport, type RunReport, type Task } from '../runner/report.ts';
import { simulate } from '../runner/simulate.ts';

/**
 * Runs up to `jobs` tasks in parallel. `onReport` receives each result and can stop further tasks from
 * starting.
 */
export async function runTasks(
  tasks: Iterable<Task>,
  jobs: number,
  onReport: (report: RunReport) => 'continue' | 'stop',
): Promise<void> {
  const iterator = tasks[Symbol.iterator]();
  let stopped = false;
  const next = (): Task | null => {
    const step = stopped ? null : iterator.next();
    return step === null || step.done === true ? null : step.value;
  };
  const handleReport = (report: RunReport): void => {
    if (onReport(report) === 'stop') stopped = true;
  };
  if (jobs > 1) {
    await Promise.all(Array.from({ length: jobs }, () => runInChild(next, handleReport)));
    return;
  }
  ignoreCrashRejections();
  for (let task = next(); task !== null; task = next()) handleReport(toReport(task, await simulate(task)));
}

/**
 * Feeds tasks to a child process one at a time. If the child exits without a result, its current task is
 * reported as failed, and the child is not replaced.
 */
function runInChild(next: () => Task | null, handleReport: (report: RunReport) => void): Promise<void> {
  return new Promise((resolve) => {
    const child: ChildProcess = fork(join(import.meta.dirname, 'worker.ts'));
    let running: Task | null = null;
    const sendNextTask = (): void => {
      running = next();
      if (running === null) child.disconnect();
      else child.send(running);
    };
    child.on('message', (report: RunReport) => {
      handleReport(report);
      sendNextTask();
    });
    child.on('exit', (code, signal) => {
      if (running !== null)
        handleReport(failedReport(running, `the worker process exited with ${signal ?? code}`));
      resolve();
    });
    sendNextTask();
  });
}

function failedReport(task: Task, failure: string): RunReport {
  return {
    task,
    seed: task.seed,
    scenario: task.scenario ?? 'everything',
    failure,
    hash: '',
    events: 0,
    virtualMs: 0,
    acknowledged: 0,
    observed: 0,
    operations: 0,
    coverage: {},
    lastLines: [],
  };
}
