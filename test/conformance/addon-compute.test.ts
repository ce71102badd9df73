import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { withAddon } from './support/with-addon.ts';
import { type Compact, compactionSuite } from './suites/compaction.ts';
import { jobOf, valuesBatch } from './support/compaction-jobs.ts';
import { computeSuite } from './suites/compute.ts';
import { createRealEnv } from './support/real-env.ts';
import { recordWalkSuite } from './suites/record-walk.ts';

withAddon('compute', (binding) => {
  const createEnv = () => ({ ...createRealEnv(), compute: new AddonCompute(binding) });
  computeSuite('addon', createEnv);
  recordWalkSuite('addon', createEnv);

  const compute = new AddonCompute(binding);
  const compact: Compact = (job) => new Promise((resolve) => compute.compactBatches(job, resolve));
  compactionSuite('addon', compact, (codec) => binding.codecAvailable(codec) === 1);

  test('concurrent compaction jobs each end after 4 MiB of uncompressed records', async () => {
    const batch = valuesBatch(1, [Buffer.alloc(1 << 20)]);
    const batches = Array.from({ length: 10 }, () => batch);
    const results = await Promise.all([1, 2, 3].map(() => compact({ ...jobOf(batches), phase: 'filter' })));
    for (const { status, output } of results) {
      assert.equal(status, 'ok');
      assert.ok(output.equals(Buffer.concat(batches.slice(0, 4))));
    }
  });
});
