/** Finds the records of fetched chunks. Only one batch is decompressed at a time. */
import type { ClientPorts } from '../../client/cluster.ts';
import { BATCH_HEADER_BYTES, BatchView, isCrcValid } from '../../records/batch.ts';
import { openBlock, type RecordBlock } from '../../records/reader.ts';
import { RecordCursor } from '../../records/record-cursor.ts';
import type { RecordFilter } from '../filter/record-filter.ts';
import { Pacer } from '../pacer.ts';
import { type Chunk, malformedBatch } from './chunk.ts';
import { type LogRecord, logRecordAt } from './log-record.ts';

/** A record, or a promise that must be awaited before the scan is resumed. */
export type ScanStep = LogRecord | Promise<void>;
type Scan<Result = void> = Generator<ScanStep, Result, void>;

/** The clock is read after this many bytes of records, and after each record that reaches the filter. */
const BYTES_PER_CLOCK_CHECK = 64 * 1024;

export class Scanner {
  /** The current partition has been scanned up to this offset, which includes the record last yielded. */
  position = 0;
  scannedRecords = 0;
  /** After decompression. */
  scannedBytes = 0;
  /** A scan returns early at the first batch boundary after `scannedBytes` reaches this. */
  maxScannedBytes = Number.POSITIVE_INFINITY;
  readonly #ports: ClientPorts;
  readonly #filter: RecordFilter | null;
  readonly #pacer: Pacer;
  #nextClockCheckBytes = 0;

  constructor(ports: ClientPorts, filter: RecordFilter | null) {
    this.#ports = ports;
    this.#filter = filter;
    this.#pacer = new Pacer(ports.clock);
  }

  /**
   * Yields the records in `[from, to)` that pass the filter.
   * @throws ClientError if a batch is corrupt
   */
  *scan(chunk: Chunk, from: number, to: number): Scan {
    const batch = new BatchView();
    this.position = from;
    this.#filter?.reset();
    for (const start of chunk.batches) {
      batch.moveTo(chunk.bytes, start);
      if (batch.baseOffset >= to) break;
      if (this.scannedBytes >= this.maxScannedBytes) return;
      if (!isCrcValid(this.#ports.compute, chunk.bytes, start, batch.sizeBytes))
        throw malformedBatch(batch.baseOffset, 'has an invalid CRC');
      const block =
        batch.codec === 0
          ? { buffer: chunk.bytes, start: start + BATCH_HEADER_BYTES, end: start + batch.sizeBytes }
          : yield* this.#decompress(batch);
      if (batch.baseOffset >= from && batch.endOffset <= to && this.#filter?.excludesBlock(block) === true) {
        this.scannedRecords += batch.recordCount;
        this.scannedBytes += block.end - block.start;
      } else {
        yield* this.#scanBlock(chunk.partition, batch, block, to);
      }
      this.position = Math.min(batch.endOffset, to);
      if (this.#isPauseDue()) yield this.#pacer.pause();
    }
    this.position = Math.max(from, Math.min(chunk.nextOffset, to));
  }

  *#scanBlock(partition: number, batch: BatchView, block: RecordBlock, to: number): Scan {
    const cursor = new RecordCursor().reset(block.buffer, block.start, block.end);
    const filter = this.#filter;
    const { baseOffset } = batch;
    while (cursor.next()) {
      const offset = baseOffset + cursor.offsetDelta;
      if (offset >= to) return;
      if (offset < this.position) continue;
      this.scannedRecords++;
      this.scannedBytes += cursor.recordEnd - cursor.recordStart;
      if (filter === null || filter.isCandidate(cursor)) {
        const loading = filter?.loadSchemas(cursor) ?? null;
        if (loading !== null) yield loading;
        const isMatch = filter?.matches(cursor) ?? true;
        this.position = offset + 1;
        if (isMatch) yield logRecordAt(partition, batch, cursor);
        this.#nextClockCheckBytes = 0;
      } else {
        this.position = offset + 1;
      }
      if (this.#isPauseDue()) yield this.#pacer.pause();
    }
    if (cursor.corrupt) throw malformedBatch(baseOffset, 'has a malformed record');
  }

  *#decompress(batch: BatchView): Scan<RecordBlock> {
    const outcome: { block?: RecordBlock | null; error?: Error | null } = {};
    const done = new Promise<void>((resolve) => {
      openBlock(batch.buffer, batch.start, this.#ports.compute, (error, block) => {
        Object.assign(outcome, { error, block });
        resolve();
      });
    });
    if (outcome.block === undefined) yield done;
    if (outcome.block) return outcome.block;
    throw malformedBatch(batch.baseOffset, `cannot be decompressed: ${outcome.error?.message}`);
  }

  #isPauseDue(): boolean {
    if (this.scannedBytes < this.#nextClockCheckBytes) return false;
    this.#nextClockCheckBytes = this.scannedBytes + BYTES_PER_CLOCK_CHECK;
    return this.#pacer.isDue;
  }
}
