import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BatchView } from '../../records/batch.ts';
import { buildBatch } from '../../records/builder.ts';
import { buildControlBatch } from '../../records/control-records.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { AbortedTransactionFilter } from './aborted-transaction-filter.ts';

const compute = new PausableCompute();

function dataBatch(producerId: number, baseOffset: number, transactional = true): BatchView {
  const records = [{ key: null, value: Buffer.from('v'), timestampMs: 1 }];
  const input = { records, producerId, producerEpoch: 0, baseSequence: 0, baseOffset, transactional };
  return new BatchView().moveTo(buildBatch(input, compute), 0);
}

function markerBatch(type: 'COMMIT' | 'ABORT', producerId: number, baseOffset: number): BatchView {
  const records = [{ type, coordinatorEpoch: 0 }];
  const input = { records, timestampMs: 1, producerId, producerEpoch: 0, baseOffset };
  return new BatchView().moveTo(buildControlBatch(input, compute), 0);
}

test("skips only the data batches between an aborted transaction's first offset and its marker", () => {
  const filter = new AbortedTransactionFilter([
    { producerId: 2, firstOffset: 3 },
    { producerId: 1, firstOffset: 1 },
  ]);
  const batches = [
    dataBatch(1, 0, false),
    dataBatch(1, 1),
    dataBatch(2, 2, false),
    dataBatch(2, 3),
    dataBatch(3, 4),
    markerBatch('ABORT', 1, 5),
    dataBatch(1, 6),
    dataBatch(2, 7),
    markerBatch('COMMIT', 1, 8),
    markerBatch('ABORT', 2, 9),
    dataBatch(2, 10),
  ];
  const kept = batches.filter((batch) => !filter.shouldSkip(batch));
  assert.deepEqual(
    kept.filter((batch) => !batch.isControl).map((batch) => batch.baseOffset),
    [0, 2, 4, 6, 10],
  );
});

test('skips the rest of an aborted transaction when reading starts in the middle of it', () => {
  const filter = new AbortedTransactionFilter([{ producerId: 1, firstOffset: 5 }]);
  assert.ok(filter.shouldSkip(dataBatch(1, 8)));
  filter.shouldSkip(markerBatch('ABORT', 1, 9));
  assert.ok(!filter.shouldSkip(dataBatch(1, 10)));
});
