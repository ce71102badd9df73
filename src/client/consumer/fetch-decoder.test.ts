import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assignOffsetAndEpoch } from '../../records/batch.ts';
import { buildBatch } from '../../records/builder.ts';
import { PausableCompute } from '../../records/testing/pausable-compute.ts';
import { ClientError } from '../client-error.ts';
import { decodeFetched } from './fetch-decoder.ts';

/** Returns the next fetch offset, or the error message. */
function decode(...baseOffsets: number[]): number | string {
  const compute = new PausableCompute();
  const batches = baseOffsets.map((offset) => {
    const batch = buildBatch({ records: [{ key: null, value: null, timestampMs: 0 }] }, compute);
    assignOffsetAndEpoch(batch, 0, offset, 0);
    return batch;
  });
  const bytes = Buffer.concat(batches);
  let outcome: number | string = '';
  decodeFetched({ bytes, fetchOffset: 0, aborted: null, partitionName: 't-0', compute }, (result) => {
    outcome = result instanceof ClientError ? result.message : result.nextOffset;
  });
  return outcome;
}

test('fetched batches may have gaps but must not overlap', () => {
  assert.equal(decode(0, 65, 66), 67);
  assert.equal(decode(0, 65, 2), 't-0: the batch at offset 2 overlaps the previous one');
});
