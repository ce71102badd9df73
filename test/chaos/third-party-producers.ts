import { recordKey } from '../../sim/core/events.ts';
import { type ScramCredentials, scramProperties } from '../harness/cluster/sasl-listeners.ts';
import { findTool } from '../harness/environment.ts';
import { KafkaTools } from '../harness/brokers/kafka-tools.ts';
import { MIXED, MOSTLY_SMALL, type SizeMix } from '../harness/data/sized-records.ts';
import { sleep } from '../harness/wait.ts';
import { LineProducer } from '../torture/line-producer.ts';
import type { History } from './history.ts';

/** Separates the key from the value in an input line. */
const SEPARATOR = '|';
/** Each process receives `records` records every `everyMs`, and is replaced after `bursts` such bursts. */
const FEED = { records: 50, everyMs: 500, bursts: 120 };
const POLL_INTERVAL_MS = 50;
/** Maximum length of the output reported for a failed process. */
const MAX_OUTPUT_LENGTH = 1_000;
/** Far longer than any fault lasts, so a record that fails is always a violation. */
const DELIVERY_TIMEOUT_MS = 4 * 3600_000;

/** A third-party program that produces each input line as a record. */
export interface ThirdPartyClient {
  readonly name: 'librdkafka' | 'java';
  readonly mix: SizeMix;
  readonly command: string;
  /** False if the client buffers more input before it sends the first line. */
  readonly sendsImmediately: boolean;
  readonly args: (bootstrap: string, topic: string) => readonly string[];
}

/** The SASL listeners that clients use instead of the plaintext ones. */
export interface SaslAccess {
  readonly bootstrap: string;
  /** Also valid for PLAIN, which librdkafka uses. */
  readonly credentials: ScramCredentials;
}

/**
 * Returns the librdkafka (kcat) and Java clients.
 * @throws Error if either is unavailable
 */
export async function thirdPartyClients(sasl: SaslAccess | null = null): Promise<ThirdPartyClient[]> {
  const kcat = findTool('kcat');
  if (kcat === null) throw new Error('kcat is not installed');
  const tools = await KafkaTools.provide();
  return [librdkafka(kcat, sasl), java(tools, sasl)];
}

/** Returns librdkafka's authentication properties as `name=value` strings. */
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

function librdkafka(kcat: string, sasl: SaslAccess | null): ThirdPartyClient {
  const properties = [
    'enable.idempotence=true',
    `message.timeout.ms=${DELIVERY_TIMEOUT_MS}`,
    'socket.timeout.ms=10000',
  ];
  properties.push(...librdkafkaSasl(sasl));
  return {
    name: 'librdkafka',
    mix: MOSTLY_SMALL,
    command: kcat,
    sendsImmediately: false,
    // Without -E, kcat exits when no broker is reachable.
    args: (bootstrap, topic) =>
      ['-E', '-b', sasl?.bootstrap ?? bootstrap, '-P', '-t', topic, '-p', '0', '-K', SEPARATOR].concat(
        properties.flatMap((property) => ['-X', property]),
      ),
  };
}

function java(tools: KafkaTools, sasl: SaslAccess | null): ThirdPartyClient {
  const properties = {
    'batch.size': 1_000_000,
    'linger.ms': 20,
    retries: 2_147_483_647,
    'request.timeout.ms': 5_000,
    'delivery.timeout.ms': DELIVERY_TIMEOUT_MS,
    'max.block.ms': DELIVERY_TIMEOUT_MS,
    ...(sasl === null ? {} : scramProperties(sasl.credentials)),
  };
  return {
    name: 'java',
    mix: MIXED,
    command: tools.java,
    sendsImmediately: true,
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
 * Produces to partition 0 of a topic with a sequence of third-party client processes. A successful exit means
 * that all of the process's records were acknowledged.
 */
export class ThirdPartyProducer {
  readonly #client: ThirdPartyClient;
  readonly #bootstrap: string;
  readonly #topic: string;
  readonly #history: History;
  #current: LineProducer | null = null;
  #isDraining = false;
  #isClosed = false;

  constructor(client: ThirdPartyClient, bootstrap: string, topic: string, history: History) {
    this.#client = client;
    this.#bootstrap = bootstrap;
    this.#topic = topic;
    this.#history = history;
    void this.#run();
  }

  /** Display name for messages. */
  get name(): string {
    return `${this.#client.name} in ${this.#topic}-0`;
  }

  /** Number of records fed to the current process. Their outcome is unknown until it exits. */
  get inFlight(): number {
    return this.#current?.nextNumber ?? 0;
  }

  /** The last lines that the current process printed, which show why it is stuck. */
  get output(): string {
    return this.#current?.output.slice(-MAX_OUTPUT_LENGTH) ?? '';
  }

  /** Stops sending new records and lets in-flight records complete. */
  drain(): void {
    this.#isDraining = true;
  }

  close(): void {
    this.#isDraining = true;
    this.#isClosed = true;
    this.#current?.dispose();
  }

  async #run(): Promise<void> {
    while (!this.#isDraining) await this.#runProcess();
  }

  async #runProcess(): Promise<void> {
    const { command, args, mix, sendsImmediately } = this.#client;
    const producer = this.#history.addProducer(true);
    const linePrefixOf = (record: number) => `${recordKey({ producer, number: record })}${SEPARATOR}`;
    const lineProducer = new LineProducer(command, args(this.#bootstrap, this.#topic), mix, { linePrefixOf });
    this.#current = lineProducer;
    let failure: unknown = null;
    try {
      // If the client sends it immediately, wait until the first record has been consumed. While it has no
      // producer state, the broker could accept the second batch and then reject the first.
      await lineProducer.feed(1);
      while (sendsImmediately && !this.#history.hasSeen(producer) && !lineProducer.hasFailed)
        await sleep(POLL_INTERVAL_MS);
      for (let i = 0; i < FEED.bursts && !this.#isDraining; i++) {
        await lineProducer.feed(FEED.records);
        await sleep(FEED.everyMs);
      }
      await lineProducer.finish();
    } catch (error) {
      failure = error;
    }
    this.#current = null;
    if (this.#isClosed) return;
    const partition = `${this.#topic}-0`;
    for (let i = 0; i < lineProducer.nextNumber; i++) {
      const record = { producer, number: i };
      if (failure === null) this.#history.acknowledgedWithoutOffset(partition, record);
      else this.#history.emit({ kind: 'abandoned', partition, record });
    }
    if (failure === null) return;
    this.#history.report(
      'no record fails permanently',
      (failure as Error).message.slice(0, MAX_OUTPUT_LENGTH),
    );
    await sleep(FEED.everyMs);
  }
}
