/**
 * Runs this program again as a child process that does not outlive its parent. The two exchange string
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

export interface ChildOptions {
  /** Command-line arguments. */
  readonly args: readonly string[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly onMessage: (message: string) => void;
  /** Called once, even if the process fails to start. */
  readonly onExit: (status: ExitStatus) => void;
}

export class ChildProgram {
  readonly #child: ChildProcess;

  /**
   * Spawns the child. It shares this process's stdout and stderr but is detached from the terminal, so Ctrl-C
   * reaches only the parent, which then instructs the child.
   */
  constructor({ args, environment, onMessage, onExit }: ChildOptions) {
    const program = IS_SINGLE_EXECUTABLE ? args : [...process.execArgv, process.argv[1] ?? '', ...args];
    this.#child = childProcess.spawn(process.execPath, program, {
      env: environment,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
      detached: true,
    });
    let exited = false;
    const reportExit = (code: number | null, signal: string | null): void => {
      if (!exited) onExit({ code, signal });
      exited = true;
    };
    this.#child.on('message', (message) => {
      if (typeof message === 'string') onMessage(message);
    });
    this.#child.once('error', () => reportExit(null, null));
    this.#child.once('exit', reportExit);
  }

  /** 0 if the process failed to start. */
  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Has no effect if the child has exited. */
  send(message: string): void {
    if (this.#child.connected) this.#child.send(message, () => undefined);
  }

  kill(): void {
    this.#child.kill('SIGKILL');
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
