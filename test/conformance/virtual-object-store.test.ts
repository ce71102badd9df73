import { test } from 'node:test';
import { VirtualClock } from '../../sim/virtual/clock.ts';
import { VirtualDisk } from '../../sim/virtual/disk.ts';
import { VirtualObjectStore } from '../../sim/virtual/object-store.ts';
import { objectStoreSuite } from './suites/object-store.ts';
import { type LocalFiles, TestStore } from './support/object-store-env.ts';
import assert from 'node:assert/strict';

const CONTENT = Buffer.from('content');

function setUp() {
  const clock = new VirtualClock();
  const disk = new VirtualDisk({ clock });
  const bucket = new VirtualObjectStore({ clock });
  const store = new TestStore(bucket.client({ clock, disk }), (promise) => clock.drive(promise));
  return { clock, disk, bucket, store };
}

test('virtual object store', (t) => {
  const { clock, disk, bucket, store } = setUp();
  let count = 0;
  const createFile: LocalFiles['createFile'] = (content) => {
    const path = `/${count++}`;
    disk.replaceFile(path, Buffer.from(content), assert.ifError);
    return { path, position: 0, lengthBytes: content.length };
  };
  return objectStoreSuite(t, {
    store,
    createFile,
    readFile: (path) => disk.readFile(path),
    populate: (keys) => {
      for (const key of keys) bucket.objects.set(key, CONTENT);
    },
    abandonUpload: (key) => {
      const host = clock.forHost();
      bucket
        .client({ clock: host, disk })
        .put(key, createFile(CONTENT), () => assert.fail('the node is dead'));
      clock.runFor(0);
      host.stop();
      clock.runUntilIdle();
    },
    countPartialUploads: () => bucket.partialUploads.size,
  });
});

for (const [faults, putsAtFailure, putsLater] of [
  [{ isDown: true }, 0, 0],
  [{ isFrozen: true }, 0, 0],
  [{ errorRate: 1 }, 0, 0],
  [{ lostResponseRate: 1 }, 1, 1],
  [{ lateWriteRate: 1, lateWriteMs: [100_000, 100_000] }, 0, 1],
] as const) {
  test(`a virtual put fails with ${JSON.stringify(faults)}`, async () => {
    const { clock, bucket, store } = setUp();
    let puts = 0;
    bucket.onPut = () => puts++;
    Object.assign(bucket.faults, faults);
    await assert.rejects(store.put('key', CONTENT), { code: 'unavailable' });
    assert.equal(puts, putsAtFailure);
    clock.runUntilIdle();
    assert.deepEqual([puts, bucket.objects.size], [putsLater, putsLater]);
  });
}

test('virtual corruption affects the response but not the object', async () => {
  const { bucket, store } = setUp();
  await store.put('key', CONTENT);
  bucket.faults.corruptionRate = 1;
  assert.notDeepEqual(await store.get('key'), CONTENT);
  bucket.faults.clear();
  assert.deepEqual(await store.get('key'), CONTENT);
});
