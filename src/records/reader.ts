import { readVarint, varintEnd } from '../base/varint.ts';
import {
  type CompressionCodec,
  type Compute,
  type ComputeCallback,
  IncompleteStreamError,
} from '../io/compute.ts';
import { BATCH_HEADER_BYTES, BatchView, isKnownCodec } from './batch.ts';
import { BatchCursor } from './batch-cursor.ts';
import type { RecordCursor } from './record-cursor.ts';

/** A record header. Keys need not be unique. */
export interface RecordHeader {
  readonly key: string;
  /** Present only if `key` may have replaced invalid UTF-8. */
  readonly exactKey?: Buffer;
  readonly value: Buffer | null;
}

/** A decoded record. The key, value and header values are views into the batch or its decompressed block. */
export interface RecordView {
  readonly offset: number;
  /** Milliseconds since the epoch, or -1 for none. Rounded to the nearest double beyond 2^53. */
  readonly timestampMs: number;
  /** Present only if `timestampMs` may have been rounded. */
  readonly exactTimestampMs?: bigint;
  /** Set by the consumer if the broker assigned the timestamp. */
  readonly isLogAppendTime?: true;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly RecordHeader[];
}

/** Thrown when a batch or record is malformed. */
export class RecordFormatError extends Error {
  override readonly name = 'RecordFormatError';
}

/** Maximum decompressed size of a batch when reading. */
const MAX_DECOMPRESSED_BYTES = 256 * 1024 * 1024;

/**
 * Reads the records of the complete, uncompressed batch at `start`.
 * @throws RecordFormatError if a record is malformed or the record count is wrong.
 */
export function readRecords(buffer: Buffer, start: number): RecordView[] {
  const view = new BatchView().moveTo(buffer, start);
  if (view.codec !== 0) throw new RecordFormatError('the batch is compressed; use openRecords to read it');
  return readBlock(view, buffer, start + BATCH_HEADER_BYTES, start + view.sizeBytes);
}

/**
 * Reads the records of a batch, decompressing it if necessary. `done` is called once, synchronously or later,
 * with exactly one non-null argument. The buffer must remain valid until then.
 */
export function openRecords(
  buffer: Buffer,
  start: number,
  compute: Compute,
  done: (error: Error | null, records: RecordView[] | null) => void,
): void {
  openBlock(buffer, start, compute, (error, block) => {
    if (error !== null || block === null) return done(error, null);
    const view = new BatchView().moveTo(buffer, start);
    let records: RecordView[];
    try {
      records = readBlock(view, block.buffer, block.start, block.end);
    } catch (cause) {
      if (!(cause instanceof RecordFormatError)) throw cause;
      return done(cause, null);
    }
    return done(null, records);
  });
}

/** The uncompressed records of one batch. */
export interface RecordBlock {
  readonly buffer: Buffer;
  readonly start: number;
  readonly end: number;
}

/**
 * Provides the uncompressed records of a batch, in place or in a new buffer. `done` is called once, and
 * synchronously if the batch is not compressed.
 */
export function openBlock(
  buffer: Buffer,
  start: number,
  compute: Compute,
  done: (error: Error | null, block: RecordBlock | null) => void,
  maxOutputBytes = MAX_DECOMPRESSED_BYTES,
): void {
  const view = new BatchView().moveTo(buffer, start);
  const codec = view.codec;
  const end = start + view.sizeBytes;
  if (codec === 0) return done(null, { buffer, start: start + BATCH_HEADER_BYTES, end });
  if (!isKnownCodec(codec)) return done(new RecordFormatError(`unknown compression codec ${codec}`), null);
  // A compacted batch may have no records, in which case it has no compression frame either.
  if (start + BATCH_HEADER_BYTES === end) return done(null, { buffer, start: end, end });
  return decompressBlock(view, compute, maxOutputBytes, (error, output) =>
    output === null ? done(error, null) : done(null, { buffer: output, start: 0, end: output.length }),
  );
}

/**
 * Decompresses the records of a stored batch, whose codec must be known. Unlike Produce, it accepts an
 * incomplete stream that has all of the batch's records, because 0.3.0 stored some.
 */
export function decompressBlock(
  { buffer, start, sizeBytes, codec, recordCount }: BatchView,
  compute: Compute,
  maxOutputBytes: number,
  done: ComputeCallback,
): void {
  const blockStart = start + BATCH_HEADER_BYTES;
  compute.decompress(
    codec as CompressionCodec,
    buffer,
    blockStart,
    start + sizeBytes,
    maxOutputBytes,
    (error, output) => {
      if (!(error instanceof IncompleteStreamError)) return done(error, output);
      const { status } = compute.walkRecords(error.output, 0, error.output.length, recordCount);
      return status === 'corrupt' ? done(error, null) : done(null, error.output);
    },
  );
}

/**
 * Reads the records of a block that belongs to `batch`.
 * @throws RecordFormatError if a record is malformed or the record count is wrong.
 */
export function readBlock(batch: BatchView, block: Buffer, start: number, end: number): RecordView[] {
  return [...recordsInBlock(batch, block, start, end)];
}

/**
 * Lazy version of `readRecords`, for large batches. The buffer must remain valid until iteration ends.
 * @throws RecordFormatError when iteration reaches a malformed record or finds the record count wrong.
 */
export function* iterateRecords(buffer: Buffer, start: number): Generator<RecordView, void, void> {
  const view = new BatchView().moveTo(buffer, start);
  if (view.codec !== 0) throw new RecordFormatError('the batch is compressed; use openRecords to read it');
  yield* recordsInBlock(view, buffer, start + BATCH_HEADER_BYTES, start + view.sizeBytes);
}

function* recordsInBlock(
  batch: BatchView,
  block: Buffer,
  start: number,
  end: number,
): Generator<RecordView, void, void> {
  const { baseOffset, recordCount } = batch;
  const cursor = new BatchCursor(batch, block, start, end);
  let count = 0;
  while (cursor.next()) {
    count++;
    const { timestamp } = cursor;
    const record = {
      offset: baseOffset + cursor.offsetDelta,
      timestampMs: Number(timestamp),
      key: cursor.key(),
      value: cursor.value(),
      headers: readHeaders(cursor),
    };
    yield Number.isSafeInteger(record.timestampMs)
      ? record
      : { ...record, exactTimestampMs: BigInt(timestamp) };
  }
  if (cursor.corrupt)
    throw new RecordFormatError(`record ${count} of the batch at offset ${baseOffset} is malformed`);
  if (count !== recordCount) {
    throw new RecordFormatError(
      `the batch at offset ${baseOffset} has ${count} records, but its header declares ${recordCount}`,
    );
  }
}

const NO_HEADERS: readonly RecordHeader[] = [];

function readHeaders(cursor: RecordCursor): readonly RecordHeader[] {
  if (cursor.headerCount === 0) return NO_HEADERS;
  const { buffer, recordEnd } = cursor;
  const headers: RecordHeader[] = [];
  let position = cursor.headersStart;
  for (let i = 0; i < cursor.headerCount; i++) {
    const keyLength = readVarint(buffer, position, recordEnd);
    const keyStart = varintEnd();
    const valueLength = readVarint(buffer, keyStart + keyLength, recordEnd);
    const valueStart = varintEnd();
    position = valueStart + Math.max(valueLength, 0);
    const key = buffer.toString('utf8', keyStart, keyStart + keyLength);
    const value = valueLength < 0 ? null : buffer.subarray(valueStart, position);
    headers.push(
      key.includes('\ufffd')
        ? { key, exactKey: buffer.subarray(keyStart, keyStart + keyLength), value }
        : { key, value },
    );
  }
  return headers;
}
