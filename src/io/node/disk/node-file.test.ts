import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { DirectoryEntry } from '../../disk.ts';
import { NodeClock } from '../clock.ts';
import { NodeDisk } from './node-disk.ts';
import { PortableFileOperations } from '../portable/file-operations.ts';

class CountingOperations extends PortableFileOperations {
  opened = 0;

  override open(...args: Parameters<PortableFileOperations['open']>): number {
    this.opened++;
    return super.open(...args);
  }
}

/** Creates a disk with a ten-byte file named `log`, and returns its directory entry. */
function setUp(t: TestContext) {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-listed-'));
  const path = `${root}/log`;
  fs.writeFileSync(path, '0123456789');
  const operations = new CountingOperations();
  const disk = new NodeDisk({ clock: new NodeClock(), operations });
  t.after(
    () => new Promise<void>((done) => disk.close(() => (fs.rmSync(root, { recursive: true }), done()))),
  );
  const [listed] = disk.list(root) as [DirectoryEntry];
  return { disk, operations, path, listed };
}

test('a lazily opened file knows its size immediately and is opened on first read', (t) => {
  const { disk, operations, path, listed } = setUp(t);
  const file = disk.open(path, 'read-write', listed);
  assert.equal(file.sizeBytes, 10);
  assert.equal(operations.opened, 0);
  const target = Buffer.alloc(4);
  assert.equal(file.read(3, target, 0, 4), 4);
  assert.equal(target.toString(), '3456');
  assert.equal(operations.opened, 1);
  file.close();
});

test('a lazily opened file can be appended to, leased and flushed', async (t) => {
  const { disk, path, listed } = setUp(t);
  const file = disk.open(path, 'read-write', listed);
  const appended = await new Promise((done) => file.append([Buffer.from('ab')], done));
  assert.equal(appended, null);
  const range = file.lease(8, 4);
  const target = Buffer.alloc(4);
  range.read(target, 0, 0, 4);
  assert.equal(target.toString(), '89ab');
  range.release();
  assert.equal(await new Promise((done) => file.flush(done)), null);
  file.close();
});

test('a lazily opened file follows a rename, and can be closed without being opened', (t) => {
  const { disk, operations, path, listed } = setUp(t);
  const file = disk.open(path, 'read-write', listed);
  disk.rename(path, `${path}-2`);
  assert.equal(file.path, `${path}-2`);
  assert.equal(file.read(0, Buffer.alloc(1), 0, 1), 1);
  file.close();
  const other = disk.open(`${path}-2`, 'read', listed);
  other.close();
  assert.equal(operations.opened, 1);
});

test('a lazily opened file whose size has changed rejects reads and writes', async (t) => {
  const { disk, path, listed } = setUp(t);
  const file = disk.open(path, 'read-write', listed);
  fs.truncateSync(path, 4);
  assert.throws(() => file.read(0, Buffer.alloc(1), 0, 1), { name: 'DiskError', code: 'ESTALE' });
  const error = await new Promise<Error | null>((done) => file.append([Buffer.from('ab')], done));
  assert.notEqual(error, null);
  assert.equal(fs.readFileSync(path, 'utf8'), '0123');
  file.close();
});

test('a lazily opened file that was deleted fails on first use', (t) => {
  const { disk, path, listed } = setUp(t);
  const file = disk.open(path, 'read-write', listed);
  fs.unlinkSync(path);
  assert.throws(() => file.read(0, Buffer.alloc(1), 0, 1), { name: 'DiskError', code: 'ENOENT' });
  file.close();
});
