import { type ChildProcess, spawn } from 'node:child_process';
import process from 'node:process';
import type { TestContext } from 'node:test';
import { Cli } from './cli.ts';

/**
 * A consumer group member in a separate process, which prints each numeric record value on its own line. The
 * process is killed after the test.
 */
export class MemberProcess {
  readonly #child: ChildProcess;
  readonly #closed: Promise<void>;
  #stdout = '';

  constructor(t: TestContext, command: string, args: readonly string[]) {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'ignore'] });
    this.#child = child;
    child.stdout.on('data', (chunk: Buffer) => {
      this.#stdout += chunk.toString();
    });
    this.#closed = new Promise((resolve) => {
      child.once('close', () => resolve());
    });
    t.after(async () => await this.terminate('SIGKILL'));
  }

  /** Runs the `odradek` CLI with the given arguments. */
  static odradek(t: TestContext, bootstrap: string, args: readonly string[]): MemberProcess {
    return new MemberProcess(t, process.execPath, new Cli(bootstrap).arguments(args));
  }

  /** Standard output so far. */
  get output(): string {
    return this.#stdout;
  }

  /** Returns the numbers printed so far, ignoring an incomplete last line. */
  numbers(): number[] {
    return this.#stdout.split('\n').slice(0, -1).map(Number);
  }

  get running(): boolean {
    return this.#child.exitCode === null && this.#child.signalCode === null;
  }

  /** Sends a signal without waiting. */
  signal(signal: NodeJS.Signals): void {
    this.#child.kill(signal);
  }

  /** Sends a terminating signal and waits for the exit. */
  async terminate(signal: NodeJS.Signals): Promise<void> {
    if (this.running) this.#child.kill(signal);
    await this.#closed;
  }
}
