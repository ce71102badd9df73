import assert from 'node:assert/strict';
import { test } from 'node:test';
import descriptors from 'protobufjs/ext/descriptor.js';
import { MAX_SCHEMA_DEPTH, type ParsedSchema } from '../format.ts';
import { EXAMPLES, parse, proto3 } from './testing/examples.ts';

function serialized(schema: ParsedSchema): string {
  return schema.formattedText('serialized') ?? '';
}

function descriptorText(file: object): string {
  const type = descriptors.FileDescriptorProto;
  return Buffer.from(type.encode(type.fromObject(file)).finish()).toString('base64');
}

test("the canonical text has Confluent's layout and keeps the order of messages and fields", () => {
  const schema = proto3(`package p; import "confluent/meta.proto"; option go_package = "x";
    enum E { Z = 0; } // comment
    message B { message N { reserved 3; int32 x = 1; } oneof o { E e = 3; } map<string,N> m = 2;
      string s = 1 [deprecated = true, (confluent.field_meta) = { tags: ["PII"] }]; }
    message A {}
    service S { rpc R(A) returns (stream B); }`);
  const expected = [
    'syntax = "proto3";\npackage p;\n\nimport "confluent/meta.proto";\n\noption go_package = "x";\n',
    'message B {\n  map<string, N> m = 2;\n  string s = 1 [\n    deprecated = true,',
    '    (confluent.field_meta) = {\n      tags: [\n        "PII"\n      ]\n    }\n  ];\n',
    '  oneof o {\n    E e = 3;\n  }\n\n  message N {\n    reserved 3;\n  \n    int32 x = 1;\n  }\n}',
    'message A {}\nenum E {\n  Z = 0;\n}\n\nservice S {\n  rpc R (A) returns (stream B);\n}\n',
  ];
  assert.equal(schema.canonicalText, expected.join('\n'));
  assert.equal(schema.name, 'p.B');
  assert.equal(schema.formattedText('unknown'), null);
});

for (const [name, text] of Object.entries(EXAMPLES)) {
  test(`${name} is stable as text, as a descriptor and after normalization`, () => {
    const original = parse(text, EXAMPLES);
    const stored = parse(original.canonicalText, EXAMPLES);
    assert.equal(stored.canonicalText, original.canonicalText);
    assert.equal(serialized(stored), serialized(original));
    const fromDescriptor = parse(serialized(original), EXAMPLES);
    const reloaded = parse(fromDescriptor.canonicalText, EXAMPLES);
    assert.equal(parse(serialized(reloaded), EXAMPLES).canonicalText, fromDescriptor.canonicalText);
    const normalized = original.normalizedText();
    assert.equal(fromDescriptor.normalizedText(), normalized);
    assert.equal(parse(normalized, EXAMPLES).normalizedText(), normalized);
    assert.deepEqual(original.incompatibilitiesWith(fromDescriptor), []);
    assert.deepEqual(fromDescriptor.incompatibilitiesWith(original), []);
  });
}

test('normalization qualifies names, sorts fields and merges options', () => {
  const schema = proto3(`package p; import "google/type/date.proto"; import "confluent/meta.proto";
    message M { reserved "z"; reserved 9, 7 to 8; google.type.Date d = 2;
      M m = 1 [(confluent.field_meta).tags = "T", (confluent.field_meta).doc = "D"]; }`);
  const expected = [
    'syntax = "proto3";\npackage p;\n\nimport "confluent/meta.proto";\nimport "google/type/date.proto";\n',
    'message M {\n  reserved 7 to 8;\n  reserved 9;\n  reserved "z";\n',
    '  .p.M m = 1 [(confluent.field_meta) = {\n    doc: "D",\n    tags: "T"\n  }];',
    '  .google.type.Date d = 2;\n}\n',
  ];
  assert.equal(schema.normalizedText(), expected.join('\n'));
});

test('a descriptor has the same text whether or not it spells out default JSON names', () => {
  const text = (field: object): string => {
    const messageType = [{ name: 'M', field: [{ name: 'a_b', number: 1, label: 1, type: 9, ...field }] }];
    return parse(descriptorText({ name: 'm.proto', syntax: 'proto3', messageType })).canonicalText;
  };
  assert.equal(text({}), 'syntax = "proto3";\n\nmessage M {\n  string a_b = 1;\n}\n');
  assert.equal(text({ jsonName: 'aB' }), text({}));
  assert.match(text({ jsonName: 'other' }), /\[json_name = "other"\]/);
});

test('an option that no import defines stays in the text only, and ignore_extensions drops it', () => {
  const schema = proto3('message M { string s = 1 [(x.y) = 1, (confluent.field_meta).doc = "d"]; }');
  assert.match(schema.canonicalText, /\(x\.y\) = 1/);
  for (const text of [
    parse(serialized(schema)).canonicalText,
    schema.formattedText('ignore_extensions') ?? '',
  ]) {
    assert.match(text, /confluent\.field_meta/);
    assert.doesNotMatch(text, /x\.y/);
  }
});

test('a reference replaces a built-in file, and a lone public import stands for its file', () => {
  const own = {
    'google/type/date.proto': 'syntax = "proto3"; package google.type; message Date { string iso = 1; }',
  };
  const schema = proto3('import public "google/type/date.proto";', own);
  assert.equal(schema.name, 'google.type.Date');
  assert.equal(schema.decode(schema.encode('{"iso":"x"}')), '{"iso":"x"}');
});

test('invalid schemas are rejected with the reason', () => {
  const dependencies = {
    'a.proto': 'import "b.proto"; message A {}',
    'b.proto': 'message B { extensions 5; } enum Closed { C = 1; }',
    'loop.proto': 'import "loop.proto";',
    'broken.proto': 'message {',
  };
  const cases: [string, RegExp][] = [
    ['message M { Missing m = 1; }', /Type Missing in M is not defined/],
    ['message M { constructor m = 1; }', /not defined/],
    ['import "a.proto"; message M { B b = 1; }', /"b.proto", which is not imported/],
    ['import "package.json";', /neither a reference nor a built-in/],
    ['import "__proto__";', /neither a reference nor a built-in/],
    ['import "loop.proto";', /imports itself/],
    ['import "broken.proto";', /In "broken.proto": Syntax error on line 1/],
    ['import "a.proto"; message A {}', /A is already defined in "a.proto"/],
    ['message M { int32 a = 1; int32 b = 1; }', /M.b reuses the number 1/],
    ['message M { int32 a = 1; oneof o { int32 a = 2; } }', /M.a is already defined/],
    ['message M { int32 a_b = 1; int32 aB = 2; }', /same JSON name/],
    ['message M { reserved 1 to 3; int32 a = 2; }', /reserved range and field a both use 2/],
    ['message M { reserved "a"; int32 a = 2; }', /name a is reserved/],
    ['message M { int32 a = 0; }', /between 1 and 536870911/],
    ['message M { int32 a = 19000; }', /Protobuf reserves/],
    ['message M { required int32 a = 1; }', /not allowed in proto3/],
    ['message M { int32 a = 1 [default = 1]; }', /cannot have a default/],
    ['message M { string a = 1 [packed = true]; }', /cannot be packed/],
    ['message M { map<float, string> a = 1; }', /integer, bool or string/],
    ['import "b.proto"; message M { Closed c = 1; }', /closed enum/],
    ['import "b.proto"; extend B { int32 x = 5; }', /can only extend options/],
    ['enum E { A = 1; }', /must be 0/],
    ['enum E { A = 0; B = 0; }', /allow_alias/],
    ['enum E { A = 0; } enum F { A = 0; }', /A is already defined/],
    ['enum E { A = 0; } service S { rpc R(E) returns (E); }', /E is not a message/],
    ['option java_package = 5;', /not a valid string/],
    ['\n\noption a = "x', /line 3: unterminated string/],
    ['option a = "\\q";', /invalid escape/],
    ['/* x', /unterminated comment/],
    ['message M {', /the end of the schema/],
  ];
  for (const [body, message] of cases) {
    assert.throws(() => proto3(body, dependencies), { code: 'SCHEMA_INVALID', message }, body);
  }
  const extension = 'import "b.proto"; extend B { optional int32 x = 6; }';
  assert.throws(() => parse(extension, dependencies), /not an extension number of B/);
  assert.throws(() => parse(' '), /the schema is empty/);
  assert.throws(() => parse('hello'), /neither .proto text nor a valid base64/);
  const field = [{ name: 'other', number: 1, type: 10, typeName: '.M.G' }];
  const misnamed = descriptorText({ messageType: [{ name: 'M', field, nestedType: [{ name: 'G' }] }] });
  assert.throws(() => parse(misnamed), /not named after its group/);
  const smuggled = descriptorText({ messageType: [{ name: 'A {} message B' }] });
  assert.throws(() => parse(smuggled), /not a valid name/);
});

test('nesting and formatted size are limited', () => {
  const nested = (depth: number): string => `${'message M {'.repeat(depth)}${'}'.repeat(depth)}`;
  const deepest = proto3(nested(MAX_SCHEMA_DEPTH));
  assert.equal(parse(serialized(deepest)).canonicalText, deepest.canonicalText);
  const option = `option (x) = ${'{a'.repeat(20_000)}`;
  for (const body of [nested(MAX_SCHEMA_DEPTH + 1), nested(20_000), option]) {
    assert.throws(() => proto3(body), /nested more than 100 levels/);
  }
  const wide = `option (x) = ${'{a'.repeat(90)}[${'1,'.repeat(10_000)}1]${'}'.repeat(90)};`;
  assert.throws(() => proto3(wide), /formatted schema has more than/);
});

test("protoc's own options are accepted", () => {
  const fields = 'int32 a_b = 1; int32 a__b = 2;';
  for (const body of [
    'import option "google/protobuf/cpp_file_options.proto"; option (pb.file.cpp).namespace = "n";',
    `message M { option deprecated_legacy_json_field_conflicts = true; ${fields} }`,
    `option features.json_format = LEGACY_BEST_EFFORT; message M { ${fields} }`,
  ])
    assert.equal(parse(`edition = "2026"; ${body}`).defect, null);
  assert.throws(() => parse(`edition = "2026"; message M { ${fields} }`), /same JSON name/);
});

test('a MessageSet has 31-bit extension numbers', () => {
  const text = (option: string): string =>
    `message S { ${option} extensions 4 to max; } message M { extend S { optional M m = 2147483646; } }`;
  const schema = parse(text('option message_set_wire_format = true;'));
  assert.match(parse(serialized(schema)).canonicalText, /extensions 4 to 2147483646;/);
  assert.throws(() => parse(text('')), /not an extension number/);
});

test("a code generator's features can be imported without a reference", () => {
  const schema = parse(`edition = "2023"; import "google/protobuf/cpp_features.proto";
    message M { string s = 1 [features.(pb.cpp).string_type = VIEW]; }`);
  assert.match(schema.canonicalText, /features\.\(pb\.cpp\)\.string_type = VIEW/);
  assert.doesNotMatch(parse(serialized(schema)).canonicalText, /cpp/);
});

test('a file that defines features may name a future edition', () => {
  const schema = parse(
    'message F { optional bool f = 1 [feature_support.edition_introduced = EDITION_2099]; }',
  );
  assert.match(schema.canonicalText, /EDITION_2099/);
});
