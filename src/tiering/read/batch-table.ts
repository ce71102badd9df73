import type { BatchHeader } from '../../log/read/batch-headers.ts';
import type { BatchScanner } from '../../log/segment/batch-scanner.ts';
import { BATCH_HEADER_BYTES, CURRENT_MAGIC } from '../../records/batch.ts';
import { fromHalves } from '../../records/int64.ts';
import { bisect } from './bisect.ts';

/** `offsetCount` is negated for a batch without data, and 0 for a legacy entry, which has no base offset. */
const Field = { endOffset: 0, maxTimestamp: 8, producerId: 16, endPosition: 24, offsetCount: 28 } as const;
const ROW_BYTES = 32;
const INITIAL_ROWS = 64;
/** The heap size of an aborted transaction, which a chunk may hold for each of its markers. */
const TRANSACTION_BYTES = 80;

/** The headers of consecutive batches, so that reads need no disk access before `sendfile`. */
export class BatchTable {
  readonly position: number;
  /** The size in the unverified header that follows the batches. */
  nextBatchBytes = 0;
  #rows = new DataView(new ArrayBuffer(INITIAL_ROWS * ROW_BYTES));
  #count = 0;
  #markerCount = 0;
  #hasTransactions = false;
  #hasEmptyBatch = false;

  constructor(position: number) {
    this.position = position;
  }

  get count(): number {
    return this.#count;
  }

  get hasTransactions(): boolean {
    return this.#hasTransactions;
  }

  get memoryBytes(): number {
    return this.#rows.byteLength + this.#markerCount * TRANSACTION_BYTES;
  }

  get endPosition(): number {
    return this.positionAt(this.#count);
  }

  /** The table must not be empty. */
  get endOffset(): number {
    return this.endOffsetAt(this.#count - 1);
  }

  add(scanner: BatchScanner): void {
    const row = this.#count++ * ROW_BYTES;
    if (row === this.#rows.byteLength) this.#resize(2 * row);
    const rows = this.#rows;
    const { view, baseOffset, lastOffset, maxTimestampHigh, maxTimestampLow } = scanner;
    const isLegacy = scanner.magic !== CURRENT_MAGIC;
    const isTransactional = !isLegacy && view.isTransactional;
    const hasData = isLegacy || (!view.isControl && view.recordCount > 0);
    const offsetCount = isLegacy ? 0 : lastOffset + 1 - baseOffset;
    rows.setFloat64(row + Field.endOffset, lastOffset + 1);
    rows.setFloat64(row + Field.maxTimestamp, fromHalves(maxTimestampHigh, maxTimestampLow));
    rows.setFloat64(row + Field.producerId, isTransactional ? view.producerId : -1);
    rows.setUint32(row + Field.endPosition, scanner.endPosition);
    rows.setInt32(row + Field.offsetCount, hasData ? offsetCount : -offsetCount);
    this.#hasTransactions ||= isTransactional;
    this.#hasEmptyBatch ||= scanner.isEmpty;
    if (isTransactional && !hasData) this.#markerCount++;
  }

  /** Keeps the first `count` batches and frees the spare capacity. No batch may be added afterwards. */
  seal(count: number): void {
    this.#count = count;
    this.#resize(count * ROW_BYTES);
  }

  /** Avoids `ArrayBuffer.transfer`: after the first detach, V8 checks every buffer access in the process. */
  #resize(sizeBytes: number): void {
    const rows = new Uint8Array(sizeBytes);
    rows.set(new Uint8Array(this.#rows.buffer).subarray(0, sizeBytes));
    this.#rows = new DataView(rows.buffer);
  }

  /** The number of batches that end at or before `offset`. */
  countBelow(offset: number): number {
    return bisect(this.#count, (i) => this.endOffsetAt(i) > offset);
  }

  /** The number of batches that end at or before `position`. */
  countBefore(position: number): number {
    return bisect(this.#count, (i) => this.positionAt(i + 1) > position);
  }

  /** `i` may be `count`. */
  positionAt(i: number): number {
    return i === 0 ? this.position : this.#rows.getUint32((i - 1) * ROW_BYTES + Field.endPosition);
  }

  endOffsetAt(i: number): number {
    return this.#rows.getFloat64(i * ROW_BYTES + Field.endOffset);
  }

  /** Whether the batch is only a header. */
  isEmptyAt(i: number): boolean {
    const hasData = this.#rows.getInt32(i * ROW_BYTES + Field.offsetCount) >= 0;
    return !hasData && this.positionAt(i + 1) - this.positionAt(i) === BATCH_HEADER_BYTES;
  }

  /** The first empty batch in `(first, end)` that follows another, or else `end`. */
  findEmptyRun(first: number, end: number): number {
    if (!this.#hasEmptyBatch) return end;
    for (let i = first + 1; i < end; i++) if (this.isEmptyAt(i) && this.isEmptyAt(i - 1)) return i;
    return end;
  }

  maxTimestampAt(i: number): number {
    return this.#rows.getFloat64(i * ROW_BYTES + Field.maxTimestamp);
  }

  /** @param fromOffset stands in for the base offset of a legacy entry */
  headerAt(i: number, fromOffset: number): BatchHeader {
    const offsetCount = this.#rows.getInt32(i * ROW_BYTES + Field.offsetCount);
    const endOffset = this.endOffsetAt(i);
    const position = this.positionAt(i);
    return {
      baseOffset: offsetCount === 0 ? fromOffset : endOffset - Math.abs(offsetCount),
      endOffset,
      position,
      sizeBytes: this.positionAt(i + 1) - position,
      hasData: offsetCount >= 0,
      transactionalProducerId: this.#rows.getFloat64(i * ROW_BYTES + Field.producerId),
    };
  }

  /** The headers of the batches from `fromOffset` up to the first that reaches `untilOffset`. */
  headers(fromOffset: number, untilOffset: number): BatchHeader[] {
    const headers: BatchHeader[] = [];
    for (let i = this.countBelow(fromOffset), offset = fromOffset; i < this.#count; i++) {
      headers.push(this.headerAt(i, offset));
      offset = this.endOffsetAt(i);
      if (offset >= untilOffset) break;
    }
    return headers;
  }
}
