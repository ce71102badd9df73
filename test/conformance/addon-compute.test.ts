import { AddonCompute } from '../../src/io/node/addon/compute.ts';
import { withAddon } from './support/addon-world.ts';
import { computeSuite } from './suites/compute.ts';
import { realWorld } from './support/real-world.ts';
import { recordWalkSuite } from './suites/record-walk.ts';

withAddon('compute', (binding) => {
  const makeWorld = () => ({ ...realWorld(), compute: new AddonCompute(binding) });
  computeSuite('addon', makeWorld);
  recordWalkSuite('addon', makeWorld);
});
