import { AddonFileOperations } from '../../src/io/node/addon/file-operations.ts';
import { withAddon } from './support/with-addon.ts';
import { diskDirectoriesSuite } from './suites/disk-directories.ts';
import { diskFilesSuite } from './suites/disk-files.ts';
import { diskLeasesSuite } from './suites/disk-leases.ts';
import { nodeDiskFactory } from './support/node-disk-env.ts';

withAddon('disk', (binding) => {
  const factory = nodeDiskFactory(() => new AddonFileOperations(binding));
  diskFilesSuite('addon', factory);
  diskDirectoriesSuite('addon', factory);
  diskLeasesSuite('addon', factory);
});
