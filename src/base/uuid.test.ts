import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { readVectors } from '../../test/harness/data/schemas.ts';
import { Random } from './random.ts';
import { isValidUuid, METADATA_TOPIC_ID, randomUuid, uuidFromBytes, writeUuid, ZERO_UUID } from './uuid.ts';

const vectors = readVectors<{ uuidHex?: string; uuidText?: string }>('hashes.jsonl').filter(
  (vector): vector is { uuidHex: string; uuidText: string } => vector.uuidHex !== undefined,
);

test("the string form of a UUID matches Kafka's", () => {
  assert.equal(vectors.length, 3);
  for (const { uuidHex, uuidText } of vectors) {
    assert.equal(uuidFromBytes(Buffer.from(uuidHex, 'hex'), 0), uuidText);
    const bytes = Buffer.alloc(20);
    assert.equal(writeUuid(bytes, 2, uuidText), 18);
    assert.equal(bytes.toString('hex'), `0000${uuidHex}0000`);
  }
  assert.equal(uuidFromBytes(Buffer.alloc(16), 0), ZERO_UUID);
  assert.equal(uuidFromBytes(Buffer.from('01'.padStart(32, '0'), 'hex'), 0), METADATA_TOPIC_ID);
});

test('any 16 bytes round-trip through the string form, cached or not', async () => {
  const uuidBytes = fc.uint8Array({ minLength: 16, maxLength: 16 });
  await fc.assert(
    fc.property(uuidBytes, fc.nat(3), (bytes, offset) => {
      const buffer = Buffer.concat([Buffer.alloc(offset), bytes]);
      const text = uuidFromBytes(buffer, offset);
      assert.equal(text, Buffer.from(bytes).toString('base64url'));
      assert.equal(uuidFromBytes(buffer, offset), text);
      assert.ok(isValidUuid(text));
      const copy = Buffer.alloc(16);
      writeUuid(copy, 0, text);
      assert.deepEqual(copy, Buffer.from(bytes));
    }),
    { numRuns: 2000 },
  );
});

test('invalid UUIDs fail validation and cannot be written', () => {
  const invalid = [
    '',
    'A',
    `${ZERO_UUID}A`,
    ZERO_UUID.slice(1),
    'AAAAAAAAAAAAAAAAAAAAAB',
    '+AAAAAAAAAAAAAAAAAAAAA',
  ];
  invalid.push('éAAAAAAAAAAAAAAAAAAAAA', 'AAAAAAAAAAAAAAAAAAAAA=', 'AAAAAAAAAAAAAAAAAAAA A');
  for (const text of invalid) {
    assert.equal(isValidUuid(text), false, text);
    assert.throws(() => writeUuid(Buffer.alloc(16), 0, text), /invalid UUID/);
  }
});

test('random UUIDs are version 4, never start with a dash, and are determined by the seed', () => {
  const uuids = Array.from({ length: 1000 }, (_, seed) => randomUuid(new Random(seed)));
  assert.equal(new Set(uuids).size, 1000);
  for (const text of uuids) {
    assert.ok(isValidUuid(text) && !text.startsWith('-'));
    assert.equal(Buffer.from(text, 'base64url').readUInt8(6) >> 4, 4);
  }
  assert.equal(randomUuid(new Random(7)), uuids[7]);
});
