import { PortableCompute } from '../../src/io/node/portable/compute.ts';
import { computeSuite } from './suites/compute.ts';
import { createRealEnv } from './support/real-env.ts';
import { recordWalkSuite } from './suites/record-walk.ts';

const createEnv = () => ({ ...createRealEnv(), compute: new PortableCompute() });
computeSuite('portable', createEnv);
recordWalkSuite('portable', createEnv);
