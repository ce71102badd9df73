import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import process from 'node:process';
import { type SizeMix, sizedValue } from '../harness/data/sized-records.ts';

/** Approximate size of each write to the program's stdin. */
const CHUNK_BYTES = 256 * 1024;
const MAX_OUTPUT_CHARS = 4_000;
/** kcat and Kafka's console producer print this when they give up on a record, but still exit with code 0. */
const DELIVERY_FAILURE = /Delivery failed|Error when sending message/;

/**
 * Drives a third-party producer process that sends each input line as a record. The values come from
 * `sizedValue`.
 */
export class LineProducer {
  readonly #description: string;
  readonly #child: ChildProcess;
  readonly #mix: SizeMix;
  readonly #exit: Promise<number | null>;
  readonly #linePrefixOf: ((number: number) => string) | null;
  #nextNumber: number;
  #output = '';
  #hasDeliveryFailure = false;

  /**
   * @param options `firstNumber` is the sequence number of the first record (default 0). `linePrefixOf`
   * returns the text that precedes the value on each line, such as a key and its separator.
   */
  constructor(
    command: string,
    args: readonly string[],
    mix: SizeMix,
    options: { readonly firstNumber?: number; readonly linePrefixOf?: (number: number) => string } = {},
  ) {
    // For error messages. The last arguments suffice; a JVM's command line is very long.
    this.#description = [command, ...args.slice(-6)].join(' ');
    this.#mix = mix;
    this.#nextNumber = options.firstNumber ?? 0;
    this.#linePrefixOf = options.linePrefixOf ?? null;
    const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'pipe'] });
    this.#child = child;
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text: Buffer) => {
        this.#output += text.toString();
        this.#hasDeliveryFailure ||= DELIVERY_FAILURE.test(this.#output);
        this.#output = this.#output.slice(-MAX_OUTPUT_CHARS);
      });
    // Ignore EPIPE; the exit code reports an early exit.
    child.stdin.on('error', () => undefined);
    this.#exit = new Promise((resolve) => {
      child.once('error', () => resolve(null));
      child.once('close', (code) => resolve(code));
    });
    // Do not leave the child running if this process crashes.
    const killChild = (): void => void child.kill('SIGKILL');
    process.once('exit', killChild);
    child.once('close', () => process.off('exit', killChild));
  }

  /** The sequence number of the next record: `firstNumber` plus the number of records written so far. */
  get nextNumber(): number {
    return this.#nextNumber;
  }

  /** The end of what the process has printed. */
  get output(): string {
    return this.#output;
  }

  /** Whether the process has exited or failed to deliver a record. */
  get hasFailed(): boolean {
    return this.#hasDeliveryFailure || this.#child.exitCode !== null || this.#child.signalCode !== null;
  }

  /**
   * Writes more records to stdin, respecting backpressure.
   * @throws Error if the process has exited.
   */
  async feed(recordCount: number): Promise<void> {
    const end = this.#nextNumber + recordCount;
    while (this.#nextNumber < end) {
      const lines: Buffer[] = [];
      for (let bytes = 0; bytes < CHUNK_BYTES && this.#nextNumber < end; this.#nextNumber++) {
        const value = sizedValue(this.#nextNumber, this.#mix);
        if (this.#linePrefixOf !== null) lines.push(Buffer.from(this.#linePrefixOf(this.#nextNumber)));
        lines.push(value, NEWLINE);
        bytes += value.length;
      }
      const input = this.#child.stdin;
      if (input === null || this.#child.exitCode !== null) throw this.#error('exited early');
      if (!input.write(Buffer.concat(lines))) await Promise.race([once(input, 'drain'), this.#exit]);
    }
  }

  /**
   * Closes stdin and waits for the process to exit.
   * @throws Error if the process exits with an error or reports a delivery failure.
   */
  async finish(): Promise<void> {
    this.#child.stdin?.end();
    if ((await this.#exit) !== 0 || this.#hasDeliveryFailure) throw this.#error('failed');
  }

  /** Kills the process. */
  dispose(): void {
    this.#child.kill('SIGKILL');
  }

  #error(problem: string): Error {
    return new Error(`${this.#description} ${problem} (code ${this.#child.exitCode}):\n${this.#output}`);
  }
}

const NEWLINE = Buffer.from('\n');
