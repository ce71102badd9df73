import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ParsedSchema } from '../format.ts';
import { parse, proto3 } from './testing/examples.ts';

function differences(reader: ParsedSchema, writer: ParsedSchema): string[] {
  const summary = (text: string): string =>
    text.replace(/^\{errorType:"(\w+)".* at path '(.*)'"\}$/, '$1 $2');
  return reader.incompatibilitiesWith(writer).map(summary);
}

/** The writer's fields, the reader's fields and the differences. */
const CHANGES: [string, string, ...string[]][] = [
  ['int32 a = 1;', 'string b = 2;'],
  ['int32 a = 1;', 'uint64 renamed = 1;'],
  ['bool a = 1;', 'E a = 1;'],
  ['string a = 1;', 'bytes a = 1;'],
  ['optional string a = 1;', 'repeated string a = 1;'],
  ['map<string, int32> a = 1;', 'map<string, int64> b = 1;'],
  ['enum Gone { G = 0; }', ''],
  ['int32 a = 1;', 'oneof o { int32 a = 1; int32 b = 2; }'],
  ['oneof o { int32 a = 1; int32 b = 2; }', 'int32 a = 1; int32 b = 2;'],
  ['oneof o { int32 a = 1; int32 b = 2; }', 'oneof p { int32 a = 1; int32 b = 2; }'],
  ['oneof o { int32 a = 1; }', ''],
  ['int32 a = 1;', 'sint32 a = 1;', 'FIELD_SCALAR_KIND_CHANGED #/M/1'],
  ['float a = 1;', 'fixed32 a = 1;', 'FIELD_SCALAR_KIND_CHANGED #/M/1'],
  ['map<string, int32> a = 1;', 'map<int32, int32> a = 1;', 'FIELD_SCALAR_KIND_CHANGED #/M/1'],
  ['bytes a = 1;', 'A a = 1;', 'FIELD_KIND_CHANGED #/M/1'],
  ['repeated A a = 1;', 'map<string, A> a = 1;', 'FIELD_KIND_CHANGED #/M/1'],
  ['A a = 1;', 'M a = 1;', 'FIELD_NAMED_TYPE_CHANGED #/M/1'],
  ['optional int32 a = 1;', 'repeated int32 a = 1;', 'FIELD_NUMERIC_LABEL_CHANGED #/M/1'],
  ['message N {}', '', 'MESSAGE_REMOVED #/M/N'],
  ['oneof o { int32 a = 1; int32 b = 2; }', 'oneof o { int32 a = 1; }', 'ONEOF_FIELD_REMOVED #/M/o/2'],
  [
    'int32 a = 1; int32 b = 2;',
    'oneof o { int32 a = 1; int32 b = 2; }',
    'MULTIPLE_FIELDS_MOVED_TO_ONEOF #/M/o',
  ],
  [
    'int32 a = 1; oneof o { int32 b = 2; }',
    'oneof o { int32 a = 1; int32 b = 2; }',
    'FIELD_MOVED_TO_EXISTING_ONEOF #/M/o',
  ],
];

test("changes to a message get Confluent's verdicts", () => {
  const schema = (fields: string): ParsedSchema =>
    proto3(`message M { ${fields} } message A {} enum E { Z = 0; }`);
  for (const [writer, reader, ...expected] of CHANGES) {
    assert.deepEqual(differences(schema(reader), schema(writer)), expected, `${writer} -> ${reader}`);
  }
});

test('required fields can be neither added nor removed', () => {
  const [empty, required] = [parse('message M {}'), parse('message M { required int32 a = 1; }')];
  assert.deepEqual(differences(required, empty), ['REQUIRED_FIELD_ADDED #/M/1']);
  assert.deepEqual(differences(empty, required), ['REQUIRED_FIELD_REMOVED #/M/1']);
});

test('messages can move and be added, but the package cannot change', () => {
  const writer = proto3('package a; message M { M m = 1; }');
  assert.deepEqual(differences(proto3('package a; message N {} message M {}'), writer), []);
  assert.deepEqual(differences(proto3('package b; message M { M m = 1; }'), writer), ['PACKAGE_CHANGED #/']);
});

test('a recursive message from a reference is compared by its fields', () => {
  const schema = (type: string): ParsedSchema =>
    proto3('import "r.proto"; message M { R r = 1; }', {
      'r.proto': `syntax = "proto3"; message R { R next = 1; ${type} value = 2; }`,
    });
  assert.deepEqual(differences(schema('int64'), schema('int32')), []);
  const expected = ['FIELD_SCALAR_KIND_CHANGED #/R/2', 'FIELD_NAMED_TYPE_CHANGED #/M/1'];
  assert.deepEqual(differences(schema('string'), schema('int32')), expected);
});

test('a long chain of imported messages does not overflow the stack', () => {
  const chain = Array.from({ length: 4_000 }, (_, i) => `message R${i} { optional R${i + 1} r = 1; }`).join(
    '',
  );
  const schema = (type: string): ParsedSchema =>
    parse('import "r.proto"; message M { optional R0 r = 1; }', {
      'r.proto': `${chain} message R4000 { optional ${type} value = 1; }`,
    });
  assert.ok(differences(schema('string'), schema('int32')).includes('FIELD_SCALAR_KIND_CHANGED #/R4000/1'));
});
