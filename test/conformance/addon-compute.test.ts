import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { withAddon } from './support/with-addon.ts';
import { computeSuite } from './suites/compute.ts';
import { createRealEnv } from './support/real-env.ts';
import { recordWalkSuite } from './suites/record-walk.ts';

withAddon('compute', (binding) => {
  const createEnv = () => ({ ...createRealEnv(), compute: new AddonCompute(binding) });
  computeSuite('addon', createEnv);
  recordWalkSuite('addon', createEnv);
});
