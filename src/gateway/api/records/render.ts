/** Converts records to their representation in responses. */
import { isUtf8 } from 'node:buffer';
import { schemaIdOf } from '../../../schema/serde.ts';
import type { RecordHeader, RecordQuery, TopicRecord } from './model.ts';
import type { Format, Payload } from './payload-model.ts';
import { fieldsOf, headersOf, type LogRecord, type RawHeader } from '../../../topic-data/scan/log-record.ts';
import type { Part, SchemaLookup } from '../../../topic-data/codec/schema-lookup.ts';

export interface RenderLimits {
  /** Applies to the key and the value separately, and to all headers together. */
  readonly maxPayloadBytes: number;
  readonly maxHeaders: number;
}

export const LIST_LIMITS: RenderLimits = { maxPayloadBytes: 16 * 1024, maxHeaders: 100 };
export const SINGLE_RECORD_LIMITS: RenderLimits = { maxPayloadBytes: 64 * 1024 * 1024, maxHeaders: 100_000 };

/** In the order of their codec IDs. */
export const COMPRESSION_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
const SCHEMA_ENCODINGS = { AVRO: 'avro', PROTOBUF: 'protobuf', JSON: 'json-schema' } as const;
/** Control characters other than tab, line feed and carriage return. */
const BINARY_CHARACTER = /[^\t\n\r -\uffff]/;
/** An estimate of the JSON around the data of a record or a header. */
const RECORD_OVERHEAD_LENGTH = 400;
const HEADER_OVERHEAD_LENGTH = 120;

export class RecordRenderer {
  readonly #formats: Pick<RecordQuery, 'keyFormat' | 'valueFormat'>;
  readonly #schemas: SchemaLookup | null;
  readonly #limits: RenderLimits;

  constructor(
    formats: Pick<RecordQuery, 'keyFormat' | 'valueFormat'>,
    schemas: SchemaLookup | null,
    limits: RenderLimits,
  ) {
    this.#formats = formats;
    this.#schemas = schemas;
    this.#limits = limits;
  }

  async render(record: LogRecord): Promise<TopicRecord> {
    const fields = fieldsOf(record);
    return {
      partition: record.partition,
      offset: String(record.offset),
      timestamp: String(record.timestampMs),
      timestampType: record.isLogAppendTime ? 'LogAppendTime' : 'CreateTime',
      key: await this.#payload(fields.key(), 'key'),
      value: await this.#payload(fields.value(), 'value'),
      ...this.#headers(headersOf(fields)),
      compression: COMPRESSION_NAMES[record.codec] ?? 'none',
      isTransactional: record.isTransactional,
      producerId: record.producerId < 0n ? null : String(record.producerId),
    };
  }

  async #payload(bytes: Buffer | null, part: Part): Promise<Payload | null> {
    if (bytes === null) return null;
    const format = this.#formats[`${part}Format`];
    const { maxPayloadBytes } = this.#limits;
    if (format !== 'auto' && format !== 'schema') return renderBytes(bytes, format, maxPayloadBytes);
    const schemaId = schemaIdOf(bytes);
    if (schemaId === null || this.#schemas === null) {
      const fallback = renderBytes(bytes, 'auto', maxPayloadBytes);
      if (format === 'auto') return fallback;
      const error =
        schemaId === null
          ? 'The data does not start with a zero byte and a schema ID'
          : 'No schema registry is configured';
      return { ...fallback, schemaId, error };
    }
    await this.#schemas.load(schemaId, part);
    const decoded = this.#schemas.decode(schemaId, bytes);
    if ('error' in decoded)
      return { ...renderBytes(bytes, 'auto', maxPayloadBytes), schemaId, error: decoded.error };
    const isTruncated = decoded.json.length > maxPayloadBytes;
    // A slice would keep the entire string in memory, and might end with half of a surrogate pair.
    const data = isTruncated
      ? utf8Prefix(Buffer.from(decoded.json.slice(0, maxPayloadBytes + 1)), maxPayloadBytes)
      : decoded.json;
    const encoding = SCHEMA_ENCODINGS[decoded.schema.type];
    return { encoding, data, sizeBytes: bytes.length, isTruncated, schemaId, error: null };
  }

  #headers(source: Iterable<RawHeader>): Pick<TopicRecord, 'headers' | 'areHeadersTruncated'> {
    const headers: RecordHeader[] = [];
    let remainingBytes = this.#limits.maxPayloadBytes;
    for (const { key, value } of source) {
      if (headers.length === this.#limits.maxHeaders || key.length > remainingBytes)
        return { headers, areHeadersTruncated: true };
      remainingBytes -= key.length;
      headers.push({
        key: key.toString('utf8'),
        value: value === null ? null : renderBytes(value, 'auto', remainingBytes),
      });
      remainingBytes = Math.max(0, remainingBytes - (value?.length ?? 0));
    }
    return { headers, areHeadersTruncated: false };
  }
}

/** Estimates the length of a record's JSON. */
export function renderedLength({ key, value, headers }: TopicRecord): number {
  let length = RECORD_OVERHEAD_LENGTH + (key?.data.length ?? 0) + (value?.data.length ?? 0);
  for (const header of headers)
    length += HEADER_OVERHEAD_LENGTH + header.key.length + (header.value?.data.length ?? 0);
  return length;
}

function renderBytes(bytes: Buffer, format: Exclude<Format, 'schema'>, maxBytes: number): Payload {
  const isTruncated = bytes.length > maxBytes;
  const payload = (encoding: Payload['encoding'], data: string, error: string | null = null): Payload => ({
    encoding,
    data,
    sizeBytes: bytes.length,
    isTruncated,
    schemaId: null,
    error,
  });
  if (format === 'hex' || format === 'base64') return payload(format, bytes.toString(format, 0, maxBytes));
  const isValidUtf8 = isUtf8(bytes);
  if (format === 'text') {
    const error = isValidUtf8 ? null : 'The data is not valid UTF-8; invalid bytes were replaced';
    return payload('text', utf8Prefix(bytes, maxBytes), error);
  }
  const error = format === 'json' ? 'The data is not valid JSON' : null;
  const text = isValidUtf8 ? utf8Prefix(bytes, maxBytes) : null;
  if (text === null || BINARY_CHARACTER.test(text))
    return payload('base64', bytes.toString('base64', 0, maxBytes), error);
  // `auto` shows a bare number or word as text. A truncated payload is judged by its first characters.
  const isJson = isTruncated
    ? (format === 'json' ? /^\s*[[{"]/ : /^\s*(?:\{\s*"|\[\s*[[{"\d-])/).test(text)
    : (format === 'json' || /^\s*[[{]/.test(text)) && jsonSyntaxError(text) === null;
  return isJson ? payload('json', text) : payload('text', text, error);
}

/** Returns null if `text` is valid JSON. */
export function jsonSyntaxError(text: string): string | null {
  try {
    JSON.parse(text);
    return null;
  } catch (error) {
    return (error as Error).message;
  }
}

/** Decodes at most `maxBytes` without splitting a character. */
function utf8Prefix(bytes: Buffer, maxBytes: number): string {
  let end = Math.min(maxBytes, bytes.length);
  const minEnd = Math.max(0, end - 3);
  while (end > minEnd && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return bytes.toString('utf8', 0, end);
}
