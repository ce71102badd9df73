import assert from 'node:assert/strict';
import test from 'node:test';
import { ColdRead, type DiskCallback, type DiskError } from '../../../src/io/disk.ts';
import { PortableCompute } from '../../../src/io/node/portable/compute.ts';
import { BATCH_HEADER_BYTES } from '../../../src/records/batch.ts';
import { buildBatch } from '../../../src/records/builder.ts';
import { append, contentOf, type DiskFactory, withDisk } from '../support/disk-helpers.ts';
import { awaitCallback, pattern } from '../support/conformance-env.ts';

/**
 * Conformance tests for file operations (open, append, read, write, truncate and flush) and their failures.
 */
export function diskFilesSuite(name: string, factory: DiskFactory): void {
  openSuite(name, factory);
  coldReadSuite(name, factory);
  evictionSuite(name, factory);
  optionalMethodsSuite(name, factory);
  verificationSuite(name, factory);
  appendSuite(name, factory);
  appendAndFlushSuite(name, factory);
  failureSuite(name, factory);
}

function coldReadSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: recently written data is read without blocking`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(100_000));
      const target = Buffer.alloc(50_000);
      assert.equal(
        env.disk.nonBlocking(() => file.read(60_000, target, 0, 50_000)),
        40_000,
      );
      assert.deepEqual(target.subarray(0, 40_000), pattern(100_000).subarray(60_000));
      assert.equal(
        env.disk.nonBlocking(() => file.read(100_000, target, 0, 10)),
        0,
        'a read at the end of the file does not block',
      );
    }));

  test(`${name} disk: a non-blocking read of uncached data throws ColdRead and succeeds after a prefetch`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const path = `${env.root}/f`;
      const file = env.disk.open(path, 'create');
      await append(env, file, pattern(500_000));
      assert.equal(await awaitCallback<DiskError | null>(env, (done) => file.flush(done)), null);
      const target = Buffer.alloc(8000);
      const read = (): number => env.disk.nonBlocking(() => file.read(300_000, target, 0, 8000));
      if (!env.evict(path)) {
        assert.equal(read(), 8000, 'an implementation that cannot detect cache misses just reads');
        return;
      }
      let cold: ColdRead | null = null;
      // The kernel may keep pages that another CPU has just touched, so retry the eviction.
      for (let attempts = 0; cold === null && attempts < 100; attempts++) {
        try {
          env.evict(path);
          read();
        } catch (error) {
          assert.ok(error instanceof ColdRead, String(error));
          cold = error;
        }
      }
      assert.ok(cold !== null, 'the read would have blocked');
      await awaitCallback<null>(env, (done) => cold.warm(() => done(null)));
      assert.equal(read(), 8000);
      assert.deepEqual(target, pattern(500_000).subarray(300_000, 308_000));
      env.evict(path);
      assert.equal(file.read(0, target, 0, 8000), 8000, 'an ordinary read blocks instead of throwing');
    }));
}

function evictionSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: cacheMisses reveals an eviction, even after a read has reloaded the range`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(500_000));
      assert.equal(await awaitCallback<DiskError | null>(env, (done) => file.flush(done)), null);
      const range = file.lease(0, 500_000);
      const [first, second] = [file.cacheMisses(range), file.cacheMisses(range)];
      if (env.evict(file.path)) {
        assert.equal(second, first);
        file.read(0, Buffer.alloc(500_000), 0, 500_000);
        assert.ok(file.cacheMisses(range) > second);
      } else if (range.readAsync !== undefined) {
        assert.ok(second > first, 'an implementation that cannot detect misses assumes one');
      }
      range.release();
    }));

  test(`${name} disk: evict succeeds for flushed bytes that were never sent`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(3_000_000));
      assert.equal(await awaitCallback<DiskError | null>(env, (done) => file.flush(done)), null);
      // Nothing can be evicted from tmpfs.
      assert.ok(file.evict(2_500_001) || !env.evict(file.path));
      assert.deepEqual(env.disk.readFile(file.path), pattern(3_000_000));
    }));
}

function verificationSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: verifyBatches confirms only valid batches within its range, even after close`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const records = [{ key: null, value: pattern(200_000), timestampMs: 1 }];
      const batch = buildBatch({ records }, new PortableCompute());
      const corrupt = Buffer.from(batch).fill(0, 150_000, 150_100);
      const path = `${env.root}/f`;
      await append(env, env.disk.open(path, 'create'), Buffer.concat([batch, batch, corrupt, batch]));
      for (const [position, lengthBytes, validCount] of [
        [0, 4 * batch.length, 2],
        [0, 2 * batch.length - 1, 1],
        [1, 2 * batch.length, 0],
        [3 * batch.length, 2 * batch.length, 1],
      ] as const) {
        const file = env.disk.open(path, 'read');
        if (file.verifyBatches === undefined) return;
        const headers = await awaitCallback<Buffer | DiskError>(env, (done) => {
          file.verifyBatches?.(position, lengthBytes, done);
          file.close();
        });
        const valid = Buffer.alloc(validCount * BATCH_HEADER_BYTES, batch.subarray(0, BATCH_HEADER_BYTES));
        assert.ok(Buffer.isBuffer(headers));
        assert.deepEqual(headers, valid.subarray(0, headers.length));
      }
    }));
}

/** Tests methods that an implementation may omit. */
function optionalMethodsSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: a non-blocking read of a lease succeeds once its data is prefetched`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const path = `${env.root}/f`;
      const file = env.disk.open(path, 'create');
      await append(env, file, pattern(500_000));
      assert.equal(await awaitCallback<DiskError | null>(env, (done) => file.flush(done)), null);
      const range = file.lease(100_000, 300_000);
      const target = Buffer.alloc(8002);
      const read = (offset: number): void =>
        range.readNonBlocking === undefined
          ? range.read(target, 2, offset, 8000)
          : range.readNonBlocking(target, 2, offset, 8000);
      env.evict(path);
      try {
        read(50_000);
      } catch (error) {
        assert.ok(error instanceof ColdRead, String(error));
        await awaitCallback<null>(env, (done) => error.warm(() => done(null)));
        // A cache miss also prefetches the rest of the lease.
        read(292_000);
        read(50_000);
      }
      assert.deepEqual(target.subarray(2), pattern(500_000).subarray(150_000, 158_000));
      assert.throws(() => read(292_001), /past the end/);
      range.release();
    }));

  test(`${name} disk: files in a prioritized directory are written, flushed and replaced`, (context) =>
    withDisk(context, factory, { maxDescriptors: 2 }, async (env) => {
      const { disk } = env;
      const directory = `${env.root}/metadata`;
      disk.prioritize?.(directory);
      disk.makeDirectory(directory);
      const files = ['a', 'b', 'c'].map((fileName) => disk.open(`${directory}/${fileName}`, 'create'));
      for (const file of files) await append(env, file, pattern(1000));
      const steps: ((done: DiskCallback) => void)[] = [
        ...files.map((file) => (done: DiskCallback) => file.flush(done)),
        (done) => disk.replaceFile(`${directory}/state`, pattern(10), done),
        (done) => disk.flushDirectory(directory, done),
      ];
      const errors = await awaitCallback<(DiskError | null)[]>(env, (done) => {
        const results: (DiskError | null)[] = [];
        for (const step of steps)
          step((error) => {
            if (results.push(error) === steps.length) done(results);
          });
      });
      assert.deepEqual(errors, [null, null, null, null, null]);
      for (const { path } of files) assert.deepEqual(disk.readFile(path), pattern(1000));
      assert.deepEqual(disk.readFile(`${directory}/state`), pattern(10));
    }));
}

function openSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: each open mode creates the file or requires it to exist, as specified`, (context) =>
    withDisk(context, factory, {}, ({ disk, root }) => {
      const path = `${root}/f`;
      assert.throws(() => disk.open(path, 'read'), { name: 'DiskError', code: 'ENOENT', path });
      assert.throws(() => disk.open(path, 'read-write'), { code: 'ENOENT' });
      disk.open(path, 'create').close();
      assert.throws(() => disk.open(path, 'create'), { code: 'EEXIST' });
      disk.open(path, 'open-or-create').close();
      disk.open(`${root}/g`, 'open-or-create').close();
      disk.open(path, 'read-write').close();
      assert.throws(() => disk.open(`${root}/missing/f`, 'create'), { code: 'ENOENT' });
      const reader = disk.open(path, 'read');
      assert.throws(() => reader.append([Buffer.from('x')], () => {}), /read-only/);
    }));

  test(`${name} disk: a reopened file keeps its content and size`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      const first = disk.open(`${root}/f`, 'create');
      assert.equal(first.sizeBytes, 0);
      assert.equal(await append(env, first, pattern(1000)), null);
      first.close();
      assert.throws(() => first.read(0, Buffer.alloc(1), 0, 1), /closed/);
      const second = disk.open(`${root}/f`, 'read-write');
      assert.equal(second.sizeBytes, 1000);
      assert.equal(await append(env, second, pattern(10, 1)), null);
      assert.deepEqual(contentOf(second), Buffer.concat([pattern(1000), pattern(10, 1)]));
    }));

  test(`${name} disk: reads are positional, stop at the end of the file, and fill only the target range`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(100));
      const target = Buffer.alloc(50, 0xee);
      assert.equal(file.read(90, target, 5, 40), 10);
      assert.deepEqual(target.subarray(5, 15), pattern(100).subarray(90));
      assert.ok(target.subarray(0, 5).every((byte) => byte === 0xee));
      assert.ok(target.subarray(15).every((byte) => byte === 0xee));
      assert.equal(file.read(100, target, 0, 10), 0);
      assert.equal(file.read(1000, target, 0, 10), 0);
    }));

  test(`${name} disk: a write overwrites bytes in place and cannot extend the file`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, Buffer.alloc(10));
      file.write(4, Buffer.from('abc'));
      assert.equal(contentOf(file).toString('latin1'), '\0\0\0\0abc\0\0\0');
      assert.equal(file.sizeBytes, 10);
      assert.throws(() => file.write(8, Buffer.from('abc')), /outside the file/);
    }));

  test(`${name} disk: truncate shrinks or zero-extends a file, and appends continue at the new end`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, Buffer.from('abcdef'));
      file.truncate(3);
      assert.equal(file.sizeBytes, 3);
      file.truncate(5);
      await append(env, file, Buffer.from('xy'));
      assert.equal(contentOf(file).toString('latin1'), 'abc\0\0xy');
      assert.equal(env.disk.readFile(`${env.root}/f`).toString('latin1'), 'abc\0\0xy');
    }));
}

function appendSuite(name: string, factory: DiskFactory): void {
  for (const shortWrites of [false, true]) {
    const suffix = shortWrites ? ', even with short writes' : '';
    test(`${name} disk: appends complete in submission order${suffix}`, (context) =>
      withDisk(context, factory, { shortWrites }, async (env) => {
        const file = env.disk.open(`${env.root}/f`, 'create');
        const order: number[] = [];
        const expected: Buffer[] = [];
        let sizeBytes = 0;
        for (let i = 0; i < 40; i++) {
          const parts = [pattern(1 + ((i * 977) % 5000), i), Buffer.alloc(0), pattern(i, i + 1)];
          expected.push(...parts);
          sizeBytes += (parts[0]?.length ?? 0) + i;
          const endBytes = sizeBytes;
          file.append(parts, (error) => {
            assert.equal(error, null);
            order.push(i);
            assert.equal(file.sizeBytes, endBytes, 'the size includes only completed appends');
          });
        }
        await env.waitUntil(() => order.length === 40, 'appends');
        assert.deepEqual(order, [...order.keys()]);
        assert.deepEqual(contentOf(file), Buffer.concat(expected));
      }));
  }
}

function appendAndFlushSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: an append may have no buffers or thousands of buffers`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      assert.equal(await append(env, file), null);
      assert.equal(await append(env, file, Buffer.alloc(0)), null);
      assert.equal(file.sizeBytes, 0);
      const parts = Array.from({ length: 3000 }, (_, i) => pattern(3, i));
      assert.equal(await append(env, file, ...parts), null);
      assert.deepEqual(contentOf(file), Buffer.concat(parts));
    }));

  test(`${name} disk: an append submitted from the callback of another is ordered after it`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      let completed = 0;
      const next = (i: number): void =>
        file.append([Buffer.from(String(i))], () => {
          completed++;
          if (i < 9) next(i + 1);
        });
      next(0);
      await env.waitUntil(() => completed === 10, 'appends');
      assert.equal(contentOf(file).toString(), '0123456789');
    }));

  test(`${name} disk: flushes complete in order, each after the appends submitted before it`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      const order: string[] = [];
      for (let i = 0; i < 5; i++) {
        file.append([pattern(100)], () => order.push(`append ${i}`));
        file.flush((error) => {
          assert.equal(error, null);
          order.push(`flush ${i}`);
        });
      }
      await env.waitUntil(() => order.length === 10, 'appends and flushes');
      for (let i = 0; i < 5; i++) assert.ok(order.indexOf(`append ${i}`) < order.indexOf(`flush ${i}`));
      assert.deepEqual(
        order.filter((event) => event.startsWith('flush')),
        [0, 1, 2, 3, 4].map((i) => `flush ${i}`),
      );
    }));

  test(`${name} disk: closing the disk waits for pending operations`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const { disk, root } = env;
      const file = disk.open(`${root}/f`, 'create');
      const completed: string[] = [];
      file.append([pattern(100_000)], (error) => completed.push(`append ${error}`));
      file.flush((error) => completed.push(`flush ${error}`));
      disk.replaceFile(`${root}/small`, Buffer.from('x'), (error) => completed.push(`replace ${error}`));
      await awaitCallback<null>(env, (done) => disk.close(() => done(null)));
      assert.deepEqual(completed.sort(), ['append null', 'flush null', 'replace null']);
    }));
}

function failureSuite(name: string, factory: DiskFactory): void {
  test(`${name} disk: a failed append is rolled back, and the next append succeeds`, (context) =>
    withDisk(context, factory, { shortWrites: true }, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(100));
      const codes: (string | undefined)[] = [];
      env.fail('append', 'EIO', 1);
      file.append([pattern(500)], (error) => codes.push(error?.code));
      await env.waitUntil(() => codes.length === 1, 'the failed append');
      assert.deepEqual(codes, ['EIO']);
      assert.equal(file.sizeBytes, 100);
      assert.equal(await append(env, file, pattern(7, 3)), null);
      assert.deepEqual(contentOf(file), Buffer.concat([pattern(100), pattern(7, 3)]));
      assert.equal(env.disk.readFile(`${env.root}/f`).length, 107);
    }));

  test(`${name} disk: if rolling back a failed append fails, all later appends fail`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(100));
      env.fail('append', 'EIO', 1);
      env.fail('rollback', 'EIO', 1);
      // ECUT reports that the partial append could not be truncated.
      assert.equal(await append(env, file, pattern(10)), 'ECUT');
      assert.equal(await append(env, file, pattern(10)), 'ECUT');
      assert.equal(file.sizeBytes, 100);
    }));

  test(`${name} disk: after a failed flush no later flush of the file succeeds`, (context) =>
    withDisk(context, factory, {}, async (env) => {
      const file = env.disk.open(`${env.root}/f`, 'create');
      await append(env, file, pattern(100));
      env.fail('flush', 'EIO', 1);
      for (let i = 0; i < 2; i++) {
        const error = await awaitCallback<Error | null>(env, (done) => file.flush(done));
        assert.match(String(error), /EIO/);
      }
    }));

  test(`${name} disk: when the disk is full, an append fails entirely and reads succeed until space is freed`, (context) =>
    withDisk(context, factory, { capacityBytes: 256 * 1024 }, async (env) => {
      const { disk, root } = env;
      const ballast = disk.open(`${root}/ballast`, 'create');
      assert.equal(await append(env, ballast, pattern(150_000)), null);
      const file = disk.open(`${root}/f`, 'create');
      assert.equal(await append(env, file, pattern(50_000)), null);
      assert.ok(disk.freeBytes(root) < 150_000);
      assert.ok(disk.totalBytes(root) >= 200_000 + disk.freeBytes(root));
      assert.equal(await append(env, file, pattern(150_000)), 'ENOSPC');
      assert.equal(file.sizeBytes, 50_000);
      assert.deepEqual(contentOf(file), pattern(50_000));
      assert.equal(disk.list(root).find((entry) => entry.name === 'f')?.sizeBytes, 50_000);
      ballast.unlink();
      assert.equal(await append(env, file, pattern(150_000, 1)), null);
      assert.deepEqual(contentOf(file), Buffer.concat([pattern(50_000), pattern(150_000, 1)]));
    }));
}
