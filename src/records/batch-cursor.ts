import { BatchField, type BatchView } from './batch.ts';
import { RecordCursor } from './record-cursor.ts';

/**
 * A `RecordCursor` that resolves each record's offset and timestamp against the batch header, which must stay
 * valid while the cursor is in use.
 */
export class BatchCursor extends RecordCursor {
  /**
   * The offset delta, moved as little as necessary for the offsets to increase and stay within the batch.
   * Kafka does not check the deltas of an uncompressed batch, so a log may contain arbitrary ones.
   */
  effectiveOffsetDelta = -1;
  readonly #batch: BatchView;
  readonly #baseOffset: number;
  readonly #baseTimestamp: number;
  /** The largest delta of the current record that leaves an offset for each later one. */
  #maxOffsetDelta: number;

  /** The uncompressed records of `batch` are `[start, end)` of `block`. */
  constructor(batch: BatchView, block: Buffer, start = 0, end = block.length) {
    super();
    this.#batch = batch;
    this.#baseOffset = batch.baseOffset;
    this.#baseTimestamp = batch.baseTimestamp;
    this.#maxOffsetDelta = batch.lastOffsetDelta - batch.recordCount;
    this.reset(block, start, end);
  }

  override next(): boolean {
    if (!super.next()) return false;
    const capped = Math.min(this.offsetDelta, ++this.#maxOffsetDelta);
    this.effectiveOffsetDelta = Math.max(capped, this.effectiveOffsetDelta + 1);
    return true;
  }

  get effectiveOffset(): number {
    return this.#baseOffset + this.effectiveOffsetDelta;
  }

  /** The exact timestamp, as a bigint if a number might round it. Overflow wraps around like a Java long. */
  get timestamp(): number | bigint {
    const { buffer, start, isLogAppendTime } = this.#batch;
    if (isLogAppendTime) return buffer.readBigInt64BE(start + BatchField.maxTimestamp);
    const sum = this.#baseTimestamp + this.timestampDelta;
    const areTermsExact = this.wideTimestampDelta === null && Number.isSafeInteger(this.#baseTimestamp);
    if (areTermsExact && Number.isSafeInteger(sum)) return sum;
    const delta = this.wideTimestampDelta ?? BigInt(this.timestampDelta);
    return BigInt.asIntN(64, buffer.readBigInt64BE(start + BatchField.baseTimestamp) + delta);
  }
}
