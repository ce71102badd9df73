import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientError, toPromise } from '../client-error.ts';
import { BatchAttribute, BatchField, computeBatchCrc } from '../../records/batch.ts';
import { buildBatch } from '../../records/builder.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { type DecodedChunk, decodeChunk, toChunk } from './chunk.ts';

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
      const chunk = toChunk({ fetchOffset, bytes, aborted }, compute);
      return chunk instanceof ClientError ? chunk.reason : chunk.nextOffset;
    };
    assert.deepEqual([0, 1, 2].map(read), [1, 'MALFORMED_RECORDS', 3]);
  });

test('a corrupt last offset delta does not make the next batch part of a later aborted transaction', () => {
  const first = buildBatch({ records }, compute);
  first.writeInt32BE(4, BatchField.lastOffsetDelta);
  const bytes = Buffer.concat([first, batchAt(1)]);
  const aborted = [{ producerId: 2, firstOffset: 3 }];
  assert.ok(toChunk({ fetchOffset: 0, bytes, aborted }, compute) instanceof ClientError);
});

/** Returns the offsets of the records and the next offset. */
async function decode(...batches: Buffer[]): Promise<[number[], number]> {
  const fetched = { source: { topic: 't', partition: 0 }, fetchOffset: 0, bytes: Buffer.concat(batches) };
  const chunk = await toPromise<DecodedChunk>((done) => decodeChunk(fetched, compute, done));
  return [chunk.records.map(({ offset }) => offset), chunk.nextOffset];
}

test('batches may have gaps, but neither of two that overlap is trusted', async () => {
  assert.deepEqual(await decode(...[0, 65, 66].map(batchAt)), [[0, 65, 66], 67]);
  assert.deepEqual(await decode(...[0, 65, 2].map(batchAt)), [[0], 1]);
  await assert.rejects(
    decode(...[65, 2].map(batchAt)),
    /t-0: the batch at offset 2 overlaps the previous one/,
  );
});

const withValidCrc = (batch: Buffer): number =>
  batch.writeUInt32BE(computeBatchCrc(compute, batch, 0, batch.length), BatchField.crc);

for (const [problem, corrupt] of Object.entries<(batch: Buffer) => unknown>({
  'has an invalid CRC': (batch) => batch.write('w', batch.length - 2),
  'has message format 1': (batch) => batch.writeInt8(1, BatchField.magic),
  'has an invalid size': (batch) => batch.writeInt32BE(-1, BatchField.batchLength),
  'is incomplete': (batch) => batch.writeInt32BE(1e6, BatchField.batchLength),
  'is malformed': (batch) =>
    withValidCrc(batch.fill(2, BatchField.recordCount + 3, BatchField.recordCount + 4)),
  'cannot be decompressed': (batch) =>
    withValidCrc(batch.fill(7, BatchField.attributes + 1, BatchField.attributes + 2)),
}))
  test(`the records before a batch that ${problem} are delivered, and a fetch of that batch fails`, async () => {
    const batch = batchAt(2);
    corrupt(batch);
    assert.deepEqual(await decode(batchAt(0), batchAt(1), batch, batchAt(3)), [[0, 1], 2]);
    await assert.rejects(decode(batch, batchAt(3)), new RegExp(`offset 2 ${problem}`));
  });
