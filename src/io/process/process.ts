/** The CLI's interface to the current process: output, environment, signals and exit. */
import { readFileSync } from 'node:fs';
import { hostname, tmpdir } from 'node:os';
import { isatty } from 'node:tty';
import { clearStatus } from './status-line.ts';

export type OutputStream = 'stdout' | 'stderr';

/** Signals that request termination. */
export type TerminationSignal = 'SIGHUP' | 'SIGINT' | 'SIGTERM';

/** A process terminated by a signal exits with 128 plus the signal number. */
export const SIGNAL_NUMBERS: Readonly<Record<TerminationSignal, number>> = {
  SIGHUP: 1,
  SIGINT: 2,
  SIGTERM: 15,
};

export function isTerminal(stream: OutputStream): boolean {
  return process[stream].isTTY === true;
}

/** Whether to use color: the stream is a terminal, `NO_COLOR` is not set and `TERM` is not `dumb`. */
export function supportsColor(stream: OutputStream): boolean {
  const { NO_COLOR, TERM } = process.env;
  return isTerminal(stream) && (NO_COLOR === undefined || NO_COLOR === '') && TERM !== 'dumb';
}

export function environment(): Readonly<Record<string, string | undefined>> {
  return process.env;
}

/** Returns the command-line arguments after the Node executable and script path. */
export function commandArguments(): string[] {
  return process.argv.slice(2);
}

export function workingDirectory(): string {
  return process.cwd();
}

export function systemTemporaryDirectory(): string {
  return tmpdir();
}

export function hostName(): string {
  return hostname();
}

export function processId(): number {
  return process.pid;
}

/** Milliseconds since the process started, including the time spent loading the program. */
export function uptimeMs(): number {
  return process.uptime() * 1000;
}

/** Reads a small file, such as a config file. Throws the system error on failure. */
export function readSmallFile(path: string): Buffer {
  return readFileSync(path);
}

/**
 * Sets the process name shown by `ps` and in the error that another process reports when a directory is
 * locked.
 */
export function setProcessTitle(name: string): void {
  process.title = name;
}

/**
 * Calls `handler` for each termination signal instead of exiting. SIGHUP is ignored unless the process has a
 * terminal, because programs started by `nohup` or a service manager must outlive it. Node resets signal
 * dispositions at startup, so an inherited `SIG_IGN` cannot be detected.
 */
export function onTerminationSignal(handler: (signal: TerminationSignal) => void): void {
  const hasTerminal = [0, 1, 2].some((descriptor) => isatty(descriptor));
  process.on('SIGHUP', () => {
    if (hasTerminal) handler('SIGHUP');
  });
  process.on('SIGINT', () => handler('SIGINT'));
  process.on('SIGTERM', () => handler('SIGTERM'));
}

/** Calls `handler` for uncaught exceptions and unhandled rejections. The handler must exit the process. */
export function onUncaught(handler: (error: unknown) => void): void {
  process.on('uncaughtException', handler);
  process.on('unhandledRejection', handler);
}

/** Exits immediately. Output that is still queued for a full pipe is lost; see `exitAfterOutput`. */
export function exit(code: number): never {
  clearStatus();
  process.exit(code);
}
