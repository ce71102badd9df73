// test/interop/schema-registry/avro-oracle.test.ts compares generated cases with Avro's Java library.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Random } from '../../base/random.ts';
import { type ParsedSchema, SchemaError } from '../format.ts';
import { parseAvro } from './avro-schema.ts';

function avro(schema: unknown, dependencies: Record<string, unknown> = {}): ParsedSchema {
  const texts = Object.entries(dependencies).map(([name, json]) => [name, JSON.stringify(json)] as const);
  return parseAvro({ text: JSON.stringify(schema), dependencies: new Map(texts) });
}

const record = (name: string, ...fields: object[]): object => ({ type: 'record', name, fields });
const field = (name: string, type: unknown, extra = {}): object => ({ name, type, ...extra });
const array = (items: unknown): object => ({ type: 'array', items });
const suit = (symbols: string[], extra = {}): object => ({ type: 'enum', name: 'Suit', symbols, ...extra });
const fixed = (size: number): object => ({ type: 'fixed', name: 'Hash', size });
const hex = (digits: string): Buffer => Buffer.from(digits, 'hex');
const valueError = (message: RegExp): object => ({ name: 'SchemaError', code: 'VALUE_INVALID', message });

const LIST = record('List', field('next', ['null', 'List']));

/** A record whose only value has 2^depth leaves and no bytes. */
function doubling(depth: number, extra = {}): object {
  if (depth === 0) return record('D0');
  return record(
    `D${depth}`,
    field('a', doubling(depth - 1, extra), extra),
    field('b', `D${depth - 1}`, extra),
  );
}

test('the canonical text has a fixed layout and exact longs', () => {
  const text = `{ "fields": [{"default": 9223372036854775807, "type": {"type": "long"}, "name": "id"}],
    "owner": 1e2, /* comment */ "name": "shop.Order", "type": "record" }`;
  const schema = parseAvro({ text, dependencies: new Map() });
  assert.equal(schema.name, 'shop.Order');
  assert.equal(
    schema.canonicalText,
    '{"type":"record","name":"Order","namespace":"shop",' +
      '"fields":[{"name":"id","type":"long","default":9223372036854775807}],"owner":100.0}',
  );
});

test('referenced types stay names, except in the resolved format', () => {
  const schema = avro(array('Suit'), { suit: suit(['A']) });
  assert.equal(schema.canonicalText, '{"type":"array","items":"Suit"}');
  assert.equal(schema.formattedText('resolved'), JSON.stringify(array(suit(['A']))));
  assert.equal(schema.formattedText('serialized'), null);
  assert.equal(schema.decode(schema.encode('["A"]')), '["A"]');
});

test('normalization sorts attributes and aliases, and respells floating-point defaults', () => {
  const decimal = { type: 'bytes', a: { y: 1, x: 2 }, scale: 2, precision: 4, logicalType: 'decimal' };
  const fields = [
    field('p', decimal, { z: 1, aliases: ['r', 'q'], b: 2 }),
    field('f', 'float', { default: 1 }),
  ];
  assert.equal(
    avro({ ...record('R', ...fields), doc: '', aliases: ['T', 'S'] }).normalizedText(),
    '{"type":"record","name":"R","fields":[{"name":"p","type":{"type":"bytes","logicalType":"decimal",' +
      '"precision":4,"scale":2,"a":{"x":2,"y":1}},"aliases":["q","r"],"b":2,"z":1},' +
      '{"name":"f","type":"float","default":1.0}],"aliases":["S","T"]}',
  );
});

test('an invalid schema is rejected with the reason', () => {
  const chain = Array.from({ length: 5_000 }, (_, i) =>
    record(`C${i}`, field('next', `C${(i + 1) % 5_000}`)),
  );
  const cases: [unknown, RegExp][] = [
    ['constructor', /Undefined type "constructor"/],
    [record('R', field('a"+x+"', 'int')), /Invalid name/],
    [record('a-b.R'), /Invalid namespace "a-b"/],
    [record('R'.repeat(1_001)), /longer than 1000 characters/],
    [record('R', field('a', 'int'), field('a', 'int')), /Duplicate field a in record R/],
    [record('R', field('a', ['null', 'int'], { default: 'x' })), /field a: "x" is not a valid null or int/],
    [record('R', field('a', suit(['A'])), field('b', suit(['B']))), /Suit has two different definitions/],
    [record('R', field('a', 'R', { default: {} })), /Invalid default for field a/],
    [[array('int'), array('long')], /Duplicate type array in a union/],
    [suit(['A'], { default: 'B' }), /"B" is not a symbol of enum Suit/],
    [{ type: 'array' }, /Missing "items"/],
    [chain, /nested more than 100 levels/],
    [doubling(30, { default: {} }), /defaults expand to more than/],
  ];
  for (const [schema, message] of cases)
    assert.throws(() => avro(schema), { code: 'SCHEMA_INVALID', message });
  assert.throws(() => avro('int', { broken: 'Nothing' }), /Invalid reference broken: Undefined type/);
});

test('an incompatibility names its type and path', () => {
  const withField = (type: unknown): object => record('R', field('a', type));
  const cases: [reader: unknown, writer: unknown, expected: string[]][] = [
    ['double', ['int', 'float'], []],
    [record('b.R'), record('a.R'), []],
    [{ ...record('S'), aliases: ['R'] }, record('R'), []],
    [record('R', field('b', 'long', { aliases: ['a'] })), withField('int'), []],
    [suit(['A'], { default: 'A' }), suit(['A', 'B']), []],
    [LIST, LIST, []],
    [withField(array('int')), withField(array('long')), ['TYPE_MISMATCH /fields/0/type/items']],
    [record('S'), record('R'), ['NAME_MISMATCH /name']],
    [fixed(1), fixed(2), ['FIXED_SIZE_MISMATCH /size']],
    [suit(['A']), suit(['A', 'B']), ['MISSING_ENUM_SYMBOLS /symbols']],
    [['null', 'int'], ['null', 'string'], ['MISSING_UNION_BRANCH /']],
    [
      ['null', withField('int')],
      record('R'),
      ['MISSING_UNION_BRANCH /', 'READER_FIELD_MISSING_DEFAULT_VALUE /1/fields/0'],
    ],
  ];
  for (const [reader, writer, expected] of cases) {
    const messages = avro(reader).incompatibilitiesWith(avro(writer));
    const found = messages.map((message) =>
      message.replace(/^\{errorType:'(\w+)'.*\(path '(.*?)'\).*/, '$1 $2'),
    );
    assert.deepEqual(found, expected);
  }
  assert.match(
    avro(withField('int')).incompatibilitiesWith(avro(withField('long')))[0] ?? '',
    /Field 'a': long/,
  );
});

test('a check reports a bounded number of incompatibilities and has a bounded depth', () => {
  const stricter = JSON.parse(JSON.stringify(doubling(30)).replace('[]', '[{"name":"x","type":"int"}]'));
  assert.equal(avro(stricter).incompatibilitiesWith(avro(doubling(30))).length, 100);
  // Cycles of coprime lengths pair every type of one with every type of the other.
  const cycle = (length: number): ParsedSchema => {
    let type: unknown = 'n0.R';
    for (let i = length - 1; i >= 0; i--) type = record(`n${i}.R`, field('next', type));
    return avro(type);
  };
  assert.throws(() => cycle(31).incompatibilitiesWith(cycle(29)), /too complex to compare/);
});

test('values round-trip through their binary encoding', () => {
  const cases: [unknown, string, string][] = [
    ['long', '-9223372036854775808', 'ffffffffffffffffff01'],
    ['long', '9007199254740993', '8280808080808020'],
    ['float', '0.1', 'cdcccc3d'],
    ['double', '"-Infinity"', '000000000000f0ff'],
    ['double', '-0.0', '0000000000000080'],
    ['bytes', '"ÿa"', 'ff61'],
    [array('bytes'), '["ÿa"]', '0204ff6100'],
    [{ type: 'map', values: 'int' }, '{"__proto__":1,"1":2}', '04125f5f70726f746f5f5f0202310400'],
    [
      record('__proto__', field('__proto__', 'int'), field('toString', 'null')),
      '{"__proto__":1,"toString":null}',
      '02',
    ],
    [['null', { ...suit(['A', 'B']), namespace: 'a' }], '{"a.Suit":"B"}', '0202'],
    [[array('int'), { type: 'map', values: 'int' }], '{"map":{}}', '0200'],
    [LIST, '{"next":{"List":{"next":null}}}', '0200'],
  ];
  for (const [type, json, bytes] of cases) {
    assert.equal(avro(type).encode(json).toString('hex'), bytes);
    assert.equal(avro(type).decode(hex(bytes), { logicalTypes: false }), json);
  }
});

test('input may omit defaults and unambiguous union wrappers', () => {
  const [cat, dog] = [record('Cat', field('lives', 'int')), record('Dog', field('tricks', 'int'))];
  const cases: [unknown, string, string][] = [
    [['null', 'string'], '"a"', '{"string":"a"}'],
    [['int', 'double'], '1.5', '{"double":1.5}'],
    [[cat, dog], '{"tricks":1}', '{"Dog":{"tricks":1}}'],
    [['int', { type: 'map', values: 'string' }], '{"int":"a"}', '{"map":{"int":"a"}}'],
    [['int', { type: 'map', values: 'int' }], '{"int":1}', '{"int":1}'],
    [record('R', field('a', ['null', 'long', 'int'], { default: 1 })), '{}', '{"a":{"long":1}}'],
  ];
  for (const [type, input, output] of cases)
    assert.equal(avro(type).decode(avro(type).encode(input), { logicalTypes: false }), output);
});

test('a value that does not match is rejected with its path', () => {
  const order = record('Order', field('lines', array(['null', record('Line', field('count', 'int'))])));
  const cases: [unknown, string, RegExp][] = [
    [
      order,
      '{"lines":[null,{"count":2147483648}]}',
      /at \$\.lines\[1\]\.count: expected int, but found 2147/,
    ],
    [order, '{}', /at \$\.lines: the field is missing/],
    [order, '{"lines":[],"extra":1}', /Order has no field "extra"/],
    [order, '{"lines":', /Invalid JSON/],
    [order, '{"lines":[{"count":1,"count":2}]}', /"count" is repeated/],
    [{ type: 'map', values: 'int' }, '{"a":1,"a":2}', /"a" is repeated/],
    [['int', 'long'], '1', /matches int and long; wrap it, as in \{"int": \.\.\.\}/],
    [['null', 'int'], '[]', /expected one of \[null, int\]/],
    [[], 'null', /expected one of \[\]/],
    ['long', '9223372036854775808', /expected long/],
    ['float', '1e39', /expected float/],
    ['string', '"\\ud800"', /expected string/],
    ['bytes', '"€"', /up to U\+00FF/],
    [fixed(2), '"a"', /expected 2 bytes/],
    [suit(['A']), '"B"', /a symbol of Suit \["A"\]/],
    [LIST, `${'{"next":'.repeat(102)}null${'}'.repeat(102)}`, /nested more than 100/],
    [doubling(17, { default: {} }), '{}', /more than \d+ values/],
  ];
  for (const [type, json, message] of cases)
    assert.throws(() => avro(type).encode(json), valueError(message));
});

test('corrupt data is rejected before anything is allocated for it', () => {
  const cases: [unknown, string, RegExp][] = [
    [array('null'), 'feffffffffffffff7f00', /more than \d+ values/],
    [array('int'), 'feffffff0f', /truncated/],
    [doubling(30), '', /more than \d+ values/],
    [record('R', field('self', 'R')), '', /nested more than 100/],
    [LIST, '02'.repeat(100_000), /nested more than 100/],
    ['string', 'feffffff0f61', /truncated/],
    ['string', '01', /negative length/],
    ['long', 'ff'.repeat(11), /long is out of range/],
    ['int', 'ffffffff1f', /int is out of range/],
    ['int', '8080808080', /varint is too long/],
    ['int', '0000', /at byte 1: unexpected bytes/],
    ['boolean', '02', /invalid boolean/],
    [suit(['A']), '02', /enum index 1 is out of range/],
    [['null'], '01', /union index -1 is out of range/],
  ];
  for (const [type, bytes, message] of cases)
    assert.throws(() => avro(type).decode(hex(bytes)), valueError(message));
});

test('mutated data decodes to JSON or fails with a SchemaError', () => {
  const branches = [
    'null',
    'long',
    'string',
    'float',
    suit(['A', 'B']),
    fixed(1),
    { type: 'map', values: 'R' },
  ];
  const schema = avro(record('R', field('items', array(branches))));
  const valid = schema.encode('{"items":[null,{"long":7},"text",{"Suit":"B"},{"k":{"items":[0.5]}}]}');
  const random = new Random(1);
  let decoded = 0;
  for (let round = 0; round < 2_000; round++) {
    const payload = Buffer.from(valid);
    payload[random.below(payload.length)] = random.below(random.pick([16, 256]));
    try {
      JSON.parse(schema.decode(payload));
      decoded++;
    } catch (error) {
      assert.ok(error instanceof SchemaError, String(error));
    }
  }
  assert.ok(decoded > 200 && decoded < 1_800, `${decoded} decoded`);
});
