import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RecentMap } from './recent-map.ts';

test('keeps an entry while it is used and evicts it once it is idle', () => {
  const map = new RecentMap<string>({ idleMs: 10, maxEntries: 100 });
  map.add('used', 'a', 10);
  map.add('unused', 'b', 10);
  for (let nowMs = 15; nowMs < 100; nowMs += 5) assert.equal(map.get('used', nowMs), 'a');
  assert.equal(map.get('unused', 100), undefined);
  assert.equal(map.get('used', 109), 'a');
  assert.equal(map.get('used', 140), undefined);
  assert.equal(map.size, 0);
});

test('bounds the number of entries but keeps frequently used ones', () => {
  const map = new RecentMap<number>({ idleMs: 1e9, maxEntries: 1000 });
  map.add('used', -1, 0);
  for (let i = 0; i < 1_000_000; i++) {
    map.add(`value-${i}`, i, 0);
    if (i % 500 === 0) assert.equal(map.get('used', 0), -1);
  }
  assert.ok(map.size <= 2000);
  assert.equal(map.get('value-999999', 0), 999_999);
});

test('bounds the total key length when clients send many long keys', () => {
  const map = new RecentMap<number>({ idleMs: 1e9, maxEntries: 1e9, maxKeyCharacters: 100_000 });
  for (let i = 0; i < 1000; i++) map.add(`${i}`.padEnd(1000, 'x'), i, 0);
  assert.ok(map.size <= 200, `${map.size} keys`);
  assert.equal(map.get('999'.padEnd(1000, 'x'), 0), 999);
});

test('keeps an idle entry for which shouldRetain returns true', () => {
  let retained = 'a';
  const map = new RecentMap<string>({
    idleMs: 10,
    maxEntries: 10,
    shouldRetain: (value) => value === retained,
  });
  map.add('a', 'a', 0);
  map.add('b', 'b', 0);
  map.get('other', 500);
  assert.equal(map.size, 1);
  assert.equal(map.get('a', 1000), 'a');
  retained = '';
  map.get('other', 2000);
  assert.equal(map.size, 0);
  const all = new RecentMap<number>({ idleMs: 10, maxEntries: 10, shouldRetain: () => true });
  for (let i = 0; i < 1000; i++) all.add(`value-${i}`, i, 0);
  assert.ok(all.size <= 30, `${all.size} entries were retained`);
});
