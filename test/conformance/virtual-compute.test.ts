import { VirtualCompute } from '../../sim/virtual/compute.ts';
import { computeSuite } from './suites/compute.ts';
import { recordWalkSuite } from './suites/record-walk.ts';
import { virtualWorld } from './support/virtual-world.ts';

const makeWorld = () => {
  const world = virtualWorld();
  return { ...world, compute: new VirtualCompute(world.clock) };
};
computeSuite('virtual', makeWorld);
recordWalkSuite('virtual', makeWorld);
