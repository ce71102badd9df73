import { VirtualCompute } from '../../sim/virtual/compute.ts';
import { computeSuite } from './suites/compute.ts';
import { recordWalkSuite } from './suites/record-walk.ts';
import { createVirtualEnv } from './support/virtual-env.ts';

const createEnv = () => {
  const env = createVirtualEnv();
  return { ...env, compute: new VirtualCompute(env.clock) };
};
computeSuite('virtual', createEnv);
recordWalkSuite('virtual', createEnv);
