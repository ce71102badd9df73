import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { computeSuite } from './suites/compute.ts';
import { realWorld } from './support/real-world.ts';
import { recordWalkSuite } from './suites/record-walk.ts';

const makeWorld = () => ({ ...realWorld(), compute: new PortableCompute() });
computeSuite('portable', makeWorld);
recordWalkSuite('portable', makeWorld);
