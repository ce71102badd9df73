/**
 * Finds the latest record for a key: the highest offset within a partition, and the highest
 * timestamp among partitions. A key can be in any partition, because clients hash differently and partitions
 * are added. Once one record is found, the time index excludes most of the other partitions' records.
 */
import { partitionForKey } from '../../client/producer/partitioner.ts';
import { SchemaError } from '../../schema/format.ts';
import { RegistryError } from '../../schema/registry-client.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { filterOf } from '../filter/record-filter.ts';
import type { LogRecord } from './log-record.ts';
import { RangeScan, SHORT_READ_QUEUED_BYTES } from './range-scan.ts';
import { planScan, type StartQuery } from './read-plan.ts';
import type { TopicReader } from './topic-reader.ts';

/** How much of the likely partition is read before the others join the merge. */
const MAX_PREFERRED_BYTES = 256 * 1024 * 1024;

export interface KeyLookup {
  readonly record: LogRecord | null;
  /** If false, a later record may exist. */
  readonly isComplete: boolean;
  readonly scan: RangeScan;
}

export async function findLatestRecord(
  reader: TopicReader,
  codec: TopicCodec,
  { key, partition }: Pick<StartQuery, 'partition'> & { readonly key: string },
  timeoutMs = Number.POSITIVE_INFINITY,
): Promise<KeyLookup> {
  const { clock } = reader.ports;
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const plan = await planScan(reader, { partition, order: 'newest-first' });
  const scan = new RangeScan(reader, plan, filterOf({ key }, codec), {
    maxRecords: 1,
    maxQueuedBytes: SHORT_READ_QUEUED_BYTES,
  });
  scan.prefer(partitionForKey(await likelyBytesOf(key, codec), reader.partitionCount));
  let latest: LogRecord | null = null;
  for await (const record of scan.records()) {
    if (record === null) {
      if (clock.monotonicMs() >= deadlineMs) break;
      if (scan.scannedBytes >= MAX_PREFERRED_BYTES) scan.prefer(null);
      continue;
    }
    scan.raiseStart(record.partition, Number.POSITIVE_INFINITY);
    if (latest !== null && record.timestampMs <= latest.timestampMs) continue;
    latest = record;
    const laterMs = Math.min(Math.max(0, Number(record.timestampMs) + 1), Number.MAX_SAFE_INTEGER);
    for (const [other, start] of await reader.offsets([...plan.bounds.keys()], laterMs))
      if (typeof start === 'number') scan.raiseStart(other, start < 0 ? Number.POSITIVE_INFINITY : start);
  }
  return { record: latest, isComplete: scan.isComplete && scan.omissions.list().length === 0, scan };
}

/** A wrong guess only costs time. */
async function likelyBytesOf(key: string, codec: TopicCodec): Promise<Buffer> {
  const format = codec.formatOf('key');
  try {
    return (await codec.encoder('key', { encoding: format === 'auto' ? 'schema' : format })).encode(key);
  } catch (error) {
    if (!(error instanceof SchemaError || error instanceof RegistryError)) throw error;
    return Buffer.from(key);
  }
}
