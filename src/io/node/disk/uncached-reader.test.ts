import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { test } from 'node:test';
import { skipOrFail } from '../../../../test/harness/environment.ts';
import { temporaryDirectory } from '../../../../test/harness/temporary.ts';
import { MAX_UNCACHED_READ_BYTES } from '../../disk.ts';
import { UncachedReader } from './uncached-reader.ts';

// A misaligned buffer would silently fall back to a buffered read.
test('an unaligned read leaves nothing in the page cache', async (t) => {
  const directory = temporaryDirectory('uncached');
  t.after(() => directory.remove());
  const path = `${directory.path}/file`;
  spawnSync('dd', ['if=/dev/zero', `of=${path}`, 'bs=1M', 'count=2', 'oflag=direct']);
  const cachedPages = () => spawnSync('fincore', ['-no', 'PAGES', path], { encoding: 'utf8' }).stdout?.trim();
  if (cachedPages() !== '0') return skipOrFail(t, 'needs fincore and a file system with direct I/O');
  const lengthBytes = await new Promise((resolve) =>
    new UncachedReader((_path, start, done) => start(done)).read(
      path,
      4095,
      MAX_UNCACHED_READ_BYTES,
      (result) => resolve('length' in result ? result.length : result),
    ),
  );
  assert.deepEqual([lengthBytes, cachedPages()], [MAX_UNCACHED_READ_BYTES, '0']);
});
