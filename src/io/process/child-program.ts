/**
 * Runs this program again as a child process that does not outlive its parent. The two exchange
 * messages over an IPC channel, and each detects the other's exit when the channel closes.
 */
import childProcess, { type ChildProcess } from 'node:child_process';
import process from 'node:process';
import { IS_SINGLE_EXECUTABLE } from '../node/single-executable.ts';

/** Exit code or terminating signal of a process. Both are null if it failed to start. */
export interface ExitStatus {
  readonly code: number | null;
  readonly signal: string | null;
}

export interface ChildOptions<Incoming> {
  /** Command-line arguments. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly onMessage: (message: Incoming) => void;
  /** Receives the child's stdout. If omitted, the child shares this process's. */
  readonly onOutputLine?: (line: string) => void;
  /** Called once, even if the process fails to start. */
  readonly onExit: (status: ExitStatus) => void;
}

/** Messages are copied as by `structuredClone`. */
export class ChildProgram<Incoming = string, Outgoing extends string | object = string> {
  readonly #child: ChildProcess | null;

  /**
   * Spawns the child. It is detached from the terminal, so Ctrl-C reaches only the parent,
   * which then instructs the child.
   */
  constructor({ args, environment, onMessage, onOutputLine, onExit }: ChildOptions<Incoming>) {
    this.#child = trySpawn(args, environment, onOutputLine === undefined ? 'inherit' : 'pipe');
    if (this.#child === null) {
      setImmediate(onExit, { code: null, signal: null });
      return;
    }
    let exited = false;
    const reportExit = (code: number | null, signal: string | null): void => {
      if (!exited) onExit({ code, signal });
      exited = true;
    };
    this.#child.on('message', (message) => onMessage(message as Incoming));
    const { stdout } = this.#child;
    if (stdout && onOutputLine !== undefined)
      process.getBuiltinModule('node:readline').createInterface(stdout).on('line', onOutputLine);
    this.#child.once('error', () => reportExit(null, null));
    this.#child.once('close', reportExit);
  }

  /** 0 if the process failed to start. */
  get pid(): number {
    return this.#child?.pid ?? 0;
  }

  /** Has no effect if the child has exited. */
  send(message: Outgoing): void {
    if (this.#child?.connected === true) this.#child.send(message, () => undefined);
  }

  kill(): void {
    if (this.#child?.pid !== undefined) this.#child.kill('SIGKILL');
  }
}

/** Node reports a few errors with an event, but throws the others, such as ENOMEM. Returns null for those. */
function trySpawn(
  args: readonly string[],
  environment: NodeJS.ProcessEnv,
  stdout: 'inherit' | 'pipe',
): ChildProcess | null {
  const program = IS_SINGLE_EXECUTABLE ? args : [...process.execArgv, process.argv[1] ?? '', ...args];
  try {
    return childProcess.spawn(process.execPath, program, {
      // Under `node --watch`, the child would send a message for each module that it loads.
      env: { ...environment, WATCH_REPORT_DEPENDENCIES: undefined },
      stdio: ['ignore', stdout, 'inherit', 'ipc'],
      serialization: 'advanced',
      detached: true,
    });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).syscall === 'spawn') return null;
    throw error;
  }
}

/** The process that spawned this one as a `ChildProgram`. */
export interface ParentProgram {
  send(message: string): void;
}

/**
 * Connects to the parent process. Returns null if this process has no IPC channel.
 * @param onDisconnect called when the parent exits for any reason
 */
export function connectToParent(
  onMessage: (message: string) => void,
  onDisconnect: () => void,
): ParentProgram | null {
  if (process.send === undefined) return null;
  process.on('message', (message) => {
    if (typeof message === 'string') onMessage(message);
  });
  process.once('disconnect', onDisconnect);
  // The parent may have exited before the listener was registered.
  if (!process.connected) setImmediate(onDisconnect);
  return {
    send: (message) => {
      if (process.connected) process.send?.(message, undefined, undefined, () => undefined);
    },
  };
}
