/** Writes the windows of a run, either in transactions that include its position or without one. */
import { ErrorCode } from '../../../base/errors.ts';
import { ClientError, UnknownOutcomeError } from '../../../client/client-error.ts';
import type { Producer } from '../../../client/producer/producer.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import type { OutgoingRecord } from '../destination.ts';
import { type Positions, replayChanged, unwrittenRanges } from './positions.ts';
import { ProblemList } from './problems.ts';
import { joinRanges, spansOf, subtractRanges } from './ranges.ts';
import type { ReplayPosition, ReplaySource, SourcePosition, SourceRange, StoredPosition } from './source.ts';
import { WrittenRanges } from './written-ranges.ts';

/** After these errors, other records can still succeed. */
const RECORD_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
]);

export type PendingRecord = SourcePosition & { readonly record: OutgoingRecord };

export interface Window {
  readonly records: readonly PendingRecord[];
  /** The part of the source that follows the records. */
  readonly unread: readonly SourceRange[];
  /** See `StoredPosition`. */
  readonly skipped: readonly SourceRange[];
}

interface Delivery {
  readonly source: PendingRecord;
  readonly error: ClientError | null;
  /** In the destination. */
  readonly partition: number;
  readonly offset: number;
}

/** Owns the outcome of every record that it is given. Calls must not overlap. */
export abstract class Writer {
  readonly written: WrittenRanges = new WrittenRanges();
  /** Resuming needs every failure, so the run stops instead of leaving one unlisted. */
  readonly failed: ProblemList = new ProblemList('failed', Number.POSITIVE_INFINITY);
  readonly unknown: ProblemList = new ProblemList('unknown');
  /** The part of the source that another run would have to write. */
  remaining: readonly SourceRange[];
  /** What earlier runs have done. */
  earlier: StoredPosition | null;
  protected readonly producer: Producer;

  constructor(producer: Producer, source: ReplaySource) {
    this.producer = producer;
    this.remaining = source.ranges;
    this.earlier = source.position?.stored ?? null;
  }

  /** Brings `earlier` and `remaining` up to date. */
  abstract start(): Promise<void>;

  /** @throws if the run cannot continue */
  abstract write(window: Window): Promise<void>;

  /** Resolves when consumers can read what was written. */
  abstract finish(): Promise<void>;

  protected async deliver(records: readonly PendingRecord[]): Promise<Delivery[]> {
    const deliveries = Array.from<Delivery>({ length: records.length });
    const { promise, resolve } = Promise.withResolvers<void>();
    let pendingCount = records.length;
    for (const [i, source] of records.entries())
      this.producer.produce(source.record, (error, offset, _timestampMs, partition) => {
        deliveries[i] = { source, error, partition, offset };
        if (--pendingCount === 0) resolve();
      });
    await this.producer.flushed();
    // A record that the producer rejects at once is not flushed.
    if (pendingCount > 0) await promise;
    return deliveries;
  }
}

/** A run that is killed loses its position, and a record that is not acknowledged may have been written. */
export class IdempotentWriter extends Writer {
  start(): Promise<void> {
    return Promise.resolve();
  }

  async write({ records, unread }: Window): Promise<void> {
    let fatal: ClientError | undefined;
    for (const { source, error, partition, offset } of await this.deliver(records)) {
      if (error === null) this.written.add(source.record.topic, partition, offset);
      else (error instanceof UnknownOutcomeError ? this.unknown : this.failed).add(source, error.message);
      if (error !== null && !isRecordError(error)) fatal ??= error;
    }
    this.remaining = joinRanges([...this.failed.listed, ...unread]);
    if (fatal !== undefined) throw fatal;
  }

  finish(): Promise<void> {
    return Promise.resolve();
  }
}

/** Commits each window together with the position after it. */
export class TransactionalWriter extends Writer {
  readonly #source: ReplaySource;
  readonly #position: ReplayPosition;
  readonly #positions: Positions;
  #hasCommitted = false;

  constructor(producer: Producer, source: ReplaySource, position: ReplayPosition, positions: Positions) {
    super(producer, source);
    this.#source = source;
    this.#position = position;
    this.#positions = positions;
  }

  /** Fences any other run and completes its transaction. It may have written more since the preview. */
  async start(): Promise<void> {
    const { ranges, times = {} } = this.#source;
    if (ranges.length === 0 && this.earlier === null) return;
    try {
      this.earlier = await this.#positions.takeOver(this.producer, this.#position);
    } catch (error) {
      await this.#fail(this.#positions.explain(error));
    }
    const stored = this.earlier;
    const remaining = unwrittenRanges({ ...this.#position, stored }, ranges);
    const hasOtherTimes =
      stored !== null &&
      (stored.times.until !== times.until ||
        (stored.remaining.length > 0 && stored.times.since !== times.since));
    if (hasOtherTimes || subtractRanges(remaining, ranges).length > 0) throw replayChanged();
    this.remaining = remaining;
  }

  async write(window: Window): Promise<void> {
    // Every attempt either ends the loop or leaves out at least one record.
    for (let { records } = window; ;) {
      const remaining = joinRanges([...this.failed.listed, ...window.unread]);
      const isUnchanged =
        window.unread.length === 0
          ? this.remaining.length === 0
          : subtractRanges(this.remaining, remaining).length === 0;
      if (records.length === 0 && isUnchanged) return;
      const deliveries = await this.#send({ ...window, records }, remaining);
      const errors = deliveries.flatMap(({ error }) => error ?? []);
      if (errors.length === 0) return await this.#commit(deliveries, remaining);
      if (!errors.some(isRecordError))
        return await this.#fail(errors.find(({ reason }) => reason !== 'TRANSACTION_FAILED') ?? errors[0]);
      await this.producer.abort();
      for (const { source, error } of deliveries)
        if (error !== null && isRecordError(error)) this.failed.add(source, error.message);
      records = deliveries.flatMap(({ source, error }) =>
        error !== null && isRecordError(error) ? [] : source,
      );
    }
  }

  async finish(): Promise<void> {
    if (this.#hasCommitted) await this.#positions.awaitMarkers(this.#position);
  }

  /** The position goes first, so that no record is appended unless it can be stored. */
  async #send({ records, unread, skipped }: Window, remaining: readonly SourceRange[]): Promise<Delivery[]> {
    const { generation } = this.#position;
    const { ranges, epochs, times = {} } = this.#source;
    const current = ranges.map((range) => ({ ...range, epoch: epochs?.get(range.partition) ?? -1 }));
    const selected = spansOf([...(this.earlier?.selected ?? []), ...current]);
    const written = (this.earlier?.written ?? 0) + this.written.count + records.length;
    const isRead = unread.length === 0;
    const next = { generation, written, times, selected, remaining, skipped, isRead };
    try {
      await this.producer.begin();
      await this.#positions.send(this.producer, this.#position, next);
    } catch (error) {
      return await this.#fail(this.#positions.explain(error));
    }
    return await this.deliver(records);
  }

  async #commit(deliveries: readonly Delivery[], remaining: readonly SourceRange[]): Promise<void> {
    try {
      await this.producer.commit();
    } catch (error) {
      // Even a rejection may answer the retry of a commit that succeeded. The next run finds out.
      for (const { source } of deliveries) this.unknown.add(source, 'The commit was not acknowledged');
      throw this.#explain(error);
    }
    for (const { source, partition, offset } of deliveries)
      this.written.add(source.record.topic, partition, offset);
    this.remaining = remaining;
    this.#hasCommitted = true;
  }

  /** If the abort fails too, the next run or the transaction timeout completes it. */
  async #fail(error: unknown): Promise<never> {
    await this.producer.abort().catch(() => undefined);
    throw isFenced(error) ? takenOver() : error;
  }

  #explain(error: unknown): unknown {
    return isFenced(error) ? takenOver() : this.#positions.explain(error);
  }
}

function isRecordError(error: ClientError): boolean {
  return RECORD_ERRORS.has(error.errorCode) && !(error instanceof UnknownOutcomeError);
}

function isFenced(error: unknown): boolean {
  const errorCode = error instanceof ClientError ? error.errorCode : ErrorCode.NONE;
  return errorCode === ErrorCode.PRODUCER_FENCED || errorCode === ErrorCode.INVALID_PRODUCER_EPOCH;
}

function takenOver(): TopicDataError {
  const message = 'Another run of the same replay has taken over, or a transaction timed out';
  return new TopicDataError('conflict', 'REPLAY_FENCED', message);
}
