import { join } from 'node:path';
import { decodeRecord } from '../../../src/metadata/metadata-record.ts';
import { readRecords } from '../../../src/records/reader.ts';
import { readBatches } from '../replica-logs.ts';

/** The value of `fenced` in a BrokerRegistrationChangeRecord that fences the broker. */
const FENCED = 1;

/**
 * Returns the brokers fenced since a wall-clock time, according to a node's metadata log. Polling would miss
 * a broker that is unfenced by its next heartbeat.
 */
export function fencedSince(metadataDirectory: string, sinceMs: number): Set<number> {
  const fenced = new Set<number>();
  for (const { view, isValid } of readBatches(join(metadataDirectory, '__cluster_metadata-0'))) {
    if (!isValid || view.isControl || view.maxTimestamp < sinceMs) continue;
    for (const { value, offset } of readRecords(view.buffer, view.start)) {
      const record = decodeRecord(value as Buffer, offset);
      if (record.type === 'BrokerRegistrationChangeRecord' && record.value.fenced === FENCED)
        fenced.add(record.value.brokerId);
    }
  }
  return fenced;
}
