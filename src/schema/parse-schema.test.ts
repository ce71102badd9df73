import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_SCHEMA_BYTES, SCHEMA_TYPES, type SchemaSource, type SchemaType } from './format.ts';
import { parseSchema, parseStoredSchema } from './parse-schema.ts';

const source = (text: string, dependencies: [string, string][] = []): SchemaSource => ({
  text,
  dependencies: new Map(dependencies),
});
const invalid = (message: RegExp): object => ({ name: 'SchemaError', code: 'SCHEMA_INVALID', message });

test('every format rejects garbage with a SchemaError', () => {
  for (const type of SCHEMA_TYPES) {
    for (const text of ['{', '7', '\u0000', '['.repeat(100_000)]) {
      assert.throws(() => parseSchema(type, source(text)), invalid(/./), `${type} ${text.slice(0, 9)}`);
    }
  }
  assert.throws(() => parseSchema('constructor' as SchemaType, source('{}')), invalid(/Unknown schema type/));
});

test('the size of a schema is limited in bytes', () => {
  assert.equal(parseSchema('JSON', source('{}'.padEnd(MAX_SCHEMA_BYTES))).canonicalText, '{}');
  const text = `{"title":"${'é'.repeat(MAX_SCHEMA_BYTES / 2)}"}`;
  assert.throws(
    () => parseSchema('JSON', source(text)),
    invalid(/has 1000012 bytes; the maximum is 1000000/),
  );
});

test('the size of references is limited, singly and together', () => {
  const largest = '{}'.padEnd(MAX_SCHEMA_BYTES);
  assert.throws(() => parseSchema('JSON', source('{}', [['a', `${largest} `]])), invalid(/^Reference a has/));
  const many = Array.from({ length: 11 }, (_, index): [string, string] => [`r${index}`, largest]);
  assert.throws(() => parseSchema('JSON', source('{}', many)), invalid(/all references/));
});

test('a schema is rejected if its canonical text would be too large to parse again', () => {
  const text = `{"type":"int","numbers":[${Array(200_000).fill('1e6').join()}]}`;
  assert.throws(() => parseSchema('AVRO', source(text)), invalid(/canonical text/));
});

test('a stored schema may have mistakes that a new one may not', () => {
  const lax = source(
    '{"type":"record","name":"my-app.Café","fields":[{"name":"a","type":"string","default":null}]}',
  );
  assert.throws(() => parseSchema('AVRO', lax), invalid(/Invalid name/));
  const stored = parseStoredSchema('AVRO', lax);
  assert.equal(stored.decode(stored.encode('{"a":"x"}')), '{"a":"x"}');
  assert.throws(() => stored.encode('{}'), /at \$\.a: expected string, but found null/);
});

test('schemas of different types are incompatible', () => {
  const [avro, json] = [parseSchema('AVRO', source('"string"')), parseSchema('JSON', source('{}'))];
  assert.deepEqual(avro.incompatibilitiesWith(json), ['Incompatible because of different schema type']);
  assert.deepEqual(json.incompatibilitiesWith(avro), ['Incompatible because of different schema type']);
});

test('a stored Avro schema may have any names', () => {
  const text = '{"type":"record","name":"1st","fields":[{"name":"unit price","type":"int"}]}';
  const stored = parseStoredSchema('AVRO', source(text));
  assert.equal(stored.decode(stored.encode('{"unit price":1}')), '{"unit price":1}');
});

test('a Protobuf schema that only Confluent accepts is fully usable once stored, also as a reference', () => {
  for (const body of [
    'import "validate.proto"; message M { string a = 1 [(validate.rules).string.min_len = 1]; }',
    'package my-app.db; message M { string a = 1; }',
    'message M { string a = 1; B b = 2; } enum A { UNKNOWN = 0; B = 1; } enum B { UNKNOWN = 0; }',
    'message M { string a = 1 [deprecated = "yes", default = 5, packed = true]; reserved 1; oneof o {} }',
    'message M { string a = 1 [(pattern) = "\\d"]; int32 b_c = 2; int32 bC = 19000; } enum E { ONE = 1; }',
  ]) {
    const text = `syntax = "proto3"; ${body}`;
    assert.throws(() => parseSchema('PROTOBUF', source(text)), invalid(/./), body);
    const stored = parseStoredSchema('PROTOBUF', source(text));
    for (const other of [stored.normalizedText(), stored.formattedText('serialized') ?? '']) {
      const copy = parseStoredSchema('PROTOBUF', source(other));
      assert.equal(copy.decode(stored.encode('{"a":"x"}'), { logicalTypes: false }), '{"a":"x"}', body);
      assert.deepEqual(copy.incompatibilitiesWith(stored), []);
    }
    assert.equal(parseSchema('PROTOBUF', source('import public "m";', [['m', text]])).name, stored.name);
  }
});

test('a stored Protobuf schema may use a built-in type that it does not import', () => {
  const stored = parseStoredSchema(
    'PROTOBUF',
    source('message M { optional google.protobuf.Duration d = 1; }'),
  );
  assert.equal(stored.decode(stored.encode('{"d":"5s"}')), '{"d":"5s"}');
});

test('a stored schema with unresolved types has a canonical text, but no verdict on compatibility', () => {
  const json = parseStoredSchema('JSON', source('{ "$ref": "missing.json" }'));
  const proto = parseStoredSchema('PROTOBUF', source('message M { optional missing m = 1; }'));
  assert.equal(json.canonicalText, '{"$ref":"missing.json"}');
  assert.equal(json.decode(Buffer.from('[1]')), '[1]');
  assert.match(proto.canonicalText, /\n {2}optional missing m = 1;\n/);
  for (const schema of [json, proto]) {
    assert.match(schema.defect ?? '', /missing/);
    assert.throws(() => schema.incompatibilitiesWith(schema), invalid(/missing/));
    assert.throws(() => schema.encode('{}'), { code: 'VALUE_INVALID', message: /missing/ });
  }
});

test('a number is rejected if its canonical text could not be parsed again', () => {
  const proto = `message M { reserved 1${'0'.repeat(24)}; }`;
  assert.throws(() => parseStoredSchema('PROTOBUF', source(proto)), invalid(/out of range/));
  assert.throws(() => parseStoredSchema('JSON', source('{"const":12e999999999}')), invalid(/out of range/));
});

test('the names of a stored Avro schema are escaped in decoded values', () => {
  const fields = [{ name: 'dir\\name', type: { type: 'enum', name: 'Size', symbols: ['12"'] } }];
  const schema = parseStoredSchema('AVRO', source(JSON.stringify({ type: 'record', name: 'R', fields })));
  assert.deepEqual(JSON.parse(schema.decode(Buffer.of(0))), { 'dir\\name': '12"' });
});
