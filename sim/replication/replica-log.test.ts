import assert from 'node:assert/strict';
import { test } from 'node:test';
import { offsetFileName } from '../../src/log/directory/file-names.ts';
import { assignOffsetAndEpoch } from '../../src/records/batch.ts';
import { buildBatch } from '../../src/records/builder.ts';
import { InlineCompute } from '../virtual/compute.ts';
import type { VirtualFile } from '../virtual/disk-file.ts';
import { VirtualDisk } from '../virtual/disk.ts';
import { ReplicaLog } from './replica-log.ts';

const DIRECTORY = '/data/t-0';

function batch(offset: number, value: string, epoch = 0): Buffer {
  const record = { key: null, value: Buffer.from(value), timestampMs: 1 };
  const bytes = buildBatch({ records: [record, record] }, new InlineCompute());
  assignOffsetAndEpoch(bytes, 0, offset, epoch);
  return bytes;
}

function append(file: VirtualFile, ...batches: readonly Buffer[]): void {
  file.append(batches, (error) => assert.equal(error, null));
}

test('tracks a log across segments and truncations, and ignores an incomplete batch', () => {
  const disk = new VirtualDisk();
  const log = new ReplicaLog(disk, [DIRECTORY]);
  /** Returns the number of retained batches, followed by the base offset of every batch. */
  const refresh = (): readonly [number, ...number[]] => [
    log.refresh(),
    ...log.batches.map(({ offset }) => offset),
  ];
  assert.deepEqual(refresh(), [0], 'the directory does not exist yet');

  disk.makeDirectory(DIRECTORY);
  const first = disk.open(`${DIRECTORY}/${offsetFileName(0, '.log')}`, 'create');
  append(first, batch(0, 'a'), batch(2, 'b'), batch(4, 'c').subarray(0, 70));
  assert.deepEqual(refresh(), [0, 0, 2]);

  const sizeBytes = batch(0, 'a').length;
  first.truncate(2 * sizeBytes);
  append(first, batch(4, 'c'));
  const second = disk.open(`${DIRECTORY}/${offsetFileName(6, '.log')}`, 'create');
  append(second, batch(6, 'd'));
  assert.deepEqual(refresh(), [2, 0, 2, 4, 6]);

  disk.remove(`${DIRECTORY}/${offsetFileName(6, '.log')}`);
  first.truncate(sizeBytes);
  append(first, batch(2, 'b', 1));
  assert.deepEqual(refresh(), [1, 0, 2], 'the same records in a different epoch are a different batch');
  assert.equal(log.batches[1]?.leaderEpoch, 1);
});
