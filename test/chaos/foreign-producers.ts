import { recordKey } from '../../sim/events.ts';
import { type ScramCredentials, scramProperties } from '../harness/cluster/sasl-listeners.ts';
import { findTool } from '../harness/environment.ts';
import { KafkaTools } from '../harness/kafka-tools.ts';
import { MIXED, MOSTLY_SMALL, type SizeMix } from '../harness/sized-records.ts';
import { sleep } from '../harness/wait.ts';
import { LineProducer } from '../torture/line-producer.ts';
import type { History } from './history.ts';

/** Between the key and the value of a line. */
const SEPARATOR = '|';
/** A program is fed so many records at once, so often, and so many times before another takes its place. */
const FEED = { records: 50, everyMs: 500, times: 120 };
const SEEN_INTERVAL_MS = 50;
/** Characters of what a program says when it fails. */
const SHOWN_OUTPUT = 1_000;
/** Longer than any run. */
const NEVER_MS = 4 * 3600_000;

/** A foreign program that sends lines as records. */
export interface ForeignClient {
  readonly name: 'librdkafka' | 'java';
  readonly mix: SizeMix;
  readonly command: string;
  /** False where it reads more of its input before it sends the first line. */
  readonly sendsAtOnce: boolean;
  readonly args: (bootstrap: string, topic: string) => readonly string[];
}

/** The SASL listeners that clients use in place of the plaintext ones. */
export interface SaslAccess {
  readonly bootstrap: string;
  /** Valid for PLAIN too, which librdkafka uses. */
  readonly credentials: ScramCredentials;
}

/** The foreign clients of this machine. @throws Error when one is missing */
export async function foreignClients(sasl: SaslAccess | null = null): Promise<ForeignClient[]> {
  const kcat = findTool('kcat');
  if (kcat === null) throw new Error('kcat is not installed');
  const tools = await KafkaTools.provide();
  return [librdkafka(kcat, sasl), java(tools, sasl)];
}

/** The properties with which librdkafka authenticates, as `name=value`. */
export function librdkafkaSasl(sasl: SaslAccess | null): string[] {
  if (sasl === null) return [];
  const { username, password } = sasl.credentials;
  return [
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=PLAIN',
    `sasl.username=${username}`,
    `sasl.password=${password}`,
  ];
}

function librdkafka(kcat: string, sasl: SaslAccess | null): ForeignClient {
  const properties = ['enable.idempotence=true', `message.timeout.ms=${NEVER_MS}`, 'socket.timeout.ms=10000'];
  properties.push(...librdkafkaSasl(sasl));
  return {
    name: 'librdkafka',
    mix: MOSTLY_SMALL,
    command: kcat,
    sendsAtOnce: false,
    // Without -E it exits when no broker is reachable.
    args: (bootstrap, topic) =>
      ['-E', '-b', sasl?.bootstrap ?? bootstrap, '-P', '-t', topic, '-p', '0', '-K', SEPARATOR].concat(
        properties.flatMap((property) => ['-X', property]),
      ),
  };
}

function java(tools: KafkaTools, sasl: SaslAccess | null): ForeignClient {
  const properties = {
    'batch.size': 1_000_000,
    'linger.ms': 20,
    retries: 2_147_483_647,
    'request.timeout.ms': 5_000,
    'delivery.timeout.ms': NEVER_MS,
    'max.block.ms': NEVER_MS,
    ...(sasl === null ? {} : scramProperties(sasl.credentials)),
  };
  return {
    name: 'java',
    mix: MIXED,
    command: tools.java,
    sendsAtOnce: true,
    args: (bootstrap, topic) =>
      tools.javaArguments('org.apache.kafka.tools.ConsoleProducer', [
        '--bootstrap-server',
        sasl?.bootstrap ?? bootstrap,
        '--topic',
        topic,
        '--reader-property',
        'parse.key=true',
        '--reader-property',
        `key.separator=${SEPARATOR}`,
        ...Object.entries(properties).flatMap(([name, value]) => ['--command-property', `${name}=${value}`]),
      ]),
  };
}

/**
 * Runs one program of a foreign client after the other on partition 0 of a topic. A program that ends well
 * has had all its records acknowledged.
 */
export class ForeignProducer {
  readonly #client: ForeignClient;
  readonly #bootstrap: string;
  readonly #topic: string;
  readonly #history: History;
  #current: LineProducer | null = null;
  #isDraining = false;
  #isClosed = false;

  constructor(client: ForeignClient, bootstrap: string, topic: string, history: History) {
    this.#client = client;
    this.#bootstrap = bootstrap;
    this.#topic = topic;
    this.#history = history;
    void this.#run();
  }

  /** For people. */
  get name(): string {
    return `${this.#client.name} in ${this.#topic}-0`;
  }

  /** Records whose outcome the program has not told. */
  get underWay(): number {
    return this.#current?.count ?? 0;
  }

  /** Gives nothing new; what is under way goes on. */
  drain(): void {
    this.#isDraining = true;
  }

  close(): void {
    this.#isDraining = true;
    this.#isClosed = true;
    this.#current?.dispose();
  }

  async #run(): Promise<void> {
    while (!this.#isDraining) await this.#runOne();
  }

  async #runOne(): Promise<void> {
    const { command, args, mix, sendsAtOnce } = this.#client;
    const number = this.#history.addProducer(true);
    const keyOf = (record: number) => `${recordKey({ producer: number, number: record })}${SEPARATOR}`;
    const lines = new LineProducer(command, args(this.#bootstrap, this.#topic), mix, { keyOf });
    this.#current = lines;
    let failure: unknown = null;
    try {
      // While the broker knows nothing of the producer, it may take a second batch and refuse the first.
      await lines.feed(1);
      while (sendsAtOnce && !this.#history.hasSeen(number) && !lines.hasFailed) await sleep(SEEN_INTERVAL_MS);
      for (let i = 0; i < FEED.times && !this.#isDraining; i++) {
        await lines.feed(FEED.records);
        await sleep(FEED.everyMs);
      }
      await lines.finish();
    } catch (error) {
      failure = error;
    }
    this.#current = null;
    if (this.#isClosed) return;
    const partition = `${this.#topic}-0`;
    for (let i = 0; i < lines.count; i++) {
      const record = { producer: number, number: i };
      if (failure === null) this.#history.acknowledgedSomewhere(partition, record);
      else this.#history.emit({ kind: 'abandoned', partition, record });
    }
    if (failure === null) return;
    this.#history.report('no record fails for good', (failure as Error).message.slice(0, SHOWN_OUTPUT));
    await sleep(FEED.everyMs);
  }
}
