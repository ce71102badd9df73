import type { ProducerRecord } from '../../client/producer.ts';

/** Command-line options that apply to every produced record. */
export interface LineShape {
  readonly topic: string;
  readonly partition: number | null;
  /** Whether to ignore the `partition` field of JSON lines. */
  readonly repartition: boolean;
  readonly key: Buffer | null;
  readonly keySeparator: Buffer | null;
  readonly headers: readonly { readonly key: string; readonly value: Buffer }[];
  readonly emptyIsNull: boolean;
}

/** Converts a text line to a record. A line without the key separator gets the template's key. */
export function recordOfLine(line: Buffer, shape: LineShape): ProducerRecord {
  const { topic, keySeparator, headers, partition, emptyIsNull } = shape;
  const at = keySeparator === null ? -1 : line.indexOf(keySeparator);
  const key = at < 0 ? shape.key : line.subarray(0, at);
  const value = at < 0 ? line : line.subarray(at + (keySeparator?.length ?? 0));
  return {
    topic,
    key,
    value: emptyIsNull && value.length === 0 ? null : value,
    headers,
    ...(partition === null ? {} : { partition }),
  };
}

/**
 * Minimum overhead of a single-record batch: the 61-byte batch header plus one byte for each record field.
 */
const LEAST_OVERHEAD_BYTES = 61 + 7;

/** Returns a lower bound on the uncompressed size of a batch containing only this record. */
export function leastBatchBytes({ key, value, headers }: ProducerRecord): number {
  let size = LEAST_OVERHEAD_BYTES + Buffer.byteLength(key ?? '') + Buffer.byteLength(value ?? '');
  for (const header of headers ?? []) size += 2 + Buffer.byteLength(header.key) + (header.value?.length ?? 0);
  return size;
}
