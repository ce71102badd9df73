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
