import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedSchema } from '../../format.ts';
import { parseAvro } from '../avro-schema.ts';

const LOGICAL = { logicalTypes: true };
const ENCODED = { logicalTypes: false };
const PRICE = { type: 'bytes', logicalType: 'decimal', precision: 18, scale: 2 };
const SMALL_PRICE = { ...PRICE, precision: 4 };
const BIG_DECIMAL = { type: 'bytes', logicalType: 'big-decimal' };
const DATE = { type: 'int', logicalType: 'date' };
const DURATION = { type: 'fixed', name: 'D', size: 12, logicalType: 'duration' };

const long = (logicalType: string): object => ({ type: 'long', logicalType });
const avro = (type: unknown): ParsedSchema =>
  parseAvro({ text: JSON.stringify(type), dependencies: new Map() });
const record = (name: string, fields: object): object => ({
  type: 'record',
  name,
  fields: Object.entries(fields).map(([field, type]: [string, unknown]) => ({ name: field, type })),
});

test('the logical view and the JSON encoding describe the same bytes', () => {
  const map = { type: 'map', values: 'int' };
  const cases: [type: unknown, encoded: string, logical: string][] = [
    [PRICE, '"\\u0004â"', '12.50'],
    [PRICE, '"2"', '0.50'],
    [{ ...SMALL_PRICE, type: 'fixed', name: 'F', size: 3 }, '"ÿÿÿ"', '-0.01'],
    [{ ...PRICE, scale: 19 }, '"a"', '"a"'],
    [BIG_DECIMAL, '"\\u0002\\u0005\\u0005"', '5e3'],
    // The text has as many characters as the type has bytes.
    [DURATION, `"\\u0001${'\\u0000'.repeat(11)}"`, '"P1M0DT0.000S"'],
    [DATE, '-1', '"1969-12-31"'],
    [DATE, '2147483647', '2147483647'],
    [{ type: 'int', logicalType: 'time-millis' }, '86400000', '86400000'],
    [long('time-micros'), '1', '"00:00:00.000001"'],
    [long('timestamp-nanos'), '-1', '"1969-12-31T23:59:59.999999999Z"'],
    [long('timestamp-micros'), '-1', '"1969-12-31T23:59:59.999999Z"'],
    [long('timestamp-millis'), '9223372036854775807', '9223372036854775807'],
    [long('local-timestamp-nanos'), '9223372036854775807', '"2262-04-11T23:47:16.854775807"'],
    [['null', 'string', 'double'], '{"string":"FAILED"}', '"FAILED"'],
    [['string', 'double'], '{"string":"NaN"}', '{"string":"NaN"}'],
    [['int', 'long'], '{"long":1}', '{"long":1}'],
    [['string', DATE], '{"int":0}', '{"int":"1970-01-01"}'],
    [['double', PRICE], '{"bytes":"2"}', '{"bytes":0.50}'],
    [['null', record('A', { a: 'int' })], '{"A":{"a":1}}', '{"a":1}'],
    [['int', record('A', { int: 'int' })], '{"A":{"int":1}}', '{"A":{"int":1}}'],
    [['int', map], '{"map":{"a":1}}', '{"a":1}'],
    [['int', map], '{"map":{"int":1}}', '{"map":{"int":1}}'],
  ];
  for (const [type, encoded, logical] of cases) {
    const schema = avro(type);
    const bytes = schema.encode(encoded, ENCODED);
    assert.equal(schema.decode(bytes, ENCODED), encoded);
    assert.equal(schema.decode(bytes), logical);
    assert.deepEqual(schema.encode(logical, LOGICAL), bytes);
    assert.deepEqual(schema.encode(logical), bytes);
  }
});

test('a string for a decimal is rejected unless the view is stated', () => {
  for (const type of [
    PRICE,
    ['null', PRICE],
    BIG_DECIMAL,
    { ...SMALL_PRICE, type: 'fixed', name: 'F', size: 5 },
  ]) {
    const schema = avro(record('R', { amount: type }));
    for (const text of ['12.50', '12,50', '-1250', '5', 'N/A', ''])
      assert.throws(() => schema.encode(`{"amount":"${text}"}`), /\$\.amount: .* a decimal or its bytes/);
    assert.equal(schema.decode(schema.encode('{"amount":"12.50"}', LOGICAL), LOGICAL), '{"amount":12.50}');
  }
  assert.equal(avro(PRICE).encode('"12.50"', { logicalTypes: false }).toString(), '12.50');
});

test("bytes beyond a decimal's precision are rejected", () => {
  assert.throws(() => avro(SMALL_PRICE).encode('"ab"', ENCODED), /at most 2 digits before/);
});

test('other spellings of a logical value are accepted', () => {
  const withDefault = { type: 'record', name: 'R', fields: [{ name: 'a', type: PRICE, default: '2' }] };
  const cases: [unknown, string, string][] = [
    [PRICE, '1.25e1', '12.50'],
    [PRICE, '"2"', '2.00'],
    [PRICE, '12.5000', '12.50'],
    [withDefault, '{}', '{"a":0.50}'],
    [long('timestamp-millis'), '"2025-01-01 00:30+01:00"', '"2024-12-31T23:30:00.000Z"'],
    [long('timestamp-millis'), '0', '"1970-01-01T00:00:00.000Z"'],
    [DURATION, '"P1YT1H0.5S"', '"P12M0DT3600.500S"'],
  ];
  for (const [type, input, output] of cases)
    assert.equal(avro(type).decode(avro(type).encode(input, LOGICAL), LOGICAL), output);
});

test('a logical value is never rounded, wrapped around or guessed', () => {
  const cases: [unknown, ...string[]][] = [
    [SMALL_PRICE, '12.505', '100', '-100', '"12,50"', '1e999999999', '""'],
    [DATE, '"2025-02-30"', '"01/02/2025"'],
    [long('time-micros'), '"24:00:00"', '"23:59:60"'],
    [long('timestamp-millis'), '"2025-01-01T00:00:00"', '"2025-01-01T00:00:00.0001Z"'],
    [long('local-timestamp-millis'), '"2025-01-01T00:00:00Z"'],
    [long('timestamp-nanos'), '"2263-01-01T00:00:00Z"'],
    [DURATION, '"P"', '"PT4294968S"'],
    [{ type: 'string', logicalType: 'uuid' }, '"order-1"'],
  ];
  for (const [type, ...inputs] of cases)
    for (const input of inputs) assert.throws(() => avro(type).encode(input, LOGICAL), /expected a /, input);
});

test('decoding reports a value that its logical type forbids, which could not be encoded again', () => {
  const cases: [unknown, string, number][] = [
    [SMALL_PRICE, '2', 0],
    [SMALL_PRICE, 'ab', 1],
    [BIG_DECIMAL, '5', 1],
    [{ type: 'string', logicalType: 'uuid' }, '\u0002a', 1],
    [{ type: 'int', logicalType: 'time-millis' }, '\u0001', 0],
  ];
  for (const [type, bytes, count] of cases) {
    const losses: string[] = [];
    avro(type).decode(Buffer.from(bytes), { onLoss: (loss) => losses.push(loss) });
    assert.equal(losses.length, count, JSON.stringify(type));
  }
});
