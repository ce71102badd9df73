import assert from 'node:assert/strict';
import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Random } from '../../../base/random.ts';
import type { DiskFile } from '../../disk.ts';
import { pattern } from '../../../../test/conformance/support/conformance-env.ts';
import { NodeClock } from '../clock.ts';
import { PortableFileOperations } from '../portable/file-operations.ts';
import {
  APPEND_CACHE_BYTES,
  AppendCache,
  MAX_APPENDS_PER_READ,
  MAX_CACHED_BYTES,
  NOT_CACHED,
} from './append-cache.ts';
import { NodeDisk } from './node-disk.ts';

/** Creates a file that contains `0`, which a reader has leased. */
async function tailedFile(t: TestContext, operations = new PortableFileOperations()): Promise<DiskFile> {
  const root = fs.mkdtempSync(join(tmpdir(), 'odradek-append-cache-'));
  const disk = new NodeDisk({ clock: new NodeClock(), operations });
  t.after(async () => {
    await new Promise<void>((done) => disk.close(done));
    fs.rmSync(root, { recursive: true });
  });
  const file = disk.open(`${root}/log`, 'create');
  await append(file, '0');
  file.lease(0, 1).release();
  return file;
}

async function append(file: DiskFile, ...parts: string[]): Promise<void> {
  const buffers = parts.map((part) => Buffer.from(part));
  assert.equal(await new Promise((done) => file.append(buffers, done)), null);
}

/** Returns the cached contents of a range, or null on a miss. */
function cached(file: DiskFile, position: number, lengthBytes: number): string | null {
  const range = file.lease(position, lengthBytes);
  const target = Buffer.alloc(lengthBytes);
  const isHit = range.copyIfCached?.(target, 0);
  range.release();
  return isHit ? target.toString() : null;
}

test('a range is served from the cache if recent appends cover all of it', async (t) => {
  const file = await tailedFile(t);
  await append(file, 'abc');
  await append(file, 'de', 'f');
  await append(file, 'gh');
  assert.equal(cached(file, 1, 8), 'abcdefgh');
  assert.equal(cached(file, 3, 3), 'cde');
  assert.equal(cached(file, 0, 4), null);
});

test('appends are cached only while the file has a reader', async (t) => {
  const file = await tailedFile(t);
  for (let i = 0; i <= MAX_APPENDS_PER_READ; i++) await append(file, 'a');
  assert.equal(cached(file, file.sizeBytes - 1, 1), null);
  await append(file, 'b');
  assert.equal(cached(file, file.sizeBytes - 1, 1), 'b');
});

test('an append that is too large to cache is not mistaken for a part of its neighbors', async (t) => {
  const file = await tailedFile(t);
  await append(file, 'a');
  await append(file, 'x'.repeat(MAX_CACHED_BYTES + 1));
  await append(file, 'b');
  assert.equal(cached(file, 1, 2), null);
  assert.equal(cached(file, file.sizeBytes - 2, 2), null);
});

test('the unwritten rest of a short write is not copied to the cache', async (t) => {
  const operations = new PortableFileOperations();
  const write = operations.write.bind(operations);
  operations.write = (descriptor, parts, ...rest) => write(descriptor, parts.slice(0, 1), ...rest);
  const file = await tailedFile(t, operations);
  await append(file, 'a', 'x'.repeat(APPEND_CACHE_BYTES), 'b');
  assert.equal(cached(file, file.sizeBytes - 1, 1), 'b');
});

test('overwriting or truncating a file invalidates its cached appends', async (t) => {
  const file = await tailedFile(t);
  await append(file, 'abc');
  file.write(2, Buffer.from('X'));
  assert.equal(cached(file, 1, 3), null);
  await append(file, 'def');
  file.truncate(4);
  file.truncate(7);
  assert.equal(cached(file, 4, 3), null);
});

test('a revoked range is not served the bytes that replaced it', async (t) => {
  const file = await tailedFile(t);
  await append(file, 'old');
  const range = file.lease(1, 3);
  file.truncate(1);
  await append(file, 'new');
  assert.equal(range.copyIfCached?.(Buffer.alloc(3), 0), false);
  range.release();
});

for (const [limit, maxAppendBytes, appends] of [
  ['bytes', MAX_CACHED_BYTES, 600],
  ['rows', 16, 12_000],
] as const) {
  test(`a hit returns the file's bytes while the ${limit} of other files overwrite the cache`, () => {
    const cache = new AppendCache();
    const random = new Random(5);
    const content = pattern(APPEND_CACHE_BYTES, 3);
    const files = Array.from({ length: appends / 10 }, () => ({ id: NOT_CACHED, sizeBytes: 0 }));
    const outcomes = new Set<boolean>();
    for (let i = 0; i < appends; i++) {
      const file = files[random.below(files.length)] as (typeof files)[number];
      const lengthBytes = 1 + random.below(maxAppendBytes);
      const part = content.subarray(file.sizeBytes, file.sizeBytes + lengthBytes);
      file.id = cache.add(file.id, file.sizeBytes, [part], lengthBytes);
      file.sizeBytes += lengthBytes;
      const position = Math.max(0, file.sizeBytes - 1 - random.below(2 * maxAppendBytes));
      const target = Buffer.alloc(file.sizeBytes - position);
      const isHit = cache.copy(file.id, { position, lengthBytes: target.length }, target, 0);
      if (isHit) assert.ok(target.equals(content.subarray(position, file.sizeBytes)));
      outcomes.add(isHit);
    }
    assert.equal(outcomes.size, 2);
  });
}
