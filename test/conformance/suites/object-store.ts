import assert from 'node:assert/strict';
import type { TestContext } from 'node:test';
import { MAX_LISTED_KEYS } from '../../../src/io/object-store.ts';
import { pattern } from '../support/conformance-env.ts';
import type { ObjectStoreEnv } from '../support/object-store-env.ts';

/** Runs as subtests, which share one store and close it at the end. */
export async function objectStoreSuite(t: TestContext, env: ObjectStoreEnv): Promise<void> {
  const { store } = env;
  const small = pattern(1000);

  await t.test('an object is read entirely or by range, and a put may be repeated', async () => {
    const key = 'read/a b+c=%é-_./0.log';
    await store.put(key, small);
    await store.put(key, small);
    assert.deepEqual(await store.get(key), small);
    assert.deepEqual(await store.list('read/'), [key]);
    for (const [position, end] of [
      [0, 1],
      [7, 7],
      [10, 500],
      [999, 1000],
    ] as const)
      assert.deepEqual(
        await store.get(key, { position, lengthBytes: end - position }),
        small.subarray(position, end),
      );
  });

  await t.test('an object may be empty', async () => {
    await store.put('empty/buffer', Buffer.alloc(0));
    await store.put('empty/file', { ...env.createFile(small), lengthBytes: 0 });
    for (const key of ['empty/buffer', 'empty/file']) assert.equal((await store.get(key)).length, 0);
  });

  await t.test('a large slice is uploaded, and a download changes only its range', async () => {
    const content = pattern(11 << 20);
    const object = content.subarray(13, -7);
    await store.put('large', { ...env.createFile(content), position: 13, lengthBytes: object.length });
    assert.ok(object.equals(await store.get('large')));
    const expected = Buffer.alloc(object.length, 1);
    const target = { ...env.createFile(expected), position: 4099, lengthBytes: 9 << 20 };
    await store.download('large', target);
    object.copy(expected, target.position, target.position, target.position + target.lengthBytes);
    assert.ok(expected.equals(env.readFile(target.path)));
  });

  await t.test('transfers that start at a block boundary are exact', async () => {
    const content = pattern((9 << 20) + 5);
    const object = content.subarray(65_536);
    await store.put('aligned', { ...env.createFile(content), position: 65_536, lengthBytes: object.length });
    const { path } = env.createFile(Buffer.alloc(0));
    await store.download('aligned', { path, position: 8192, lengthBytes: object.length - 8192 });
    await store.download('aligned', { path, position: 0, lengthBytes: 8192 });
    assert.ok(object.equals(env.readFile(path)));
  });

  await t.test('a missing object differs from a short one', async () => {
    const file = env.createFile(pattern(2000));
    await store.put('short/object', small);
    await assert.rejects(store.get('short/missing'), { code: 'not-found', message: /short\/missing/ });
    await assert.rejects(store.download('no/such/key', file), { code: 'not-found' });
    await assert.rejects(store.download('short/object', file), { code: 'truncated' });
    const acrossEnd = store.get('short/object', { position: 999, lengthBytes: 2 });
    await assert.rejects(acrossEnd, { code: 'truncated', objectBytes: 1000 });
    for (const position of [991, 1000, 5000])
      await assert.rejects(store.get('short/object', { position, lengthBytes: 10 }), { code: 'truncated' });
  });

  await t.test('a missing or short local file is a local error and leaves nothing behind', async () => {
    const file = env.createFile(small);
    const missing = { ...file, path: `${file.path}.missing` };
    await store.put('local/object', small);
    await assert.rejects(store.download('local/object', missing), { code: 'local' });
    for (const source of [missing, ...[1001, 4096, 6 << 20].map((lengthBytes) => ({ ...file, lengthBytes }))])
      await assert.rejects(store.put('local/failed', source), { code: 'local' });
    assert.deepEqual(await store.list('local/'), ['local/object']);
    assert.equal(await env.countPartialUploads(), 0);
  });

  await t.test('keys are listed in order, by any prefix and after any key', async () => {
    const keys = ['list/a-1/x', 'list/a/1/x', 'list/a/1/y', 'list/a/10/x', 'list/a0', 'list/b'];
    await env.populate(keys.toReversed());
    assert.deepEqual(await store.list('list/'), keys);
    assert.deepEqual(await store.list('list/a/1'), keys.slice(1, 4));
    assert.deepEqual(await store.list('list/a/1/'), keys.slice(1, 3));
    assert.deepEqual(await store.list('list/a/', 'list/a/1/x'), keys.slice(2, 4));
    assert.deepEqual(await store.list('list/a/1/', 'list/a/1/xx'), ['list/a/1/y']);
    assert.deepEqual(await store.list('list/', 'list/b'), []);
    assert.deepEqual(await store.list('list/none/'), []);
  });

  await t.test('a long listing continues after its last key', async () => {
    const keys = Array.from({ length: MAX_LISTED_KEYS + 2 }, (_, index) => `pages/${10_000 + index}`);
    await env.populate(keys.toReversed());
    const page = await store.list('pages/');
    assert.deepEqual(page, keys.slice(0, MAX_LISTED_KEYS));
    assert.deepEqual(await store.list('pages/', page.at(-1)), keys.slice(MAX_LISTED_KEYS));
  });

  await t.test('deletion is idempotent and affects one object', async () => {
    await env.populate(['delete/a', 'delete/ab']);
    for (const key of ['delete/a', 'delete/a', 'delete/no/such']) assert.equal(await store.delete(key), null);
    assert.deepEqual(await store.list('delete/'), ['delete/ab']);
  });

  await t.test('partial uploads are invisible, and are aborted by prefix', async () => {
    await store.put('partial/a.index', small);
    for (const key of ['partial/a.log', 'partial/b.log']) await env.abandonUpload(key);
    await assert.rejects(store.get('partial/a.log'), { code: 'not-found' });
    await store.abortUploads('partial/a');
    assert.equal(await env.countPartialUploads(), 1);
    assert.deepEqual(await store.list('partial/'), ['partial/a.index']);
    await store.abortUploads('partial/');
    assert.equal(await env.countPartialUploads(), 0);
  });

  await t.test('an upload can be canceled, repeatedly', async () => {
    const canceled = store.call((done) => {
      const cancel = store.port.put('canceled', small, done);
      cancel();
      cancel();
    });
    await assert.rejects(canceled, { code: 'canceled' });
  });

  await t.test('closing cancels pending and later operations', async () => {
    const pending = store.get('large');
    store.port.close();
    await assert.rejects(pending, { code: 'canceled' });
    await assert.rejects(store.list(''), { code: 'canceled' });
  });
}
