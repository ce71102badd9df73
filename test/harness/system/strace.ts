import { type ChildProcess, spawn } from 'node:child_process';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../wait.ts';

/**
 * Attaches `strace` to all threads of a running process and waits until it is attached.
 * @param args additional strace arguments.
 */
export async function attachStrace(
  strace: string,
  pid: number,
  args: readonly string[],
): Promise<ChildProcess> {
  const threads = `/proc/${pid}/task`;
  if (!existsSync(threads)) throw new Error(`process ${pid} is not running`);
  const child = spawn(strace, ['-f', '-qq', ...args, '-p', String(pid)], {
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  let output = '';
  child.stderr?.on('data', (chunk) => {
    output += String(chunk);
  });
  await eventually(
    'strace is attached',
    () => {
      // An injected error can end the process before the next poll.
      if (!existsSync(threads)) return true;
      if (child.exitCode !== null) throw new Error(`strace exited: ${output}`);
      return readdirSync(threads).every((thread) =>
        /^TracerPid:\s*[1-9]/m.test(readFileSync(join(threads, thread, 'status'), 'latin1')),
      );
    },
    { timeoutMs: 10_000 },
  );
  return child;
}

/** Totals for one system call over a trace. */
export interface CallTotals {
  /** Number of successful calls. */
  succeeded: number;
  /** Sum of the return values, which is the byte count for read and send calls. */
  bytes: number;
  /** Number of failed calls, including `EAGAIN`. */
  failed: number;
}

/** Traces the system calls of all threads of a running process with `strace`. */
export class SystemCallTrace {
  readonly #child: ChildProcess;
  readonly #file: string;

  private constructor(child: ChildProcess, file: string) {
    this.#child = child;
    this.#file = file;
  }

  /**
   * @param names the system calls to trace.
   * @param file receives the trace and is overwritten.
   */
  static async attach(
    strace: string,
    pid: number,
    names: readonly string[],
    file: string,
  ): Promise<SystemCallTrace> {
    const args = ['-s', '0', '-e', `trace=${names.join(',')}`, '-e', 'signal=none', '-o', file];
    const child = await attachStrace(strace, pid, args);
    return new SystemCallTrace(child, file);
  }

  /** Detaches and returns the totals by system call name. */
  async finish(): Promise<Map<string, CallTotals>> {
    if (this.#child.exitCode === null) {
      const exited = new Promise((resolve) => this.#child.once('exit', resolve));
      this.#child.kill('SIGINT');
      await exited;
    }
    return parseTrace(readFileSync(this.#file, 'latin1'));
  }
}

/**
 * Sums a trace written by `strace -f -o`, in which each line is `pid name(arguments) = result`. A call
 * interrupted by another thread is split into `name(… <unfinished ...>` and `<... name resumed> …) = result`;
 * only the second line is counted.
 */
export function parseTrace(trace: string): Map<string, CallTotals> {
  const totals = new Map<string, CallTotals>();
  for (const line of trace.split('\n')) {
    const match = /^(?:\d+\s+)?(?:<\.\.\. )?([a-z_0-9]+)(?:\(| resumed>).*\)\s+= (-?\d+)/.exec(line);
    if (match === null) continue;
    const name = match[1] as string;
    const result = Number(match[2]);
    let total = totals.get(name);
    if (total === undefined) totals.set(name, (total = { succeeded: 0, bytes: 0, failed: 0 }));
    if (result < 0) total.failed++;
    else {
      total.succeeded++;
      total.bytes += result;
    }
  }
  return totals;
}
