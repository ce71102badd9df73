import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ClientInstance, ClientInstances, MAX_CLIENT_INSTANCES } from './client-instances.ts';
import { javaHostAddress } from './client-telemetry.ts';

const create = (pushIntervalMs = 1000) =>
  new ClientInstance({ id: 1, version: 1, prefixes: [], pushIntervalMs }, {});

test('the first push after a subscription request may be early, and later ones may not', () => {
  const instance = create();
  assert.deepEqual(
    [instance.admitGet(0), instance.admitPush(0), instance.admitPush(990)],
    [true, true, false],
  );
  assert.deepEqual([instance.admitPush(999), instance.admitGet(1500)], [true, false]);
  assert.deepEqual([instance.admitGet(2000), instance.admitPush(2001)], [true, true]);
});

test('a full cache evicts the least recently used instance', () => {
  const cache = new ClientInstances();
  for (let i = 0; i < MAX_CLIENT_INSTANCES; i++) cache.touch(`${i}`, create(), 0);
  cache.touch('0', create(), 0);
  cache.touch('new', create(), 0);
  assert.equal(cache.size, MAX_CLIENT_INSTANCES);
  assert.deepEqual(
    ['0', '1', '2'].map((id) => cache.get(id, 0) !== undefined),
    [true, false, true],
  );
});

test('an instance expires after three intervals, but not within a minute', () => {
  const cache = new ClientInstances();
  cache.touch('fast', create(100), 0);
  cache.touch('slow', create(30_000), 0);
  const sizes = [59_999, 60_000, 89_999, 90_000].map((nowMs) => {
    cache.expire(nowMs);
    return cache.size;
  });
  assert.deepEqual(sizes, [2, 1, 1, 0]);
});

test("source addresses are matched in Java's notation", () => {
  assert.deepEqual(['10.0.0.1', '::1', 'fe80::a:0b', '::ffff:10.0.0.1'].map(javaHostAddress), [
    '10.0.0.1',
    '0:0:0:0:0:0:0:1',
    'fe80:0:0:0:0:0:a:b',
    '10.0.0.1',
  ]);
});
