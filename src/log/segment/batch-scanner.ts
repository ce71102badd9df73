import type { Compute } from '../../io/compute.ts';
import type { DiskFile } from '../../io/disk.ts';
import {
  BATCH_HEADER_BYTES,
  BATCH_OVERHEAD_BYTES,
  BatchField,
  BatchView,
  CURRENT_MAGIC,
  isCrcValid,
  MIN_LEGACY_LENGTH,
} from '../../records/batch.ts';
import { highHalf, lowHalf, readInt64, writeInt64 } from '../../records/int64.ts';
import { isLegacyCrcValid, readLegacyEntry } from '../../records/legacy.ts';

/** The smallest possible log entry: a magic 0 message with no key or value. */
const MIN_ENTRY_BYTES = MIN_LEGACY_LENGTH + BATCH_OVERHEAD_BYTES;

/**
 * Iterates over the batch headers of a segment file, reading it in chunks into a reused buffer. The fields
 * describe the current batch until the scanner moves. Magic 0 and 1 entries are treated as batches with no
 * producer or leader epoch.
 */
export class BatchScanner {
  /** File position of the current batch. */
  position = 0;
  sizeBytes = 0;
  magic = CURRENT_MAGIC;
  /** The batch header. Valid only if `magic` is 2. */
  readonly view = new BatchView();
  /** Equal to `lastOffset` for magic 0 and 1. */
  baseOffset = 0;
  lastOffset = 0;
  /** End offset of the previous batch, or -1 for the first batch of a scan. */
  previousEndOffset = -1;
  maxTimestampHigh = 0;
  maxTimestampLow = 0;
  /** -1 for magic 0 and 1. */
  leaderEpoch = -1;
  /** Why `next` returned false: it reached the end, or the next batch is incomplete or malformed. */
  stopReason: 'end' | 'malformed' = 'end';

  readonly #chunk: Buffer;
  /** Buffer for `peekNext` when the next header is outside the chunk, which `view` is still using. */
  readonly #peekBuffer = Buffer.alloc(MIN_ENTRY_BYTES);
  #file: DiskFile | null = null;
  #end = 0;
  #start = 0;
  /** The chunk holds the file range `[chunkStart, chunkEnd)`. */
  #chunkStart = 0;
  #chunkEnd = 0;
  #nextPosition = 0;
  #readBytes = 0;
  /** See `setVerifiedHeaders`. Null once they are used up. */
  #verifiedHeaders: Buffer | null = null;
  /** Position of the next batch's header in `#verifiedHeaders`. */
  #verifiedStart = 0;
  /** File position after the last batch that had a verified header. */
  #verifiedEnd = 0;

  /**
   * @param chunk read buffer of at least 64 bytes; may be shared by scanners that are not used concurrently
   */
  constructor(chunk: Buffer) {
    this.#chunk = chunk;
  }

  /** Positions the scanner before the batch at `position`, to scan up to `end` in reads of `readBytes`. */
  over(file: DiskFile, position: number, end: number, readBytes = this.#chunk.length): this {
    this.#file = file;
    this.#end = end;
    this.#start = position;
    this.#nextPosition = position;
    this.#chunkStart = 0;
    this.#chunkEnd = 0;
    this.#verifiedHeaders = null;
    this.#verifiedEnd = 0;
    this.setReadSize(readBytes);
    return this;
  }

  setReadSize(readBytes: number): void {
    this.#readBytes = Math.min(Math.max(readBytes, BATCH_HEADER_BYTES), this.#chunk.length);
  }

  /**
   * Supplies the headers of the next batches, from `DiskFile.verifyBatches`. The scanner then reads these
   * batches only for `loadBatch` and `readBatch`.
   */
  setVerifiedHeaders(headers: Buffer): void {
    this.#verifiedHeaders = headers.length > 0 ? headers : null;
    this.#verifiedStart = 0;
  }

  get isNextVerified(): boolean {
    return this.#verifiedHeaders !== null;
  }

  /** Whether the current batch is only a header. A legacy entry of that size has a record. */
  get isEmpty(): boolean {
    return this.sizeBytes === BATCH_HEADER_BYTES && this.magic === CURRENT_MAGIC;
  }

  /** Position after the current batch. */
  get endPosition(): number {
    return this.position + this.sizeBytes;
  }

  /**
   * Moves to the next batch. Returns false at the end, or at an incomplete or malformed batch; `stopReason`
   * tells which.
   * @throws DiskError
   */
  next(): boolean {
    const position = this.#nextPosition;
    const available = this.#end - position;
    this.stopReason = available === 0 ? 'end' : 'malformed';
    if (available < MIN_ENTRY_BYTES) return false;
    const verified = this.#verifiedHeaders;
    const start =
      verified === null
        ? this.#ensureBuffered(position, Math.min(available, BATCH_HEADER_BYTES))
        : this.#verifiedStart;
    if (start < 0) return false;
    const buffer = verified ?? this.#chunk;
    const length = buffer.readInt32BE(start + BatchField.batchLength);
    const magic = buffer.readInt8(start + BatchField.magic);
    const minSizeBytes = magic === CURRENT_MAGIC ? BATCH_HEADER_BYTES : MIN_ENTRY_BYTES;
    if (magic < 0 || magic > CURRENT_MAGIC || length + BATCH_OVERHEAD_BYTES < minSizeBytes) return false;
    if (length + BATCH_OVERHEAD_BYTES > available) return false;
    this.previousEndOffset = position === this.#start ? -1 : this.lastOffset + 1;
    this.position = position;
    this.sizeBytes = length + BATCH_OVERHEAD_BYTES;
    this.magic = magic;
    this.#nextPosition = position + this.sizeBytes;
    this.#parseHeader(start, buffer);
    if (verified === null) return true;
    this.#verifiedEnd = this.#nextPosition;
    this.#verifiedStart += BATCH_HEADER_BYTES;
    if (this.#verifiedStart === verified.length) this.#verifiedHeaders = null;
    return true;
  }

  /**
   * Returns the base offset and leader epoch of the next batch without moving, or null if no magic 2 batch
   * follows.
   * @throws DiskError
   */
  peekNext(): { readonly baseOffset: number; readonly leaderEpoch: number } | null {
    const position = this.#nextPosition;
    if (this.#end - position < MIN_ENTRY_BYTES) return null;
    if (this.#verifiedHeaders !== null) return peekHeader(this.#verifiedHeaders, this.#verifiedStart);
    const isInChunk = position >= this.#chunkStart && position + MIN_ENTRY_BYTES <= this.#chunkEnd;
    const buffer = isInChunk ? this.#chunk : this.#peekBuffer;
    const start = isInChunk ? position - this.#chunkStart : 0;
    if (!isInChunk) {
      const read = (this.#file as DiskFile).read(position, buffer, 0, MIN_ENTRY_BYTES);
      if (read < MIN_ENTRY_BYTES) return null;
    }
    return peekHeader(buffer, start);
  }

  /**
   * Loads the entire current batch into the chunk and returns its position there, or -1 if it does not fit or
   * the file is too short.
   * @throws DiskError
   */
  loadBatch(): number {
    if (this.sizeBytes > this.#chunk.length) return -1;
    const start = this.#ensureBuffered(this.position, this.sizeBytes);
    if (start >= 0 && this.magic === CURRENT_MAGIC) this.view.moveTo(this.#chunk, start);
    return start;
  }

  /** Changes the base offset of the current batch in memory, until the batch is read from the file again. */
  overrideBaseOffset(offset: number): void {
    const { buffer, start } = this.view;
    writeInt64(buffer, start + BatchField.baseOffset, offset);
    this.#parseHeader(start, buffer);
  }

  /** The buffer that the result of `loadBatch` points into. */
  get chunk(): Buffer {
    return this.#chunk;
  }

  /**
   * Returns the entire current batch, in the chunk if it fits and otherwise in a new buffer. Returns null if
   * the file is too short.
   * @throws DiskError
   */
  readBatch(): { readonly buffer: Buffer; readonly batchStart: number } | null {
    const batchStart = this.loadBatch();
    if (batchStart >= 0) return { buffer: this.#chunk, batchStart };
    const buffer = Buffer.allocUnsafe(this.sizeBytes);
    const read = (this.#file as DiskFile).read(this.position, buffer, 0, this.sizeBytes);
    return read === this.sizeBytes ? { buffer, batchStart: 0 } : null;
  }

  /**
   * Whether the current batch has a valid CRC. A batch larger than the chunk is read incrementally, and its
   * header is reloaded afterwards.
   * @throws DiskError
   */
  isValid(compute: Compute): boolean {
    if (this.position < this.#verifiedEnd) return true;
    const start = this.loadBatch();
    if (this.magic !== CURRENT_MAGIC) return this.#isLegacyValid(start);
    // The CRC covers the batch from its attributes on. A batch that fits into the chunk is checked in one
    // pass.
    if (start >= 0) return isCrcValid(compute, this.#chunk, start, this.sizeBytes);
    const storedCrc = this.view.crc;
    let crc = 0;
    let position = this.position + BatchField.attributes;
    const end = this.endPosition;
    // The loop overwrites the chunk, so mark it as empty.
    this.#chunkEnd = this.#chunkStart;
    while (position < end) {
      const bytesToRead = Math.min(this.#chunk.length, end - position);
      const read = (this.#file as DiskFile).read(position, this.#chunk, 0, bytesToRead);
      if (read !== bytesToRead) return false;
      crc = compute.crc32c(this.#chunk, 0, bytesToRead, crc);
      position += bytesToRead;
    }
    const header = this.#ensureBuffered(this.position, BATCH_HEADER_BYTES);
    if (header >= 0) this.#parseHeader(header, this.#chunk);
    return header >= 0 && crc === storedCrc;
  }

  #isLegacyValid(start: number): boolean {
    if (start >= 0) return isLegacyCrcValid(this.#chunk, start);
    const batch = this.readBatch();
    return batch !== null && isLegacyCrcValid(batch.buffer, batch.batchStart);
  }

  #parseHeader(start: number, buffer: Buffer): void {
    const view = this.view.moveTo(buffer, start);
    if (this.magic === CURRENT_MAGIC) {
      this.baseOffset = view.baseOffset;
      this.lastOffset = view.lastOffset;
      this.maxTimestampHigh = view.maxTimestampHigh;
      this.maxTimestampLow = view.maxTimestampLow;
      this.leaderEpoch = view.partitionLeaderEpoch;
      return;
    }
    const entry = readLegacyEntry(buffer, start);
    this.baseOffset = entry.lastOffset;
    this.lastOffset = entry.lastOffset;
    this.maxTimestampHigh = highHalf(entry.maxTimestampMs);
    this.maxTimestampLow = lowHalf(entry.maxTimestampMs);
    this.leaderEpoch = -1;
  }

  /**
   * Ensures that `[position, position + lengthBytes)` is in the chunk. Returns its position in the chunk, or
   * -1 if the file is too short.
   */
  #ensureBuffered(position: number, lengthBytes: number): number {
    if (position < this.#chunkStart || position + lengthBytes > this.#chunkEnd) {
      const bytesToRead = Math.min(Math.max(this.#readBytes, lengthBytes), this.#end - position);
      this.#chunkStart = position;
      // Mark the chunk as empty first, in case the read throws.
      this.#chunkEnd = position;
      this.#chunkEnd += (this.#file as DiskFile).read(position, this.#chunk, 0, bytesToRead);
      if (this.#chunkEnd < position + lengthBytes) return -1;
    }
    return position - this.#chunkStart;
  }
}

function peekHeader(buffer: Buffer, start: number): ReturnType<BatchScanner['peekNext']> {
  if (buffer.readInt8(start + BatchField.magic) !== CURRENT_MAGIC) return null;
  const leaderEpoch = buffer.readInt32BE(start + BatchField.partitionLeaderEpoch);
  return { baseOffset: readInt64(buffer, start + BatchField.baseOffset), leaderEpoch };
}
