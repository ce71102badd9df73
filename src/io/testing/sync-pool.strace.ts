/** Runs under strace for sync-isolation.test.ts, which makes every sync and read of /dev/zero hang. */
import assert from 'node:assert/strict';
import { AddonFileOperations } from '../node/addon/file-operations.ts';
import { loadAddon } from '../node/addon/loader.ts';

const SYNC_THREADS = 8;
const QUEUE_ID = 1;
const operations = new AddonFileOperations(loadAddon().binding ?? assert.fail('addon unavailable'));
const healthy = operations.open('/dev/null', 'read');
const hung = operations.open('/dev/zero', 'read');
const syncMany = (count: number): Promise<unknown> =>
  Promise.all(
    Array.from({ length: count }, () => new Promise((done) => operations.sync(healthy, QUEUE_ID, done))),
  );
let hungCount = 0;
const blockThread = (): void => {
  hungCount++;
  operations.sync(hung, QUEUE_ID, () => hungCount--);
};

// Leaves idle threads, which the next burst has to wake.
await syncMany(50);
for (let i = 1; i < SYNC_THREADS; i++) blockThread();
const completed = syncMany(50);
// The results must arrive although their thread goes straight on to a sync that hangs.
blockThread();
await completed;
operations.verifyBatches(hung, 0, 4096, QUEUE_ID, () => hungCount--);
hungCount++;
await new Promise((done) => operations.verifyBatches(healthy, 0, 4096, QUEUE_ID, done));
process.stdout.write(`${hungCount} hung`);
