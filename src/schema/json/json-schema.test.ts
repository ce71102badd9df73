import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_FULL } from '../../../test/harness/rounds.ts';
import type { ParsedSchema } from '../format.ts';
import { parseJsonSchema } from './json-schema.ts';

const DRAFT_4 = { $schema: 'http://json-schema.org/draft-04/schema#' };
const DRAFT_6 = { $schema: 'https://json-schema.org/draft-06/schema' };
const DRAFT_2019 = { $schema: 'https://json-schema.org/draft/2019-09/schema' };
const DRAFT_2020 = { $schema: 'https://json-schema.org/draft/2020-12/schema' };
const INTEGER = { type: 'integer' };

/** A string is taken as the schema's text. */
function parse(schema: unknown, dependencies: Record<string, unknown> = {}): ParsedSchema {
  const textOf = (json: unknown): string => (typeof json === 'string' ? json : JSON.stringify(json));
  const texts = Object.entries(dependencies).map(([name, json]) => [name, textOf(json)] as const);
  return parseJsonSchema({ text: textOf(schema), dependencies: new Map(texts) });
}

function assertSeparates(schema: ParsedSchema, valid: string, invalid: string): void {
  assert.equal(schema.encode(valid).toString(), valid);
  const error = { code: 'VALUE_INVALID', message: /^Invalid value at #/ };
  assert.throws(() => schema.encode(invalid), error, `${invalid} as ${schema.canonicalText.slice(0, 200)}`);
}

const valueError = (message: RegExp): object => ({ name: 'SchemaError', code: 'VALUE_INVALID', message });

test('the canonical text keeps the key order and every digit, and normalization sorts the keys', () => {
  const schema = parse(
    '{ "title": "T\\u001f", "2": [1.50, 1e3, 0.0000001, 12e-1, -0.0], "1": {"b": 9007199254740993, "a": 0} }',
  );
  assert.equal(schema.name, 'T\u001f');
  const numbers = '"2":[1.50,1E+3,1E-7,1.2,0.0]';
  assert.equal(schema.canonicalText, `{"title":"T\\u001F",${numbers},"1":{"b":9007199254740993,"a":0}}`);
  assert.equal(schema.normalizedText(), `{"1":{"a":0,"b":9007199254740993},${numbers},"title":"T\\u001F"}`);
});

test('an invalid schema is rejected with the reason', () => {
  const cases: [unknown, RegExp][] = [
    [[], /must be an object or a boolean/],
    [{ type: 'record' }, /"type" must be one or more of/],
    [{ properties: { a: 'string' } }, /must be an object or a boolean, not "string"/],
    [{ required: true }, /"required" must be an array/],
    [{ required: [1] }, /a list of property names/],
    [{ minLength: 1.5 }, /"minLength" must be an integer/],
    [{ multipleOf: 0 }, /"multipleOf" must be nonzero/],
    [{ exclusiveMinimum: true }, /must be a number/],
    [{ ...DRAFT_4, exclusiveMinimum: 1 }, /must be a boolean/],
    [{ ...DRAFT_2020, items: [{}] }, /must be an object or a boolean/],
    [{ pattern: '(' }, /not a valid regular expression/],
    [{ $ref: '#/constructor' }, /points to nothing/],
    [{ $ref: 'https://schemas.invalid/a.json' }, /not among the schema's references/],
    [{ $ref: 'file:///a.json' }, /not among the schema's references/],
    [{ $id: 'a'.repeat(3_000) }, /longer than 2048 characters/],
    [`{"allOf":[${Array(100_000).fill('{}').join()}]}`, /more than 100000 subschemas/],
  ];
  for (const [schema, message] of cases)
    assert.throws(() => parse(schema), { code: 'SCHEMA_INVALID', message });
  assert.throws(() => parse({}, { 'a.json': '{' }), /Invalid reference a.json: Invalid JSON/);
});

test('each draft has its own keywords', () => {
  const definitions = { n: INTEGER };
  const cases: [unknown, string, string][] = [
    [{ ...DRAFT_4, maximum: 3, exclusiveMaximum: true, const: 9 }, '2', '3'],
    [{ ...DRAFT_6, exclusiveMaximum: 3, if: true, else: false, not: { const: 1 } }, '2', '1'],
    [{ if: INTEGER, else: { type: 'string' } }, '1', 'null'],
    [{ $ref: '#/definitions/n', maximum: 0, definitions }, '1', '"a"'],
    [{ ...DRAFT_2019, $ref: '#/$defs/n', maximum: 0, definitions }, '0', '1'],
    [{ items: [INTEGER], additionalItems: false }, '[1]', '[1,2]'],
    [{ ...DRAFT_2020, prefixItems: [INTEGER], items: { type: 'string' } }, '[1,"a"]', '[1,2]'],
    [{ dependencies: { a: ['b'], b: { required: ['c'] } } }, '{"a":1,"b":1,"c":1}', '{"a":1,"b":1}'],
    [{ ...DRAFT_2019, dependentRequired: { a: ['b'] } }, '{"b":1}', '{"a":1}'],
    [
      { ...DRAFT_2020, allOf: [{ properties: { a: true } }], unevaluatedProperties: false },
      '{"a":1}',
      '{"b":1}',
    ],
    [{ ...DRAFT_2020, contains: INTEGER, maxContains: 1 }, '[1,"a"]', '[1,2]'],
    [{ items: { contains: { const: 'a' } } }, '[["a"]]', '[["a"],[]]'],
    [{ prefixItems: [{ format: 'date' }], dependencies: { a: ['b'] } }, '["2024-02-29"]', '["soon"]'],
    [{ ...DRAFT_2020, contains: INTEGER, unevaluatedItems: { type: 'string' } }, '[1,"a"]', '[1,null]'],
    [
      {
        ...DRAFT_2020,
        $ref: '#/$defs/base',
        $defs: { base: { properties: { kind: true } } },
        if: { properties: { kind: { const: 1 } } },
        else: { properties: { label: true } },
        unevaluatedProperties: false,
      },
      '{"kind":1}',
      '{"kind":1,"label":1}',
    ],
    [{ format: 'date' }, '"2024-02-29"', '"2023-02-29"'],
    [{ format: 'email' }, '"a@example.com"', '"a@[x:y]"'],
    [{ format: 'hostname' }, '"r3---a.example.com"', '"xn--a.example.com"'],
    [{ ...DRAFT_2020, type: 'string', format: 'date' }, '"soon"', '1'],
    [{ type: 'string', nullable: true, $async: true, id: 'x', format: 'unknown' }, '"a"', 'null'],
  ];
  for (const [schema, valid, invalid] of cases) assertSeparates(parse(schema), valid, invalid);
});

test('a stored schema without $schema that is only valid in draft 7 stays usable', () => {
  const schema = { $defs: { n: INTEGER }, items: { $ref: '#/$defs/n', required: true } };
  assert.throws(() => parse(schema), { message: /"required" must be an array/ });
  const stored = parseJsonSchema({ text: JSON.stringify(schema), dependencies: new Map() }, true);
  assert.equal(stored.defect, null);
  assertSeparates(stored, '[1]', '["a"]');
  assert.deepEqual(parse({ items: INTEGER }).incompatibilitiesWith(stored), []);
});

test('a stored schema stays usable if it misuses a meta-schema or a keyword of an earlier draft', () => {
  const meta = (fragment: string): object => ({ $ref: `http://json-schema.org/draft-07/schema#${fragment}` });
  const dependencies = new Map([['urn:meta', JSON.stringify(DRAFT_2020)]]);
  for (const mistake of [
    { properties: { a: meta('/definitions/positiveInteger') } },
    { properties: { a: meta('/title') } },
    { ...DRAFT_2020, dependencies: ['a'] },
    { $schema: 'urn:meta', items: [INTEGER] },
  ]) {
    const source = { text: JSON.stringify({ ...mistake, required: ['a'] }), dependencies };
    assert.throws(() => parseJsonSchema(source), { code: 'SCHEMA_INVALID' });
    const stored = parseJsonSchema(source, true);
    assertSeparates(stored, '{"a":1}', '{}');
    assert.deepEqual(parse({ required: ['a'] }).incompatibilitiesWith(stored), []);
  }
});

test('a repeated key is rejected, and decoding reports that it cannot be encoded', () => {
  const [schema, text] = [parse({ additionalProperties: INTEGER }), '{"a":"x","a":1}'];
  assert.throws(() => schema.encode(text), valueError(/"a" is repeated/));
  const losses: string[] = [];
  assert.equal(schema.decode(Buffer.from(text), { onLoss: (loss) => losses.push(loss) }), text);
  assert.match(losses.join(), /repeats a key/);
});

test('numbers are validated and written exactly', () => {
  const cases: [string, string, string][] = [
    ['{"items":{"maximum":9223372036854775807}}', '[9223372036854775807]', '[9223372036854775808]'],
    ['{"additionalProperties":{"multipleOf":0.01}}', '{"a":19.990}', '{"a":19.991}'],
    ['{"multipleOf":8}', '1e999999999', '1e2'],
    ['{"exclusiveMinimum":-0.1}', '-0.09999999999999999999999', '-1e-1'],
    ['{"type":"integer"}', '1.0', '9007199254740992.5'],
    ['{"enum":[9007199254740993,{"a":1,"b":0}]}', '{"b":-0,"a":1.0}', '9007199254740992'],
    ['{"uniqueItems":true}', '[9007199254740992,9007199254740993]', '[10,1e1]'],
  ];
  for (const [schema, valid, invalid] of cases) assertSeparates(parse(schema), valid, invalid);
});

test('references resolve by name, relative URI, $id, anchor and pointer', () => {
  const cases: [unknown, Record<string, unknown>][] = [
    [{ $ref: 'n.json' }, { 'n.json': INTEGER }],
    [{ $id: 'https://shop.invalid/a/root.json', $ref: './n.json' }, { 'n.json': INTEGER }],
    [{ $ref: 'https://shop.invalid/n' }, { other: { $id: 'https://shop.invalid/n', ...INTEGER } }],
    [{ $ref: 'a#/definitions/x~1y%20z' }, { a: { definitions: { 'x/y z': INTEGER } } }],
    [{ $ref: 'dir/a' }, { b: { ...DRAFT_4, id: 'urn:b', ...INTEGER }, 'dir/a': { $ref: 'b' } }],
    [
      { $id: 'same', $ref: 'a' },
      { a: { $id: 'same', $ref: '#/definitions/n', definitions: { n: INTEGER } } },
    ],
    [{ ...DRAFT_2020, $ref: '#n', $defs: { x: { $anchor: 'n', ...INTEGER } } }, {}],
    [{ $ref: '#/definitions/n', definitions: { n: INTEGER, unused: { $ref: 'missing' } } }, {}],
  ];
  for (const [schema, dependencies] of cases) assertSeparates(parse(schema, dependencies), '1', '"a"');
  for (const { $schema } of [DRAFT_4, DRAFT_6, DRAFT_2019, DRAFT_2020])
    assertSeparates(parse({ $ref: $schema }), '{"not":{"minLength":1}}', '{"not":{"minLength":-1}}');
  const tree = { ...DRAFT_2020, $dynamicAnchor: 'node', items: { $dynamicRef: '#node' } };
  const narrowTree = parse({ ...DRAFT_2020, $dynamicAnchor: 'node', $ref: 'tree', maxItems: 1 }, { tree });
  assertSeparates(narrowTree, '[[[]]]', '[[[],[]]]');
  const narrow = { ...DRAFT_2020, $dynamicAnchor: 'node', $ref: 'tree', maxItems: 1 };
  const both = parse({ properties: { a: { $ref: 'narrow' }, b: { $ref: 'tree' } } }, { tree, narrow });
  assertSeparates(both, '{"b":[[[],[]]]}', '{"a":[[[],[]]]}');
});

test('property names are only data', () => {
  const name = JSON.stringify('"]);throw 1;//\u2028');
  const schema = parse(
    `{"properties":{"__proto__":{"type":"integer"},${name}:{"const":${name}}},
      "required":["__proto__"],"additionalProperties":false}`,
  );
  assertSeparates(schema, `{"__proto__":1,${name}:${name}}`, '{"__proto__":{"polluted":1}}');
  assertSeparates(schema, '{"__proto__":1}', '{}');
  assertSeparates(parse({ required: ['constructor'] }), '{"constructor":1}', '{}');
});

test('an error names the location of the value', () => {
  const line = { properties: { count: { minimum: 1 } }, additionalProperties: false };
  const schema = parse({ properties: { lines: { items: { oneOf: [{ type: 'null' }, line] } } } });
  assert.throws(
    () => schema.encode('{"lines":[{"count":0}]}'),
    valueError(/at #\/lines\/0\/count: must be >= 1$/),
  );
  assert.throws(
    () => schema.encode('{"lines":[{"size":0}]}'),
    valueError(/additional properties \("size"\)/),
  );
});

test('a pattern that RE2 supports does not backtrack', () => {
  assertSeparates(parse({ pattern: '^(a+)+$' }), '"aaa"', `"${'a'.repeat(10_000)}!"`);
  assertSeparates(parse({ pattern: '(?i)^\\u0041$' }), '"a"', '"b"');
});

test("patterns may use ECMAScript's and Java's features that RE2 lacks", () => {
  for (const [pattern, matching, other] of [
    ['^(?!a)', 'b', 'a'],
    ['(a)\\1', 'aa', 'ab'],
    ['^a++b', 'aab', 'b'],
    ['^\\p{Letter}+$', 'é', 'p{Letter}'],
    ['^[\\u{1F600}-\\u{1F64F}]$', '😀', 'u'],
    ['^(?=.)[\\w-.]\\_$', '-_', '!_'],
    ['^(?:a{1000}){200}', 'a'.repeat(200_000), 'a'],
  ])
    assertSeparates(parse({ pattern }), `"${matching}"`, `"${other}"`);
});

test('catastrophic backtracking is interrupted', { skip: !IS_FULL }, () => {
  const schema = parse({ pattern: '^(?=a)(a+)+$' });
  assert.throws(() => schema.encode(`"${'a'.repeat(100)}!"`), valueError(/backtracks too much/));
});

test('validation is bounded', () => {
  const definitions: Record<string, unknown> = { d40: false };
  for (let i = 0; i < 40; i++) {
    const next = { $ref: `#/definitions/d${i + 1}` };
    definitions[`d${i}`] = { anyOf: [next, next] };
  }
  const exponential = parse({ $ref: '#/definitions/d0', definitions });
  assert.throws(() => exponential.encode('1'), valueError(/takes more than \d+ steps/));
  assert.throws(() => parse({ $ref: '#' }).encode('1'), valueError(/Cannot validate/));
});

test('a schema with thousands of properties validates', () => {
  const properties = Object.fromEntries(Array.from({ length: 3_000 }, (_, i) => [`p${i}`, INTEGER]));
  const schema = parse({ properties, additionalProperties: false });
  assertSeparates(schema, '{"p2999":1}', '{"p2999":"a"}');
  assertSeparates(schema, '{}', '{"q":1}');
});

test('a long chain of references validates', () => {
  const links = Array.from({ length: 500 }, (_, i) => ({
    type: 'array',
    items: { $ref: `#/$defs/${i + 1}` },
  }));
  const chain = parse({ $ref: '#/$defs/0', $defs: Object.fromEntries([...links, INTEGER].entries()) });
  assertSeparates(chain, '[[]]', '[[1]]');
});

test('decoding returns any JSON unchanged and rejects everything else', () => {
  const schema = parse(INTEGER);
  assert.equal(schema.decode(Buffer.from('{ "a": 1.10 }')), '{ "a": 1.10 }');
  assert.throws(() => schema.decode(Buffer.from('{"a"')), valueError(/Invalid JSON/));
  assert.throws(() => schema.decode(Buffer.from([0x22, 0xff, 0x22])), valueError(/not UTF-8/));
});
