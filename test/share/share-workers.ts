/**
 * Runs a third-party program that consumes in a share group, and checks its output:
 * - `fetched PARTITION OFFSET VALUE` for each delivery
 * - `confirmed PARTITION OFFSET` when the broker has confirmed the record's acceptance
 * - `unconfirmed ERROR` when an acknowledgement has failed
 * - `fatal ERROR` when a consumer has given up
 *
 * With explicit acknowledgement, the programs release every tenth record on its first delivery.
 */
import assert from 'node:assert/strict';
import { type ChildProcessWithoutNullStreams, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { TestContext } from 'node:test';
import type { KafkaTools } from '../harness/brokers/kafka-tools.ts';
import { ROOT_DIRECTORY } from '../harness/environment.ts';
import { DeadlineError, eventually, type WaitOptions } from '../harness/wait.ts';

const MAX_STDERR_CHARS = 4000;
const MAX_REPORTED_PROBLEMS = 20;
const MAX_RECENT_LINES = 20;

/**
 * The command for Java's consumers. They report `unconfirmed UnknownServerException` when a ShareAcknowledge
 * request times out or loses its connection, because the client has no error code for DisconnectException.
 */
export function javaWorkers(tools: KafkaTools, args: readonly string[]): string[] {
  return [tools.java, ...tools.javaArguments(join(ROOT_DIRECTORY, 'test/java/ShareWorkers.java'), args)];
}

export class ShareWorkers {
  readonly group: string;
  /** The fetched values by `partition:offset`. */
  readonly fetched = new Map<string, string>();
  /** Says whether a former leader may still deliver a record that its successor has completed. */
  mayBeStale: (partition: number, offset: number) => boolean = () => false;
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #confirmed = new Set<string>();
  readonly #highestFetched: number[] = [];
  readonly #highestConfirmed: number[] = [];
  readonly #problems: string[] = [];
  readonly #counts = new Map<string, number>();
  readonly #recentLines: string[] = [];
  #stderr = '';

  constructor(t: TestContext, group: string, [program = '', ...args]: readonly string[]) {
    this.group = group;
    this.#child = spawn(program, args);
    t.after(() => this.#child.kill('SIGKILL'));
    createInterface({ input: this.#child.stdout }).on('line', (line) => this.#onLine(line));
    this.#child.stderr.on('data', (chunk: Buffer) => {
      this.#stderr = (this.#stderr + chunk.toString()).slice(-MAX_STDERR_CHARS);
    });
  }

  get summary(): string {
    return `${this.group}: ${[...this.#counts].map(([name, count]) => `${count} ${name}`).join(', ')}`;
  }

  /** Waits until a record at or after the given offset has been confirmed in each partition. */
  async waitForOffsets(offsets: readonly number[], step: string, options: WaitOptions): Promise<void> {
    const hasReached = (): boolean => {
      this.#check(null);
      return this.#describeLag(offsets).length === 0;
    };
    try {
      await eventually(`${this.group} progresses ${step}`, hasReached, options);
    } catch (error) {
      if (!(error instanceof DeadlineError)) throw error;
      throw new DeadlineError(this.#report([error.message, ...this.#describeLag(offsets)]));
    }
  }

  /** Closes the consumers, and fails if anything went wrong. */
  async stop(): Promise<void> {
    this.#child.stdin.end();
    await eventually(`${this.group} exits`, () => this.#child.exitCode !== null, { timeoutMs: 15_000 });
    this.#check(0);
  }

  #check(exitCode: number | null): void {
    const problems = this.#problems.slice(0, MAX_REPORTED_PROBLEMS);
    if (problems.length > 0 || this.#child.exitCode !== exitCode)
      assert.fail(this.#report([`exit code ${this.#child.exitCode}`, ...problems]));
  }

  /** Returns a line for each partition that has not reached its offset. */
  #describeLag(offsets: readonly number[]): string[] {
    return offsets.flatMap((offset, partition) => {
      const fetched = this.#highestFetched[partition] ?? -1;
      const confirmed = this.#highestConfirmed[partition] ?? -1;
      if (confirmed >= offset) return [];
      return `partition ${partition} needs offset ${offset}: fetched ${fetched}, confirmed ${confirmed}`;
    });
  }

  #report(problems: readonly string[]): string {
    return [...problems, this.summary, 'stdout:', ...this.#recentLines, 'stderr:', this.#stderr].join('\n');
  }

  #onLine(line: string): void {
    const [event = '', partition, offset, value = ''] = line.split(' ');
    const key = `${partition}:${offset}`;
    const index = Number(partition);
    this.#recentLines.push(line);
    if (this.#recentLines.length > MAX_RECENT_LINES) this.#recentLines.shift();
    this.#count(event === 'unconfirmed' ? line : event);
    if (event === 'fetched') {
      this.fetched.set(key, value);
      this.#highestFetched[index] = Math.max(this.#highestFetched[index] ?? -1, Number(offset));
      if (!this.#confirmed.has(key)) return;
      if (this.mayBeStale(index, Number(offset))) this.#count('from a former leader');
      else this.#problems.push(`${key} was fetched after its acceptance was confirmed`);
    } else if (event === 'confirmed') {
      if (this.#confirmed.has(key)) this.#count('confirmed again');
      this.#confirmed.add(key);
      this.#highestConfirmed[index] = Math.max(this.#highestConfirmed[index] ?? -1, Number(offset));
    } else if (event !== 'unconfirmed') this.#problems.push(line);
  }

  #count(name: string): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + 1);
  }
}
