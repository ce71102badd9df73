/** Controls `WorkloadClient.java`, one JVM that runs the producers and consumers of every workload. */
import { type ChildProcessByStdio, spawn } from 'node:child_process';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable, Writable } from 'node:stream';
import type { KafkaTools } from '../../test/harness/brokers/kafka-tools.ts';
import type { Keys } from './catalog.ts';

/** The client would warn about every retry while a topic is being created. */
const LOG_LEVEL_FLAG = '-Dodradek.level=error';
/**
 * A young generation this large is rarely collected during a round, which keeps pauses out of the latency.
 */
const JVM_FLAGS = ['-Xms2g', '-Xmx2g', '-Xmn1600m', '-XX:+UseSerialGC', '-XX:+AlwaysPreTouch'];

export interface SessionOptions {
  readonly topic: string;
  readonly partitions: number;
  readonly keys: Keys;
  readonly producers: number;
  readonly consumers: number;
  /** Settings of both the producers and the consumers. */
  readonly settings: Readonly<Record<string, string>>;
}

/** The result of a round in which every consumer read every record exactly once. */
export interface ClientReport {
  readonly records: number;
  /** Time until the last record was consumed. */
  readonly seconds: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
}

/** The producers and tailing consumers of one topic. */
export interface Session {
  /** @param recordsPerSecond 0 for as many as possible */
  run(recordsPerSecond: number, seconds: number): Promise<ClientReport>;
  close(): Promise<void>;
}

/** Runs one command at a time. Every method throws if the JVM has exited, which it does on any error. */
export class JavaClient {
  readonly #child: ChildProcessByStdio<Writable, Readable, null>;
  readonly #lines: AsyncIterator<string>;
  #sessionCount = 0;

  constructor(tools: KafkaTools) {
    const args = tools.javaArguments(
      join(import.meta.dirname, 'WorkloadClient.java'),
      [],
      [...JVM_FLAGS, LOG_LEVEL_FLAG],
    );
    this.#child = spawn(tools.java, args, { stdio: ['pipe', 'pipe', 'inherit'] });
    // A write fails only if the JVM has exited, and `#send` reports that.
    this.#child.stdin.on('error', () => undefined);
    this.#lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  }

  async open({ topic, partitions, keys, producers, consumers, settings }: SessionOptions): Promise<Session> {
    const id = this.#sessionCount++;
    const pairs = Object.entries(settings).map(([name, value]) => `${name}=${value}`);
    await this.#send('open', id, topic, partitions, keys.toUpperCase(), producers, consumers, ...pairs);
    return {
      run: async (recordsPerSecond, seconds) =>
        JSON.parse(await this.#send('run', id, recordsPerSecond, Math.round(seconds * 1000))) as ClientReport,
      close: async () => {
        await this.#send('close', id);
      },
    };
  }

  async collectGarbage(): Promise<void> {
    await this.#send('gc');
  }

  close(): void {
    this.#child.kill('SIGKILL');
  }

  async #send(...words: readonly (string | number)[]): Promise<string> {
    this.#child.stdin.write(`${words.join('\t')}\n`);
    const line = await this.#lines.next();
    if (line.done === true) throw new Error(`the Java client exited during "${words.join(' ')}"`);
    return line.value;
  }
}
