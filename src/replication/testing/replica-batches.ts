import assert from 'node:assert/strict';
import type { PartitionLog } from '../../log/partition-log.ts';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import type { ReplicaPair } from './replica-pair.ts';

/** Enough to start a segment of 1,024 bytes, even after a small batch. */
export const LARGE_BATCH = ['a', 'b', 'c'].map((key) => `${key}=${'x'.repeat(290)}`);

/** Appends a batch as a replica would. Each record is written as `key=value@timestamp#header`. */
export function append(
  { harness, leaderLog, followerLog }: ReplicaPair,
  to: 'both' | 'leader' | 'follower',
  [offset, epoch]: [number, number],
  records: string[],
  overrides = {},
): Buffer {
  const inputs = records.map((record) => {
    const [key = '', value = '', timestamp = 1, header] = record.split(/[=@#]/);
    return {
      key: Buffer.from(key),
      value: value === '' ? null : Buffer.from(value),
      timestampMs: Number(timestamp),
      headers: header === undefined ? [] : [{ key: header, value: null }],
    };
  });
  const batch = harness.batch(inputs, overrides);
  assignOffsetAndEpoch(batch, 0, offset, epoch);
  const options = { origin: 'replica', leaderEpoch: -1 } as const;
  if (to !== 'follower') harness.produce(leaderLog, Buffer.from(batch), options);
  if (to !== 'leader') harness.produce(followerLog, Buffer.from(batch), options);
  return batch;
}

export function corruptLastByte({ segments }: PartitionLog): void {
  const { file, sizeBytes } = segments.at(-1) ?? assert.fail();
  file.write(sizeBytes - 1, Buffer.of(0xee));
}
