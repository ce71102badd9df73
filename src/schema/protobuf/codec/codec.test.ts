import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MAX_SCHEMA_DEPTH, type ParsedSchema, type ValueOptions } from '../../format.ts';
import { EXAMPLES, parse, proto3 } from '../testing/examples.ts';

const IMPORTS = ['any', 'duration', 'field_mask', 'struct', 'timestamp', 'wrappers']
  .map((name) => `import "google/protobuf/${name}.proto";`)
  .join('');

/** Returns a schema whose only message has the field `v = 1`. */
function withField(type: string): ParsedSchema {
  return proto3(`package google.protobuf; ${IMPORTS} message M { ${type} v = 1; } enum E { A = 0; B = 1; }`);
}

const MINIMAL = { logicalTypes: false };

function decodeHex(schema: ParsedSchema, hex: string, options: ValueOptions = MINIMAL): string {
  return schema.decode(Buffer.from(hex, 'hex'), options);
}

/** A type, a JSON value and the encoding of the field. */
const VALUES = [
  ['int32', '-1', '08ffffffffffffffffff01'],
  ['uint32', '4294967295', '08ffffffff0f'],
  ['sint32', '-2', '0803'],
  ['int64', '"-9223372036854775808"', '0880808080808080808001'],
  ['uint64', '"18446744073709551615"', '08ffffffffffffffffff01'],
  ['sint64', '"-9007199254740993"', '088180808080808020'],
  ['fixed64', '"18446744073709551614"', '09feffffffffffffff'],
  ['sfixed64', '"-2"', '09feffffffffffffff'],
  ['sfixed32', '-2', '0dfeffffff'],
  ['float', '0.1', '0dcdcccc3d'],
  ['double', '"-Infinity"', '09000000000000f0ff'],
  ['double', '-0', '090000000000000080'],
  ['string', '"é"', '0a02c3a9'],
  ['bytes', '"AP8="', '0a0200ff'],
  ['E', '"B"', '0801'],
  ['E', '7', '0807'],
  ['optional bool', 'false', '0800'],
  ['repeated int32', '[1,2]', '0a020102'],
  ['map<bool, int32>', '{"false":0}', '0a0408001000'],
  ['map<string, int32>', '{"__proto__":1}', '0a0d0a095f5f70726f746f5f5f1001'],
  ['Timestamp', '"1970-01-01T00:00:01.000000002Z"', '0a0408011002'],
  ['Duration', '"-0.000000001s"', '0a0b10ffffffffffffffffff01'],
  ['FieldMask', '"aB,c"', '0a080a03615f620a0163'],
  ['Int64Value', '"0"', '0a00'],
  ['Value', 'null', '0a020800'],
  ['Struct', '{"a":[true]}', '0a0d0a0b0a0161120632040a022001'],
  ['Any', '{"@type":"x/y","@bytes":"AQ=="}', '0a080a03782f79120101'],
] as const;

test('values follow the wire format and the proto3 JSON mapping', () => {
  for (const [type, json, hex] of VALUES) {
    const schema = withField(type);
    assert.equal(schema.encode(`{"v":${json}}`).toString('hex'), `00${hex}`, type);
    assert.equal(decodeHex(schema, `00${hex}`), `{"v":${json}}`, type);
  }
});

test('other spellings of a value are accepted', () => {
  const anyDuration = '{"@type":"t/google.protobuf.Duration","value":"1.500s"}';
  const anyMessage = '{"@type":"t/google.protobuf.M","v":{}}';
  for (const [type, input, output] of [
    ['int64', '9007199254740993', '{"v":"9007199254740993"}'],
    ['int32', '"1.5e2"', '{"v":150}'],
    ['int32', '0', '{}'],
    ['M', 'null', '{}'],
    ['bytes', '"-_8"', '{"v":"+/8="}'],
    ['Timestamp', '"2024-01-01T01:00:00.5+01:00"', '{"v":"2024-01-01T00:00:00.500Z"}'],
    ['Any', anyDuration, `{"v":${anyDuration}}`],
    ['Any', anyMessage, `{"v":${anyMessage}}`],
  ] as const) {
    const schema = withField(type);
    assert.equal(schema.decode(schema.encode(`{"v":${input}}`), MINIMAL), output);
  }
});

test('a value that does not match is rejected with its path', () => {
  for (const [type, json, message] of [
    ['int32', '2147483648', /^\$\.v: expected int32/],
    ['uint64', '-1', /expected uint64/],
    ['int64', '1.5', /expected int64/],
    ['float', '1e39', /expected float/],
    ['bytes', '"*"', /base64/],
    ['E', '"C"', /a value of google.protobuf.E/],
    ['repeated string', '["a",null]', /^\$\.v\[1\]: expected string/],
    ['M', '{"w":1}', /^\$\.v: google.protobuf.M has no field "w"/],
    ['map<int64, int32>', '{"1":1,"1.0":2}', /^\$\.v\["1.0"\]: the key is repeated/],
    ['Timestamp', '"2023-02-30T00:00:00Z"', /RFC 3339/],
    ['Any', '{"@type":"t/Unknown"}', /a message of this schema/],
  ] as const) {
    assert.throws(() => withField(type).encode(`{"v":${json}}`), { code: 'VALUE_INVALID', message });
  }
  const oneof = proto3('message M { oneof o { int32 a = 1; int32 b = 2; } }');
  assert.throws(() => oneof.encode('{"a":1,"b":2}'), /only one of a and b/);
  assert.throws(() => oneof.encode('{"a":1,"a":2}'), /"a" is repeated/);
  assert.throws(() => parse(EXAMPLES['proto2.proto'] ?? '').encode('{}'), /required field id is missing/);
});

test('groups, extensions and edition features determine the encoding', () => {
  for (const [name, json, hex] of [
    [
      'proto2.proto',
      '{"id":"0","item":[{"sku":"a"}],"[acme.legacy.notes]":["n"]}',
      '000800530a016154a206016e',
    ],
    [
      'edition2023.proto',
      '{"explicit":0,"expanded":[1,2],"packed":[1],"child":{}}',
      '001000180118022201012b2c',
    ],
  ] as const) {
    const schema = parse(EXAMPLES[name] ?? '');
    assert.equal(schema.encode(json).toString('hex'), hex);
    assert.equal(decodeHex(schema, hex), json);
  }
});

test('edition 2026 gives enum values custom JSON strings, also after a trip through the descriptor', () => {
  const schema = parse(`
    edition = "2026";
    import "google/protobuf/json_enumvalue_options.proto";
    export message Parcel { repeated Size sizes = 1; }
    local enum Size {
      SIZE_UNSPECIFIED = 0;
      SIZE_SMALL = 1 [(pb.enumvalue.json).string = "small"];
      SIZE_LARGE = 2 [(pb.enumvalue.json) = { string: "x large" }];
    }`);
  const json = '{"sizes":["SIZE_UNSPECIFIED","small","x large"]}';
  for (const each of [schema, parse(schema.formattedText('serialized') ?? '')]) {
    assert.equal(each.encode(json).toString('hex'), '000a03000102');
    assert.equal(decodeHex(each, '000a03000102'), json);
  }
});

test('decoding merges messages and keeps the last member of a oneof', () => {
  const schema = proto3('message M { M m = 1; repeated int32 r = 2; oneof o { int32 a = 3; int32 b = 4; } }');
  assert.equal(decodeHex(schema, '00' + '0a0410011805' + '0a051201022006'), '{"m":{"r":[1,2],"b":6}}');
});

test('unknown fields appear only in the logical view, and survive an edit at every level', () => {
  const schema = proto3('message M { M m = 1; optional int32 a = 2; }');
  const hex = '00' + '0a027801' + '7802' + '1005' + '73080174';
  assert.equal(decodeHex(schema, hex), '{"m":{},"a":5}');
  const json = decodeHex(schema, hex, { logicalTypes: true, onLoss: assert.fail });
  assert.equal(json, '{"m":{"@unknown":"eAE="},"a":5,"@unknown":"eAJzCAF0"}');
  assert.equal(schema.encode(json.replace(':5', ':6')).toString('hex'), '000a0278011006780273080174');
  // Truncated, the known field 2, and not base64.
  for (const bytes of ['eA==', 'EAU=', '?'])
    assert.throws(() => schema.encode(`{"m":{"@unknown":"${bytes}"}}`), /\$\.m\.@unknown/);
});

test('unknown fields between known ones are collected in order', () => {
  const json = decodeHex(withField('int32'), `00${'780108057002'.repeat(100)}`, { logicalTypes: true });
  const unknown = Buffer.from('78017002'.repeat(100), 'hex').toString('base64');
  assert.deepEqual(JSON.parse(json), { v: 5, '@unknown': unknown });
});

test('decoding reports the data that its JSON lacks', () => {
  for (const [type, hex, logicalTypes, expected] of [
    ['int32', '7801', false, /omits fields/],
    ['map<int32, int32>', '0a027801', true, /omits fields/],
    ['Timestamp', '0a027801', true, /omits fields/],
    ['Any', '0a027801', true, /omits fields/],
    ['FieldMask', '0a040a026142', true, /cannot represent/],
    ['FieldMask', '0a050a03615f62', true, /^$/],
    ['Value', '0a00', true, /cannot represent/],
    ['Value', '0a0911000000000000f87f', true, /cannot represent/],
    ['Value', '0a020800', true, /^$/],
  ] as const) {
    const losses: string[] = [];
    decodeHex(withField(type), `00${hex}`, { logicalTypes, onLoss: (loss) => losses.push(loss) });
    assert.match(losses.join(), expected, `${type} ${hex}`);
  }
});

test('fields that share a JSON name have distinct keys, and the shared name is rejected', () => {
  const schema = parse('package p; message M { optional int32 foo_bar = 1; optional int32 fooBar = 2; }');
  const json = '{"foo_bar":1,"[p.M.fooBar]":2}';
  assert.equal(decodeHex(schema, '0008011002', { onLoss: assert.fail }), json);
  assert.equal(schema.encode(json).toString('hex'), '0008011002');
  assert.equal(schema.encode(schema.sample()).toString('hex'), '0008001000');
  assert.throws(() => schema.encode('{"fooBar":1}'), /several fields; use "foo_bar" or "\[p.M.fooBar\]"/);
});

test('message indexes select the message', () => {
  const schema = proto3(`package p; message A { int32 a = 1; }
    message B { map<string, string> m = 1; message C { int32 c = 1; } }`);
  assert.equal(decodeHex(schema, '02000801'), '{"a":1}');
  for (const name of ['p.B.C', '.p.B.C', 'B.C']) {
    assert.equal(schema.encode('{"c":1}', { messageName: name }).toString('hex'), '0402000801');
  }
  // With and without counting the map entry.
  for (const hex of ['0402000801', '0402020801']) assert.equal(decodeHex(schema, hex), '{"c":1}');
  const entryFirst = proto3(
    'message B { message E { option map_entry = true; int32 key = 1; int32 value = 2; } message C { int32 c = 1; } }',
  );
  for (const hex of ['0400000801', '0400020801']) assert.equal(decodeHex(entryFirst, hex), '{"c":1}');
  assert.throws(() => schema.encode('{}', { messageName: 'D' }), /no message D/);
  for (const hex of ['', '01', '0204', '04', 'feffffff0f', '0008', '000a05', '000000']) {
    assert.throws(() => decodeHex(schema, hex), { code: 'VALUE_INVALID' }, hex);
  }
});

test('names of Object.prototype are ordinary names', () => {
  const schema =
    proto3(`package __proto__; message constructor { toString __proto__ = 1 [json_name = "__proto__"]; }
    message toString { int32 hasOwnProperty = 1; }`);
  const json = '{"__proto__":{"hasOwnProperty":1}}';
  assert.equal(schema.decode(schema.encode(json), MINIMAL), json);
});

test('the nesting of values is limited', () => {
  const schema = parse(EXAMPLES['edition2023.proto'] ?? '');
  const hex = (depth: number): string => `00${'2b'.repeat(depth - 1)}${'2c'.repeat(depth - 1)}`;
  assert.equal(
    schema.encode(decodeHex(schema, hex(MAX_SCHEMA_DEPTH))).toString('hex'),
    hex(MAX_SCHEMA_DEPTH),
  );
  assert.throws(() => decodeHex(schema, hex(MAX_SCHEMA_DEPTH + 1)), /nested more than 100 levels/);
  assert.throws(
    () => withField('Value').encode(`{"v":${'['.repeat(60)}${']'.repeat(60)}}`),
    /nested more than/,
  );
});

test('a message that is nested after a map is not decoded as its sibling', () => {
  const schema = proto3(`message O {
    map<string, string> m = 1; message A { string a = 1; int32 x = 2; } message B { int32 b = 1; int32 y = 2; } }`);
  // [0, 1] is A if the map entry counts, and otherwise B.
  assert.equal(decodeHex(schema, '0400020a0178'), '{"a":"x"}');
  assert.equal(decodeHex(schema, '0400020801'), '{"b":1}');
  assert.throws(() => decodeHex(schema, '0400021001'), /select O\.A or O\.B/);
  assert.equal(
    schema.decode(Buffer.from('0400021001', 'hex'), { ...MINIMAL, messageName: 'O.A' }),
    '{"x":1}',
  );
  assert.equal(decodeHex(schema, '0400001001'), '{"x":1}');
  assert.equal(decodeHex(schema, '0400041001'), '{"y":1}');
});

test('the logical view includes the defaults of fields without presence', () => {
  const schema = proto3(`enum E { NEW = 0; }
    message M { E e = 1; int64 n = 2; repeated M r = 3; optional int32 o = 4; M m = 5; oneof c { bool b = 6; } }`);
  const json = schema.decode(Buffer.of(0));
  assert.equal(json, '{"e":"NEW","n":"0","r":[]}');
  assert.deepEqual(schema.encode(json), Buffer.of(0));
});

test('the extensions of a MessageSet are encoded as items', () => {
  const schema = parse(`message S { option message_set_wire_format = true; extensions 4 to max; }
    message M { optional int32 a = 1; } extend S { optional M m = 2147483646; }`);
  const json = '{"[m]":{"a":7}}';
  const [number, bytes] = ['10feffffff07', '1a020807'];
  assert.equal(schema.encode(json).toString('hex'), `000b${number}${bytes}0c`);
  assert.equal(decodeHex(schema, `000b${number}${bytes}0c`), json);
  assert.equal(
    decodeHex(schema, `000b${bytes}${number}0c0b1005${bytes}0c`, { logicalTypes: true }),
    '{"[m]":{"a":7},"@unknown":"CxAFGgIIBww="}',
  );
  assert.throws(() => decodeHex(schema, `000b${number}${bytes}`), { code: 'VALUE_INVALID' });
});
