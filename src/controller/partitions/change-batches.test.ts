import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_UUID } from '../../base/uuid.ts';
import { metadataRecord } from '../../metadata/metadata-record.ts';
import { ExhaustiveScan, type PartitionUpdater } from './change-batches.ts';

test('an exhaustive scan visits each partition twice, even if changed partitions stay in the set', () => {
  const partitions = Array.from({ length: 100 }, (_, partitionId) => ({ topicId: ZERO_UUID, partitionId }));
  const unchanged = new Set(partitions);
  let visits = 0;
  const update: PartitionUpdater = (partition) => {
    visits++;
    return unchanged.delete(partition) ? metadataRecord('NoOpRecord', {}) : null;
  };
  const scan = new ExhaustiveScan();
  let batches = 1;
  while (!scan.nextBatch(partitions.values(), update, 10).isComplete) batches++;
  assert.deepEqual({ batches, visits, left: unchanged.size }, { batches: 11, visits: 200, left: 0 });
});
