import { PortableFileOperations } from '../../src/io/node/portable/file-operations.ts';
import { clockSuite } from './suites/clock.ts';
import { diskDirectoriesSuite } from './suites/disk-directories.ts';
import { diskFilesSuite } from './suites/disk-files.ts';
import { diskLeasesSuite } from './suites/disk-leases.ts';
import { nodeDiskFactory } from './support/node-disk-env.ts';
import { createRealEnv } from './support/real-env.ts';

const factory = nodeDiskFactory(() => new PortableFileOperations());
clockSuite('node', createRealEnv);
diskFilesSuite('portable', factory);
diskDirectoriesSuite('portable', factory);
diskLeasesSuite('portable', factory);
