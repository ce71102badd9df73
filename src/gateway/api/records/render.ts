/** Converts records to their representation in responses. */
import type { CodecRecord, Decoded, Part, RecordHeaders } from '../../../topic-data/codec/formats.ts';
import { decodePlain, isJson } from '../../../topic-data/codec/plain.ts';
import type { TopicCodec } from '../../../topic-data/codec/topic-codec.ts';
import { fieldsOf, headersOf, type LogRecord } from '../../../topic-data/scan/log-record.ts';
import type { RecordHeader, TopicRecord } from './model.ts';
import type { Payload } from './payload-model.ts';

export interface RenderLimits {
  /** Applies to the key and the value separately, and to all headers together. */
  readonly maxPayloadBytes: number;
  readonly maxHeaders: number;
}

export const LIST_LIMITS: RenderLimits = { maxPayloadBytes: 16 * 1024, maxHeaders: 100 };
export const SINGLE_RECORD_LIMITS: RenderLimits = { maxPayloadBytes: 64 * 1024 * 1024, maxHeaders: 100_000 };

/** In the order of their codec IDs. */
export const COMPRESSION_NAMES = ['none', 'gzip', 'snappy', 'lz4', 'zstd'] as const;
/** A truncated payload is judged by its first characters. */
const JSON_START = /^\s*(?:\{\s*"|\[\s*[[{"\d-])/;

export class RecordRenderer {
  readonly #codec: TopicCodec;
  readonly #limits: RenderLimits;

  constructor(codec: TopicCodec, limits: RenderLimits) {
    this.#codec = codec;
    this.#limits = limits;
  }

  async render(record: LogRecord): Promise<TopicRecord> {
    const fields = fieldsOf(record);
    const headers: RecordHeaders = { [Symbol.iterator]: () => headersOf(fields) };
    return {
      partition: record.partition,
      offset: String(record.offset),
      timestamp: String(record.timestampMs),
      timestampType: record.isLogAppendTime ? 'LogAppendTime' : 'CreateTime',
      ...(await this.renderContent({ key: fields.key(), value: fields.value(), headers })),
      compression: COMPRESSION_NAMES[record.codec] ?? 'none',
      isTransactional: record.isTransactional,
      producerId: record.producerId < 0n ? null : String(record.producerId),
    };
  }

  async renderContent(
    record: CodecRecord,
  ): Promise<Pick<TopicRecord, 'key' | 'value' | 'headers' | 'areHeadersTruncated'>> {
    return {
      key: await this.#payload(record, 'key'),
      value: await this.#payload(record, 'value'),
      ...this.#headers(record.headers),
    };
  }

  async #payload(record: CodecRecord, part: Part): Promise<Payload | null> {
    const bytes = record[part];
    const decoded = await this.#codec.decode(record, part);
    if (bytes === null || decoded === null) return null;
    const payload = toPayload(bytes, decoded, this.#limits.maxPayloadBytes);
    const format = this.#codec.formatOf(part);
    return format === 'text' || format === 'json' ? payload : detectJson(payload);
  }

  #headers(source: RecordHeaders): Pick<TopicRecord, 'headers' | 'areHeadersTruncated'> {
    const headers: RecordHeader[] = [];
    let remainingBytes = this.#limits.maxPayloadBytes;
    for (const { key, value } of source) {
      if (headers.length === this.#limits.maxHeaders || Buffer.byteLength(key) > remainingBytes)
        return { headers, areHeadersTruncated: true };
      remainingBytes -= Buffer.byteLength(key);
      headers.push({
        key: key.toString(),
        value: value === null ? null : detectJson(toPayload(value, decodePlain(value), remainingBytes)),
      });
      remainingBytes = Math.max(0, remainingBytes - (value?.length ?? 0));
    }
    return { headers, areHeadersTruncated: false };
  }
}

function toPayload(bytes: Buffer, decoded: Decoded, maxBytes: number): Payload {
  const { encoding, text, schema, failure, warning, loss } = decoded;
  const prefix = truncate(bytes, decoded, maxBytes);
  return {
    encoding,
    data: prefix ?? text,
    sizeBytes: bytes.length,
    isTruncated: prefix !== null,
    schemaId: schema?.id ?? null,
    schemaContext: schema?.context ?? undefined,
    schemaGuid: schema?.guid ?? undefined,
    messageName: schema?.messageName ?? undefined,
    error: failure?.message ?? null,
    warning: [warning, loss].filter(Boolean).join('. ') || undefined,
  };
}

function detectJson(payload: Payload): Payload {
  const { encoding, data: text, isTruncated } = payload;
  if (encoding !== 'text') return payload;
  return (isTruncated ? JSON_START.test(text) : isJson({ encoding, text }))
    ? { ...payload, encoding: 'json' }
    : payload;
}

/** Returns null if the payload is within the limit. */
function truncate(bytes: Buffer, { encoding, text }: Decoded, maxBytes: number): string | null {
  if (encoding === 'hex' || encoding === 'base64')
    return bytes.length > maxBytes ? bytes.toString(encoding, 0, maxBytes) : null;
  if (encoding === 'text' || encoding === 'json')
    return bytes.length > maxBytes ? utf8Prefix(bytes, maxBytes) : null;
  // A slice would keep the entire string in memory, and might end with half of a surrogate pair.
  return Buffer.byteLength(text) > maxBytes
    ? utf8Prefix(Buffer.from(text.slice(0, maxBytes + 1)), maxBytes)
    : null;
}

/** Decodes at most `maxBytes` without splitting a character. */
function utf8Prefix(bytes: Buffer, maxBytes: number): string {
  let end = Math.min(maxBytes, bytes.length);
  const minEnd = Math.max(0, end - 3);
  while (end > minEnd && ((bytes[end] ?? 0) & 0xc0) === 0x80) end--;
  return bytes.toString('utf8', 0, end);
}
