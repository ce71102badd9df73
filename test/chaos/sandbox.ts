import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { cpSync, existsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { temporaryDirectory } from '../harness/temporary.ts';

/** Passes the run directory to the sandboxed process. */
const DIRECTORY_VARIABLE = 'ODRADEK_CHAOS_DIRECTORY';
/**
 * The namespaces are destroyed when their first process exits, along with the run's processes, mounts and
 * connections.
 */
const UNSHARE = ['--net', '--pid', '--mount', '--fork', '--kill-child', '--mount-proc'];

/** Subdirectory of the run directory that holds the node logs. It is copied out if the run fails. */
export const LOG_DIRECTORY = 'logs';

/** Returns the run directory, or null outside the sandbox. */
export function sandboxDirectory(): string | null {
  return process.env[DIRECTORY_VARIABLE] ?? null;
}

/** Whether namespaces can be created, which requires root. */
export function canIsolate(): boolean {
  return spawnSync('unshare', [...UNSHARE, 'true']).status === 0;
}

/**
 * Re-executes this program with the same arguments and a temporary directory, in new namespaces if
 * `isolated`. The run is terminated after `limitMs`, when this process exits, or on SIGINT, SIGTERM or
 * SIGHUP. The directory is removed afterwards.
 * @returns the exit code of the run
 */
export async function runInSandbox(isolated: boolean, limitMs: number): Promise<number> {
  const directory = temporaryDirectory('chaos');
  const program = [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
  const [command = '', ...args] = isolated ? ['unshare', ...UNSHARE, ...program] : program;
  const child = spawn(command, args, {
    // The sandboxed process exits when its stdin is closed.
    stdio: ['pipe', 'inherit', 'inherit'],
    env: { ...process.env, [DIRECTORY_VARIABLE]: directory.path, TMPDIR: directory.path },
  });
  const terminate = terminatorFor(child, isolated);
  const timer = setTimeout(() => {
    console.error(`The run timed out after ${Math.round(limitMs / 1000)} s.`);
    terminate();
  }, limitMs);
  let isInterrupted = false;
  const interrupt = (): void => {
    isInterrupted = true;
    terminate();
  };
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  for (const signal of signals) process.on(signal, interrupt);
  const code = await new Promise<number>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (exitCode) => resolve(exitCode ?? 1));
  });
  clearTimeout(timer);
  for (const signal of signals) process.off(signal, interrupt);
  if (code !== 0 && !isInterrupted) saveLogs(join(directory.path, LOG_DIRECTORY));
  directory.remove();
  return code;
}

/** Makes this process exit when its parent does. */
export function exitWithParent(): void {
  process.stdin.on('end', () => process.exit(1)).resume();
  process.stdin.unref();
}

/**
 * Returns a function that ends the run. Without a PID namespace the child must stop its own processes, so its
 * stdin is closed to make it exit rather than killing it.
 */
function terminatorFor(child: ChildProcess, isolated: boolean): () => void {
  return () => {
    if (isolated) child.kill('SIGKILL');
    else child.stdin?.end();
  };
}

function saveLogs(logs: string): void {
  if (!existsSync(logs)) return;
  const destination = join(tmpdir(), `odradek-chaos-logs-${process.pid}`);
  cpSync(logs, destination, { recursive: true });
  console.error(`The node logs were saved to ${destination}.`);
}
