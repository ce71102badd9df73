/** Record types of the public `produce` and `records` APIs. */
import { BrokerError } from '../base/broker-error.ts';
import type { RecordHeader } from '../records/reader.ts';
import type { OutgoingRecord } from '../topic-data/write/destination.ts';

/** A string, which is encoded as UTF-8, or raw bytes. */
export type Bytes = string | Uint8Array;

/** A record to pass to `produce`. */
export interface RecordToProduce {
  /** Defaults to null. */
  readonly key?: Bytes | null;
  /** A plain object or an array is serialized as JSON. Null produces a tombstone. */
  readonly value: Bytes | object | null;
  /** An object, or an array of key-value pairs if keys need to repeat. */
  readonly headers?:
    | Readonly<Record<string, Bytes | null>>
    | readonly { readonly key: string; readonly value: Bytes | null }[];
  /** A `Date` or milliseconds since the Unix epoch. Defaults to the current time. */
  readonly timestamp?: number | Date;
  /** Defaults to the partition that Kafka's default partitioner chooses. */
  readonly partition?: number;
}

/** A full record, or just its value. */
export type Producible = RecordToProduce | Bytes;

/** Options of `produce`. */
export interface ProduceOptions {
  /**
   * `keep` writes each record's timestamp, and `now` the current time. By default, timestamps are kept, but a
   * record that the topic's retention would delete at once is refused.
   */
  readonly timestamps?: 'keep' | 'now';
}

/** The partition and offset assigned to a produced record. */
export interface ProducedRecord {
  readonly partition: number;
  readonly offset: number;
}

/** A record returned by `records`. */
export interface TopicRecord {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /**
   * Milliseconds since the Unix epoch. If a number cannot hold it exactly, reading this property throws
   * `BrokerError` `RECORD_INVALID`.
   */
  readonly timestamp: number;
  /** Present only for a timestamp of 2^53 or more, such as one that a producer wrote in nanoseconds. */
  readonly exactTimestamp?: bigint;
  readonly key: Buffer | null;
  /** Null for a tombstone. */
  readonly value: Buffer | null;
  /** In their original order. Keys may repeat. */
  readonly headers: readonly RecordHeader[];
}

/** Selects the records that `records` returns. */
export interface RecordsOptions {
  /** Partition to read. Defaults to all partitions. */
  readonly partition?: number;
  /** First offset to read in each partition. Defaults to the earliest offset. */
  readonly from?: number;
}

/**
 * Validates the input and converts it to bytes.
 * @throws BrokerError `RECORD_INVALID`
 */
export function toProducerRecord(topic: string, input: Producible): OutgoingRecord {
  if (typeof input === 'string' || isBytes(input))
    return { topic, key: null, value: toBuffer('value', input), headers: [] };
  if (typeof input !== 'object' || input === null) throw invalidRecordError('record', input);
  const { key = null, value, headers = [], timestamp, partition } = input;
  if (value === undefined)
    throw new BrokerError(
      'RECORD_INVALID',
      'the record has no value; to produce an object as JSON, pass { value: object }',
    );
  const pairs = isHeaderArray(headers)
    ? headers
    : Object.entries(headers).map(([name, headerValue]) => ({ key: name, value: headerValue }));
  const timestampMs = timestamp === undefined ? undefined : Number(timestamp);
  if (timestampMs !== undefined && !Number.isSafeInteger(timestampMs))
    throw invalidRecordError('timestamp', timestamp);
  if (partition !== undefined && !Number.isInteger(partition))
    throw invalidRecordError('partition', partition);
  return {
    topic,
    key: toBuffer('key', key),
    value: toBuffer('value', isJsonContainer(value) ? toJson(value) : value),
    headers: pairs.map((header) => ({
      key: header.key,
      value: toBuffer(`header ${header.key}`, header.value),
    })),
    ...(timestampMs === undefined ? {} : { timestampMs }),
    ...(partition === undefined ? {} : { partition }),
  };
}

/** Unlike `instanceof`, this also recognizes an array from a test runner's sandbox. */
function isBytes(input: unknown): input is Uint8Array {
  return ArrayBuffer.isView(input) && Reflect.get(input, Symbol.toStringTag) === 'Uint8Array';
}

/** Excludes a `Map`, `Promise` or `ArrayBuffer`, which would silently be serialized as `{}`. */
function isJsonContainer(input: unknown): boolean {
  return Array.isArray(input) || Object.prototype.toString.call(input) === '[object Object]';
}

function toJson(value: unknown): string {
  try {
    return JSON.stringify(value);
  } catch (cause) {
    throw new BrokerError('RECORD_INVALID', `cannot serialize the value as JSON: ${String(cause)}`, {
      cause,
    });
  }
}

function isHeaderArray(
  headers: NonNullable<RecordToProduce['headers']>,
): headers is readonly { readonly key: string; readonly value: Bytes | null }[] {
  return Array.isArray(headers);
}

function toBuffer(field: string, input: unknown): Buffer | null {
  if (input === null) return null;
  if (typeof input === 'string') return Buffer.from(input);
  if (isBytes(input)) return Buffer.from(input.buffer, input.byteOffset, input.byteLength);
  throw invalidRecordError(field, input);
}

/** Describes the rejected input by its type, because JavaScript callers can pass anything. */
function invalidRecordError(field: string, input: unknown): BrokerError {
  const description = typeof input === 'number' ? String(input) : `of type ${typeof input}`;
  const hint = typeof input === 'object' ? '; convert it to a string or Uint8Array first' : '';
  return new BrokerError('RECORD_INVALID', `invalid ${field} ${description}${hint}`);
}
