import { isUtf8 } from 'node:buffer';
import { fieldsOf, headersOf, type LogRecord } from '../../scan/log-record.ts';
import type { Header, OutgoingRecord } from '../destination.ts';
import type { SourcePosition } from '../replay/source.ts';

const MAX_HEADERS = 10_000;

export interface StoredRecord extends SourcePosition {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly Header[];
  readonly timestampMs: number;
}

/** Copies a record out of its batch, or returns why the producer could not reproduce it. */
export function toStoredRecord(record: LogRecord): StoredRecord | string {
  const fields = fieldsOf({ ...record, bytes: Buffer.from(record.bytes) });
  if (fields.headerCount > MAX_HEADERS) return `The record has more than ${MAX_HEADERS} headers`;
  const timestampMs = Number(record.timestampMs);
  if (!Number.isSafeInteger(timestampMs)) return 'The timestamp is out of range';
  const headers: Header[] = [];
  for (const { key, value } of headersOf(fields)) {
    if (!isUtf8(key)) return 'A header name is not valid UTF-8';
    headers.push({ key: key.toString(), value });
  }
  const { partition, offset } = record;
  return { partition, offset, key: fields.key(), value: fields.value(), headers, timestampMs };
}

export function toOutgoingRecord(
  { partition, key, value, headers, timestampMs }: StoredRecord,
  topic: string,
): OutgoingRecord {
  return { topic, partition, key, value, headers, timestampMs };
}
