import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nullLogger } from '../../base/logger.ts';
import { LogHarness } from '../testing/log-harness.ts';
import { DiskHeadroom } from './disk-headroom.ts';

test('workers that fill one volume together leave its headroom free', () => {
  const { disk, clock } = new LogHarness();
  const [path, configuredBytes, batchBytes, workerCount] = ['/data', 100_000, 1000, 8];
  disk.makeDirectory(path);
  disk.capacityBytes = 1_000_000;
  const options = { disk, clock, logger: nullLogger, path, configuredBytes, workerCount };
  const workers = Array.from({ length: workerCount }, () => new DiskHeadroom(options));
  while (workers.some(({ isFull }) => !isFull))
    for (const worker of workers) {
      if (worker.admit('produce', batchBytes) !== null) continue;
      worker.onAppend(batchBytes);
      disk.capacityBytes -= batchBytes;
      assert.ok(disk.freeBytes(path) >= configuredBytes);
    }
  assert.ok(disk.freeBytes(path) < 2 * configuredBytes);
});
