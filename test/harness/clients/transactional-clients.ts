/** A common interface for the transactional producers of third-party clients. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Producer as PlatformaticProducer } from '@platformatic/kafka';
import process from 'node:process';
import { Kafka, logLevel, type Transaction } from 'kafkajs';
import { sleep, retryUntilPasses } from '../wait.ts';

/** The record values of one transaction, with their partitions. */
export type PartitionedValues = readonly { readonly partition: number; readonly value: string }[];

export interface OpenTransaction {
  /** @throws Error if the commit fails. */
  commit(): Promise<void>;
  abort(): Promise<void>;
}

/** Runs one transaction at a time. */
export interface TransactionalProducer {
  begin(topic: string, values: PartitionedValues): Promise<OpenTransaction>;
  close(): Promise<void>;
}

/** Enough input to fill kcat's read buffer. */
const INPUT_BUFFER_BYTES = 1_100_000;

/** Retry options for kafkajs, whose defaults give up within seconds. */
export const KAFKAJS_RETRY = { initialRetryTime: 100, maxRetryTime: 1_000, retries: 100 } as const;

/** Creates a transactional producer. */
export type TransactionalClient = (
  bootstrap: string,
  transactionalId: string,
) => Promise<TransactionalProducer>;

/**
 * Sends offsets in a kafkajs transaction, with retries. kafkajs does not retry while the group coordinator is
 * loading or moving.
 */
export async function sendOffsets(
  transaction: Transaction,
  offsets: Parameters<Transaction['sendOffsets']>[0],
): Promise<void> {
  await retryUntilPasses(() => transaction.sendOffsets(offsets));
}

/** kafkajs uses transaction protocol V1: it adds partitions explicitly and keeps its epoch. */
export const kafkajs: TransactionalClient = async (bootstrap, transactionalId) => {
  const kafka = new Kafka({
    brokers: bootstrap.split(','),
    logLevel: logLevel.NOTHING,
    retry: KAFKAJS_RETRY,
  });
  const options = { transactionalId, maxInFlightRequests: 1, idempotent: true, retry: KAFKAJS_RETRY };
  const producer = kafka.producer(options);
  await producer.connect();
  return {
    async begin(topic, values) {
      const transaction = await producer.transaction();
      // Send to one partition at a time. In a multi-partition send, kafkajs drops records that a former
      // leader rejected.
      for (const targetPartition of new Set(values.map(({ partition }) => partition)))
        await transaction.send({
          topic,
          messages: values.filter(({ partition }) => partition === targetPartition),
        });
      return transaction;
    },
    close: () => producer.disconnect(),
  };
};

/** `@platformatic/kafka` also uses transaction protocol V1. */
export const platformatic: TransactionalClient = async (bootstrap, transactionalId) => {
  const producer = new PlatformaticProducer({
    clientId: 'platformatic',
    bootstrapBrokers: bootstrap.split(','),
    transactionalId,
    idempotent: true,
    retries: 600,
    retryDelay: 100,
  });
  return await Promise.resolve({
    async begin(topic, values) {
      const transaction = await producer.beginTransaction({});
      const messages = values.map(({ partition, value }) => ({
        topic,
        partition,
        value: Buffer.from(value, 'latin1'),
      }));
      await transaction.send({ messages });
      return transaction;
    },
    close: () => producer.close(),
  });
};

/**
 * librdkafka through kcat, with one process per transaction. kcat commits at the end of its input and aborts
 * on SIGINT. It ignores the requested partitions.
 */
export function kcat(program: string): TransactionalClient {
  return async (bootstrap, transactionalId) =>
    await Promise.resolve({
      async begin(topic, values) {
        const args = ['-P', '-b', bootstrap, '-t', topic, '-X', `transactional.id=${transactionalId}`];
        const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'pipe'] });
        let stderr = '';
        child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
        child.stdin.on('error', () => undefined);
        process.once('exit', () => child.kill('SIGKILL'));
        const closed = once(child, 'close') as Promise<[number | null]>;
        child.stdin.write(values.map(({ value }) => `${value}\n`).join(''), 'latin1');
        return {
          async commit() {
            child.stdin.end();
            const [code] = await closed;
            if (code !== 0) throw new Error(`kcat exited with code ${code}: ${stderr}`);
          },
          async abort() {
            // kcat sends nothing until its input buffer is full, so add filler to give it records to abort.
            child.stdin.write(`${'-'.repeat(99)}\n`.repeat(INPUT_BUFFER_BYTES / 100 + 1000));
            await sleep(1_000);
            child.kill('SIGINT');
            child.stdin.end();
            await closed;
          },
        };
      },
      close: () => Promise.resolve(),
    });
}
