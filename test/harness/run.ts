import { type ChildProcess, spawn } from 'node:child_process';
import { closeSync, openSync } from 'node:fs';
import process from 'node:process';
import { DeadlineError, TIMEOUT_FACTOR } from './wait.ts';

/** A process that writes more than this to one captured stream is killed. */
const MAX_CAPTURED_BYTES = 64 * 1024 * 1024;

export interface RunOptions {
  /** Scaled by `TIMEOUT_FACTOR`. On timeout the process is killed and the run fails. */
  readonly timeoutMs: number;
  /** Standard input. Empty if neither this nor `stdinFile` is set. */
  readonly input?: string | Buffer;
  /** File to use as standard input. */
  readonly stdinFile?: string;
  /** Redirects standard output to this file instead of capturing it. */
  readonly stdoutFile?: string;
  /** Receives standard error while the command is running. */
  readonly onStderr?: (text: string) => void;
  readonly cwd?: string;
  /** Merged into this process's environment. An undefined value unsets the variable. */
  readonly env?: Readonly<Record<string, string | undefined>>;
  /** Exit codes that indicate success. Defaults to `[0]`. */
  readonly expectCodes?: readonly number[] | 'any';
}

export interface RunResult {
  /** Null if the process was killed by a signal. */
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
  /** Empty if redirected to `stdoutFile`. */
  readonly stdout: string;
  readonly stderr: string;
  readonly elapsedMs: number;
}

/**
 * Runs a command to completion and captures its output.
 * @throws DeadlineError on timeout.
 * @throws Error if the command cannot be started. Unless `expectCodes` is `any`, also if it exits with an
 * unexpected code or is killed, for example for printing too much. The message then includes the command and
 * the tail of its output.
 */
export async function run(command: string, args: readonly string[], options: RunOptions): Promise<RunResult> {
  const startedMs = performance.now();
  const timeoutMs = options.timeoutMs * TIMEOUT_FACTOR;
  const files: number[] = [];
  const open = (path: string | undefined, flags: string): number | 'pipe' => {
    if (path === undefined) return 'pipe';
    files.push(openSync(path, flags));
    return files.at(-1) as number;
  };
  const child = spawn(command, args, {
    cwd: options.cwd,
    env: { ...process.env, ...options.env },
    stdio: [open(options.stdinFile, 'r'), open(options.stdoutFile, 'w'), 'pipe'],
  });
  for (const file of files) closeSync(file);

  const stdout = capture(child, 'stdout');
  const stderr = capture(child, 'stderr');
  child.stderr?.on('data', (chunk: Buffer) => options.onStderr?.(chunk.toString()));
  if (child.stdin !== null) {
    // Ignore EPIPE if the process exits early; its exit code is more informative.
    child.stdin.on('error', () => undefined);
    child.stdin.end(options.input ?? '');
  }

  let timedOut = false;
  const timer = setTimeout(() => {
    timedOut = true;
    child.kill('SIGKILL');
    // Surviving grandchildren would keep the pipes open.
    child.stdout?.destroy();
    child.stderr?.destroy();
  }, timeoutMs);
  try {
    const { code, signal } = await waitForClose(child);
    const result = {
      code,
      signal,
      stdout: stdout(),
      stderr: stderr(),
      elapsedMs: performance.now() - startedMs,
    };
    const expected = options.expectCodes ?? [0];
    if (timedOut)
      throw new DeadlineError(formatFailure(command, args, `was killed after ${timeoutMs} ms`, result));
    if (expected !== 'any' && (code === null || !expected.includes(code))) {
      throw new Error(formatFailure(command, args, `exited with ${signal ?? `code ${code}`}`, result));
    }
    return result;
  } finally {
    clearTimeout(timer);
  }
}

/** Resolves when the child has exited and its streams are closed. Rejects if it could not be started. */
function waitForClose(child: ChildProcess): Promise<{ code: number | null; signal: NodeJS.Signals | null }> {
  return new Promise((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code, signal) => resolve({ code, signal }));
  });
}

function capture(child: ChildProcess, name: 'stdout' | 'stderr'): () => string {
  const chunks: Buffer[] = [];
  let sizeBytes = 0;
  child[name]?.on('data', (chunk: Buffer) => {
    sizeBytes += chunk.length;
    if (sizeBytes > MAX_CAPTURED_BYTES) child.kill('SIGKILL');
    else chunks.push(chunk);
  });
  return () => Buffer.concat(chunks).toString();
}

function formatFailure(command: string, args: readonly string[], problem: string, result: RunResult): string {
  const tail = (text: string) => text.slice(-2_000);
  return `${command} ${args.join(' ')} ${problem}\n--- stdout\n${tail(result.stdout)}\n--- stderr\n${tail(result.stderr)}`;
}
