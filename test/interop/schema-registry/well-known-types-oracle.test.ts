// Compares the JSON of Protobuf's well-known types with that of Google's Python library.
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { test } from 'node:test';
import { parse } from '../../../src/schema/protobuf/testing/examples.ts';
import { ROOT_DIRECTORY } from '../../harness/environment.ts';
import { providePythonClient } from '../../harness/registry-clients/install.ts';
import { compileProtos } from '../../harness/registry-clients/protoc.ts';
import { run } from '../../harness/run.ts';

const PROGRAM = join(ROOT_DIRECTORY, 'test/harness/registry-clients/protobuf_oracle.py');
const IMPORTS = 'any api duration empty field_mask source_context struct timestamp type wrappers'.split(' ');

const packed = (type: string, members: object): object => ({
  '@type': `type.googleapis.com/google.protobuf.${type}`,
  ...members,
});
const OPTION = { name: 'o', value: packed('BoolValue', { value: true }) };
const FIELD = {
  kind: 'TYPE_SINT64',
  cardinality: 'CARDINALITY_REPEATED',
  number: 1,
  packed: true,
  jsonName: 'f',
};
const METHOD = { name: 'Get', requestTypeUrl: 'a', responseStreaming: true, options: [OPTION] };

const VALUES: Readonly<Record<string, readonly unknown[]>> = {
  Any: [
    {},
    packed('Empty', {}),
    packed('Mixin', { name: 'm' }),
    packed('Any', { value: packed('Duration', { value: '1s' }) }),
  ],
  Api: [{ name: 'a', methods: [METHOD], version: '1', mixins: [{ name: 'm' }], syntax: 'SYNTAX_PROTO3' }],
  BoolValue: [false, true],
  BytesValue: ['', '+/8A'],
  DoubleValue: [0, 0.1, 1e308, 'NaN', '-Infinity'],
  Duration: ['0s', '-0.000000001s', '1.500s', '-315576000000s'],
  Empty: [{}],
  Enum: [{ name: 'E', enumvalue: [{ name: 'A', number: -1 }], sourceContext: {} }],
  EnumValue: [{ name: 'A', number: 1, options: [OPTION] }],
  Field: [FIELD],
  FieldMask: ['', 'user.displayName,photo'],
  FloatValue: [0, 0.1, 'Infinity'],
  Int32Value: [0, -2147483648],
  Int64Value: ['0', '-9223372036854775808'],
  ListValue: [[], [null, 1.5, [{}]]],
  Method: [METHOD],
  Mixin: [{ name: 'm', root: 'r' }],
  NullValue: [null],
  Option: [OPTION],
  SourceContext: [{ fileName: 'a.proto' }],
  StringValue: ['', '€😀'],
  Struct: [{}, { a: null, '': { b: [false, 'x'] } }],
  Syntax: ['SYNTAX_PROTO2', 'SYNTAX_EDITIONS'],
  Timestamp: ['0001-01-01T00:00:00Z', '1969-12-31T23:59:59.999Z', '9999-12-31T23:59:59.999999999Z'],
  Type: [{ name: 'T', fields: [FIELD], oneofs: ['o'], edition: '2023' }],
  UInt32Value: [0, 4294967295],
  UInt64Value: ['0', '18446744073709551615'],
  Value: [null, 0, '', false, [], { a: 1.5 }],
};

test('every well-known type round-trips with Python, in both directions', { timeout: 900_000 }, async () => {
  const imports = IMPORTS.map((name) => `import "google/protobuf/${name}.proto";`);
  const fields = Object.keys(VALUES).map(
    (type, i) => `optional google.protobuf.${type} f${type} = ${i + 1};`,
  );
  const text = `syntax = "proto3"; ${imports.join(' ')} message M { ${fields.join(' ')} }`;
  const schema = parse(text);
  const cases = Object.entries(VALUES)
    .flatMap(([type, values]) => values.map((value) => JSON.stringify({ [`f${type}`]: value })))
    .map((json) => ({ json, hex: schema.encode(json).toString('hex', 1) }));
  const descriptors = (await compileProtos({ 'm.proto': text })).toString('base64');
  const input = JSON.stringify({ descriptors, message: 'M', cases });
  const { stdout } = await run(await providePythonClient(), [PROGRAM], { input, timeoutMs: 60_000 });
  const results = JSON.parse(stdout) as { hex: string; read: unknown; withDefaults: unknown }[];
  for (const [index, { json, hex }] of cases.entries()) {
    const python = results[index] ?? assert.fail();
    const payload = Buffer.from(`00${python.hex}`, 'hex');
    assert.deepEqual(python.read, JSON.parse(json));
    assert.deepEqual(JSON.parse(schema.decode(payload, { logicalTypes: false })), JSON.parse(json));
    assert.deepEqual(JSON.parse(schema.decode(payload, { logicalTypes: true })), python.withDefaults);
    const logical = schema.decode(schema.encode(json), { logicalTypes: true });
    assert.equal(schema.encode(logical).toString('hex', 1), hex);
  }
});
