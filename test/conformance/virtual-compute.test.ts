import { VirtualCompute } from '../../sim/virtual/compute.ts';
import { type Compact, compactionSuite } from './suites/compaction.ts';
import { computeSuite } from './suites/compute.ts';
import { recordWalkSuite } from './suites/record-walk.ts';
import { createVirtualEnv } from './support/virtual-env.ts';

const createEnv = () => {
  const env = createVirtualEnv();
  return { ...env, compute: new VirtualCompute(env.clock) };
};
computeSuite('virtual', createEnv);
recordWalkSuite('virtual', createEnv);

const { clock, compute } = createEnv();
const compact: Compact = (job) =>
  new Promise((resolve) => {
    compute.compactBatches(job, resolve);
    clock.runFor(1000);
  });
// The simulated port deliberately declines some ordinary batches.
compactionSuite('virtual', compact, () => false);
