import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError } from '../../client/client-error.ts';
import { BatchAttribute, BatchField } from '../../records/batch.ts';
import { buildBatch } from '../../records/builder.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { toChunk } from './chunk.ts';

const compute = new PausableCompute();
const records = [{ key: null, value: Buffer.from('v'), timestampMs: 1 }];
const batchAt = (baseOffset: number): Buffer =>
  buildBatch({ records, baseOffset, producerId: 2, transactional: true }, compute);

for (const [field, position, mask] of [
  ['control flag', BatchField.attributes + 1, BatchAttribute.control],
  ['last offset delta', BatchField.lastOffsetDelta, 0x80],
  ['producer ID', BatchField.producerId + 7, 1],
  ['record count', BatchField.recordCount + 3, 1],
] as const)
  test(`a batch with a corrupt ${field} is not skipped`, () => {
    const corrupt = batchAt(1);
    corrupt.writeUInt8(corrupt.readUInt8(position) ^ mask, position);
    const batches = [batchAt(0), corrupt, batchAt(2)];
    const aborted = [{ producerId: 3, firstOffset: 0 }];
    const read = (fetchOffset: number) => {
      const bytes = Buffer.concat(batches.slice(fetchOffset));
      const chunk = toChunk({ partition: 0, fetchOffset, bytes, aborted }, compute);
      return chunk instanceof ClientError ? chunk.reason : chunk.nextOffset;
    };
    assert.deepEqual([0, 1, 2].map(read), [1, 'MALFORMED_RECORDS', 3]);
  });

test('a corrupt last offset delta does not make the next batch part of a later aborted transaction', () => {
  const first = buildBatch({ records }, compute);
  first.writeInt32BE(4, BatchField.lastOffsetDelta);
  const bytes = Buffer.concat([first, batchAt(1)]);
  const aborted = [{ producerId: 2, firstOffset: 3 }];
  assert.ok(toChunk({ partition: 0, fetchOffset: 0, bytes, aborted }, compute) instanceof ClientError);
});
