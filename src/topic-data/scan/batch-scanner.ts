/** Filters the records of one batch at a time, in either direction. */
import { CorruptBatchError, openBatch } from '../../client/reader/chunk.ts';
import type { BatchView } from '../../records/batch.ts';
import type { RecordBlock } from '../../records/reader.ts';
import { RecordCursor } from '../../records/record-cursor.ts';
import type { Verdict } from '../filter/condition.ts';
import type { Undecided } from '../filter/expression.ts';
import type { RecordFilter } from '../filter/record-filter.ts';
import { Pacer } from '../pacer.ts';
import { lazyHeadersOf, type LogRecord, logRecordAt } from './log-record.ts';
import type { PartitionTime } from './partition-time.ts';
import type { TopicReader } from './topic-reader.ts';

export interface BatchRange {
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly isBackward: boolean;
  /** The partition time before the batch, which the scan advances. Null if the caller does not merge. */
  readonly time: PartitionTime | null;
}

/** A record that the filter did not exclude. */
export interface Hit {
  readonly offset: number;
  readonly partitionTimeMs: number;
  readonly outcome: LogRecord | Undecided;
}

/** A promise must be awaited before the scan is resumed. */
type Scan<Result = void> = Generator<Hit | Promise<void>, Result, void>;

const MIN_RECORD_BYTES = 7;

export class BatchScanner {
  /** A hit is counted once the scan is resumed after it. */
  scannedRecords = 0;
  /** After decompression. */
  scannedBytes = 0;
  undecodedRecords = 0;
  readonly #reader: TopicReader;
  readonly #filter: RecordFilter | null;
  readonly #pacer: Pacer;
  readonly #cursor = new RecordCursor();
  /** For each record in the range, its position, or its negated size if the prefilter excluded it. */
  #starts = new Int32Array(0);
  #timesMs = new Float64Array(0);

  constructor(reader: TopicReader, filter: RecordFilter | null) {
    this.#reader = reader;
    this.#filter = filter;
    this.#pacer = new Pacer(reader.ports.clock);
  }

  /** @throws ClientError if the batch is corrupt */
  *scan(batch: BatchView, range: BatchRange): Scan {
    const { partition } = range;
    const block = yield* this.#open(batch, partition);
    this.#reader.reportBatchSize(block.length);
    const count = this.#index(batch, block, range);
    const cursor = this.#cursor;
    for (let i = 0; i < count; i++) {
      const index = range.isBackward ? count - 1 - i : i;
      const start = this.#starts[index] as number;
      if (start >= 0) {
        cursor.reset(block, start, block.length).next();
        const offset = batch.baseOffset + cursor.offsetDelta;
        let verdict: Verdict | Promise<Verdict> =
          this.#filter?.test({
            partition,
            offset,
            timestampMs: timestampAt(batch, cursor),
            key: cursor.key(),
            value: cursor.value(),
            headers: lazyHeadersOf(cursor),
          }) ?? true;
        if (verdict instanceof Promise) verdict = yield* resultOf(verdict);
        if (verdict !== false) {
          const outcome = verdict === true ? logRecordAt(partition, batch, cursor) : verdict;
          yield { offset, partitionTimeMs: this.#timesMs[index] as number, outcome };
        }
        if (this.#filter?.isUndecoded === true) this.undecodedRecords++;
        if (this.#pacer.isDue) yield this.#pacer.pause();
      }
      this.scannedRecords++;
      this.scannedBytes += start < 0 ? -start : cursor.recordEnd - start;
    }
    if (this.#pacer.isDue) yield this.#pacer.pause();
  }

  /** Records can be delimited only from the front. Returns the number of records in the range. */
  #index(batch: BatchView, block: Buffer, { partition, from, to, time }: BatchRange): number {
    const corrupt = (problem: string) =>
      new CorruptBatchError({ topic: this.#reader.topic, partition }, batch, problem);
    const { baseOffset } = batch;
    const capacity = Math.min(batch.recordCount, Math.floor(block.length / MIN_RECORD_BYTES));
    if (capacity > this.#starts.length) {
      this.#starts = new Int32Array(capacity);
      this.#timesMs = new Float64Array(capacity);
    }
    const cursor = this.#cursor.reset(block, 0, block.length);
    let count = 0;
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta;
      if (offset >= to) break;
      const timestampMs = timestampAt(batch, cursor);
      const timeMs = time?.advance(timestampMs) ?? 0;
      if (offset < from) continue;
      if (count === capacity) throw corrupt('has more records than its header states');
      const isCandidate = this.#filter?.isCandidate(cursor, timestampMs) ?? true;
      this.#starts[count] = isCandidate ? cursor.recordStart : cursor.recordStart - cursor.recordEnd;
      this.#timesMs[count++] = timeMs;
    }
    if (cursor.corrupt) throw corrupt('has a malformed record');
    return count;
  }

  *#open(batch: BatchView, partition: number): Scan<Buffer> {
    const { topic, ports } = this.#reader;
    const outcome: { block?: RecordBlock | CorruptBatchError } = {};
    const done = new Promise<void>((resolve) => {
      openBatch({ topic, partition }, batch, ports, (block) => {
        outcome.block = block;
        resolve();
      });
    });
    if (outcome.block === undefined) yield done;
    const block = outcome.block as RecordBlock | CorruptBatchError;
    if (block instanceof CorruptBatchError) throw block;
    return block.buffer.subarray(block.start, block.end);
  }
}

function timestampAt(batch: BatchView, cursor: RecordCursor): number {
  return batch.isLogAppendTime ? batch.maxTimestamp : batch.baseTimestamp + cursor.timestampDelta;
}

function* resultOf(pending: Promise<Verdict>): Scan<Verdict> {
  let result: Verdict = false;
  yield pending.then((verdict) => {
    result = verdict;
  });
  return result;
}
