/**
 * How Confluent's serializers tag data with its schema: a zero byte and a 32-bit ID, or a one and a 16-byte
 * GUID, followed by Protobuf's message indexes. The tag either precedes the data or is in a header.
 */
import { formatUuid } from '../../schema/uuid-text.ts';
import type { CodecRecord, Part, RecordHeaders } from './formats.ts';

export const SCHEMA_HEADERS = { key: '__key_schema_id', value: '__value_schema_id' } as const;

const ID_MAGIC = 0;
const GUID_MAGIC = 1;
const ID_TAG_BYTES = 5;
const GUID_TAG_BYTES = 17;

/** A schema ID, or a GUID. */
export type SchemaTag = number | string;

export interface Frame {
  readonly tag: SchemaTag;
  /** What follows the ID or GUID. */
  readonly payload: Buffer;
  readonly isInHeader: boolean;
}

/** Returns null if the part is null or untagged. As in Confluent's clients, a header takes precedence. */
export function frameOf(record: CodecRecord, part: Part): Frame | null {
  const bytes = record[part];
  if (bytes === null) return null;
  const header = headerFrameOf(record.headers, part);
  if (header === null) return readId(bytes, false);
  return { ...header, payload: header.payload.length === 0 ? bytes : Buffer.concat([header.payload, bytes]) };
}

/** The payload holds only the message indexes, if any. */
export function headerFrameOf(headers: RecordHeaders, part: Part): Frame | null {
  const bytes = lastHeader(headers, SCHEMA_HEADERS[part]);
  if (bytes === null) return null;
  if (bytes[0] !== GUID_MAGIC || bytes.length < GUID_TAG_BYTES) return readId(bytes, true);
  const tag = formatUuid(bytes.subarray(1, GUID_TAG_BYTES));
  return { tag, payload: bytes.subarray(GUID_TAG_BYTES), isInHeader: true };
}

export function withSchemaId(id: number, payload: Buffer): Buffer {
  const tag = Buffer.alloc(ID_TAG_BYTES, ID_MAGIC);
  tag.writeInt32BE(id, 1);
  return Buffer.concat([tag, payload]);
}

/** @param name in ASCII */
export function lastHeader(headers: RecordHeaders, name: string): Buffer | null {
  let last: Buffer | null = null;
  for (const { key, value } of headers)
    if (key.length === name.length && key.toString() === name) last = value;
  return last;
}

function readId(bytes: Buffer, isInHeader: boolean): Frame | null {
  if (bytes[0] !== ID_MAGIC || bytes.length < ID_TAG_BYTES) return null;
  const tag = bytes.readInt32BE(1);
  return tag > 0 ? { tag, payload: bytes.subarray(ID_TAG_BYTES), isInHeader } : null;
}
