import assert from 'node:assert/strict';
import test from 'node:test';
import type { DiskFile, FileRange } from '../../../src/io/disk.ts';
import { append, type DiskFactory, type DiskEnv, withDisk } from '../support/disk-helpers.ts';
import { awaitCallback, pattern } from '../support/conformance-env.ts';

/** Conformance tests for the lifetime and revocation of file leases. */
export function diskLeasesSuite(name: string, factory: DiskFactory): void {
  lifetimeSuite(name, factory);
  removalSuite(name, factory);
  revocationSuite(name, factory);
  descriptorSuite(name, factory);
}

function lifetimeSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: a lease can read only its own range`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = await createFile(env, 'f', 1000);
      const range = file.lease(100, 50);
      assert.deepEqual([range.position, range.lengthBytes, range.path], [100, 50, `${env.root}/f`]);
      assert.deepEqual(bytesOf(range), pattern(1000).subarray(100, 150));
      const target = Buffer.alloc(10, 0xee);
      range.read(target, 2, 40, 5);
      assert.deepEqual(target.subarray(2, 7), pattern(1000).subarray(140, 145));
      assert.equal(target[7], 0xee);
      assert.throws(() => range.read(target, 0, 45, 6), /past the end/);
      assert.throws(() => file.lease(990, 11), /past the end of the file/);
      range.release();
    }));

  test(`${name} disk: a lease ends with its last reference, and any later use fails an assertion`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = await createFile(env, 'f', 100);
      const range = file.lease(0, 100);
      range.retain();
      range.release();
      assert.deepEqual(bytesOf(range), pattern(100));
      range.release();
      assert.throws(() => range.release(), { name: 'AssertionFailure' });
      assert.throws(() => range.retain(), { name: 'AssertionFailure' });
      assert.throws(() => bytesOf(range), { name: 'AssertionFailure' });
    }));

  test(`${name} disk: a lease stays readable after unlink, close, rename or removal of the directory`, (context) =>
    withDisk(context, factory, { maxDescriptors: 2 }, async (env) => {
      const { disk, root } = env;
      disk.makeDirectory(`${root}/d`);
      const files = await Promise.all(['a', 'b', 'd/c', 'd/e'].map((path) => createFile(env, path, 300)));
      const ranges = files.map((file, index) => file.lease(index, 200));
      files[0]?.unlink();
      files[1]?.close();
      files[2]?.renameTo(`${root}/d/moved`);
      disk.removeTree(`${root}/d`);
      disk.open(`${root}/a`, 'create').close();
      // Open more files than the descriptor limit allows, to force evictions.
      for (let i = 0; i < 10; i++) (await createFile(env, `other-${i}`, 10)).close();
      ranges.forEach((range, index) => {
        assert.deepEqual(bytesOf(range), pattern(300).subarray(index, index + 200));
        assert.equal(range.revoked, false);
        range.release();
      });
    }));
}

function removalSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: removeAsync removes files and trees, accepts missing paths and keeps leases readable`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      disk.makeDirectory(`${root}/d`);
      (await createFile(env, 'a', 10)).close();
      const range = (await createFile(env, 'd/b', 300)).lease(0, 300);
      for (const path of ['a', 'd', 'missing']) {
        assert.equal(await awaitCallback(env, (done) => disk.removeAsync(`${root}/${path}`, done)), null);
        assert.equal(disk.exists(`${root}/${path}`), false);
      }
      assert.deepEqual(bytesOf(range), pattern(300));
      range.release();
    }));

  test(`${name} disk: a file that a rename replaces keeps its last path`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const files = [await createFile(env, 'a', 1), await createFile(env, 'b', 1)];
      for (const file of files) file.renameTo(`${env.root}/c`);
      assert.equal(files[0]?.path, `${env.root}/c`);
    }));

  test(`${name} disk: readUncached reads unaligned ranges until the file is removed`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = await createFile(env, 'a', 10_000);
      const read = (position: number) =>
        awaitCallback(env, (done) =>
          env.disk.readUncached(file.path, position, 5000, (result) =>
            done('code' in result ? result.code : Buffer.from(result)),
          ),
        );
      for (const position of [0, 4095, 9999, 10_001])
        assert.deepEqual(await read(position), pattern(10_000).subarray(position, position + 5000));
      file.unlink();
      assert.equal(await read(0), 'ENOENT');
    }));

  test(`${name} disk: an idle file keeps its size and its leases, and follows a rename`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const [file, other] = [await createFile(env, 'a', 300), await createFile(env, 'b', 300)];
      const range = file.lease(0, 10);
      const renamed = `${file.path}.renamed`;
      file.markIdle?.();
      file.renameTo(renamed);
      assert.deepEqual([file.sizeBytes, file.path, range.path], [300, renamed, renamed]);
      assert.deepEqual([file.isSourceOf(range), other.isSourceOf(range)], [true, false]);
      range.release();
    }));

  test(`${name} disk: revokeLeases revokes every lease, even if each is released meanwhile`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = await createFile(env, 'a', 300);
      const ranges = [0, 1, 2].map((position) => file.lease(position, 10));
      for (const range of ranges) range.onRevoked(() => range.release());
      file.revokeLeases();
      assert.ok(ranges.every(({ revoked }) => revoked));
      assert.equal(file.sizeBytes, 300);
    }));
}

function revocationSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: before a file is truncated, the leases that extend past the new size are revoked`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = await createFile(env, 'f', 1000);
      const [before, across, after] = [file.lease(0, 400), file.lease(300, 200), file.lease(600, 100)];
      const revoked: string[] = [];
      before.onRevoked(() => revoked.push('before'));
      across.onRevoked(() => {
        revoked.push('across');
        assert.equal(file.sizeBytes, 1000, 'the callback runs before the file shrinks');
        assert.equal(file.read(450, Buffer.alloc(10), 0, 10), 10);
        assert.equal(across.revoked, true);
        across.release();
      });
      after.onRevoked(() => assert.fail('a removed callback must not be called'));
      after.onRevoked(null);
      file.truncate(400);
      assert.deepEqual(revoked, ['across']);
      assert.deepEqual([before.revoked, after.revoked], [false, true]);
      assert.deepEqual(bytesOf(before), pattern(400));
      assert.throws(() => bytesOf(after), { name: 'DiskError' });
      after.onRevoked(() => revoked.push('after, immediately'));
      assert.deepEqual(revoked, ['across', 'after, immediately']);
      await append(env, file, pattern(600, 5));
      assert.throws(
        () => bytesOf(after),
        { name: 'DiskError' },
        'a revoked lease does not read new bytes at the same position',
      );
      before.release();
      after.release();
    }));

  test(`${name} disk: growing a file revokes nothing`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = await createFile(env, 'f', 100);
      const range = file.lease(0, 100);
      file.truncate(100);
      file.truncate(5000);
      assert.equal(range.revoked, false);
      range.release();
    }));

  test(`${name} disk: a lease is revoked when it reaches the maximum age`, (context) =>
    withDisk(context, factory, { maxLeaseAgeMs: 1200 }, async (env) => {
      const file = await createFile(env, 'f', 100);
      const old = file.lease(0, 10);
      const released = file.lease(10, 10);
      let calls = 0;
      old.onRevoked(() => calls++);
      released.release();
      await env.advance(1000);
      const young = file.lease(20, 10);
      await env.waitUntil(() => old.revoked, 'the revocation');
      assert.equal(calls, 1);
      assert.equal(young.revoked, false);
      await env.waitUntil(() => young.revoked, 'the second revocation');
      for (const range of [old, young]) range.release();
    }));
}

function descriptorSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: 64 descriptors serve a thousand files while slow readers hold leases`, (context) =>
    withDisk(context, factory, { maxDescriptors: 64 }, async (env) => {
      const files: DiskFile[] = [];
      for (let i = 0; i < 1000; i++) files.push(await createFile(env, `segment-${i}`, 64, i));
      const leases = files.slice(0, 40).map((file) => file.lease(0, 64));
      const target = Buffer.alloc(64);
      for (let round = 0; round < 2; round++) {
        files.forEach((file, i) => {
          const range = file.lease(8, 40);
          range.read(target, 0, 0, 40);
          assert.deepEqual(target.subarray(0, 40), pattern(64, i).subarray(8, 48));
          range.release();
        });
        let maxOpen = 0;
        for (const file of files) {
          assert.equal(file.read(60, target, 0, 10), 4);
          maxOpen = Math.max(maxOpen, env.openDescriptors() ?? 0);
        }
        assert.ok(maxOpen <= 64, `${maxOpen} descriptors`);
      }
      leases.forEach((range, i) => {
        assert.deepEqual(bytesOf(range), pattern(64, i));
        range.release();
      });
    }));

  test(`${name} disk: leases may exceed the descriptor limit, which is restored once they are released`, (context) =>
    withDisk(context, factory, { maxDescriptors: 8 }, async (env) => {
      const files: DiskFile[] = [];
      for (let i = 0; i < 50; i++) files.push(await createFile(env, `segment-${i}`, 64, i));
      const leases = files.map((file) => file.lease(0, 64));
      for (const file of files) file.unlink();
      leases.forEach((range, i) => assert.deepEqual(bytesOf(range), pattern(64, i)));
      for (const range of leases) range.release();
      const open = env.openDescriptors();
      if (open !== null) assert.ok(open <= 8, `${open} descriptors`);
    }));

  test(`${name} disk: appends continue after the file's descriptor is evicted`, (context) =>
    withDisk(context, factory, { maxDescriptors: 3 }, async (env) => {
      const files = await Promise.all(Array.from({ length: 12 }, (_, i) => createFile(env, `f-${i}`, 10, i)));
      let completed = 0;
      for (let round = 1; round <= 5; round++) {
        for (const [i, file] of files.entries()) file.append([pattern(10, i + round)], () => completed++);
        for (const file of files) file.flush((error) => assert.equal(error, null));
      }
      await env.waitUntil(() => completed === 60, 'appends');
      for (const [i, file] of files.entries()) {
        const expected = Array.from({ length: 6 }, (_, round) => pattern(10, i + round));
        assert.deepEqual(env.disk.readFile(file.path), Buffer.concat(expected));
      }
    }));
}

async function createFile(env: DiskEnv, name: string, lengthBytes: number, seed = 0): Promise<DiskFile> {
  const file = env.disk.open(`${env.root}/${name}`, 'create');
  assert.equal(await append(env, file, pattern(lengthBytes, seed)), null);
  return file;
}

function bytesOf(range: FileRange): Buffer {
  const bytes = Buffer.alloc(range.lengthBytes);
  range.read(bytes, 0, 0, bytes.length);
  return bytes;
}
