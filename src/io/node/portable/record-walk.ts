import { emptyRecordWalk, type RecordWalk } from '../../compute.ts';

const MAX_VARINT_BYTES = 5;
const MAX_VARLONG_BYTES = 10;

/**
 * Validates uncompressed records (magic 2) in JavaScript. Every length is bounds-checked before use. As in
 * Kafka, excess bits of a varint are dropped and a negative length means null.
 *
 *     record := length varint, attributes int8, timestampDelta varlong, offsetDelta varint,
 *               keyLength varint, key, valueLength varint, value, headerCount varint, headers
 *     header := keyLength varint (not negative), key, valueLength varint, value
 */
export class RecordWalker {
  /** Result of the last walk; overwritten by the next. */
  readonly result: RecordWalk = emptyRecordWalk();
  #buffer: Uint8Array = new Uint8Array(0);
  #position = 0;
  #firstOffsetDelta = 0;
  /** Set when a read overruns its bounds or a varint is unterminated. */
  #isMalformed = false;

  /** Validates that exactly `expectedCount` records fill `[start, end)`. Implements `Compute.walkRecords`. */
  walk(
    buffer: Uint8Array,
    start: number,
    end: number,
    expectedCount: number,
    firstOffsetDelta = 0,
  ): RecordWalk {
    const { result } = this;
    this.#buffer = buffer;
    this.#position = start;
    this.#isMalformed = false;
    this.#firstOffsetDelta = firstOffsetDelta;
    result.status = 'ok';
    result.count = 0;
    result.maxTimestampDelta = 0;
    result.offsetDeltaOfMaxTimestamp = -1;
    result.minTimestampDelta = 0;
    result.sequentialOffsets = true;
    result.hasNullKey = false;
    result.firstNullKeyIndex = -1;
    while (result.count < expectedCount && this.#readRecord(end)) result.count++;
    if (result.count !== expectedCount || this.#position !== end || this.#isMalformed)
      result.status = 'corrupt';
    else if (
      !Number.isSafeInteger(result.maxTimestampDelta) ||
      !Number.isSafeInteger(result.minTimestampDelta)
    ) {
      result.status = 'overflow';
    }
    return result;
  }

  /** Parses one record. Returns false if it is malformed. */
  #readRecord(limit: number): boolean {
    const length = this.#readVarint(limit);
    if (this.#isMalformed || length < 1 || length > limit - this.#position) return false;
    const end = this.#position + length;
    // Skip the unused attributes byte.
    this.#position++;
    const timestampDelta = this.#readVarlong(end);
    const offsetDelta = this.#readVarint(end);
    const keyLength = this.#readVarint(end);
    this.#skip(keyLength, end);
    this.#skip(this.#readVarint(end), end);
    this.#skipHeaders(end);
    if (this.#isMalformed || this.#position !== end) return false;
    this.#updateResult(timestampDelta, offsetDelta, keyLength);
    return true;
  }

  #skipHeaders(end: number): void {
    const count = this.#readVarint(end);
    if (count < 0) this.#isMalformed = true;
    for (let i = 0; i < count && !this.#isMalformed; i++) {
      const keyLength = this.#readVarint(end);
      if (keyLength < 0) this.#isMalformed = true;
      this.#skip(keyLength, end);
      this.#skip(this.#readVarint(end), end);
    }
  }

  #updateResult(timestampDelta: number, offsetDelta: number, keyLength: number): void {
    const { result } = this;
    if (result.count === 0 || timestampDelta > result.maxTimestampDelta) {
      result.maxTimestampDelta = timestampDelta;
      result.offsetDeltaOfMaxTimestamp = offsetDelta;
    }
    if (result.count === 0 || timestampDelta < result.minTimestampDelta)
      result.minTimestampDelta = timestampDelta;
    if (offsetDelta !== this.#firstOffsetDelta + result.count) result.sequentialOffsets = false;
    if (keyLength < 0 && !result.hasNullKey) {
      result.hasNullKey = true;
      result.firstNullKeyIndex = result.count;
    }
  }

  #skip(length: number, end: number): void {
    if (length <= 0 || this.#isMalformed) return;
    if (length > end - this.#position) this.#isMalformed = true;
    else this.#position += length;
  }

  #readVarint(end: number): number {
    // Fast path for one-byte values. At the end of the range, 0x80 forces the slow path, which fails.
    const first = this.#position < end ? (this.#buffer[this.#position] as number) : 0x80;
    if (first < 0x80) {
      this.#position++;
      return (first >>> 1) ^ -(first & 1);
    }
    let value = 0;
    for (let i = 0; i < MAX_VARINT_BYTES && this.#position < end; i++) {
      const byte = this.#buffer[this.#position++] as number;
      value |= (byte & 0x7f) << (7 * i);
      if (byte < 0x80) return (value >>> 1) ^ -(value & 1);
    }
    this.#isMalformed = true;
    return 0;
  }

  /** Exact for magnitudes up to 2^53. Larger values are rounded but stay outside the safe integer range. */
  #readVarlong(end: number): number {
    const first = this.#position < end ? (this.#buffer[this.#position] as number) : 0x80;
    if (first < 0x80) {
      this.#position++;
      return (first >>> 1) ^ -(first & 1);
    }
    // The lowest bit is the sign. Accumulate the magnitude without it, so that 53-bit values stay exact.
    let magnitude = 0;
    let unit = 0.5;
    for (let i = 0; i < MAX_VARLONG_BYTES && this.#position < end; i++) {
      const byte = this.#buffer[this.#position++] as number;
      // Only the lowest bit of the tenth byte fits in 64 bits.
      const bits = i === 0 ? byte & 0x7e : i === MAX_VARLONG_BYTES - 1 ? byte & 1 : byte & 0x7f;
      magnitude += bits * unit;
      unit *= 128;
      if (byte < 0x80) return (first & 1) === 0 ? magnitude : -magnitude - 1;
    }
    this.#isMalformed = true;
    return 0;
  }
}
