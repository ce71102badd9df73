import type { ProducerRecord } from '../../../client/producer/producer.ts';

/** Command-line options that apply to every produced record. */
export interface RecordTemplate {
  readonly topic: string;
  readonly partition: number | null;
  /** Whether to ignore the `partition` field of JSON lines. */
  readonly repartition: boolean;
  readonly key: Buffer | null;
  readonly keySeparator: Buffer | null;
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[];
  readonly emptyIsNull: boolean;
  /** Present if keys or values have a schema. */
  readonly encoder?: RecordEncoder;
  /** Replaces the options for keys, headers and null values. */
  readonly parseLine?: LineParser | undefined;
}

/** @throws InvalidLineError */
export type LineParser = (line: Buffer) => Pick<ProducerRecord, 'key' | 'value' | 'headers'>;

/** Encodes keys and values, which are given as JSON, with their schemas. Methods throw `InvalidLineError`. */
export interface RecordEncoder {
  readonly encodesValues: boolean;
  encode(record: ProducerRecord): ProducerRecord;
  /** Parses a `--json` line whose key and value are nested JSON. */
  parseJsonRecord(line: Buffer, template: RecordTemplate): ProducerRecord;
}

/** Converts a text line to a record. A line without the key separator gets the template's key. */
export function parseTextRecord(line: Buffer, template: RecordTemplate): ProducerRecord {
  const { topic, keySeparator, headers, partition, emptyIsNull } = template;
  if (template.parseLine !== undefined) return { topic, ...template.parseLine(line) };
  const separatorIndex = keySeparator === null ? -1 : line.indexOf(keySeparator);
  const key = separatorIndex < 0 ? template.key : line.subarray(0, separatorIndex);
  const value = separatorIndex < 0 ? line : line.subarray(separatorIndex + (keySeparator?.length ?? 0));
  const record = {
    topic,
    key,
    value: emptyIsNull && value.length === 0 ? null : value,
    headers,
    ...(partition === null ? {} : { partition }),
  };
  return template.encoder?.encode(record) ?? record;
}

/**
 * Minimum overhead of a single-record batch: the 61-byte batch header plus one byte for each record field.
 */
const MIN_OVERHEAD_BYTES = 61 + 7;

/** Returns a lower bound on the uncompressed size of a batch containing only this record. */
export function minBatchBytes({ key, value, headers }: ProducerRecord): number {
  let size = MIN_OVERHEAD_BYTES + Buffer.byteLength(key ?? '') + Buffer.byteLength(value ?? '');
  // Each header has two length prefixes of at least one byte.
  for (const header of headers ?? []) size += 2 + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return size;
}
