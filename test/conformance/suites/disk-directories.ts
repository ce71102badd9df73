import assert from 'node:assert/strict';
import test from 'node:test';
import type { DiskError, SubdirectoryListing } from '../../../src/io/disk.ts';
import { append, contentOf, type DiskFactory, withDisk } from '../support/disk-helpers.ts';
import { awaitCallback, pattern } from '../support/conformance-env.ts';

/** Conformance tests for directory operations: list, rename, remove, replace and lock. */
export function diskDirectoriesSuite(name: string, factory: DiskFactory): void {
  listAndRenameSuite(name, factory);
  listSubdirectoriesSuite(name, factory);
  overwriteAndRemoveSuite(name, factory);
  replaceSuite(name, factory);
  lockSuite(name, factory);
}

function listAndRenameSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: a listing reports kinds and sizes, sorted by the bytes of the names`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      disk.makeDirectory(`${root}/b/c`);
      disk.makeDirectory(`${root}/b/c`);
      // U+FF5E sorts before U+1F600 in UTF-8, but after it in UTF-16.
      const names = ['a', 'B', 'z', 'é', '\u{ff5e}', '\u{1f600}', 'a-0'];
      for (const name of names) disk.open(`${root}/${name}`, 'create').close();
      await append(env, disk.open(`${root}/a`, 'read-write'), pattern(17));
      const entries = disk.list(root);
      assert.deepEqual(
        entries.map((entry) => entry.name),
        [...names, 'b'].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b))),
      );
      const byName = new Map(entries.map((entry) => [entry.name, entry]));
      assert.equal(byName.get('a')?.sizeBytes, 17);
      assert.equal(byName.get('a')?.kind, 'file');
      assert.equal(byName.get('b')?.kind, 'directory');
      assert.ok(Math.abs((byName.get('a')?.modifiedMs ?? 0) - env.clock.wallMs()) < 60_000);
      assert.throws(() => disk.list(`${root}/none`), { name: 'DiskError', code: 'ENOENT' });
      assert.throws(() => disk.makeDirectory(`${root}/a/x`), { code: 'ENOTDIR' });
    }));

  test(`${name} disk: asynchronous directory creation is idempotent and requires the parent to exist`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      const codes: string[] = [];
      for (const path of [`${root}/d`, `${root}/d`, `${root}/none/d`])
        disk.makeDirectoryAsync(path, (error) => codes.push(error?.code ?? 'ok'));
      await env.waitUntil(() => codes.length === 3, 'three callbacks');
      assert.deepEqual([codes.filter((code) => code === 'ok').length, codes.includes('ENOENT')], [2, true]);
      assert.deepEqual(
        disk.list(root).map((entry) => [entry.name, entry.kind]),
        [['d', 'directory']],
      );
    }));

  test(`${name} disk: an open file stays usable after it or its directory is renamed`, (context) =>
    withDisk(context, factory, { maxDescriptors: 1 }, async (env) => {
      const { disk, root } = env;
      disk.makeDirectory(`${root}/t-0`);
      const file = disk.open(`${root}/t-0/f`, 'create');
      const other = disk.open(`${root}/other`, 'create');
      await append(env, file, pattern(10));
      disk.rename(`${root}/t-0`, `${root}/t-0.deleted`);
      assert.equal(file.path, `${root}/t-0.deleted/f`);
      // Using the other file evicts the only descriptor, so `file` must be reopened at its new path.
      await append(env, other, pattern(1));
      await append(env, file, pattern(10, 1));
      file.renameTo(`${root}/t-0.deleted/g`);
      assert.equal(file.path, `${root}/t-0.deleted/g`);
      await append(env, other, pattern(1));
      await append(env, file, pattern(10, 2));
      assert.deepEqual(contentOf(file), Buffer.concat([pattern(10), pattern(10, 1), pattern(10, 2)]));
      assert.equal(other.path, `${root}/other`);
      assert.throws(() => disk.rename(`${root}/none`, `${root}/x`), { code: 'ENOENT' });
    }));
}

function listSubdirectoriesSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: listing all subdirectories in one call matches listing each separately`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      const listSubdirectories = (path: string) =>
        awaitCallback<SubdirectoryListing>(env, (done) => disk.listSubdirectories(path, done));
      for (const path of ['b/c', 'empty', 'é\u{1f600}']) disk.makeDirectory(`${root}/${path}`);
      for (const path of ['file', 'b/z', 'b/\u{ff5e}', 'b/\u{1f600}', 'é\u{1f600}/0 1', 'b/c/deeper'])
        disk.open(`${root}/${path}`, 'create').close();
      await append(env, disk.open(`${root}/b/z`, 'read-write'), pattern(17));
      const entriesOf = await listSubdirectories(root);
      assert.deepEqual(entriesOf(''), disk.list(root));
      for (const directory of ['b', 'empty', 'é\u{1f600}'])
        assert.deepEqual(entriesOf(directory), disk.list(`${root}/${directory}`), directory);
      assert.equal(entriesOf('b')?.find((entry) => entry.name === 'z')?.sizeBytes, 17);
      assert.deepEqual([entriesOf('file'), entriesOf('none')], [null, null]);
      assert.deepEqual((await listSubdirectories(`${root}/empty`))(''), []);
      for (const path of ['none', 'file'])
        assert.equal((await listSubdirectories(`${root}/${path}`))(''), null);
    }));
}

function overwriteAndRemoveSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: a rename over a file replaces it`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      for (const name of ['old', 'new']) {
        const file = disk.open(`${root}/${name}`, 'create');
        await append(env, file, Buffer.from(name));
        file.close();
      }
      disk.rename(`${root}/new`, `${root}/old`);
      assert.equal(disk.readFile(`${root}/old`).toString(), 'new');
      assert.equal(disk.exists(`${root}/new`), false);
    }));

  test(`${name} disk: removes a single file or a whole tree`, (context) =>
    withDisk(context, factory, {}, ({ disk, root }) => {
      disk.makeDirectory(`${root}/d/e`);
      for (const path of ['f', 'd/f', 'd/e/f']) disk.open(`${root}/${path}`, 'create').close();
      disk.remove(`${root}/f`);
      assert.equal(disk.exists(`${root}/f`), false);
      assert.throws(() => disk.remove(`${root}/f`), { code: 'ENOENT' });
      disk.removeTree(`${root}/d`);
      // Removing a missing tree is a no-op.
      disk.removeTree(`${root}/d`);
      assert.deepEqual(disk.list(root), []);
      const file = disk.open(`${root}/g`, 'create');
      file.unlink();
      assert.equal(disk.exists(`${root}/g`), false);
      assert.throws(() => file.flush(() => {}), /closed/);
    }));
}

function replaceSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: overlapping replacements of a file apply in order`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      const completed: string[] = [];
      for (const content of ['first, and long', 'second', 'third']) {
        disk.replaceFile(`${root}/small`, Buffer.from(content), (error) => {
          assert.equal(error, null);
          completed.push(content);
        });
      }
      await env.waitUntil(() => completed.length === 3, 'replacements');
      assert.deepEqual(completed, ['first, and long', 'second', 'third']);
      assert.equal(disk.readFile(`${root}/small`).toString(), 'third');
      assert.deepEqual(
        disk.list(root).map((entry) => entry.name),
        ['small'],
      );
    }));

  test(`${name} disk: a failed replacement reports the error and keeps the old file`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      const replace = (content: string) =>
        awaitCallback<DiskError | null>(env, (done) =>
          disk.replaceFile(`${root}/s`, Buffer.from(content), done),
        );
      assert.equal(await replace('old'), null);
      env.fail('flush', 'EIO', 1);
      assert.equal((await replace('new'))?.code, 'EIO');
      assert.equal(disk.readFile(`${root}/s`).toString(), 'old');
      assert.equal(await replace('newer'), null);
      assert.equal(disk.readFile(`${root}/s`).toString(), 'newer');
      const missing = await awaitCallback<DiskError | null>(env, (done) =>
        disk.replaceFile(`${root}/none/s`, Buffer.from('x'), done),
      );
      assert.equal(missing?.code, 'ENOENT');
    }));

  test(`${name} disk: flushing a directory succeeds only if it exists`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const flush = (path: string) =>
        awaitCallback<DiskError | null>(env, (done) => env.disk.flushDirectory(path, done));
      assert.equal(await flush(env.root), null);
      assert.equal((await flush(`${env.root}/none`))?.code, 'ENOENT');
    }));
}

function lockSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: a second lock in the same process is rejected until the first is released`, (context) =>
    withDisk(context, factory, {}, ({ disk, otherDisk, root }) => {
      const lock = disk.lock(`${root}/.lock`);
      assert.equal(disk.readFile(`${root}/.lock`).length, 0);
      for (const second of [disk, otherDisk]) {
        assert.throws(() => second.lock(`${root}/.lock`), { name: 'DiskError', code: 'ELOCKED' });
      }
      otherDisk.lock(`${root}/.other`).release();
      lock.release();
      // Releasing twice is a no-op.
      lock.release();
      const again = otherDisk.lock(`${root}/.lock`);
      assert.throws(() => disk.lock(`${root}/.lock`), { code: 'ELOCKED' });
      again.release();
    }));
}
