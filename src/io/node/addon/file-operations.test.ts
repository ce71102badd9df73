import assert from 'node:assert/strict';
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import fs from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { SubdirectoryListing } from '../../disk.ts';
import { PRIORITY_QUEUE_ID } from '../disk/file-operations.ts';
import type { FilesBinding } from './binding.ts';
import { AddonFileOperations } from './file-operations.ts';
import { addonOrSkip, hasStrace, runUnderStrace, waitUntil } from '../../testing/network-fixture.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';

const { binding, skip } = addonOrSkip();

/** Creates file operations and a temporary directory, both cleaned up after the test. */
function setUp(
  t: TestContext,
  overrides: Partial<FilesBinding> = {},
): { operations: AddonFileOperations; root: string } {
  assert.ok(binding);
  const operations = new AddonFileOperations({ ...binding, ...overrides });
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-files-'));
  t.after(() => {
    operations.shutdown();
    fs.rmSync(root, { recursive: true });
  });
  return { operations, root };
}

/** Resolves with the write's outcome. `inline` is true if it completed synchronously. */
function write(
  operations: AddonFileOperations,
  descriptor: number,
  parts: readonly Buffer[],
  position: number,
  queueId = 0,
): Promise<{ code: string | null; writtenBytes: number; inline: boolean }> {
  let returned = false;
  const outcome = new Promise<{ code: string | null; writtenBytes: number; inline: boolean }>((done) => {
    operations.write(descriptor, parts, position, queueId, (code, writtenBytes) =>
      done({ code, writtenBytes, inline: !returned }),
    );
  });
  returned = true;
  return outcome;
}

test('small writes run inline and large writes on a thread, and both reach the file', {
  skip,
}, async (t) => {
  const { operations, root } = setUp(t);
  const descriptor = operations.open(`${root}/file`, 'create');
  const small = [pattern(10, 1), pattern(4000, 2)];
  const large = [pattern(1_500_000, 3), pattern(700_000, 4)];
  assert.deepEqual(await write(operations, descriptor, small, 0), {
    code: null,
    writtenBytes: 4010,
    inline: true,
  });
  const outcome = await write(operations, descriptor, large, 4010);
  assert.deepEqual(outcome, { code: null, writtenBytes: 2_200_000, inline: false });
  assert.ok(fs.readFileSync(`${root}/file`).equals(Buffer.concat([...small, ...large])));
  operations.close(descriptor);
});

test('inline and threaded operations report errors by errno name', { skip }, async (t) => {
  const { operations, root } = setUp(t);
  const code = (call: () => unknown): string => {
    try {
      call();
    } catch (error) {
      return (error as NodeJS.ErrnoException).code ?? '';
    }
    return 'none';
  };
  assert.equal(
    code(() => operations.open(`${root}/missing`, 'read')),
    'ENOENT',
  );
  assert.equal(
    code(() => operations.open(`${root}/${'x'.repeat(300)}`, 'create')),
    'ENAMETOOLONG',
  );
  assert.equal(
    code(() => operations.open(`${root}/${'x/'.repeat(3000)}`, 'create')),
    'ENAMETOOLONG',
  );
  const file = operations.open(`${root}/file`, 'create');
  assert.equal(
    code(() => operations.open(`${root}/file`, 'create')),
    'EEXIST',
  );
  operations.close(file);
  const readOnly = operations.open(`${root}/file`, 'read');
  assert.equal(
    code(() => operations.writeSync(readOnly, Buffer.from('x'), 0)),
    'EBADF',
  );
  assert.equal(
    code(() => operations.truncate(readOnly, 5)),
    'EINVAL',
  );
  assert.equal((await write(operations, readOnly, [Buffer.from('x')], 0)).code, 'EBADF');
  assert.equal((await write(operations, readOnly, [pattern(2_000_000)], 0)).code, 'EBADF');
  assert.equal(await new Promise((done) => operations.sync(9999, 0, done)), 'EBADF');
  operations.close(readOnly);
});

test('with I/O threads, large writes are spread over the threads of their queue', { skip }, async (t) => {
  assert.ok(binding);
  const real = binding;
  const threads: number[] = [];
  const { operations, root } = setUp(t, {
    fileWriteLater: (handle, thread, ...rest) => {
      threads.push(thread);
      return real.fileWriteLater(handle, thread, ...rest);
    },
  });
  const data = pattern(500_000);
  let files = 0;
  const isInline = async (bytes: Buffer, queueId: number): Promise<boolean> => {
    const path = `${root}/${files++}`;
    const descriptor = operations.open(path, 'create');
    const { inline } = await write(operations, descriptor, [bytes], 0, queueId);
    operations.close(descriptor);
    assert.ok(fs.readFileSync(path).equals(bytes));
    return inline;
  };
  assert.equal(await isInline(data, 1), true);
  operations.setThreads(2);
  assert.equal(await isInline(data.subarray(0, 20_000), 2), true);
  assert.equal(await isInline(data, PRIORITY_QUEUE_ID), true);
  await Promise.all([1, 1, 1, 2].map((queueId) => isInline(data, queueId)));
  await isInline(data, 1);
  await isInline(data, 1);
  const [a, b, , other] = threads;
  assert.deepEqual(threads, [a, b, a, other, a, a]);
  assert.equal(new Set(threads).size, 3);
});

test('a large write runs inline if no thread can be started', { skip }, async (t) => {
  const { operations, root } = setUp(t, { fileWriteLater: () => -constants.errno.EAGAIN });
  const descriptor = operations.open(`${root}/file`, 'create');
  const outcome = await write(operations, descriptor, [pattern(2_000_000)], 0);
  operations.close(descriptor);
  assert.deepEqual(outcome, { code: null, writtenBytes: 2_000_000, inline: true });
});

test('a queue with slow writes switches to its thread without affecting other queues', { skip }, async () => {
  assert.ok(binding);
  const real = binding;
  let slow = true;
  const threadedWrites: string[] = [];
  const operations = new AddonFileOperations({
    ...real,
    fileWrite: (_, data) => {
      if (slow) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 5);
      return data.length;
    },
    fileThreadsOpen: () => ({}) as ReturnType<typeof real.fileThreadsOpen>,
    fileThreadsClose: () => {},
    fileWriteLater: (_, queueId) => {
      threadedWrites.push(`queue ${queueId}`);
      return 0;
    },
  });
  const writeToQueue = (queueId: number): void =>
    operations.write(0, [Buffer.from('x')], 0, queueId, () => {});
  writeToQueue(0);
  slow = false;
  writeToQueue(0);
  assert.deepEqual(threadedWrites, [], 'a single slow write is ignored');
  slow = true;
  writeToQueue(0);
  slow = false;
  writeToQueue(1);
  assert.deepEqual(threadedWrites, []);
  writeToQueue(0);
  writeToQueue(0);
  assert.deepEqual(threadedWrites, ['queue 0', 'queue 0']);
});

test('writes that are slow without blocking, as when the thread is preempted, stay inline', { skip }, () => {
  assert.ok(binding);
  const operations = new AddonFileOperations({
    ...binding,
    fileWrite: (_, data) => {
      for (const endMs = performance.now() + 5; performance.now() < endMs;);
      return data.length;
    },
    threadSleepCount: () => 7,
    fileThreadsOpen: () => assert.fail('a write was sent to a thread'),
  });
  let completed = 0;
  for (let i = 0; i < 4; i++) operations.write(0, [Buffer.from('x')], 0, 0, () => completed++);
  assert.equal(completed, 4);
});

test('concurrent syncs of many files each complete once', {
  skip,
}, async (t) => {
  const { operations, root } = setUp(t);
  const descriptors = Array.from({ length: 20 }, (_, i) => operations.open(`${root}/${i}`, 'create'));
  const completed: number[] = [];
  const submitted: number[] = [];
  for (let round = 0; round < 30; round++) {
    for (const [i, descriptor] of descriptors.entries()) {
      const id = round * 100 + i;
      submitted.push(id);
      operations.sync(descriptor, 0, (code) => {
        assert.equal(code, null);
        completed.push(id);
      });
    }
  }
  await waitUntil(() => completed.length === submitted.length, 'all syncs to complete');
  assert.deepEqual(
    completed.toSorted((a, b) => a - b),
    submitted,
  );
  for (const descriptor of descriptors) operations.close(descriptor);
});

// Where new files get another owner, as with NFS user squashing, `open` with O_NOATIME creates the file and
// then fails.
test('access times are disabled only after a file has been opened', { skip }, (t) => {
  if (!hasStrace(t)) return;
  const trace = runUnderStrace('file-open.strace.ts', '-e', 'trace=openat,fcntl');
  assert.match(trace, /\/file", O_RDWR\|O_CREAT\|O_EXCL\|O_CLOEXEC, /);
  assert.match(trace, /F_SETFL, .*O_NOATIME/);
});

test('supports arbitrary characters in paths', { skip }, (t) => {
  const { operations, root } = setUp(t);
  const name = 'Öde Spule 🧵 "x"';
  operations.close(operations.open(`${root}/${name}`, 'create'));
  assert.deepEqual(fs.readdirSync(root), [name]);
  assert.throws(() => operations.open(`${root}/a\0b`, 'create'), TypeError);
});

test('listing does not follow symlinks to directories, and survives a callback that throws', {
  skip,
}, () => {
  const script = `
    import fs from 'node:fs';
    import { loadAddon } from ${JSON.stringify(join(import.meta.dirname, 'loader.ts'))};
    import { AddonFileOperations } from ${JSON.stringify(join(import.meta.dirname, 'file-operations.ts'))};
    const operations = new AddonFileOperations(loadAddon().binding);
    const root = fs.mkdtempSync('${tmpdir()}/odradek-listing-');
    fs.mkdirSync(root + '/directory');
    fs.symlinkSync(root + '/directory', root + '/link');
    process.once('uncaughtException', (error) => {
      console.log(JSON.stringify({ ...JSON.parse(error.message), listedAfterThrow: operations.list(root).length }));
      fs.rmSync(root, { recursive: true });
    });
    operations.listSubdirectories(root, (found) => {
      const kinds = found('').map(({ name, kind }) => name + ' ' + kind).sort();
      throw new Error(JSON.stringify({ kinds, inDirectory: found('directory'), inLink: found('link') ?? null }));
    });`;
  const args = ['--input-type=module-typescript', '-e', script];
  const run = spawnSync(process.execPath, args, { encoding: 'utf8' });
  assert.equal(run.status, 0, run.stderr);
  assert.deepEqual(JSON.parse(run.stdout), {
    kinds: ['directory directory', 'link other'],
    inDirectory: [],
    inLink: null,
    listedAfterThrow: 2,
  });
});

test('a subdirectory listing omits directories beyond its size limit', {
  skip,
}, async (t) => {
  const { operations, root } = setUp(t);
  const names = Array.from({ length: 20 }, (_, i) => `topic-${i}`);
  for (const name of names) {
    fs.mkdirSync(`${root}/${name}`);
    fs.writeFileSync(`${root}/${name}/${'0'.repeat(20)}.log`, name);
  }
  const countListed = async (maxBytes?: number): Promise<number> => {
    const listing = await new Promise<SubdirectoryListing>((done) =>
      operations.listSubdirectories(root, done, maxBytes),
    );
    assert.deepEqual(
      listing('')
        ?.map(({ name }) => name)
        .sort(),
      names.toSorted(),
      'the parent directory is listed in full',
    );
    const known = names.filter((name) => listing(name) !== null);
    for (const name of known) assert.deepEqual(listing(name), operations.list(`${root}/${name}`));
    return known.length;
  };
  assert.equal(await countListed(), names.length);
  const partialCount = await countListed(200);
  assert.ok(partialCount > 1 && partialCount < names.length, `${partialCount} directories were listed`);
  assert.equal(await countListed(0), 1);
});

test('a lock is released when its process is killed', { skip }, async (t) => {
  const { operations, root } = setUp(t);
  const path = `${root}/.lock`;
  const script = `
    import { loadAddon } from ${JSON.stringify(join(import.meta.dirname, 'loader.ts'))};
    import { AddonFileOperations } from ${JSON.stringify(join(import.meta.dirname, 'file-operations.ts'))};
    const lock = new AddonFileOperations(loadAddon().binding).lock(process.argv[1]);
    console.log(lock === null ? 'busy' : 'locked');
    if (lock !== null) setInterval(() => {}, 1000);`;
  const args = ['--input-type=module-typescript', '-e', script, path];
  const holder = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'inherit'] });
  t.after(() => holder.kill('SIGKILL'));
  assert.equal(String((await once(holder.stdout, 'data'))[0]).trim(), 'locked');
  assert.equal(operations.lock(path), null);
  holder.kill('SIGKILL');
  await once(holder, 'exit');
  const lock = operations.lock(path);
  assert.ok(lock !== null);
  // Opening and closing another descriptor for the file must not drop the lock.
  fs.closeSync(fs.openSync(path, 'r'));
  assert.equal(spawnSync(process.execPath, args, { encoding: 'utf8' }).stdout.trim(), 'busy');
  lock.release();
});

test('detects page cache residency both with and without cachestat', { skip }, (t) => {
  assert.ok(binding);
  const { operations, root } = setUp(t);
  const descriptor = operations.open(`${root}/file`, 'create');
  operations.writeSync(descriptor, pattern(3_000_000), 0);
  for (const probe of [false, true]) {
    assert.equal(
      binding.pageCacheState(descriptor, 0, 3_000_000, probe),
      1,
      'freshly written data is cached',
    );
    assert.equal(
      binding.pageCacheState(descriptor, 5, 0, probe),
      1,
      'an empty range always counts as cached',
    );
  }
  fs.fsyncSync(descriptor);
  spawnSync('dd', [`if=${root}/file`, 'iflag=nocache', 'count=0', 'status=none']);
  // Independent measurement of page cache residency; NaN if fincore is unavailable.
  const residentBytes = () => {
    const args = ['--bytes', '--noheadings', '--output', 'RES', `${root}/file`];
    const fincore = spawnSync('fincore', args, { encoding: 'utf8' });
    return fincore.status === 0 ? Number(fincore.stdout) : Number.NaN;
  };
  if (residentBytes() === 0) {
    assert.equal(binding.pageCacheState(descriptor, 0, 3_000_000, false), 0);
    // Newer kernels read ahead even for non-blocking reads, so a fast disk can load the data during the
    // probe.
    const probed = binding.pageCacheState(descriptor, 0, 3_000_000, true);
    assert.ok(probed !== 1 || residentBytes() > 0, 'the probe reported cached data, but none is resident');
  } else {
    t.diagnostic('could not drop the page cache, or fincore is unavailable');
  }
  operations.close(descriptor);
});
