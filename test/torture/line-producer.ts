import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { type SizeMix, sizedValue } from '../harness/sized-records.ts';

/** Approximate size of each write to the program's stdin. */
const PIECE_BYTES = 256 * 1024;
const KEPT_OUTPUT = 4_000;
/** kcat and Kafka's console producer print this when they give up on a record, but still exit with code 0. */
const GAVE_UP = /Delivery failed|Error when sending message/;

/**
 * Drives a third-party producer process that sends each input line as a record. The values come from
 * `sizedValue`.
 */
export class LineProducer {
  readonly #command: string;
  readonly #child: ChildProcess;
  readonly #mix: SizeMix;
  readonly #exit: Promise<number | null>;
  readonly #keyOf: ((number: number) => string) | null;
  #next: number;
  #output = '';
  #hasGivenUp = false;

  /**
   * @param options `firstNumber` is the number of the first record (default 0). `keyOf` returns the text that
   * precedes the value on each line.
   */
  constructor(
    command: string,
    args: readonly string[],
    mix: SizeMix,
    options: { readonly firstNumber?: number; readonly keyOf?: (number: number) => string } = {},
  ) {
    this.#command = [command, ...args.slice(-6)].join(' ');
    this.#mix = mix;
    this.#next = options.firstNumber ?? 0;
    this.#keyOf = options.keyOf ?? null;
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'] });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text: Buffer) => {
        this.#output += text.toString();
        this.#hasGivenUp ||= GAVE_UP.test(this.#output);
        this.#output = this.#output.slice(-KEPT_OUTPUT);
      });
    // Ignore EPIPE; the exit code reports an early exit.
    child.stdin.on('error', () => undefined);
    this.#exit = new Promise((resolve) => {
      child.once('error', () => resolve(null));
      child.once('close', (code) => resolve(code));
    });
    // Do not leave the child running if this process crashes.
    const end = (): void => void child.kill('SIGKILL');
    process.once('exit', end);
    child.once('close', () => process.off('exit', end));
  }

  /** The number of the next record, which includes the `firstNumber` offset. */
  get count(): number {
    return this.#next;
  }

  /** Whether the process has exited or failed to deliver a record. */
  get hasFailed(): boolean {
    return this.#hasGivenUp || this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /**
   * Writes `count` more records to stdin, waiting under backpressure.
   * @throws Error if the process has exited.
   */
  async feed(count: number): Promise<void> {
    const end = this.#next + count;
    while (this.#next < end) {
      const lines: Buffer[] = [];
      for (let bytes = 0; bytes < PIECE_BYTES && this.#next < end; this.#next++) {
        const value = sizedValue(this.#next, this.#mix);
        if (this.#keyOf !== null) lines.push(Buffer.from(this.#keyOf(this.#next)));
        lines.push(value, NEWLINE);
        bytes += value.length;
      }
      const input = this.#child.stdin;
      if (input === null || this.#child.exitCode !== null) throw this.#failed('exited early');
      if (!input.write(Buffer.concat(lines))) await Promise.race([once(input, 'drain'), this.#exit]);
    }
  }

  /**
   * Closes stdin and waits for the process to exit.
   * @throws Error if it fails or did not deliver a record.
   */
  async finish(): Promise<void> {
    this.#child.stdin?.end();
    if ((await this.#exit) !== 0 || this.#hasGivenUp) throw this.#failed('failed');
  }

  /** Kills the process. */
  dispose(): void {
    this.#child.kill('SIGKILL');
  }

  #failed(what: string): Error {
    return new Error(`${this.#command} ${what} (code ${this.#child.exitCode}):\n${this.#output}`);
  }
}

const NEWLINE = Buffer.from('\n');
