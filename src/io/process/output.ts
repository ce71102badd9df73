/** The one writer of standard output and standard error. */
import { fstatSync, writeSync } from 'node:fs';
import { BrokerError } from '../../base/broker-error.ts';
import { escapeControls } from '../../base/printable.ts';
import { exit, type OutputStream } from './process.ts';
import { clearStatus } from './status-line.ts';

/** A server drops log lines rather than queue more than this for a reader that has stalled. */
const MAX_QUEUED_LOG_BYTES = 8 * 1024 * 1024;
/** After a signal, a reader has this long to take the rest of a write, so that no record is cut in half. */
const SHUTDOWN_GRACE_MS = 2000;

class Output {
  /** The first failure to write a line. A closed reader is not a failure. */
  failure: BrokerError | null = null;
  /** Resolves when every line so far has been written or has failed. */
  idle: Promise<unknown> = Promise.resolve();
  readonly #name: OutputStream;
  /** Null for a file, because Node's stream reports a short write, as on a full disk, as a success. */
  readonly #stream: NodeJS.WriteStream | null;
  #isClosed = false;

  constructor(name: OutputStream) {
    this.#name = name;
    // The callback of the write receives the same error.
    this.#stream = fstatSync(this.#descriptor).isFile() ? null : process[name].on('error', () => undefined);
  }

  get queuedBytes(): number {
    return this.#stream?.writableLength ?? 0;
  }

  get isTerminal(): boolean {
    return this.#stream?.isTTY === true;
  }

  /** Resolves with true once the operating system has accepted all bytes, or false if the reader is gone. */
  write(bytes: Buffer): Promise<boolean | BrokerError> {
    clearStatus();
    return new Promise<boolean | BrokerError>((resolve) =>
      this.#send(bytes, (cause) => {
        this.#isClosed ||= cause?.code === 'EPIPE' || cause?.code === 'ECONNRESET';
        if (!cause || this.#isClosed) resolve(!this.#isClosed);
        else resolve(new BrokerError('OUTPUT_FAILED', `Cannot write to ${this.#name}: ${cause.message}`));
      }),
    );
  }

  writeLine(line: string): void {
    this.idle = this.write(Buffer.from(`${line}\n`)).then((outcome) => {
      if (outcome instanceof BrokerError) this.failure ??= outcome;
    });
  }

  get #descriptor(): number {
    return this.#name === 'stdout' ? 1 : 2;
  }

  #send(bytes: Buffer, done: (error?: NodeJS.ErrnoException | null) => void): void {
    if (this.#stream !== null) return void this.#stream.write(bytes, done);
    try {
      for (let sent = 0; sent < bytes.length;) sent += writeSync(this.#descriptor, bytes, sent);
    } catch (error) {
      return done(error as NodeJS.ErrnoException);
    }
    return done();
  }
}

const outputs: Partial<Record<OutputStream, Output>> = {};

function outputOf(name: OutputStream): Output {
  return (outputs[name] ??= new Output(name));
}

/**
 * Returns a function that writes text and a line end, with terminal controls escaped. `exitAfterOutput` waits
 * for the lines and reports a failure.
 */
export function lineSink(stream: OutputStream): (line: string) => void {
  return (line) => outputOf(stream).writeLine(escapeControls(line));
}

/** Writes a server's log line. The server keeps running if that fails. */
export function writeLogLine(line: string, stream: OutputStream = 'stdout'): void {
  const output = outputOf(stream);
  if (output.queuedBytes < MAX_QUEUED_LOG_BYTES) output.writeLine(line);
}

/**
 * Writes whole records to stdout: unchanged to a pipe or file, and with controls escaped to a terminal.
 * Resolves with true once the bytes would survive the exit of this process. Resolves with false if the reader
 * has closed stdout, as `head` does, or on `signal`, so that a stalled reader cannot prevent a shutdown.
 * @throws BrokerError `OUTPUT_FAILED`
 */
export async function writeBytes(bytes: Buffer, signal: AbortSignal): Promise<boolean> {
  if (signal.aborted) return false;
  const { promise, resolve } = Promise.withResolvers<boolean | BrokerError>();
  const onAbort = (): void => void setTimeout(resolve, SHUTDOWN_GRACE_MS, false);
  signal.addEventListener('abort', onAbort);
  const output = outputOf('stdout');
  void output.write(output.isTerminal ? Buffer.from(escapeControls(bytes.toString())) : bytes).then(resolve);
  const outcome = await promise;
  signal.removeEventListener('abort', onAbort);
  if (outcome instanceof BrokerError) throw outcome;
  return outcome;
}

/** Exits once all lines have been written. If stdout has lost one, the exit code is not 0. */
export async function exitAfterOutput(code: number): Promise<never> {
  await outputs.stdout?.idle;
  const failure = outputs.stdout?.failure ?? null;
  if (failure !== null) outputOf('stderr').writeLine(`odradek: ${failure.message}`);
  await outputs.stderr?.idle;
  return exit(failure !== null && code === 0 ? 1 : code);
}
