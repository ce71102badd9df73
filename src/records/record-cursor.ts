import { readVarint, readVarlong, readVarlongWide, varintEnd } from '../base/varint.ts';

/**
 * Iterates over uncompressed magic 2 records and checks that they are well formed. The record format is
 * (formats.md §2):
 *
 * ```
 * length varint | attributes int8 | timestampDelta varlong | offsetDelta varint
 * keyLength varint | key | valueLength varint | value | headerCount varint | headers
 * header: keyLength varint | key | valueLength varint | value
 * ```
 *
 * A negative key or value length means null, except for header keys, where it is invalid. One cursor is
 * reused for all records of a block. Positions are relative to the start of the buffer.
 */
export class RecordCursor {
  buffer: Buffer = EMPTY;
  /** Set when a malformed record is found, after which `next` always returns false. */
  corrupt = false;
  /** Bounds of the current record, including its length prefix. The end is exclusive. */
  recordStart = 0;
  recordEnd = 0;
  /** Exact if `wideTimestampDelta` is null, otherwise rounded to the nearest double. */
  timestampDelta = 0;
  /** The exact delta if it is not a safe integer. */
  wideTimestampDelta: bigint | null = null;
  offsetDelta = 0;
  /** Bounds of the encoded offset delta. The end is exclusive. */
  offsetDeltaStart = 0;
  offsetDeltaEnd = 0;
  /** `[keyStart, keyEnd)`; `keyStart` is -1 for a null key. */
  keyStart = -1;
  keyEnd = -1;
  /** `[valueStart, valueEnd)`; `valueStart` is -1 for a null value. */
  valueStart = -1;
  valueEnd = -1;
  headerCount = 0;
  /** Position of the first header. */
  headersStart = 0;
  #end = 0;
  #position = 0;

  /** Positions the cursor before the first record of the block `[start, end)`. */
  reset(buffer: Buffer, start: number, end: number): this {
    this.buffer = buffer;
    this.#position = start;
    this.#end = end;
    this.corrupt = false;
    return this;
  }

  /** Advances to the next record. Returns false at the end of the block or on a malformed record. */
  next(): boolean {
    if (this.corrupt || this.#position >= this.#end) return false;
    this.recordStart = this.#position;
    if (!this.#readRecord()) {
      this.corrupt = true;
      return false;
    }
    this.#position = this.recordEnd;
    return true;
  }

  /** Returns a view of the current record's key. */
  key(): Buffer | null {
    return this.keyStart < 0 ? null : this.buffer.subarray(this.keyStart, this.keyEnd);
  }

  /** Returns a view of the current record's value. */
  value(): Buffer | null {
    return this.valueStart < 0 ? null : this.buffer.subarray(this.valueStart, this.valueEnd);
  }

  /**
   * Returns false if the record is malformed. A malformed varint reads as NaN, which fails negated
   * comparisons such as `!(length > 0)`.
   */
  #readRecord(): boolean {
    const length = this.#varint(this.recordStart, this.#end);
    if (!(length > 0) || length > this.#end - varintEnd()) return false;
    let position = varintEnd();
    const end = position + length;
    this.recordEnd = end;
    // Skip the unused attributes byte.
    position = this.#readTimestamp(position + 1, end);
    if (position < 0) return false;
    this.offsetDeltaStart = position;
    this.offsetDelta = this.#varint(position, end);
    if (Number.isNaN(this.offsetDelta)) return false;
    this.offsetDeltaEnd = varintEnd();
    position = this.#readKeyAndValue(this.offsetDeltaEnd, end);
    if (position < 0) return false;
    this.headerCount = this.#varint(position, end);
    if (!(this.headerCount >= 0)) return false;
    this.headersStart = varintEnd();
    return this.#skipHeaders(this.headersStart, end) === end;
  }

  #varint(position: number, end: number): number {
    return readVarint(this.buffer, position, end);
  }

  /** Returns the position after the timestamp delta, or -1 if it is malformed. */
  #readTimestamp(position: number, end: number): number {
    this.timestampDelta = readVarlong(this.buffer, position, end);
    this.wideTimestampDelta = null;
    // NaN means malformed or not a safe integer; reading it again as a bigint distinguishes the two.
    if (Number.isNaN(this.timestampDelta)) {
      this.wideTimestampDelta = readVarlongWide(this.buffer, position, end);
      if (this.wideTimestampDelta === null) return -1;
      this.timestampDelta = Number(this.wideTimestampDelta);
    }
    return varintEnd();
  }

  /** Returns the position after the value, or -1 if the key or value is malformed. */
  #readKeyAndValue(position: number, end: number): number {
    const keyLength = this.#varint(position, end);
    if (Number.isNaN(keyLength) || keyLength > end - varintEnd()) return -1;
    this.keyStart = keyLength < 0 ? -1 : varintEnd();
    this.keyEnd = keyLength < 0 ? -1 : this.keyStart + keyLength;
    const valuePosition = varintEnd() + Math.max(keyLength, 0);
    const valueLength = this.#varint(valuePosition, end);
    if (Number.isNaN(valueLength) || valueLength > end - varintEnd()) return -1;
    this.valueStart = valueLength < 0 ? -1 : varintEnd();
    this.valueEnd = valueLength < 0 ? -1 : this.valueStart + valueLength;
    return varintEnd() + Math.max(valueLength, 0);
  }

  /**
   * Returns the position after the last header, or -1 if a header is malformed. Each header takes at least
   * two bytes, so a bogus count fails quickly.
   */
  #skipHeaders(start: number, end: number): number {
    let position = start;
    for (let i = 0; i < this.headerCount; i++) {
      const keyLength = this.#varint(position, end);
      if (!(keyLength >= 0) || keyLength > end - varintEnd()) return -1;
      const valuePosition = varintEnd() + keyLength;
      const valueLength = this.#varint(valuePosition, end);
      if (Number.isNaN(valueLength) || valueLength > end - varintEnd()) return -1;
      position = varintEnd() + Math.max(valueLength, 0);
    }
    return position;
  }
}

const EMPTY = Buffer.alloc(0);
