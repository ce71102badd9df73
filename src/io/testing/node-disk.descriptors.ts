/**
 * Child process for `node-disk.test.ts`, run with a low descriptor limit. Exhausts the descriptors, runs each
 * disk operation that opens files and prints any failures.
 */
import fs from 'node:fs';
import { DiskError } from '../disk.ts';
import { NodeClock } from '../node/clock.ts';
import { NodeDisk } from '../node/disk/node-disk.ts';
import { PortableFileOperations } from '../node/portable/file-operations.ts';
import { exhaustDescriptors } from './descriptor-limit.ts';

const root = process.argv[2] as string;
const disk = new NodeDisk({
  clock: new NodeClock(),
  operations: new PortableFileOperations(),
  maxDescriptors: 1000,
});

const calls: Record<string, () => unknown> = {
  list: () => disk.list(root),
  readFile: () => disk.readFile(`${root}/log`),
  removeTree: () => disk.removeTree(`${root}/tree`),
  lock: () => disk.lock(`${root}/.lock`),
};
fs.mkdirSync(`${root}/tree/inner`, { recursive: true });
for (const [name, call] of Object.entries(calls)) {
  // The disk has exactly one descriptor that it can evict.
  disk.open(`${root}/log`, 'open-or-create');
  exhaustDescriptors();
  try {
    call();
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    console.log(`${name}: ${error.code}`);
  }
}
console.log(`tree: ${fs.existsSync(`${root}/tree`)}`);
process.exit();
