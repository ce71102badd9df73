import { clockSuite } from './suites/clock.ts';
import { diskDirectoriesSuite } from './suites/disk-directories.ts';
import { diskFilesSuite } from './suites/disk-files.ts';
import { diskLeasesSuite } from './suites/disk-leases.ts';
import { virtualDiskFactory } from './support/virtual-disk-env.ts';
import { createVirtualEnv } from './support/virtual-env.ts';

clockSuite('virtual', createVirtualEnv);
for (const latency of ['inline', 'ssd'] as const) {
  const factory = virtualDiskFactory(latency);
  const name = `virtual (${latency})`;
  diskFilesSuite(name, factory);
  diskDirectoriesSuite(name, factory);
  diskLeasesSuite(name, factory);
}
