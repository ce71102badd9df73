import assert from 'node:assert/strict';
import test from 'node:test';
import { Random } from '../../base/random.ts';
import { KeyHash } from './key-hash.ts';
import { OffsetMap, SLOT_BYTES } from './offset-map.ts';

test('the key hash matches the reference vectors of 128-bit SipHash-2-4', () => {
  const hash = new KeyHash(Uint8Array.from({ length: 16 }, (_, i) => i));
  const message = Uint8Array.from({ length: 64 }, (_, i) => i);
  const vectors: [number, string][] = [
    [0, 'a3817f04ba25a8e66df67214c7550293'],
    [1, 'da87c1d86b99af44347659119b22fc45'],
    [2, '8177228da4a45dc7fca38bdef60affe4'],
    [15, '5493e99933b0a8117e08ec0f97cfc3d9'],
    [63, '5150d1772f50834a503e069a973fbd7c'],
  ];
  for (const [length, expected] of vectors) {
    hash.hash(message, 0, length);
    assert.equal(Buffer.from(hash.out.buffer).toString('hex'), expected, `${length} bytes`);
  }
});

test('the offset map stores the latest offset per key, and still updates existing keys when full', () => {
  const random = new Random(7);
  const map = new OffsetMap(100 * SLOT_BYTES, 0.9, random.bytes(16));
  assert.equal(map.capacity, 90);
  const last = new Map<string, number>();
  for (let offset = 0; offset < 2000; offset++) {
    // The leading dash is outside the key range, which tests a nonzero start position.
    const key = Buffer.from(`-key${random.below(200)}`);
    const fits = last.has(String(key)) || last.size < 90;
    assert.equal(map.put(key, 1, key.length, offset), fits);
    if (fits) last.set(String(key), offset);
  }
  assert.equal(map.size, 90);
  for (let i = 0; i < 200; i++) {
    const key = Buffer.from(`-key${i}`);
    assert.equal(map.get(key, 1, key.length), last.get(String(key)) ?? -1);
  }
});
