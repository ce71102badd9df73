import { ClientError, toPromise } from '../../client/client-error.ts';
import { CorruptBatchError, openBatch, toChunk } from '../../client/reader/chunk.ts';
import type { Compute } from '../../io/compute.ts';
import type { OffsetRange } from '../../protocol/mirrors/mirror-state.ts';
import { BatchView } from '../../records/batch.ts';
import { BatchCursor } from '../../records/batch-cursor.ts';
import type { RecordBlock } from '../../records/reader.ts';
import { readTransactionMarker } from '../../records/transaction-marker.ts';
import type { LogReader } from './log-reader.ts';

/** A record or a transaction marker. The buffers are views into its batch. */
export interface LogEntry {
  readonly offset: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  /** Encoded, so that keys with invalid UTF-8 are compared exactly. */
  readonly headers: Buffer;
  readonly timestamp: number | bigint;
  readonly isLogAppendTime: boolean;
  /** Null unless the entry belongs to a transaction. */
  readonly producerId: number | null;
  readonly type: 'DATA' | 'COMMIT' | 'ABORT' | 'CONTROL';
}

/** Iterates over a range of a log, holding one chunk and one decompressed batch at a time. */
export class LogCursor {
  /** Where the last gap between batches began, which may have had a transaction marker. */
  gapOffset = -1;
  /** The ranges that retention has deleted or that a bucket lacks, in order. */
  readonly missing: OffsetRange[] = [];
  /** As of the last read. */
  highWatermark = 0;
  /** Receives the offset of each marker that contradicts what `read_committed` consumers see. */
  onContradiction: ((offset: number) => void) | null = null;
  readonly #read: LogReader;
  readonly #compute: Compute;
  readonly #endOffset: number;
  #nextOffset: number;
  #bytes: Buffer = Buffer.alloc(0);
  /** The positions of the batches that have yet to be opened, with the next one last. */
  #batches: number[] = [];
  /** The batches that `read_committed` consumers receive, or null if the read cannot tell. */
  #visible: ReadonlySet<number> | null = null;
  /** By producer ID, whether consumers skip the batches of its open transaction. */
  readonly #skips = new Map<number, Set<boolean>>();
  #entries: Iterator<LogEntry, undefined> | null = null;

  constructor(read: LogReader, compute: Compute, range: OffsetRange) {
    this.#read = read;
    this.#compute = compute;
    this.#nextOffset = range.startOffset;
    this.#endOffset = range.endOffset;
  }

  /**
   * Returns null at the end of the range.
   * @throws the reader's error, or a `ClientError` if a batch is corrupt
   */
  async next(): Promise<LogEntry | null> {
    for (;;) {
      const entry = this.#entries?.next().value;
      if (entry !== undefined) return entry.offset < this.#endOffset ? entry : null;
      if (this.#nextOffset >= this.#endOffset) return null;
      const position = this.#batches.pop();
      await (position === undefined ? this.#readChunk() : this.#openBatch(position));
    }
  }

  async #readChunk(): Promise<void> {
    const startOffset = this.#nextOffset;
    const chunk = await this.#read(startOffset);
    if ('missingEndOffset' in chunk) {
      this.#skips.clear();
      this.#nextOffset = Math.min(chunk.missingEndOffset, this.#endOffset);
      const previous = this.missing.at(-1)?.endOffset === startOffset ? this.missing.pop() : undefined;
      this.missing.push({ startOffset: previous?.startOffset ?? startOffset, endOffset: this.#nextOffset });
      return;
    }
    this.highWatermark = chunk.highWatermark;
    const { records: bytes, aborted } = chunk;
    const read = toChunk({ fetchOffset: startOffset, bytes, aborted }, this.#compute);
    if (read instanceof ClientError) throw read;
    if (read.allBatches.length === 0)
      throw new ClientError('MALFORMED_RECORDS', `no batch was returned for offset ${startOffset}`);
    this.#bytes = bytes;
    this.#batches = read.allBatches.toReversed();
    this.#visible = aborted === undefined ? null : new Set(read.batches);
  }

  async #openBatch(position: number): Promise<void> {
    const offset = this.#nextOffset;
    const batch = new BatchView().moveTo(this.#bytes, position);
    const block = await toPromise<RecordBlock>((done) =>
      openBatch(undefined, batch, { compute: this.#compute }, done),
    );
    // The cleaner can leave a marker's batch empty, and a restore ends a gap with one that has no producer.
    const mayReplaceMarker = batch.recordCount === 0 && (batch.isControl || !batch.hasProducerId);
    if (batch.baseOffset > offset || mayReplaceMarker) this.gapOffset = offset;
    this.#nextOffset = batch.endOffset;
    if (batch.isTransactional && batch.baseOffset < this.#endOffset) this.#checkVisibility(batch);
    this.#entries = entriesOf(batch, block, offset);
  }

  #checkVisibility(batch: BatchView): void {
    const skips = this.#skips.get(batch.producerId) ?? new Set();
    if (batch.isControl) {
      const type = readTransactionMarker(batch)?.type;
      if (type !== undefined && skips.has(type === 'COMMIT')) this.onContradiction?.(batch.baseOffset);
      this.#skips.delete(batch.producerId);
    } else if (this.#visible !== null && batch.recordCount > 0)
      this.#skips.set(batch.producerId, skips.add(!this.#visible.has(batch.start)));
  }
}

export function contains(ranges: readonly OffsetRange[], offset: number): boolean {
  return ranges.some(({ startOffset, endOffset }) => startOffset <= offset && offset < endOffset);
}

function* entriesOf(
  batch: BatchView,
  block: RecordBlock,
  startOffset: number,
): Generator<LogEntry, undefined> {
  const cursor = new BatchCursor(batch, block.buffer, block.start, block.end);
  const { isLogAppendTime } = batch;
  const producerId = batch.isTransactional ? batch.producerId : null;
  const type = batch.isControl ? (readTransactionMarker(batch)?.type ?? 'CONTROL') : 'DATA';
  let count = 0;
  for (; cursor.next(); count++) {
    const { effectiveOffset: offset, timestamp } = cursor;
    if (offset < startOffset) continue;
    const headers = block.buffer.subarray(cursor.headersStart, cursor.recordEnd);
    yield {
      offset,
      key: cursor.key(),
      value: cursor.value(),
      headers,
      timestamp,
      isLogAppendTime,
      producerId,
      type,
    };
  }
  if (cursor.corrupt || count !== batch.recordCount)
    throw new CorruptBatchError(undefined, batch, 'has malformed records');
}
