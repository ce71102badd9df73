/** Runs a Java producer and measures the longest time for which a partition acknowledges no writes. */
import { type ChildProcess, spawn } from 'node:child_process';
import { join } from 'node:path';
import process from 'node:process';
import { createInterface } from 'node:readline';
import type { KafkaTools } from '../test/harness/brokers/kafka-tools.ts';
import { eventually } from '../test/harness/wait.ts';
import { ROOT } from './harness.ts';

/** With the 30 s default, freezing a broker would only measure the client's request timeout. */
const CLIENT_TIMEOUT_MS = 1_000;
const WAIT_OPTIONS = { timeoutMs: 30_000, intervalMs: 50 };

/** Writes 50 records of 1 KB per second to each partition. */
export class OutageMeter {
  readonly #child: ChildProcess;
  /** Time of the last acknowledgment per partition, in ms since the epoch. */
  readonly #acknowledgedMs: number[];
  readonly #kill = (): void => void this.#child.kill('SIGKILL');
  #longestMs = 0;
  #failure: string | null = null;

  constructor(
    tools: KafkaTools,
    bootstrap: string,
    topic: { readonly name: string; readonly partitions: number },
  ) {
    const args = [bootstrap, topic.name, String(CLIENT_TIMEOUT_MS)];
    const child = spawn(tools.java, tools.javaArguments(join(ROOT, 'test/java/AckTimes.java'), args), {
      stdio: ['ignore', 'pipe', 'ignore'],
    });
    this.#child = child;
    this.#acknowledgedMs = Array.from({ length: topic.partitions }, () => 0);
    process.once('exit', this.#kill);
    child.once('exit', (code) => (this.#failure ??= `exited with ${code}`));
    createInterface({ input: child.stdout }).on('line', (line) => this.#onLine(line));
  }

  /** Returns the longest gap between two acknowledgments of any partition while `action` runs, in ms. */
  async measure(action: () => Promise<void>): Promise<number> {
    await this.waitUntilWritable();
    this.#longestMs = 0;
    await action();
    await this.waitUntilWritable();
    return this.#longestMs;
  }

  /**
   * Waits for a new acknowledgment from every partition.
   * @throws Error if the producer has reported an error or exited, or if the wait times out
   */
  async waitUntilWritable(): Promise<void> {
    const sinceMs = Date.now();
    const isDone = (): boolean => this.#failure !== null || this.#acknowledgedMs.every((ms) => ms > sinceMs);
    await eventually('every partition acknowledges a write', isDone, WAIT_OPTIONS);
    if (this.#failure !== null) throw new Error(`the Java producer ${this.#failure}`);
  }

  close(): void {
    process.off('exit', this.#kill);
    this.#kill();
  }

  #onLine(line: string): void {
    const [partition = Number.NaN, ms = 0] = line.split(' ').map(Number);
    const previousMs = this.#acknowledgedMs[partition];
    // Any line other than "PARTITION TIMESTAMP" is an error report from the producer.
    if (previousMs === undefined) {
      this.#failure ??= line;
      return;
    }
    this.#longestMs = Math.max(this.#longestMs, ms - previousMs);
    this.#acknowledgedMs[partition] = ms;
  }
}
