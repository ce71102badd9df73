import { parseRecordKey, type RecordIdentity } from '../../sim/core/events.ts';
import type { Random } from '../../src/base/random.ts';
import { ErrorCode } from '../../src/base/errors.ts';
import { FetchError } from '../../src/client/reader/fetch.ts';
import { ClientError } from '../../src/client/client-error.ts';
import type { ClientPorts } from '../../src/client/cluster.ts';
import { type Assignment, Consumer, type FetchedRecords } from '../../src/client/consumer/consumer.ts';
import type { RecordView } from '../../src/records/reader.ts';
import { parseSizedValue, type SizeMix } from '../harness/data/sized-records.ts';
import { sleep } from '../harness/wait.ts';
import type { History } from './history.ts';

const POLL_MS = 500;
const PAUSE_MS = 100;
/** Keeps rereads from taking too much CPU time from the nodes. */
const REREAD_PAUSE_MS = 1_000;
const REQUEST_TIMEOUT_MS = 5_000;

/** A partition under load and the size distribution of its records. */
export interface LoadedPartition {
  readonly topic: string;
  readonly partition: number;
  readonly mix: SizeMix;
}

/** State shared by all readers. */
export interface ReaderContext {
  readonly ports: ClientPorts;
  readonly bootstrap: readonly string[];
  readonly history: History;
  readonly partitions: readonly LoadedPartition[];
  /** The highest leader epoch of any consumed record, by partition. */
  readonly epochsRead: Map<string, number>;
}

/** Returns the `topic-partition` name used in the history. */
export function nameOf({ topic, partition }: { readonly topic: string; readonly partition: number }): string {
  return `${topic}-${partition}`;
}

/** Consumes partitions and reports each record to the history, along with any skipped or repeated offset. */
export class PartitionReader {
  readonly #context: ReaderContext;
  readonly #consumer: Consumer;
  /** Next expected offset, by partition. */
  readonly #expectedOffsets = new Map<string, number>();
  readonly #onRecord: ((partition: string, offset: number, record: RecordIdentity) => void) | null;

  /** @param onRecord if set, valid records are passed to this callback and not reported to the history */
  constructor(
    context: ReaderContext,
    onRecord: ((partition: string, offset: number, record: RecordIdentity) => void) | null = null,
  ) {
    this.#context = context;
    this.#onRecord = onRecord;
    this.#consumer = new Consumer(context.ports, {
      bootstrap: context.bootstrap,
      requestTimeoutMs: REQUEST_TIMEOUT_MS,
    });
  }

  /** Replaces the assignment. Each partition is consumed from its given offset. */
  assign(assignments: readonly (Assignment & { readonly offset: number })[]): void {
    this.#expectedOffsets.clear();
    for (const assignment of assignments) this.#expectedOffsets.set(nameOf(assignment), assignment.offset);
    this.#consumer.assign(assignments);
  }

  /** Returns the next offset of a partition, or undefined if it is not assigned. */
  position(partition: string): number | undefined {
    return this.#expectedOffsets.get(partition);
  }

  /** Returns the high watermark from the last response, or -1 before the first response. */
  highWatermark({ topic, partition }: { readonly topic: string; readonly partition: number }): number {
    return this.#consumer.highWatermark(topic, partition);
  }

  /**
   * Fetches once and processes the records. Backs off after an error, and reports it as a violation unless it
   * is retriable or comes from a deposed leader.
   */
  async poll(): Promise<void> {
    let chunks: readonly FetchedRecords[] = [];
    try {
      chunks = await this.#consumer.fetch(POLL_MS);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      if (error.reason === 'CLOSED') return;
      if (!error.retriable && !this.#isFromDeposedLeader(error))
        this.#context.history.report('all written records can be consumed', error.message);
      await sleep(PAUSE_MS);
    }
    for (const chunk of chunks) this.#process(chunk);
  }

  close(): void {
    this.#consumer.close();
  }

  /**
   * Whether the error is OFFSET_OUT_OF_RANGE from a leader whose epoch is older than that of records already
   * consumed. This is expected, as with Kafka: a new consumer with stale metadata may fetch past a deposed
   * leader's log end offset.
   */
  #isFromDeposedLeader(error: ClientError): boolean {
    if (!(error instanceof FetchError) || error.errorCode !== ErrorCode.OFFSET_OUT_OF_RANGE) return false;
    return error.leaderEpoch >= 0 && error.leaderEpoch < (this.#context.epochsRead.get(nameOf(error)) ?? -1);
  }

  #process({ topic, partition, records, leaderEpoch }: FetchedRecords): void {
    const { history, partitions, epochsRead } = this.#context;
    const loaded = partitions.find((item) => item.topic === topic && item.partition === partition);
    const name = nameOf({ topic, partition });
    if (loaded === undefined) throw new Error(`received records from ${name}, which is not under load`);
    epochsRead.set(name, Math.max(epochsRead.get(name) ?? -1, leaderEpoch));
    for (const view of records) {
      const expected = this.#expectedOffsets.get(name) ?? 0;
      if (view.offset !== expected)
        history.emit({
          kind: 'invalid-read',
          partition: name,
          detail: `expected offset ${expected}, got ${view.offset}`,
        });
      this.#expectedOffsets.set(name, view.offset + 1);
      const record = parseRecordIdentity(view, loaded.mix);
      if (record === null) {
        const detail = `the record at offset ${view.offset} is corrupt`;
        history.emit({ kind: 'invalid-read', partition: name, detail });
      } else if (this.#onRecord !== null) this.#onRecord(name, view.offset, record);
      else history.emit({ kind: 'observed', partition: name, offset: view.offset, record, durable: true });
    }
  }
}

function parseRecordIdentity({ key, value }: RecordView, mix: SizeMix): RecordIdentity | null {
  const record = key === null ? null : parseRecordKey(key.toString());
  return record !== null && parseSizedValue(value, mix) === record.number ? record : null;
}

/** Continuously consumes all partitions from the beginning. */
export class TailingReader {
  readonly #context: ReaderContext;
  readonly #reader: PartitionReader;
  readonly #done: Promise<void>;
  #isStopped = false;

  constructor(context: ReaderContext) {
    this.#context = context;
    this.#reader = new PartitionReader(context);
    this.#reader.assign(context.partitions.map((partition) => ({ ...partition, offset: 0 })));
    this.#done = this.#run();
  }

  /** Returns the next offset to be consumed from a partition. */
  position(partition: LoadedPartition): number {
    return this.#reader.position(nameOf(partition)) ?? 0;
  }

  /** Whether every partition has been consumed up to its last known high watermark. */
  get isAtEnd(): boolean {
    return this.#context.partitions.every((item) => this.position(item) === this.#reader.highWatermark(item));
  }

  /** Describes the progress in each partition, for messages. */
  get progress(): string {
    return this.#context.partitions
      .map(
        (item) =>
          `${nameOf(item)} is at offset ${this.position(item)} of ${this.#reader.highWatermark(item)}`,
      )
      .join(', ');
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
    this.#reader.close();
  }

  /** Closes the consumer without waiting for the current poll. */
  close(): void {
    this.#isStopped = true;
    this.#reader.close();
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) await this.#reader.poll();
  }
}

/**
 * Repeatedly rereads a random range that the tailing reader has already consumed, with a new consumer each
 * time.
 */
export class Rereader {
  readonly #done: Promise<void>;
  #isStopped = false;

  /** @param rateMultiplier values below 1 lengthen the pauses */
  constructor(context: ReaderContext, tailingReader: TailingReader, random: Random, rateMultiplier: number) {
    this.#done = this.#run(context, tailingReader, random, REREAD_PAUSE_MS / rateMultiplier);
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#done;
  }

  /** Signals the reader to stop without waiting for it. */
  close(): void {
    this.#isStopped = true;
  }

  async #run(
    context: ReaderContext,
    tailingReader: TailingReader,
    random: Random,
    pauseMs: number,
  ): Promise<void> {
    while (!this.#isStopped) {
      const reader = new PartitionReader(context);
      reader.assign(
        context.partitions.map((partition) => ({
          ...partition,
          offset: random.below(tailingReader.position(partition) + 1),
        })),
      );
      for (let polls = random.between(1, 20); polls > 0 && !this.#isStopped; polls--) await reader.poll();
      reader.close();
      await sleep(pauseMs);
    }
  }
}

/**
 * Reads every partition from start to end with a new consumer and emits its full contents as an audit event.
 * @param timeoutMs maximum time without progress on a partition
 */
export async function audit(context: ReaderContext, timeoutMs: number): Promise<void> {
  for (const partition of context.partitions) {
    const name = nameOf(partition);
    const records: { offset: number; record: RecordIdentity }[] = [];
    const reader = new PartitionReader(context, (_, offset, record) => records.push({ offset, record }));
    reader.assign([{ ...partition, offset: 0 }]);
    let deadlineMs = performance.now() + timeoutMs;
    while (
      reader.highWatermark(partition) < 0 ||
      (reader.position(name) ?? 0) < reader.highWatermark(partition)
    ) {
      if (performance.now() > deadlineMs) {
        const progress = `${reader.position(name)} of ${reader.highWatermark(partition)}`;
        context.history.report(
          'all written records can be consumed',
          `${name} is stuck at offset ${progress}`,
        );
        break;
      }
      const { length } = records;
      await reader.poll();
      if (records.length > length) deadlineMs = performance.now() + timeoutMs;
    }
    reader.close();
    context.history.emit({ kind: 'audit', partition: name, start: 0, records });
  }
}
