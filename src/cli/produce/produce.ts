import { Producer } from '../../client/producer.ts';
import { exit } from '../../io/node/process.ts';
import { type ConnectionFlags, durationMs, settingsOf, UsageError, wholeNumber } from '../command-options.ts';
import { EndRequest } from '../end-request.ts';
import { progress } from '../progress.ts';
import { CLIENT_ID, inSession, type Session } from '../session.ts';
import { Input, InputProblem } from './input.ts';
import { InputTransactions } from './input-transactions.ts';
import type { InputFormat } from './record-reader.ts';
import { leastBatchBytes, type LineShape } from './record-source.ts';
import { Tally } from './tally.ts';
import { encodingNamed } from './text-encoding.ts';

export interface ProduceFlags extends ConnectionFlags {
  readonly file?: string;
  readonly whole?: boolean;
  readonly raw?: boolean;
  readonly encoding?: string;
  readonly keySeparator?: string;
  readonly key?: string;
  readonly partition?: string;
  readonly repartition?: boolean;
  readonly header?: readonly string[];
  readonly emptyIsNull?: boolean;
  readonly acks: string;
  readonly compression: string;
  readonly linger: string;
  readonly transactionalId?: string;
  readonly transactionDuration?: string;
}

const ACKS: Readonly<Record<string, -1 | 0 | 1>> = { all: -1, '-1': -1, '1': 1, '0': 0 };
const CODECS: Readonly<Record<string, 0 | 1 | 2 | 3 | 4>> = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 };

/** Free producer buffer space required before another record is added. */
const LOW_ROOM_BYTES = 16 * 1024 * 1024;
/** Batch size, unless the topic's limit is lower. */
const BATCH_BYTES = 128 * 1024;
const BATCH_HEADER_BYTES = 61;
const DEFAULT_TRANSACTION = '10s';
/** The Java producer's default `transaction.timeout.ms`. Raised for longer transactions. */
const LEAST_TRANSACTION_TIMEOUT_MS = 60_000;

/** Implements `odradek produce`. */
export async function produce(topic: string, flags: ProduceFlags): Promise<void> {
  const format = formatOf(flags);
  const shape = shapeOf(topic, flags);
  const options = {
    acks: choice('--acks', flags.acks, ACKS),
    compression: choice('--compression', flags.compression, CODECS),
    lingerMs: durationMs('--linger', flags.linger),
  };
  const transactionMs = transactionMsOf(flags);
  await inSession(flags, async (session) => {
    const maxBatchBytes = await maxBatchBytesOf(session, topic);
    const tally = new Tally(session, topic, maxBatchBytes, transactionMs !== null);
    const { ports, bootstrap, security, timeoutMs } = session;
    const producer = new Producer(ports, {
      bootstrap,
      security,
      clientId: CLIENT_ID,
      requestTimeoutMs: timeoutMs,
      deliveryTimeoutMs: timeoutMs,
      // Stay below the topic's limit, because the broker rejects an oversized batch entirely.
      batchBytes: Math.max(1, Math.min(BATCH_BYTES, (maxBatchBytes ?? BATCH_BYTES) - BATCH_HEADER_BYTES)),
      ...options,
      ...(flags.transactionalId === undefined ? {} : { transactionalId: flags.transactionalId }),
      transactionTimeoutMs: Math.max(LEAST_TRANSACTION_TIMEOUT_MS, (transactionMs ?? 0) + timeoutMs),
    });
    const transactions =
      transactionMs === null
        ? null
        : new InputTransactions(producer, ports.clock, transactionMs, () => tally.committed());
    const end = new EndRequest(() => tally.interrupted(producer.outstandingCount));
    const abort = transactions === null ? end.abort : AbortSignal.any([end.abort, transactions.broken]);
    const input = new Input(flags.file ?? null, { format, shape, abort });
    let problem: InputProblem | null = null;
    let failure: Error | null = null;
    try {
      // The compressed size is not known in advance, so leave that check to the broker.
      await input.check(options.compression === 0 ? maxBatchBytes : null);
      await feed(input, producer, tally, transactions);
    } catch (error) {
      if (!(error instanceof InputProblem)) throw error;
      problem = error;
    } finally {
      // Records before an invalid line are still written, unless they are in the transaction being aborted.
      failure = (await transactions?.end(problem === null && input.complete)) ?? null;
      await producer.flushed();
      producer.close();
    }
    if (problem !== null) throw tally.stoppedBy(problem);
    if (failure !== null) throw tally.brokenBy(failure);
    if (input.complete) return tally.finish();
    tally.interrupted(0);
    return exit(end.exitCode);
  });
}

/** Sends the input records to the producer, applying backpressure when its buffer is full. */
async function feed(
  input: Input,
  producer: Producer,
  tally: Tally,
  transactions: InputTransactions | null,
): Promise<void> {
  await input.read(async (records) => {
    progress(`${tally.written} records written${input.share}`);
    for (const { record, lineNumber, isText } of records) {
      // Await only when the buffer is full, not once per record.
      if (leastBatchBytes(record) + LOW_ROOM_BYTES > producer.roomBytes) await producer.flushed();
      if (transactions?.isOpen === false && !(await transactions.open())) return;
      if (!isText) tally.tookOddLine(lineNumber);
      producer.produce(record, (error) => {
        if (error !== null && transactions !== null) transactions.fail(tally.refusal(error, lineNumber));
        else tally.delivered(error, lineNumber);
      });
    }
  });
}

/** Returns the maximum transaction duration, or null without `--transactional-id`. @throws UsageError */
function transactionMsOf({ transactionalId, transactionDuration, acks }: ProduceFlags): number | null {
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
  const durationInMs = durationMs('--transaction-duration', transactionDuration ?? DEFAULT_TRANSACTION);
  if (durationInMs > 0) return durationInMs;
  throw new UsageError(
    `invalid --transaction-duration "${transactionDuration}": expected a positive duration such as 10s`,
  );
}

/** Returns the topic's `max.message.bytes`, or null if the topic does not exist yet or access is denied. */
async function maxBatchBytesOf(session: Session, topic: string): Promise<number | null> {
  const [described] = await session.admin.describeTopicConfigs([topic]);
  const text = described?.configs.find(({ name }) => name === 'max.message.bytes')?.value;
  return text === undefined || text === null ? null : Number(text);
}

function formatOf({ json, whole, raw, encoding, keySeparator }: ProduceFlags): InputFormat {
  if (json === true && (whole === true || raw === true || keySeparator !== undefined))
    throw new UsageError(
      '--json cannot be combined with --whole, --raw or --key-separator because each line is a ' +
        'complete record',
    );
  if (raw === true && encoding !== undefined)
    throw new UsageError('--raw cannot be combined with --encoding because it sends bytes unmodified');
  return {
    kind: json === true ? 'json' : whole === true ? 'whole' : 'lines',
    raw: raw === true || (whole === true && encoding === undefined),
    encoding: encoding === undefined ? null : encodingNamed('--encoding', encoding),
  };
}

function shapeOf(topic: string, flags: ProduceFlags): LineShape {
  if (flags.keySeparator === '')
    throw new UsageError('--key-separator must not be empty; for example, use --key-separator :');
  return {
    topic,
    partition: flags.partition === undefined ? null : wholeNumber('--partition', flags.partition),
    repartition: flags.repartition ?? false,
    key: flags.key === undefined ? null : Buffer.from(flags.key),
    keySeparator: flags.keySeparator === undefined ? null : Buffer.from(unescaped(flags.keySeparator)),
    // Parse each header separately, because names may repeat.
    headers: (flags.header ?? []).flatMap((text) =>
      Object.entries(settingsOf('--header', [text])).map(([key, value]) => ({
        key,
        value: Buffer.from(value),
      })),
    ),
    emptyIsNull: flags.emptyIsNull ?? false,
  };
}

/** Expands the `\t` and `\0` escape sequences. */
function unescaped(text: string): string {
  return text.replaceAll('\\t', '\t').replaceAll('\\0', '\0');
}

function choice<T>(option: string, text: string, choices: Readonly<Record<string, T>>): T {
  const value = choices[text];
  if (value !== undefined) return value;
  throw new UsageError(`invalid ${option} "${text}": expected one of ${Object.keys(choices).join(', ')}`);
}
