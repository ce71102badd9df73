import { processTree, procFile } from '../gateway/processes.ts';

/** Returns the PID of a supervisor's worker, or undefined while it is being spawned. Requires /proc. */
export function workerPid(supervisorPid: number, index: number): number | undefined {
  return processTree(supervisorPid).find((pid) =>
    procFile(pid, 'cmdline').startsWith(`odradek worker ${index}\0`),
  );
}

/** Ignores processes that have exited. */
export function signalAll(pids: readonly number[], signal: NodeJS.Signals): void {
  for (const pid of pids) {
    try {
      process.kill(pid, signal);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
}
