import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VirtualClock } from '../../../sim/virtual/clock.ts';
import { VirtualCompute } from '../../../sim/virtual/compute.ts';
import { BatchView, isCrcValid, REGISTRY_PRODUCER_ID } from '../../records/batch.ts';
import { type BatchInput, buildBatch } from '../../records/builder.ts';
import { convertBatches, type CopyTarget, sourceProducerId } from './source-batches.ts';
import { sourceEpochOf } from './source-epochs.ts';

const compute = new VirtualCompute(new VirtualClock());

function batch(baseOffset: number, input: Partial<BatchInput> = {}, valueBytes = 1) {
  const records = [{ key: null, value: Buffer.alloc(valueBytes, 'abc'), timestampMs: 1 }];
  return buildBatch({ records, baseOffset, partitionLeaderEpoch: 3, ...input }, compute);
}

function convert(batches: Buffer[], target: Partial<CopyTarget> = {}) {
  return convertBatches(Buffer.concat(batches), 100, {
    endOffset: 0,
    leaderEpoch: 7,
    epochs: [],
    salt: 10,
    ...target,
  });
}

test('only the leader epoch, the producer ID and the CRC change', () => {
  const ids = [
    [-1, -1],
    [0, 2 ** 52 + 10],
    [2 ** 52 - 1, 2 ** 52 + 9],
    [2 ** 52 + 10, 2 ** 52 + 20],
    [2 ** 62 + 1024, 2 ** 52 + 1034],
    [REGISTRY_PRODUCER_ID, REGISTRY_PRODUCER_ID],
  ] as const;
  for (const [producerId, mapped] of ids)
    for (const valueBytes of [0, 300, 70_000])
      assert.deepEqual(
        convert([batch(0, { producerId }, valueBytes)])?.bytes,
        batch(0, { producerId: mapped, partitionLeaderEpoch: 7 }, valueBytes),
      );
  assert.equal(sourceProducerId(2 ** 52 + 9, 10), 2 ** 52 - 1);
});

test('a corrupt batch keeps an invalid CRC', () => {
  const { bytes } = convert([batch(0, { producerId: 1 }, 100).fill(0, 90, 91)]) ?? assert.fail();
  assert.equal(isCrcValid(compute, bytes, 0, bytes.length), false);
});

test('a corrupt base offset does not pass for a compaction gap', () => {
  const { sizeBytes } = new BatchView().moveTo(batch(0), 0);
  assert.equal(convert([batch(0), batch(65), batch(2)])?.bytes.length, sizeBytes);
  assert.equal(convert([batch(0), batch(0)])?.bytes.length, sizeBytes);
  assert.equal(convert([batch(65), batch(2)], { endOffset: 1 }), null);
  assert.equal(convert([batch(129)], { endOffset: 1 })?.bytes.length, 0);
});

test('the uncommitted batches of an earlier leader keep their source epoch', () => {
  const first = convert([batch(0), batch(1, { partitionLeaderEpoch: 4 })]) ?? assert.fail();
  const { epochs } =
    convert([batch(1)], { endOffset: 1, leaderEpoch: 8, epochs: first.epochs }) ?? assert.fail();
  assert.deepEqual([sourceEpochOf(epochs, 7, 1), sourceEpochOf(epochs, 8, 1)], [4, 3]);
  assert.equal(convert([batch(2)], { endOffset: 2, leaderEpoch: 9, epochs })?.epochs, epochs);
});
