/** A record that is still in its wire format, with the attributes of its batch. */
import { readVarint, varintEnd } from '../../base/varint.ts';
import { BatchField, type BatchView } from '../../records/batch.ts';
import { RecordCursor } from '../../records/record-cursor.ts';

export interface LogRecord {
  readonly partition: number;
  readonly offset: number;
  /** Of the batch. */
  readonly baseOffset: number;
  /** A bigint, because a producer may set any int64. */
  readonly timestampMs: bigint;
  readonly isLogAppendTime: boolean;
  readonly isTransactional: boolean;
  readonly codec: number;
  readonly leaderEpoch: number;
  readonly producerId: bigint;
  /** The encoded record. As a view, it keeps its entire batch in memory. */
  readonly bytes: Buffer;
}

export interface RawHeader {
  readonly key: Buffer;
  readonly value: Buffer | null;
}

/** Returns the record at `cursor`, which iterates over the records of `batch`. */
export function logRecordAt(partition: number, batch: BatchView, cursor: RecordCursor): LogRecord {
  const field = (position: number): bigint => batch.buffer.readBigInt64BE(batch.start + position);
  const delta = cursor.wideTimestampDelta ?? BigInt(cursor.timestampDelta);
  return {
    partition,
    offset: batch.baseOffset + cursor.offsetDelta,
    baseOffset: batch.baseOffset,
    timestampMs: batch.isLogAppendTime
      ? field(BatchField.maxTimestamp)
      : BigInt.asIntN(64, field(BatchField.baseTimestamp) + delta),
    isLogAppendTime: batch.isLogAppendTime,
    isTransactional: batch.isTransactional,
    codec: batch.codec,
    leaderEpoch: batch.partitionLeaderEpoch,
    producerId: field(BatchField.producerId),
    bytes: cursor.buffer.subarray(cursor.recordStart, cursor.recordEnd),
  };
}

/** Returns a cursor that is positioned on the record. */
export function fieldsOf({ bytes }: LogRecord): RecordCursor {
  const cursor = new RecordCursor().reset(bytes, 0, bytes.length);
  cursor.next();
  return cursor;
}

export interface RecordContent extends Pick<LogRecord, 'partition' | 'offset' | 'timestampMs'> {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: Iterable<RawHeader>;
}

export function contentOf(record: LogRecord): RecordContent {
  const { partition, offset, timestampMs } = record;
  const fields = fieldsOf(record);
  return {
    partition,
    offset,
    timestampMs,
    key: fields.key(),
    value: fields.value(),
    headers: lazyHeadersOf(fields),
  };
}

/** Can be iterated repeatedly, until the cursor moves. */
export function lazyHeadersOf(cursor: RecordCursor): Iterable<RawHeader> {
  return cursor.headerCount === 0 ? [] : { [Symbol.iterator]: () => headersOf(cursor) };
}

export function someHeader(cursor: RecordCursor, predicate: (header: RawHeader) => boolean): boolean {
  for (const header of headersOf(cursor)) if (predicate(header)) return true;
  return false;
}

/** Lazy, because a large record can have millions of headers. */
export function* headersOf(cursor: RecordCursor): Generator<RawHeader, void, void> {
  const { buffer, recordEnd, headerCount } = cursor;
  let position = cursor.headersStart;
  const readBytes = (): Buffer | null => {
    const length = readVarint(buffer, position, recordEnd);
    const start = varintEnd();
    position = start + Math.max(length, 0);
    return length < 0 ? null : buffer.subarray(start, position);
  };
  for (let i = 0; i < headerCount; i++) yield { key: readBytes() as Buffer, value: readBytes() };
}
