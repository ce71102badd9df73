/**
 * Writes a replay's records. They are sent in windows, and each window is acknowledged before the next one
 * starts. This bounds memory, and gives every record that was read an outcome when the run stops. A
 * checkpoint follows each window.
 */
import { ErrorCode, errorName } from '../../../base/errors.ts';
import { isOperationalError } from '../../../base/printable.ts';
import { ClientError, UnknownOutcomeError } from '../../../client/client-error.ts';
import type { Producer } from '../../../client/producer/producer.ts';
import type { Clock } from '../../../io/clock.ts';
import { sleep } from '../../../io/sleep.ts';
import type { Omission } from '../../scan/omissions.ts';
import { TopicDataError } from '../../topic-data-error.ts';
import { minBatchBytes } from '../file/record-template.ts';
import { encodeReplayCursor } from './cursor.ts';
import type { Destinations } from './destinations.ts';
import { PROGRESS_INTERVAL_MS, type ReplayProgress } from './preview.ts';
import { MAX_LISTED_PROBLEMS } from './limits.ts';
import { ProblemList, type ReplayProblem } from './problems.ts';
import type { OutgoingRecord, ReplaySource, SourceItem, SourcePass, SourcePosition } from './source.ts';
import { type ReplayWarning, WarningCounts } from './warnings.ts';
import { type WrittenRange, WrittenRanges } from './written-ranges.ts';

const MAX_WINDOW_RECORDS = 2000;
const MAX_WINDOW_BYTES = 4 * 1024 * 1024;

/** After these errors, other records can still succeed. */
const RECORD_ERRORS: ReadonlySet<ErrorCode> = new Set([
  ErrorCode.MESSAGE_TOO_LARGE,
  ErrorCode.INVALID_RECORD,
  ErrorCode.INVALID_TIMESTAMP,
]);

export interface ReplayReport {
  readonly type: 'report';
  /** `complete` means that every record was either written or skipped. */
  readonly outcome: 'complete' | 'canceled' | 'failed';
  /** The error that stopped the run. */
  readonly error: { readonly code: string; readonly message: string } | null;
  readonly written: number;
  readonly failed: number;
  readonly unknown: number;
  readonly skipped: number;
  readonly ranges: WrittenRange[];
  /** About the records that were sent, since a run need not follow a preview. */
  readonly warnings: ReplayWarning[];
  readonly problems: ReplayProblem[];
  readonly omitted: Omission[];
  /** Selects the failed and the unread records. Null if there are none. */
  readonly cursor: string | null;
}

/**
 * Stands in for a report that is lost. It is exact when it is created, but the run continues, so its cursor
 * can select records that were written later. Each of its ranges spans all writes to one partition.
 */
export type ReplayCheckpoint = ReplayProgress &
  Pick<ReplayReport, 'failed' | 'skipped' | 'ranges' | 'omitted' | 'cursor'>;

export interface RunOptions {
  readonly source: ReplaySource;
  readonly destinations: Destinations;
  readonly producer: Producer;
  readonly clock: Clock;
  readonly stopSignal: AbortSignal;
  readonly recordsPerSecond: number;
}

interface Delivery extends SourcePosition {
  error: ClientError | null;
}

export class ReplayRun {
  readonly #options: RunOptions;
  readonly #written = new WrittenRanges();
  /** The cursor needs every failure, so the run stops instead of leaving one unlisted. */
  readonly #failed = new ProblemList('failed', Number.POSITIVE_INFINITY);
  readonly #unknown = new ProblemList('unknown', MAX_WINDOW_RECORDS);
  readonly #skipped = new ProblemList('skipped');
  readonly #warnings: WarningCounts;
  /** By source partition, the offset after the last record that was sent, rejected or skipped. */
  readonly #positions = new Map<number, number>();
  readonly #window: Delivery[] = [];
  #windowBytes = 0;
  #nextSendMs: number;
  #isSourceRead = false;
  #error: Error | null = null;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#warnings = new WarningCounts(options.destinations);
    this.#nextSendMs = options.clock.monotonicMs();
  }

  /** Always ends with a report. A programming error is thrown after it. */
  async *events(): AsyncGenerator<ReplayCheckpoint | ReplayReport, void, void> {
    const pass = this.#options.source.read();
    try {
      yield* this.#writeAll(pass);
    } catch (error) {
      const isCancellation =
        this.#options.stopSignal.aborted && error instanceof ClientError && error.reason === 'CLOSED';
      if (!isCancellation) this.#error ??= error as Error;
    }
    await this.#settleWindow();
    yield this.#report(pass);
    if (this.#error !== null && !isOperationalError(this.#error)) throw this.#error;
  }

  async *#writeAll(pass: SourcePass): AsyncGenerator<ReplayCheckpoint, void, void> {
    const { clock, stopSignal } = this.#options;
    let progressAtMs = clock.monotonicMs();
    for await (const item of pass.items) {
      const isFull = this.#window.length >= MAX_WINDOW_RECORDS || this.#windowBytes >= MAX_WINDOW_BYTES;
      if (isFull || clock.monotonicMs() >= progressAtMs) {
        await this.#settleWindow();
        if (this.#error !== null) return;
        yield this.#checkpoint(pass);
        progressAtMs = clock.monotonicMs() + PROGRESS_INTERVAL_MS;
      }
      const nowMs = clock.monotonicMs();
      if (this.#nextSendMs > nowMs) await sleep(clock, this.#nextSendMs - nowMs, stopSignal);
      if (stopSignal.aborted || this.#error !== null) return;
      if (this.#failed.listed.length > MAX_LISTED_PROBLEMS) {
        const message = 'Too many records failed; fix the cause, or exclude them with a filter';
        throw new TopicDataError('unprocessable', 'TOO_MANY_FAILURES', message);
      }
      if (item !== null) await this.#handle(item);
    }
    this.#isSourceRead = true;
  }

  async #handle(item: SourceItem): Promise<void> {
    if ('skipReason' in item) {
      this.#skipped.add(item, item.skipReason);
    } else {
      const rejection = await this.#options.destinations.rejectionOf(item.record);
      if (rejection === null) {
        await this.#warnings.add(item.record, item.warnings);
        this.#send(item.record, item);
      } else this.#failed.add(item, rejection);
    }
    this.#positions.set(item.partition, item.offset + 1);
  }

  #send(record: OutgoingRecord, source: SourcePosition): void {
    const { producer, clock, recordsPerSecond } = this.#options;
    const delivery: Delivery = { partition: source.partition, offset: source.offset, error: null };
    this.#window.push(delivery);
    this.#windowBytes += minBatchBytes(record);
    // A late timer is made up for, but a long pause does not allow a burst.
    const earliestMs = clock.monotonicMs() - PROGRESS_INTERVAL_MS;
    this.#nextSendMs = Math.max(this.#nextSendMs, earliestMs) + 1000 / recordsPerSecond;
    producer.produce(record, (error, offset, _timestampMs, partition) => {
      delivery.error = error;
      if (error === null) this.#written.add(record.topic, partition, offset);
      else if (error instanceof UnknownOutcomeError || !RECORD_ERRORS.has(error.errorCode))
        this.#error ??= error;
    });
  }

  /** Lists the window's failures in source order, so that consecutive ones merge. */
  async #settleWindow(): Promise<void> {
    await this.#options.producer.flushed();
    for (const delivery of this.#window.splice(0)) {
      const { error } = delivery;
      if (error instanceof UnknownOutcomeError) this.#unknown.add(delivery, error.message);
      else if (error !== null) this.#failed.add(delivery, error.message);
    }
    this.#windowBytes = 0;
  }

  #checkpoint(pass: SourcePass): ReplayCheckpoint {
    return {
      type: 'progress',
      records: this.#written.count,
      fractionRead: pass.fractionRead(),
      failed: this.#failed.count,
      skipped: this.#skipped.count,
      ranges: this.#written.spans(),
      omitted: pass.omitted(),
      cursor: this.#cursor(),
    };
  }

  /** The window must be settled. */
  #cursor(): string | null {
    const { source } = this.#options;
    const unread = (this.#isSourceRead ? [] : source.ranges).flatMap((range) => {
      const startOffset = Math.max(range.startOffset, this.#positions.get(range.partition) ?? 0);
      return startOffset < range.endOffset ? [{ ...range, startOffset }] : [];
    });
    const remaining = [...this.#failed.listed, ...unread];
    return remaining.length === 0 ? null : encodeReplayCursor(source, remaining);
  }

  #report(pass: SourcePass): ReplayReport {
    const cursor = this.#cursor();
    const hasFailed = this.#error !== null || this.#failed.count > 0;
    return {
      type: 'report',
      outcome: hasFailed ? 'failed' : cursor === null ? 'complete' : 'canceled',
      error: this.#error && describeError(this.#error),
      written: this.#written.count,
      failed: this.#failed.count,
      unknown: this.#unknown.count,
      skipped: this.#skipped.count,
      ranges: this.#written.list(),
      warnings: this.#warnings.list(),
      problems: [...this.#unknown.listed, ...this.#failed.listed, ...this.#skipped.listed],
      omitted: pass.omitted(),
      cursor,
    };
  }
}

function describeError(error: Error): ReplayReport['error'] {
  if (!isOperationalError(error)) return { code: 'INTERNAL_ERROR', message: 'An internal error occurred' };
  const isKafkaError = error instanceof ClientError && error.errorCode !== ErrorCode.NONE;
  const code = isKafkaError ? errorName(error.errorCode) : String(Reflect.get(error, 'code'));
  return { code, message: error.message };
}
