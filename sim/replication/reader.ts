import { ErrorCode } from '../../src/base/errors.ts';
import { ClientError } from '../../src/client/client-error.ts';
import { type Assignment, Consumer, type FetchedRecords } from '../../src/client/consumer/consumer.ts';
import { parseRecordKey, type RecordIdentity } from '../core/events.ts';
import { type ClientHost, scheduleRandomly } from './client-host.ts';

const POLL_MS = 1_000;
const RETRY_MS = 50;

export interface ReaderPlan {
  readonly topic: string;
  readonly partitions: number;
  readonly maxWaitMs: number;
  readonly maxBytes: number;
  /** Mean pause between polls. */
  readonly pauseMs: number;
  /** Whether an out-of-range offset resets the reader to the earliest offset instead of causing an error. */
  readonly resetsOffset: boolean;
  /** Whether to read with `read_committed` isolation. Defaults to false. */
  readonly readCommitted?: boolean;
  /**
   * Enables fetching from followers: the reader's rack, and the time after which it asks the leader for a
   * preferred replica again.
   */
  readonly rackAwareness?: { readonly rack: string; readonly metadataMaxAgeMs: number };
}

export interface ReadRecord {
  readonly offset: number;
  readonly record: RecordIdentity;
}

/** An application that reads all partitions of a topic from the beginning, using the built-in client. */
export class Reader {
  readonly plan: ReaderPlan;
  readonly #host: ClientHost;
  readonly #consumer: Consumer;
  readonly #positions = new Map<number, number>();
  readonly #onRecords: ((partition: number, records: readonly ReadRecord[]) => void) | null;
  #isStopped = false;

  /**
   * @param onRecords if set, receives the records, which are then not reported to the checkers as `observed`
   * events
   */
  constructor(
    plan: ReaderPlan,
    host: ClientHost,
    onRecords: ((partition: number, records: readonly ReadRecord[]) => void) | null = null,
  ) {
    this.plan = plan;
    this.#host = host;
    this.#onRecords = onRecords;
    this.#consumer = new Consumer(host.ports, {
      ...host.options,
      maxWaitMs: plan.maxWaitMs,
      maxBytes: plan.maxBytes,
      partitionMaxBytes: plan.maxBytes,
      offsetReset: plan.resetsOffset ? 'earliest' : 'error',
      isolationLevel: plan.readCommitted === true ? 'read_committed' : 'read_uncommitted',
      ...plan.rackAwareness,
    });
  }

  get name(): string {
    return this.#host.name;
  }

  /** Returns the offset up to which the partition has been read. */
  position(partition: number): number {
    const position = this.#positions.get(partition) ?? 0;
    if (this.plan.readCommitted !== true) return position;
    // Include the aborted records and markers that the consumer skipped.
    return Math.max(position, this.#consumer.position(this.plan.topic, partition));
  }

  start(): void {
    this.rewind();
    this.#poll();
  }

  /** Continues at offset 0. */
  rewind(): void {
    const { topic, partitions } = this.plan;
    const assignments: Assignment[] = [];
    for (let partition = 0; partition < partitions; partition++)
      assignments.push({ topic, partition, offset: 0 });
    this.#consumer.assign(assignments);
    this.#positions.clear();
  }

  stop(): void {
    this.#isStopped = true;
    this.#consumer.close();
  }

  #poll(): void {
    this.#consumer.poll(POLL_MS, (outcome) => {
      if (this.#isStopped) return;
      if (outcome instanceof ClientError) reportFailure(this.#host, this.plan, outcome);
      else for (const chunk of outcome) this.#onChunk(chunk);
      const pauseMs = outcome instanceof ClientError ? RETRY_MS : this.plan.pauseMs;
      scheduleRandomly(this.#host, pauseMs, () => {
        if (!this.#isStopped) this.#poll();
      });
    });
  }

  #onChunk(chunk: FetchedRecords): void {
    const { topic, partition, records } = chunk;
    const name = `${topic}-${partition}`;
    const position = this.#positions.get(partition) ?? 0;
    reportRead(this.#host, name, position, chunk);
    const identified = identifyRecords(this.#host, name, records);
    this.#positions.set(partition, (records.at(-1)?.offset ?? position - 1) + 1);
    if (this.#onRecords !== null) return this.#onRecords(partition, identified);
    for (const { offset, record } of identified)
      this.#host.world.emit({ kind: 'observed', partition: name, offset, record, durable: true });
  }
}

/**
 * Traces a reader's error, and reports it to the checkers if it indicates unexpected data loss or corruption.
 */
export function reportFailure(
  { world, name, expectsCorruption }: ClientHost,
  { topic, resetsOffset }: Pick<ReaderPlan, 'topic' | 'resetsOffset'>,
  error: ClientError,
): void {
  world.note(`${name}: ${error.message}`);
  const isLost = error.errorCode === ErrorCode.OFFSET_OUT_OF_RANGE || error.reason === 'LOG_TRUNCATED';
  if ((isLost && !resetsOffset) || (error.reason === 'MALFORMED_RECORDS' && !expectsCorruption))
    world.emit({ kind: 'invalid-read', partition: topic, detail: `${name}: ${error.message}` });
}

/** Reports a reader's position and the range it received to the checkers. */
export function reportRead(
  { world, name: reader }: ClientHost,
  partition: string,
  position: number,
  {
    records,
    highWatermark,
  }: { readonly records: readonly { readonly offset: number }[]; readonly highWatermark: number },
): void {
  const first = records[0]?.offset ?? position;
  const end = (records.at(-1)?.offset ?? position - 1) + 1;
  const count = records.length;
  world.emit({ kind: 'sequential-read', reader, partition, position, first, end, count, highWatermark });
}

function identifyRecords(
  { world, name }: ClientHost,
  partition: string,
  records: FetchedRecords['records'],
): ReadRecord[] {
  const identified: ReadRecord[] = [];
  for (const { offset, key } of records) {
    const record = key === null ? null : parseRecordKey(key.toString());
    if (record !== null) identified.push({ offset, record });
    else
      world.emit({
        kind: 'invalid-read',
        partition,
        detail: `${name}: the record at offset ${offset} was never produced`,
      });
  }
  return identified;
}
