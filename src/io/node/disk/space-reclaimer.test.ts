// The kernel frees a deleted file on the thread that closes its last descriptor.
import assert from 'node:assert/strict';
import fs from 'node:fs';
import { test } from 'node:test';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import { AddonFileOperations } from '../addon/file-operations.ts';
import { loadAddon } from '../addon/loader.ts';
import { NodeClock } from '../clock.ts';
import { PortableFileOperations } from '../portable/file-operations.ts';
import { NodeDisk } from './node-disk.ts';
import { LARGE_FILE_BYTES } from './space-reclaimer.ts';

/** Returns the names of the deleted files below `root` that this process keeps open. */
function unfreedFiles(root: string): string[] {
  const links = fs.readdirSync('/proc/self/fd').map((name) => `/proc/self/fd/${name}`);
  const targets = links.flatMap((link) => {
    try {
      return [fs.readlinkSync(link)];
    } catch {
      // The descriptor has been closed since the listing.
      return [];
    }
  });
  const deleted = targets.filter((target) => target.startsWith(root) && target.endsWith(' (deleted)'));
  return [...new Set(deleted.map((target) => target.slice(root.length + 1, -' (deleted)'.length)))].sort();
}

const { binding } = loadAddon();
const backends = [
  new PortableFileOperations(),
  ...(binding === null ? [] : [new AddonFileOperations(binding)]),
];

for (const operations of backends) {
  test(`${operations.name}: large files are not freed on the event loop`, {
    skip: process.platform !== 'linux',
  }, async (t) => {
    const directory = temporaryDirectory('reclaimer');
    t.after(() => directory.remove());
    const root = fs.realpathSync(directory.path);
    const disk = new NodeDisk({ clock: new NodeClock(), operations });
    const names = ['leased', 'removed', 'replaced', 'tree/file', 'unlinked'];
    disk.makeDirectory(`${root}/tree`);
    for (const name of names) fs.writeFileSync(`${root}/${name}`, Buffer.alloc(LARGE_FILE_BYTES));
    for (const name of ['first', 'small']) fs.writeFileSync(`${root}/${name}`, '');
    const leased = disk.open(`${root}/leased`, 'read');
    const range = leased.lease(0, 1);
    leased.close();
    await new Promise((resolve) => disk.removeAsync(leased.path, resolve));

    // Later jobs queue behind this one until the event loop runs again.
    disk.removeAsync(`${root}/first`, () => {});
    range.release();
    disk.remove(`${root}/removed`);
    disk.rename(`${root}/small`, `${root}/replaced`);
    disk.removeTree(`${root}/tree`);
    disk.open(`${root}/unlinked`, 'read-write').unlink();
    assert.deepEqual(unfreedFiles(root), names);
    await new Promise<void>((resolve) => disk.close(resolve));
    assert.deepEqual(unfreedFiles(root), []);
  });
}

test('a removal, which has a deadline, does not wait for the backlog of files to free', {
  skip: process.platform !== 'linux',
}, async (t) => {
  const directory = temporaryDirectory('reclaimer');
  t.after(() => directory.remove());
  const root = fs.realpathSync(directory.path);
  const disk = new NodeDisk({ clock: new NodeClock(), operations: new PortableFileOperations() });
  for (const name of ['a', 'b', 'c', 'd']) {
    fs.writeFileSync(`${root}/${name}`, Buffer.alloc(LARGE_FILE_BYTES));
    disk.remove(`${root}/${name}`);
  }
  fs.writeFileSync(`${root}/small`, '');
  const unfreed: string[] = [];
  disk.removeAsync(`${root}/small`, () => void unfreed.push(...unfreedFiles(root)));
  await new Promise<void>((resolve) => disk.close(resolve));
  assert.ok(unfreed.includes('d'));
});
