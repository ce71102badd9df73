/**
 * Uses kafkajs to write topics with transactions, compression, tombstones and headers, and verifies them with
 * several clients.
 */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import kafkajs, { type CompressionTypes, Kafka, logLevel, Partitioners, type Producer } from 'kafkajs';
import { Consumer } from '../../../src/client/consumer/consumer.ts';
import { compressSync } from '../../../src/io/node/compression.ts';
import type { CompressionCodec } from '../../../src/io/compute.ts';
import type { KafkaTools } from '../brokers/kafka-tools.ts';
import { realPorts } from '../clients/real-ports.ts';
import { run } from '../run.ts';
import { KAFKAJS_RETRY } from '../clients/transactional-clients.ts';
import { TIMEOUT_FACTOR } from '../wait.ts';
import { Codec } from './codecs.ts';

/** A produced record and whether its transaction was committed. */
export interface WrittenRecord {
  readonly key: string | null;
  /** Null for a tombstone. */
  readonly value: string | null;
  readonly header: string;
  readonly timestampMs: number;
  readonly committed: boolean;
}

export type Isolation = 'read_committed' | 'read_uncommitted';

const TIMEOUT_MS = 60_000;
const FIRST_TIMESTAMP_MS = 1_750_000_000_000;
const RECORDS_PER_BATCH = 25;

/** Compression codecs by their config names. */
export const CODECS: readonly (readonly [name: string, id: CompressionCodec])[] = [
  ['none', Codec.NONE],
  ['gzip', Codec.GZIP],
  ['snappy', Codec.SNAPPY],
  ['lz4', Codec.LZ4],
  ['zstd', Codec.ZSTD],
];

export interface WriteTarget {
  readonly bootstrap: string;
  readonly topic: string;
  readonly codec: CompressionCodec;
}

/**
 * Writes about `rounds` × 75 KB to partition 0. Each round has two overlapping transactions, one of which is
 * aborted, and a non-transactional batch. Returns the records in log order.
 */
export async function writeTopic(target: WriteTarget, rounds: number): Promise<WrittenRecord[]> {
  const { topic } = target;
  return withProducers(target, [`${topic}-first`, `${topic}-second`, null], async (senders, write) => {
    const [first, second, plain] = senders as [Producer, Producer, Producer];
    for (let round = 0; round < rounds; round++) {
      const isFirstCommitted = round % 2 === 0;
      const [a, b] = [await first.transaction(), await second.transaction()];
      await write(a, isFirstCommitted);
      await write(b, !isFirstCommitted);
      await write(plain, true);
      await write(a, isFirstCommitted);
      await (isFirstCommitted ? a.commit() : a.abort());
      await (isFirstCommitted ? b.abort() : b.commit());
    }
  });
}

/**
 * Writes `batches` batches of about 20 KB (uncompressed) with an idempotent, non-transactional producer.
 * Returns the records in log order.
 */
export async function writePlain(target: WriteTarget, batches: number): Promise<WrittenRecord[]> {
  return withProducers(target, [null], async ([plain], write) => {
    for (let i = 0; i < batches; i++) await write(plain as Producer, true);
  });
}

/**
 * Leaves a transaction open between two non-transactional batches and calls `whileOpen`. The second batch is
 * marked as uncommitted because it is beyond the last stable offset.
 */
export async function writeOpenTransaction(
  target: WriteTarget,
  whileOpen: () => Promise<void>,
): Promise<WrittenRecord[]> {
  return withProducers(target, [`${target.topic}-open`, null], async (senders, write) => {
    const [first, plain] = senders as [Producer, Producer];
    await write(plain, true);
    await write(await first.transaction(), false);
    await write(plain, false);
    await whileOpen();
  });
}

type Write = (sender: Pick<Producer, 'send'>, committed: boolean) => Promise<void>;

/**
 * Connects one producer per transactional ID (null for a non-transactional producer), runs `action`, and
 * returns the records written.
 */
async function withProducers(
  { bootstrap, topic, codec }: WriteTarget,
  transactionalIds: readonly (string | null)[],
  action: (producers: readonly Producer[], write: Write) => Promise<void>,
): Promise<WrittenRecord[]> {
  // kafkajs includes only gzip, so register the other codecs.
  if (codec > Codec.GZIP) {
    kafkajs.CompressionCodecs[codec as Exclude<CompressionTypes, CompressionTypes.None>] = () => ({
      compress: (encoder: { buffer: Buffer }) => Promise.resolve(compressSync(codec, encoder.buffer, null)),
      decompress: () => Promise.reject(new Error('decompression is not supported')),
    });
  }
  const kafka = new Kafka({
    brokers: [bootstrap],
    clientId: 'writer',
    logLevel: logLevel.NOTHING,
    retry: KAFKAJS_RETRY,
  });
  const producers = transactionalIds.map((transactionalId) =>
    kafka.producer({
      idempotent: true,
      maxInFlightRequests: 1,
      createPartitioner: Partitioners.DefaultPartitioner,
      ...(transactionalId === null ? {} : { transactionalId }),
    }),
  );
  const written: WrittenRecord[] = [];
  const write: Write = async (sender, committed) => {
    const records = createRecords(topic, written.length, committed);
    const messages = records.map(({ key, value, header, timestampMs }) => ({
      partition: 0,
      key,
      value,
      headers: { kind: header },
      timestamp: String(timestampMs),
    }));
    await sender.send({ topic, acks: -1, compression: codec as CompressionTypes, messages });
    written.push(...records);
  };
  await Promise.all(producers.map((producer) => producer.connect()));
  try {
    await action(producers, write);
  } finally {
    await Promise.all(producers.map((producer) => producer.disconnect()));
  }
  return written;
}

function createRecords(topic: string, from: number, committed: boolean): WrittenRecord[] {
  return Array.from({ length: RECORDS_PER_BATCH }, (_, i) => {
    const number = from + i;
    const noise = createHash('sha512').update(`${topic} ${number}`).digest('hex');
    return {
      key: number % 5 === 0 ? null : `key-${number % 50}`,
      // Some records are tombstones, which must have a key.
      value: number % 7 === 3 && number % 5 !== 0 ? null : `${number} ${noise.repeat(7)}`,
      header: `h${number % 3}`,
      timestampMs: FIRST_TIMESTAMP_MS + number * 10,
      committed,
    };
  });
}

/** Returns the records that are visible at the given isolation level. */
export function visibleRecords(written: readonly WrittenRecord[], isolation: Isolation): WrittenRecord[] {
  return isolation === 'read_committed' ? written.filter(({ committed }) => committed) : [...written];
}

/** Reads partition 0 with the built-in client and compares keys, values, headers and timestamps. */
export async function verifyWithBuiltInClient(
  bootstrap: string,
  topic: string,
  written: readonly WrittenRecord[],
  isolation: Isolation,
): Promise<void> {
  const expected = visibleRecords(written, isolation);
  const { ports, close } = realPorts();
  const consumer = new Consumer(ports, { bootstrap: [bootstrap], isolationLevel: isolation });
  consumer.assign([{ topic, partition: 0, offset: 'earliest' }]);
  const deadlineMs = performance.now() + TIMEOUT_MS * TIMEOUT_FACTOR;
  let next = 0;
  try {
    while (next < expected.length) {
      assert.ok(
        performance.now() < deadlineMs,
        `${topic}: received only ${next} of ${expected.length} records`,
      );
      for (const { records } of await consumer.fetch(2_000)) {
        for (const { key, value, headers, timestampMs } of records) {
          const expectedRecord = expected[next];
          assert.ok(expectedRecord !== undefined, `${topic}: received more records than were written`);
          const actual = [key, value, headers[0]?.value].map((bytes) => bytes?.toString() ?? null);
          assert.deepEqual(
            actual,
            [expectedRecord.key, expectedRecord.value, expectedRecord.header],
            `${topic}: record ${next}`,
          );
          assert.equal(timestampMs, expectedRecord.timestampMs, `${topic}: record ${next}`);
          next++;
        }
      }
    }
  } finally {
    consumer.close();
    await close();
  }
}

/** Reads partition 0 with kcat and compares keys, values and timestamps. */
export async function verifyWithKcat(
  kcat: string,
  bootstrap: string,
  topic: string,
  written: readonly WrittenRecord[],
  isolation: Isolation,
): Promise<void> {
  const args = ['-b', bootstrap, '-C', '-t', topic, '-p', '0', '-o', 'beginning', '-e', '-q', '-Z'];
  const { stdout } = await run(kcat, [...args, '-X', `isolation.level=${isolation}`, '-f', '%k|%s|%T\\n'], {
    timeoutMs: TIMEOUT_MS,
  });
  const lines = visibleRecords(written, isolation).map(
    ({ key, value, timestampMs }) => `${key ?? 'NULL'}|${value ?? 'NULL'}|${timestampMs}\n`,
  );
  assert.ok(stdout === lines.join(''), `${topic}, ${isolation}: kcat returned different records`);
}

/** Reads with Kafka's console consumer and compares values. */
export async function verifyWithConsoleConsumer(
  tools: KafkaTools,
  source: { readonly bootstrap: string; readonly topic: string; readonly workDirectory: string },
  written: readonly WrittenRecord[],
  isolation: Isolation,
): Promise<void> {
  const { bootstrap, topic, workDirectory } = source;
  const out = join(workDirectory, `${topic}.${isolation}`);
  const values = visibleRecords(written, isolation).map(({ value }) => value ?? 'null');
  const startArgs = ['--topic', topic, '--partition', '0', '--offset', 'earliest'];
  const limitArgs = ['--max-messages', String(values.length), '--timeout-ms', '100000'];
  await tools.run(
    'org.apache.kafka.tools.consumer.ConsoleConsumer',
    ['--bootstrap-server', bootstrap, ...startArgs, ...limitArgs, '--isolation-level', isolation],
    { timeoutMs: TIMEOUT_MS, stdoutFile: out },
  );
  assert.ok(
    readFileSync(out, 'utf8') === `${values.join('\n')}\n`,
    `${topic}: the console consumer returned different records`,
  );
  rmSync(out);
}
