import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodePlain, encodePlain } from './plain.ts';

test("numbers and UUIDs have the bytes of Kafka's serializers and protocol", () => {
  for (const [format, text, hex] of [
    ['int32', '-2147483648', '80000000'],
    ['int64', '9007199254740993', '0020000000000001'],
    ['double', '12.5', '4029000000000000'],
    ['double', '-0.0', '8000000000000000'],
    ['double', '-Infinity', 'fff0000000000000'],
    ['uuid', '00112233-4455-6677-8899-aabbccddeeff', '00112233445566778899aabbccddeeff'],
  ] as const) {
    assert.equal(encodePlain(text, format).toString('hex'), hex);
    assert.equal(decodePlain(Buffer.from(hex, 'hex'), format).text, text);
  }
});

test('data that does not fit a format is an error', () => {
  const invalid = [
    ['int32', '2147483648'],
    ['int64', '1.5'],
    ['double', ''],
    ['double', '1e999'],
    ['uuid', '1'],
  ] as const;
  for (const [format, text] of invalid) assert.throws(() => encodePlain(text, format), /is not a valid/);
  assert.equal(
    decodePlain(Buffer.alloc(8), 'int32').failure?.message,
    'The data has 8 bytes, but int32 has 4',
  );
});
