import { parseDurationMs } from '../../base/time.ts';
import { Producer } from '../../client/producer/producer.ts';
import { exitAfterOutput } from '../../io/process/output.ts';
import {
  type ForceFlags,
  parseChoice,
  parseKeyValuePairs,
  UsageError,
  parseInteger,
} from '../command-options.ts';
import { ShutdownSignal } from '../shutdown-signal.ts';
import { showProgress } from '../output/progress.ts';
import { withSession } from '../session.ts';
import type { RecordEncoder } from '../schemas/record-encoder.ts';
import { Input, InputError } from './input.ts';
import { TransactionBatcher } from './transaction-batcher.ts';
import type { InputFormat } from '../../topic-data/write/file/record-reader.ts';
import { type LineParser, type RecordTemplate } from '../../topic-data/write/file/record-template.ts';
import { minBatchBytes, type WritePolicy } from '../../topic-data/write/destination.ts';
import { DeliveryTracker } from './delivery-tracker.ts';
import { resolveConnectionProperties } from '../profile/connection.ts';
import { findOtherPartitioner, TargetTopic } from './target-topic.ts';
import { createSchemaCheck } from './schema-check.ts';
import { parseSchemaChoices, type SchemaChoices, type SchemaFlags } from './schema-options.ts';
import { parseEncoding } from '../encoding-option.ts';

export interface ProduceFlags extends SchemaFlags, WritePolicy, ForceFlags {
  readonly file?: string;
  readonly whole?: boolean;
  readonly raw?: boolean;
  readonly encoding?: string;
  readonly keySeparator?: string;
  readonly key?: string;
  readonly partition?: string;
  readonly header?: readonly string[];
  readonly emptyIsNull?: boolean;
  readonly acks: string;
  readonly compression: string;
  readonly linger: string;
  readonly transactionalId?: string;
  readonly transactionDuration?: string;
  /** Set by `kafka-console-producer`, not by an option. */
  readonly parseLine?: LineParser;
}

/** Values of the Produce request's `acks` field by option value. */
const ACKS: Readonly<Record<string, -1 | 0 | 1>> = { all: -1, '-1': -1, '1': 1, '0': 0 };
/** Compression codec IDs, as stored in the batch attributes. */
export const CODECS: Readonly<Record<string, 0 | 1 | 2 | 3 | 4>> = {
  none: 0,
  gzip: 1,
  snappy: 2,
  lz4: 3,
  zstd: 4,
};

/** Free producer buffer space required before another record is added. */
const MIN_FREE_BUFFER_BYTES = 16 * 1024 * 1024;
/** Batch size, unless the topic's limit is lower. */
const BATCH_BYTES = 128 * 1024;
const BATCH_HEADER_BYTES = 61;
const DEFAULT_TRANSACTION_DURATION = '10s';
/** The Java producer's default `transaction.timeout.ms`. Raised for longer transactions. */
const MIN_TRANSACTION_TIMEOUT_MS = 60_000;

/** Implements `odradek produce`. */
export async function produce(topic: string, flags: ProduceFlags): Promise<void> {
  const schemas = parseSchemaChoices(topic, flags);
  const format = parseInputFormat(flags, schemas);
  const plainTemplate = parseRecordTemplate(topic, flags);
  const options = {
    acks: parseChoice('--acks', flags.acks, ACKS),
    compression: parseChoice('--compression', flags.compression, CODECS),
    lingerMs: parseDurationMs('--linger', flags.linger),
  };
  const partition = flags.partition === undefined ? null : parseInteger('--partition', flags.partition);
  const transactionDurationMs = parseTransactionDurationMs(flags);
  await withSession(flags, async (session) => {
    const encoder = schemas && (await loadEncoder(flags, schemas));
    const template = encoder === null ? plainTemplate : { ...plainTemplate, encodings: encoder.encodings };
    const otherPartitioner = findOtherPartitioner(resolveConnectionProperties(flags).source?.properties);
    const target = await TargetTopic.describe(session, topic, { policy: flags, partition, otherPartitioner });
    const schemaCheck =
      flags.force === true ? null : (encoder?.schemaCheck ?? createSchemaCheck(session, topic, flags));
    const { maxMessageBytes } = target.destination;
    const tracker = new DeliveryTracker(session, target, transactionDurationMs !== null);
    const { ports, clientOptions, timeoutMs } = session;
    const producer = new Producer(ports, {
      ...clientOptions,
      deliveryTimeoutMs: timeoutMs,
      // Stay below the topic's limit, because the broker rejects an oversized batch entirely.
      batchBytes: Math.max(1, Math.min(BATCH_BYTES, maxMessageBytes) - BATCH_HEADER_BYTES),
      ...options,
      ...(flags.transactionalId === undefined ? {} : { transactionalId: flags.transactionalId }),
      transactionTimeoutMs: Math.max(MIN_TRANSACTION_TIMEOUT_MS, (transactionDurationMs ?? 0) + timeoutMs),
    });
    const transactions =
      transactionDurationMs === null
        ? null
        : new TransactionBatcher(producer, ports.clock, transactionDurationMs, () => tracker.onCommitted());
    const shutdown = new ShutdownSignal(() => tracker.interrupted(producer.outstandingCount));
    const abortSignal =
      transactions === null
        ? shutdown.abortSignal
        : AbortSignal.any([shutdown.abortSignal, transactions.failureSignal]);
    const inputOptions = { format, template, encoder, schemaCheck, target, clock: ports.clock, abortSignal };
    const input = new Input(flags.file ?? null, inputOptions);
    let inputError: InputError | null = null;
    let transactionError: Error | null = null;
    try {
      // Kafka's console producer writes the lines before an invalid one, such as a trailing blank line.
      if (flags.parseLine === undefined) await input.validate(options.compression !== 0);
      await sendRecords(input, producer, tracker, transactions);
    } catch (error) {
      if (!(error instanceof InputError)) throw error;
      inputError = error;
    } finally {
      // Records before an invalid line are still written, unless they are in the transaction being aborted.
      transactionError = (await transactions?.end(inputError === null && input.complete)) ?? null;
      await producer.flushed();
      producer.close();
    }
    if (inputError !== null) throw tracker.toUsageError(inputError);
    if (transactionError !== null) throw tracker.toTransactionError(transactionError);
    if (input.complete) return tracker.printSummary();
    // A signal stopped the input. The producer has been flushed, so no records are in flight.
    tracker.interrupted(0);
    return await exitAfterOutput(shutdown.exitCode);
  });
}

async function loadEncoder(flags: ProduceFlags, schemas: SchemaChoices): Promise<RecordEncoder> {
  const { createRecordEncoder } = await import('../schemas/record-encoder.ts');
  return await createRecordEncoder(flags, schemas);
}

/** Sends the input records to the producer, applying backpressure when its buffer is full. */
async function sendRecords(
  input: Input,
  producer: Producer,
  tracker: DeliveryTracker,
  transactions: TransactionBatcher | null,
): Promise<void> {
  await input.read(async (records) => {
    showProgress(`${tracker.written} records written${input.progressSuffix}`);
    for (const { record, lineNumber } of records) {
      // Await only when the buffer is full, not once per record.
      if (minBatchBytes(record) + MIN_FREE_BUFFER_BYTES > producer.availableBytes) await producer.flushed();
      if (transactions?.isOpen === false && !(await transactions.open())) return;
      producer.produce(record, (error) => {
        if (error !== null && transactions !== null)
          transactions.fail(tracker.withLocation(error, lineNumber));
        else tracker.onDelivery(error, lineNumber);
      });
    }
  });
}

/**
 * Returns the maximum transaction duration, or null without `--transactional-id`.
 * @throws UsageError
 */
function parseTransactionDurationMs({
  transactionalId,
  transactionDuration,
  acks,
}: ProduceFlags): number | null {
  if (transactionalId === undefined) {
    if (transactionDuration === undefined) return null;
    throw new UsageError('--transaction-duration requires --transactional-id');
  }
  if (transactionalId === '')
    throw new UsageError(
      '--transactional-id must not be empty; for example, use --transactional-id import-1',
    );
  if (ACKS[acks] !== -1)
    throw new UsageError(`--transactional-id requires --acks all, but --acks is ${acks}`);
  const durationMs = parseDurationMs(
    '--transaction-duration',
    transactionDuration ?? DEFAULT_TRANSACTION_DURATION,
  );
  if (durationMs > 0) return durationMs;
  throw new UsageError(
    `invalid --transaction-duration "${transactionDuration}": expected a positive duration such as 10s`,
  );
}

function parseInputFormat(
  { json, whole, raw, encoding, keySeparator, parseLine }: ProduceFlags,
  schemas: SchemaChoices | null,
): InputFormat {
  const hasJsonValues = schemas !== null && schemas.value !== null;
  if (raw === true && hasJsonValues)
    throw new UsageError('--raw cannot be combined with a value schema because it sends bytes unmodified');
  if (json === true && (whole === true || raw === true || keySeparator !== undefined))
    throw new UsageError(
      '--json cannot be combined with --whole, --raw or --key-separator because each line is a ' +
        'complete record',
    );
  if (raw === true && encoding !== undefined)
    throw new UsageError('--raw cannot be combined with --encoding because it sends bytes unmodified');
  return {
    kind: json === true ? 'json' : whole === true ? 'whole' : 'lines',
    // `--whole` input may be binary, so it is converted only if an encoding is specified.
    raw: raw === true || (whole === true && encoding === undefined && !hasJsonValues),
    splitsAtCarriageReturns: parseLine !== undefined,
    encoding: encoding === undefined ? null : parseEncoding('--encoding', encoding),
  };
}

function parseRecordTemplate(topic: string, flags: ProduceFlags): RecordTemplate {
  if (flags.keySeparator === '')
    throw new UsageError('--key-separator must not be empty; for example, use --key-separator :');
  return {
    topic,
    key: flags.key === undefined ? null : Buffer.from(flags.key),
    keySeparator: flags.keySeparator === undefined ? null : Buffer.from(expandEscapes(flags.keySeparator)),
    // Parse each header separately, because names may repeat.
    headers: (flags.header ?? []).flatMap((text) =>
      Object.entries(parseKeyValuePairs('--header', [text])).map(([key, value]) => ({
        key,
        value: Buffer.from(value),
      })),
    ),
    emptyIsNull: flags.emptyIsNull ?? false,
    policy: flags,
    parseLine: flags.parseLine,
  };
}

/** Expands the `\t` and `\0` escape sequences. */
function expandEscapes(text: string): string {
  return text.replaceAll('\\t', '\t').replaceAll('\\0', '\0');
}
