/** Dead-letter headers as their writers encode them. */
import type { Header } from '../../src/topic-data/write/destination.ts';

export function textHeaders(prefix: string, fields: Readonly<Record<string, string | number>>): Header[] {
  return Object.entries(fields).map(([name, value]) => ({
    key: prefix + name,
    value: Buffer.from(String(value)),
  }));
}

/** @param prefix `kafka_dlt-`, or `kafka_` for retry topics */
export function springHeaders(prefix: string, topic: string, partition: number, offset: number): Header[] {
  const bigEndian = (value: number, sizeBytes: number): Buffer =>
    Buffer.from(value.toString(16).padStart(2 * sizeBytes, '0'), 'hex');
  return [
    ...textHeaders(prefix, { 'exception-message': 'The payment service timed out', 'original-topic': topic }),
    { key: `${prefix}original-partition`, value: bigEndian(partition, 4) },
    { key: `${prefix}original-offset`, value: bigEndian(offset, 8) },
  ];
}
