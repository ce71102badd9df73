import { type ChildProcess, spawn } from 'node:child_process';
import { type WriteStream, createWriteStream } from 'node:fs';
import process from 'node:process';
import { createInterface } from 'node:readline';
import { reportOutputLine } from '../error-guard.ts';
import { isResponsive } from '../clients/raw-connection.ts';
import { DeadlineError, eventually, TIMEOUT_FACTOR } from '../wait.ts';

/** Number of recent output lines kept in memory. */
const MAX_KEPT_LINES = 5_000;
/** Timeout of each readiness probe during startup. */
const PROBE_TIMEOUT_MS = 1_000;

export interface BrokerCommand {
  /** Used in error messages. */
  readonly name: string;
  readonly command: string;
  readonly args: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** Port that is probed for readiness. */
  readonly port: number;
  /** Defaults to 127.0.0.1. */
  readonly host?: string;
  /** Time allowed until the first response. Like all timeouts here, it is scaled by `TIMEOUT_FACTOR`. */
  readonly startTimeoutMs: number;
  /** File that collects the output across restarts. */
  readonly logFile?: string;
}

export interface ExitStatus {
  readonly code: number | null;
  readonly signal: NodeJS.Signals | null;
}

/** A broker in a child process that a test can start, stop, kill and restart. */
export class BrokerProcess {
  readonly #command: BrokerCommand;
  #child: ChildProcess | null = null;
  #exitPromise: Promise<ExitStatus> | null = null;
  #exitStatus: ExitStatus | null = null;
  #lines: string[] = [];
  readonly #log: WriteStream | null;

  constructor(command: BrokerCommand) {
    this.#command = command;
    this.#log = command.logFile === undefined ? null : createWriteStream(command.logFile, { flags: 'a' });
  }

  /** `host:port` for clients. */
  get bootstrap(): string {
    return `${this.#command.host ?? '127.0.0.1'}:${this.#command.port}`;
  }

  get port(): number {
    return this.#command.port;
  }

  /**
   * The PID of the most recently started process, even if it has exited.
   * @throws Error if no process has been started.
   */
  get pid(): number {
    const pid = this.#child?.pid;
    if (pid === undefined) throw new Error(`${this.#command.name} has not been started`);
    return pid;
  }

  get running(): boolean {
    return this.#child !== null && this.#exitStatus === null;
  }

  /** The last `MAX_KEPT_LINES` lines of stdout and stderr since the last start, oldest first. */
  get lines(): readonly string[] {
    return this.#lines;
  }

  /**
   * Starts the broker and waits until it responds.
   * @throws Error with the broker's output if it exits or times out.
   */
  async start(): Promise<void> {
    this.launch();
    try {
      await eventually(
        `${this.#command.name} responds on ${this.bootstrap}`,
        async () => {
          // Stop waiting; the exit is reported below.
          if (this.#exitStatus !== null) return true;
          return await isResponsive(this.port, PROBE_TIMEOUT_MS, this.#command.host);
        },
        { timeoutMs: this.#command.startTimeoutMs, intervalMs: 25 },
      );
    } catch (error) {
      await this.kill();
      throw new DeadlineError(this.#withOutput('did not start in time'), { cause: error });
    }
    if (this.#exitStatus !== null)
      throw new Error(this.#withOutput(`exited during startup with ${describeExit(this.#exitStatus)}`));
  }

  /** Starts the broker without waiting for readiness. */
  launch(): void {
    if (this.running) throw new Error(`${this.#command.name} is already running`);
    this.#lines = [];
    this.#exitStatus = null;
    const child = spawn(this.#command.command, this.#command.args, {
      env: { ...process.env, ...this.#command.env },
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    this.#child = child;
    killAtExit(child);
    for (const stream of [child.stdout, child.stderr]) {
      createInterface({ input: stream }).on('line', (line) => {
        this.#lines.push(line);
        if (!discarded.has(child)) reportOutputLine(this.#command.name, line);
        this.#log?.write(`${line}\n`);
        if (this.#lines.length > MAX_KEPT_LINES) this.#lines.shift();
      });
    }
    this.#exitPromise = new Promise((resolve) => {
      const finish = (status: ExitStatus) => {
        this.#exitStatus = status;
        resolve(status);
      };
      child.once('error', (error) => {
        this.#lines.push(String(error));
        finish({ code: null, signal: null });
      });
      child.once('close', (code, signal) => finish({ code, signal }));
    });
  }

  /** Sends SIGKILL and waits for the exit. Does nothing if the broker is not running. */
  async kill(): Promise<void> {
    if (!this.running) return;
    this.#child?.kill('SIGKILL');
    await this.#exitPromise;
  }

  /**
   * Sends SIGTERM and waits for the exit. If the broker is not running, returns its last exit status.
   * @throws DeadlineError on timeout, after killing the process.
   */
  async stop(timeoutMs = 20_000): Promise<ExitStatus> {
    if (!this.running) return this.#exitStatus ?? { code: null, signal: null };
    this.#child?.kill('SIGTERM');
    return await this.waitForExit(timeoutMs);
  }

  /** Sends a signal without waiting. */
  signal(signal: NodeJS.Signals): void {
    this.#child?.kill(signal);
  }

  /**
   * Waits for the process to exit.
   * @throws Error on timeout, after killing the process.
   */
  async waitForExit(timeoutMs: number): Promise<ExitStatus> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<null>((resolve) => {
      timer = setTimeout(() => resolve(null), timeoutMs * TIMEOUT_FACTOR);
    });
    const status = await Promise.race([this.#exitPromise, timeout]);
    clearTimeout(timer);
    if (status === null) {
      await this.kill();
      throw new DeadlineError(this.#withOutput(`did not exit within ${timeoutMs * TIMEOUT_FACTOR} ms`));
    }
    return status;
  }

  /** Stops the broker and ignores failures. Intended for test cleanup. */
  async dispose(): Promise<void> {
    await this.stop().catch(() => undefined);
  }

  #withOutput(problem: string): string {
    const tail = this.#lines.slice(-40).join('\n');
    return `${this.#command.name} ${problem}\n--- output of ${this.#command.command} ${this.#command.args.join(' ')}\n${tail}`;
  }
}

function describeExit(status: ExitStatus): string {
  return status.signal ?? `code ${status.code}`;
}

const children = new Set<ChildProcess>();
/**
 * Processes killed during cleanup. Their remaining output is hidden from the error guard, because their child
 * nodes may log errors about the kill.
 */
const discarded = new WeakSet<ChildProcess>();

/** Ensures that a crashing test process leaves no broker running. */
function killAtExit(child: ChildProcess): void {
  if (children.size === 0) process.on('exit', killAll);
  children.add(child);
  child.once('close', () => {
    children.delete(child);
    if (children.size === 0) process.off('exit', killAll);
  });
}

function killAll(): void {
  for (const child of children) child.kill('SIGKILL');
}

/** Kills every broker started by this process whose arguments contain `directory`. */
export function killBrokersIn(directory: string): void {
  for (const child of children) {
    if (!child.spawnargs.some((arg) => arg.includes(directory))) continue;
    discarded.add(child);
    child.kill('SIGKILL');
  }
}
