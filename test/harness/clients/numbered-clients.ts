/**
 * Produces the numbered records to partition 0 of a topic, or consumes and verifies them, with each supported
 * client.
 */
import { Producer as PlatformaticProducer } from '@platformatic/kafka';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { Kafka, logLevel, Partitioners } from 'kafkajs';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { Producer, type ProducerOptions } from '../../../src/client/producer/producer.ts';
import type { BrokerProcess } from '../brokers/broker-process.ts';
import { STEP_TIMEOUT_MS } from '../environment.ts';
import type { KafkaTools } from '../brokers/kafka-tools.ts';
import { compareFiles, isNumberedValue, numberedValue } from '../data/numbered-records.ts';
import { realPorts } from './real-ports.ts';
import { run } from '../run.ts';
import { TARGET_NODES } from '../brokers/interop-target.ts';
import { TIMEOUT_FACTOR } from '../wait.ts';

export interface NumberedTopic {
  /** `host:port`. */
  readonly bootstrap: string;
  readonly topic: string;
  readonly count: number;
  /** File with all the records, one per line. */
  readonly file: string;
  /** Directory for consumer output. */
  readonly workDirectory: string;
}

/** Records per call for clients that take arrays. */
const RECORDS_PER_CALL = 500;

/** The built-in producer is given more records only while its buffer has more free space than this. */
const MIN_FREE_BUFFER_BYTES = 8_192;

export async function produceWithKcat(
  kcat: string,
  topic: NumberedTopic,
  extraArgs: readonly string[] = [],
): Promise<void> {
  // The leader of a new topic may reject an early batch and accept the next, which would reorder the records.
  const orderingArgs =
    TARGET_NODES > 1
      ? ['-X', 'enable.idempotence=true', '-X', 'max.in.flight.requests.per.connection=1']
      : [];
  const targetArgs = ['-b', topic.bootstrap, '-P', '-t', topic.topic, '-p', '0'];
  const args = [...targetArgs, ...orderingArgs, ...extraArgs, '-l', topic.file];
  await run(kcat, args, { timeoutMs: STEP_TIMEOUT_MS });
}

export async function produceWithConsoleProducer(
  tools: KafkaTools,
  topic: NumberedTopic,
  extraArgs: readonly string[] = [],
): Promise<void> {
  await tools.run(
    'org.apache.kafka.tools.ConsoleProducer',
    ['--bootstrap-server', topic.bootstrap, '--topic', topic.topic, ...extraArgs],
    { timeoutMs: STEP_TIMEOUT_MS, stdinFile: topic.file },
  );
}

export async function produceWithKafkajs(topic: NumberedTopic, idempotent: boolean): Promise<void> {
  const kafka = new Kafka({ brokers: [topic.bootstrap], clientId: 'kafkajs', logLevel: logLevel.NOTHING });
  const producer = kafka.producer({
    idempotent,
    maxInFlightRequests: 1,
    createPartitioner: Partitioners.DefaultPartitioner,
  });
  await producer.connect();
  try {
    for (const values of chunksOf(topic.count)) {
      const messages = values.map((value) => ({ partition: 0, value }));
      await producer.send({ topic: topic.topic, acks: -1, messages });
    }
  } finally {
    await producer.disconnect();
  }
}

export async function produceWithPlatformatic(topic: NumberedTopic): Promise<void> {
  const producer = new PlatformaticProducer({
    clientId: 'platformatic',
    bootstrapBrokers: [topic.bootstrap],
    autocreateTopics: true,
  });
  try {
    for (const values of chunksOf(topic.count)) {
      const messages = values.map((value) => ({ topic: topic.topic, partition: 0, value }));
      await producer.send({ messages, acks: -1 });
    }
  } finally {
    await producer.close();
  }
}

/**
 * Keeps the built-in producer's buffer full and checks the offset of every acknowledgment, except with
 * acks=0, which returns no offsets.
 */
export async function produceWithBuiltInClient(
  topic: NumberedTopic,
  options: Partial<ProducerOptions> = {},
): Promise<void> {
  const { ports, close } = realPorts();
  const producer = new Producer(ports, { bootstrap: [topic.bootstrap], ...options });
  try {
    await new Promise<void>((resolve, reject) => {
      let sentCount = 0;
      let acknowledged = 0;
      const fillBuffer = (): void => {
        while (sentCount < topic.count && producer.availableBytes > MIN_FREE_BUFFER_BYTES) {
          const number = sentCount++;
          const value = numberedValue(number);
          producer.produce({ topic: topic.topic, partition: 0, value }, (error, offset) => {
            if (error !== null) reject(error);
            else if (options.acks !== 0 && offset !== number)
              reject(new Error(`record ${number} was assigned offset ${offset}`));
            else if (++acknowledged === topic.count) resolve();
            else fillBuffer();
          });
        }
      };
      fillBuffer();
    });
  } finally {
    producer.close();
    await close();
  }
}

/**
 * Produces with the built-in idempotent producer while the broker is killed and restarted `crashes` times
 * with records in flight. Rejects unless every record is acknowledged at the offset that equals its number.
 */
export async function produceThroughCrashes(
  topic: NumberedTopic,
  broker: BrokerProcess,
  { crashes, batchBytes }: { readonly crashes: number; readonly batchBytes: number },
): Promise<void> {
  const { ports, close } = realPorts();
  const bootstrap = [topic.bootstrap];
  const producer = new Producer(ports, { bootstrap, batchBytes, requestTimeoutMs: 5_000 });
  const sent: Promise<void>[] = [];
  const crashInterval = Math.floor(topic.count / (crashes + 1));
  try {
    for (let i = 0; i < topic.count; i++) {
      const result = producer.send({ topic: topic.topic, partition: 0, value: numberedValue(i) });
      sent.push(
        result.then(({ offset }) => {
          if (offset !== i) throw new Error(`record ${i} was assigned offset ${offset}`);
        }),
      );
      if (i > 0 && i % crashInterval === 0 && i / crashInterval <= crashes) {
        // Wait for older records only, so that the latest ones may still be in flight at the kill.
        await sent[Math.max(0, i - 500)];
        await broker.kill();
        await broker.start();
      }
      // Bound the number of unacknowledged records.
      if (i % 200 === 0) await sent[Math.max(0, i - 1_600)];
    }
    await Promise.all(sent);
  } finally {
    producer.close();
    await Promise.allSettled(sent);
    await close();
  }
}

function* chunksOf(count: number): Generator<Buffer[]> {
  for (let first = 0; first < count; first += RECORDS_PER_CALL) {
    const length = Math.min(RECORDS_PER_CALL, count - first);
    yield Array.from({ length }, (_, i) => numberedValue(first + i));
  }
}

/** Returns null if the partition matches the numbered file, otherwise the first difference. */
export async function readWithKcat(kcat: string, topic: NumberedTopic): Promise<string | null> {
  const out = join(topic.workDirectory, `${topic.topic}.kcat`);
  const args = ['-b', topic.bootstrap, '-C', '-t', topic.topic, '-p', '0', '-o', 'beginning', '-e', '-q'];
  await run(kcat, args, { timeoutMs: STEP_TIMEOUT_MS, stdoutFile: out });
  return compareAndCleanUp(topic.file, out);
}

/** Deletes the output if it matches, because a million records take a gigabyte. */
function compareAndCleanUp(expectedFile: string, actualFile: string): string | null {
  const difference = compareFiles(expectedFile, actualFile);
  if (difference === null) rmSync(actualFile);
  return difference;
}

/** Returns null if the partition matches the numbered file, otherwise the first difference. */
export async function readWithConsoleConsumer(
  tools: KafkaTools,
  topic: NumberedTopic,
): Promise<string | null> {
  const out = join(topic.workDirectory, `${topic.topic}.console`);
  await tools.run(
    'org.apache.kafka.tools.consumer.ConsoleConsumer',
    [
      '--bootstrap-server',
      topic.bootstrap,
      '--topic',
      topic.topic,
      '--partition',
      '0',
      '--offset',
      'earliest',
      '--max-messages',
      String(topic.count),
      '--timeout-ms',
      '100000',
    ],
    { timeoutMs: STEP_TIMEOUT_MS, stdoutFile: out },
  );
  return compareAndCleanUp(topic.file, out);
}

/** Returns null if the partition contains exactly the numbered records, otherwise the first difference. */
export async function readWithBuiltInClient(topic: NumberedTopic): Promise<string | null> {
  const { ports, close } = realPorts();
  const consumer = new Consumer(ports, { bootstrap: [topic.bootstrap] });
  consumer.assign([{ topic: topic.topic, partition: 0, offset: 'earliest' }]);
  const deadlineMs = performance.now() + STEP_TIMEOUT_MS * TIMEOUT_FACTOR;
  try {
    for (let next = 0; next < topic.count;) {
      if (performance.now() > deadlineMs) return `timed out after receiving ${next} records`;
      for (const { records } of await consumer.fetch(5_000)) {
        for (const { offset, value } of records) {
          if (offset !== next) return `expected offset ${next}, got ${offset}`;
          if (!isNumberedValue(value, next)) return `record ${next} has the wrong value`;
          next++;
        }
      }
    }
    const end = consumer.highWatermark(topic.topic, 0);
    return end === topic.count ? null : `expected ${topic.count} records, found ${end}`;
  } finally {
    consumer.close();
    await close();
  }
}
