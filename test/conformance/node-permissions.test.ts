import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import test, { type TestContext } from 'node:test';
import { nullLogger } from '../../src/base/logger.ts';
import { loadAddon } from '../../src/io/node/addon/loader.ts';
import { restrictTree } from '../../src/io/node/disk/permissions.ts';
import { createPorts } from '../../src/io/node/ports.ts';
import { restrictDirectory } from '../../src/log/directory/directory-ownership.ts';
import { openLogDirectories } from '../../src/log/directory/open-directories.ts';
import { formatMetaProperties } from '../../src/log/directory/meta-properties.ts';

const addonUnavailableReason = loadAddon().reason;

for (const prefer of ['addon', 'portable'] as const) {
  const skip =
    prefer === 'addon' && addonUnavailableReason !== null ? `no addon: ${addonUnavailableReason}` : false;
  for (const [umask, fileMode, directoryMode] of [
    [0o000, '660', '770'],
    [0o002, '660', '770'],
    [0o022, '640', '750'],
    [0o077, '600', '700'],
  ] as const) {
    const title =
      `${prefer} disk: other users have no access to new files and directories ` +
      `(umask ${umask.toString(8)})`;
    test(title, { skip }, async () => {
      const root = fs.mkdtempSync(join(tmpdir(), 'odradek-permissions-'));
      const { disk } = createPorts({ prefer });
      const before = process.umask(umask);
      try {
        disk.makeDirectory(join(root, 'a/b'));
        await new Promise((done) => disk.makeDirectoryAsync(join(root, 'c'), done));
        const file = disk.open(join(root, 'file'), 'create');
        file.close();
        await new Promise((done) => disk.replaceFile(join(root, 'replaced'), Buffer.from('x'), done));
        disk.lock(join(root, '.lock')).release();
      } finally {
        process.umask(before);
      }
      const modeOf = (name: string): string => (fs.statSync(join(root, name)).mode & 0o777).toString(8);
      assert.deepEqual(['file', 'replaced', '.lock'].map(modeOf), [fileMode, fileMode, fileMode]);
      assert.deepEqual(['a', 'a/b', 'c'].map(modeOf), [directoryMode, directoryMode, directoryMode]);
      await new Promise<void>((done) => disk.close(done));
      fs.rmSync(root, { recursive: true, force: true });
    });
  }
}

const AS_ROOT = { skip: process.geteuid?.() !== 0 };
const NODE_USER = 65_534;
const CLUSTER_ID = '5L6g3nShT-eMCtK--X86sw';

/** Creates a log directory as Kafka leaves it: open to all users. */
function openDirectory(t: TestContext) {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-permissions-'));
  const ports = createPorts({ prefer: 'portable' });
  t.after(async () => {
    await new Promise<void>((done) => ports.disk.close(done));
    fs.rmSync(root, { recursive: true, force: true });
  });
  const [meta, log] = [join(root, 'meta.properties'), join(root, 'orders-0')];
  fs.writeFileSync(meta, formatMetaProperties({ clusterId: CLUSTER_ID, nodeId: 1, directoryId: CLUSTER_ID }));
  fs.mkdirSync(log);
  for (const path of [root, meta, log]) fs.chmodSync(path, 0o755);
  const openPaths = () => [root, meta, log].filter((path) => (fs.statSync(path).mode & 0o007) !== 0);
  return { ports, root, meta, log, openPaths };
}

function asNodeUser(work: () => void): void {
  process.seteuid?.(NODE_USER);
  try {
    work();
  } finally {
    process.seteuid?.(0);
  }
}

test('a directory is closed to other users only once it is locked and known to be ours', async (t) => {
  const { ports, root, meta, log, openPaths } = openDirectory(t);
  const open = (nodeId: number) =>
    new Promise((done) => {
      const options = { paths: [root], nodeId, clusterId: null, formatIfBlank: false };
      openLogDirectories({ ...ports, logger: nullLogger }, options, (error, directories) => {
        for (const directory of directories) directory.release();
        done(error?.code);
      });
    });
  const lock = ports.disk.lock(join(root, '.lock'));
  assert.equal(await open(1), 'DIRECTORY_LOCKED');
  lock.release();
  assert.equal(await open(2), 'DIRECTORY_MISMATCH');
  assert.deepEqual(openPaths(), [root, meta, log]);
  assert.equal(await open(1), undefined);
  assert.deepEqual(openPaths(), [root]);
});

test("another user's log prevents startup until it is the node's, as a dry run predicts", AS_ROOT, (t) => {
  const { ports, root, meta, log, openPaths } = openDirectory(t);
  const refusal = {
    code: 'DIRECTORY_EXPOSED',
    message: /orders-0 is open to all users.*chown -R.*odradek\.accept\.world\.readable\.data=true/,
  };
  fs.chownSync(meta, NODE_USER, 0);
  assert.throws(() => restrictDirectory(ports.disk, root, { dryRun: true }), refusal);
  asNodeUser(() => {
    assert.throws(() => restrictDirectory(ports.disk, root), refusal);
    restrictDirectory(ports.disk, root, { acceptsExposure: true });
  });
  fs.chownSync(log, NODE_USER, 0);
  restrictDirectory(ports.disk, root, { dryRun: true });
  assert.deepEqual(openPaths(), [root, meta, log]);
  asNodeUser(() => restrictDirectory(ports.disk, root));
  assert.deepEqual(openPaths(), [root]);
});

test(
  "another user's log is closed through the node's directory, and root does not change it",
  AS_ROOT,
  (t) => {
    const { ports, root, meta, log, openPaths } = openDirectory(t);
    fs.chownSync(log, NODE_USER, 0);
    restrictDirectory(ports.disk, root);
    assert.deepEqual(openPaths(), [meta, log]);
  },
);

test("another user's file that is not data does not prevent startup", AS_ROOT, (t) => {
  const { ports, root, meta, log, openPaths } = openDirectory(t);
  fs.writeFileSync(join(root, '.gitkeep'), '');
  fs.chmodSync(join(root, '.gitkeep'), 0o644);
  for (const path of [meta, log]) fs.chownSync(path, NODE_USER, 0);
  asNodeUser(() => restrictDirectory(ports.disk, root));
  assert.deepEqual(openPaths(), [root]);
});

test("a store whose root is another user's is closed through the node's own entries", AS_ROOT, (t) => {
  const { root, meta, openPaths } = openDirectory(t);
  for (const path of [root, meta]) fs.chownSync(path, NODE_USER, 0);
  restrictTree(root);
  assert.deepEqual(openPaths(), [root, meta]);
});
