import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseJsonSchema } from './json-schema.ts';

/** The old schema, the new one, and the differences that keep the new one from reading old data. */
type Row = [writer: unknown, reader: unknown, ...expected: string[]];

const STRING = { type: 'string' };
const INTEGER = { type: 'integer' };
const NUMBER = { type: 'number' };
const MODERN = { $schema: 'https://json-schema.org/draft/2020-12/schema' };

const open = (properties: object, extra = {}): object => ({ type: 'object', properties, ...extra });
const closed = (properties: object, extra = {}): object =>
  open(properties, { additionalProperties: false, ...extra });
const array = (extra: object): object => ({ type: 'array', ...extra });
const ref = (name: string | number): object => ({ $ref: `#/definitions/${name}` });

function differences(writer: unknown, reader: unknown): string[] {
  const [before, after] = [writer, reader].map((schema) =>
    parseJsonSchema({ text: JSON.stringify(schema), dependencies: new Map() }),
  );
  assert.ok(before && after);
  const messages = after.incompatibilitiesWith(before);
  return messages.map((message) =>
    message.replace(/^\{errorType:'(\w+)'(?:.*\(path '(.*)'\))?.*/, '$1 $2').trim(),
  );
}

function check(rows: readonly Row[]): void {
  for (const [writer, reader, ...expected] of rows) {
    assert.deepEqual(differences(writer, reader), expected, JSON.stringify({ writer, reader }));
    assert.deepEqual(differences(reader, reader), [], JSON.stringify(reader));
  }
}

test('types may widen', () => {
  check([
    [STRING, { ...STRING, title: 't', description: 'd', default: 'x', discriminator: {} }],
    [STRING, {}],
    [false, STRING],
    [INTEGER, NUMBER],
    [STRING, { type: ['null', 'string'] }],
    [
      { ...STRING, 'connect.type': 'bytes' },
      { ...NUMBER, 'connect.type': 'bytes' },
    ],
    [NUMBER, INTEGER, 'TYPE_NARROWED #/'],
    [true, STRING, 'TYPE_CHANGED #/'],
    [{ maxLength: 1 }, STRING, 'TYPE_NARROWED #/'],
    [{ type: ['null', 'string'] }, STRING, 'TYPE_CHANGED #/'],
  ]);
});

test('every bound may be relaxed or removed, but not added or tightened', () => {
  const bounds: [type: string, keyword: string, name: string][] = [
    ['string', 'maxLength', 'MAX_LENGTH'],
    ['string', 'minLength', 'MIN_LENGTH'],
    ['number', 'maximum', 'MAXIMUM'],
    ['number', 'minimum', 'MINIMUM'],
    ['integer', 'exclusiveMaximum', 'EXCLUSIVE_MAXIMUM'],
    ['integer', 'exclusiveMinimum', 'EXCLUSIVE_MINIMUM'],
    ['array', 'maxItems', 'MAX_ITEMS'],
    ['array', 'minItems', 'MIN_ITEMS'],
    ['object', 'maxProperties', 'MAX_PROPERTIES'],
    ['object', 'minProperties', 'MIN_PROPERTIES'],
  ];
  for (const [type, keyword, name] of bounds) {
    const [low, high] = [2, 10].map((limit) => ({ type, [keyword]: limit }));
    const [tight, loose, change] = name.includes('MAX') ? [low, high, 'DECREASED'] : [high, low, 'INCREASED'];
    check([
      [tight, loose],
      [tight, { type }],
      [loose, tight, `${name}_${change} #/${keyword}`],
      [{ type }, loose, `${name}_ADDED #/${keyword}`],
    ]);
  }
});

test('patterns, multiples, enums and constants may only admit more', () => {
  check([
    [{ ...STRING, pattern: 'a' }, STRING],
    [STRING, { ...STRING, pattern: 'a' }, 'PATTERN_ADDED #/pattern'],
    [{ pattern: 'a' }, { pattern: 'b' }, 'PATTERN_CHANGED #/pattern'],
    [{ multipleOf: 0.3 }, { multipleOf: 0.1 }],
    [{ multipleOf: 0.1 }, { multipleOf: 0.3 }, 'MULTIPLE_OF_EXPANDED #/multipleOf'],
    [{ multipleOf: 2 }, { multipleOf: 3 }, 'MULTIPLE_OF_CHANGED #/multipleOf'],
    [NUMBER, { multipleOf: 3 }, 'MULTIPLE_OF_ADDED #/multipleOf'],
    [{ enum: [{ a: 1, b: 2 }] }, { enum: [null, { b: 2, a: 1 }] }],
    [{ enum: [1, 2] }, { enum: [1] }, 'ENUM_ARRAY_NARROWED #/enum'],
    [{ enum: [1, 2] }, { enum: [1, 3] }, 'ENUM_ARRAY_CHANGED #/enum'],
    [
      { ...STRING, const: 'a' },
      { ...STRING, enum: ['a', 'b'] },
    ],
    [{ ...STRING, const: 'a' }, { anyOf: [{ ...STRING, const: 'a' }, { type: 'null' }] }],
    [{ enum: [1, 2] }, { const: 1 }, 'ENUM_ARRAY_NARROWED #/const'],
    [{ const: 1 }, { const: '1' }, 'ENUM_ARRAY_CHANGED #/const'],
    [
      { ...STRING, enum: ['a'] },
      { ...STRING, enum: ['a', 'b'] },
    ],
    [{ ...STRING, enum: ['a'] }, STRING],
    [{ ...STRING, enum: ['a'] }, { ...STRING, enum: ['b'] }, 'COMBINED_TYPE_SUBSCHEMAS_CHANGED #/'],
  ]);
});

test('an open content model allows removing properties, and a closed one adding them', () => {
  const required = { required: ['a'] };
  const withDefault = { a: { ...STRING, default: '' } };
  check([
    [open({ a: STRING }), open({})],
    [open({}), open({ a: {} })],
    [open({}), open({ a: STRING }), 'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a'],
    [open({}), open({ a: STRING }, required), 'REQUIRED_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a'],
    [
      open({}),
      open(withDefault, required),
      'REQUIRED_PROPERTY_WITH_DEFAULT_ADDED_TO_OPEN_CONTENT_MODEL #/properties/a',
    ],
    [closed({}), closed({ a: STRING })],
    [closed({}), closed(withDefault, required)],
    [
      closed({}),
      closed({ a: STRING }, required),
      'REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL #/properties/a',
    ],
    [closed({ a: false }), closed({})],
    [closed({ a: STRING }), closed({}), 'PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL #/properties/a'],
    [closed({}), open({})],
    [open({}), closed({}), 'ADDITIONAL_PROPERTIES_REMOVED #/additionalProperties'],
    [open({ a: STRING }, required), open({ a: STRING })],
    [open({ a: STRING }), open(withDefault, required)],
    [open({ a: STRING }), open({ a: STRING }, required), 'REQUIRED_ATTRIBUTE_ADDED #/required/a'],
    [
      open({ a: open({ b: STRING }) }),
      open({ a: open({ b: NUMBER }) }),
      'TYPE_CHANGED #/properties/a/properties/b',
    ],
  ]);
});

test('a partially open content model must cover added and removed properties', () => {
  const notCovered = (change: string): string[] => [
    'TYPE_CHANGED #/properties/n',
    `PROPERTY_${change}_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/n`,
  ];
  const models = [
    { additionalProperties: INTEGER },
    { patternProperties: { '^s': STRING, '^n': INTEGER } },
    { ...MODERN, unevaluatedProperties: INTEGER },
  ];
  for (const model of models) {
    check([
      [open({}, model), open({ n: NUMBER }, model)],
      [open({ n: INTEGER }, model), open({}, model)],
      [open({}, model), open({ n: STRING }, model), ...notCovered('ADDED')],
      [open({ n: STRING }, model), open({}, model), ...notCovered('REMOVED')],
    ]);
  }
  const unevaluated = (value: unknown): object => open({}, { ...MODERN, unevaluatedProperties: value });
  const unknownClass = { patternProperties: { '\\p{Nothing}': STRING } };
  const lookahead = { patternProperties: { '^(?!x)': STRING } };
  check([
    [open({}), { additionalProperties: STRING }, 'ADDITIONAL_PROPERTIES_NARROWED #/additionalProperties'],
    [
      { additionalProperties: NUMBER },
      { additionalProperties: INTEGER },
      'TYPE_NARROWED #/additionalProperties',
    ],
    [unevaluated(false), unevaluated(STRING)],
    [unevaluated(STRING), unevaluated(false), 'UNEVALUATED_PROPERTIES_REMOVED #/unevaluatedProperties'],
    [unevaluated(true), unevaluated(STRING), 'UNEVALUATED_PROPERTIES_NARROWED #/unevaluatedProperties'],
    [open({}, lookahead), open({ a: STRING }, lookahead)],
    [
      open({}, lookahead),
      open({ x: INTEGER }, lookahead),
      'OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL #/properties/x',
    ],
    [
      open({}, lookahead),
      open({ a: INTEGER }, lookahead),
      'TYPE_CHANGED #/properties/a',
      'PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/properties/a',
    ],
  ]);
  assert.throws(
    () => differences(open({}, unknownClass), open({ a: STRING }, unknownClass)),
    /SchemaError.*unsupported syntax/,
  );
});

test('dependencies may only shrink', () => {
  const needs = (a: unknown): object => open({}, { dependencies: { a } });
  check([
    [needs(['b', 'c']), needs(['b'])],
    [needs(STRING), open({})],
    [open({}), needs(['b']), 'DEPENDENCY_ARRAY_ADDED #/dependencies/a'],
    [needs(['b']), needs(['b', 'c']), 'DEPENDENCY_ARRAY_EXTENDED #/dependencies/a'],
    [
      needs(['b']),
      { ...MODERN, dependentRequired: { a: ['c'] } },
      'DEPENDENCY_ARRAY_CHANGED #/dependencies/a',
    ],
    [open({}), needs(open({})), 'DEPENDENCY_SCHEMA_ADDED #/dependencies/a'],
    [needs(open({})), needs({ minProperties: 2 }), 'MIN_PROPERTIES_ADDED #/dependencies/a/minProperties'],
  ]);
});

test('tuples have content models too', () => {
  const tuple = (items: unknown[], additionalItems?: unknown): object => array({ items, additionalItems });
  const contains = (extra: object): object => array({ ...MODERN, contains: STRING, ...extra });
  check([
    [array({ items: STRING, uniqueItems: true }), array({})],
    [array({}), array({ items: STRING }), 'SCHEMA_ADDED #/items'],
    [array({ items: NUMBER }), array({ items: INTEGER }), 'TYPE_NARROWED #/items'],
    [array({}), array({ uniqueItems: true }), 'UNIQUE_ITEMS_ADDED #/uniqueItems'],
    [tuple([STRING, STRING]), tuple([STRING])],
    [tuple([STRING]), tuple([STRING, STRING]), 'ITEM_ADDED_TO_OPEN_CONTENT_MODEL #/items/1'],
    [tuple([STRING], false), array({ ...MODERN, prefixItems: [STRING, NUMBER], items: false })],
    [tuple([STRING], false), tuple([], false), 'ITEM_REMOVED_FROM_CLOSED_CONTENT_MODEL #/items/0'],
    [tuple([STRING]), tuple([STRING], false), 'ADDITIONAL_ITEMS_REMOVED #/additionalItems'],
    [tuple([INTEGER], NUMBER), tuple([], NUMBER)],
    [
      tuple([], NUMBER),
      tuple([INTEGER], NUMBER),
      'TYPE_NARROWED #/items/0',
      'ITEM_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL #/items/0',
    ],
    [
      array({}),
      array({ ...MODERN, unevaluatedItems: false }),
      'UNEVALUATED_ITEMS_REMOVED #/unevaluatedItems',
    ],
    [contains({}), contains({ minContains: 2 }), 'MIN_CONTAINS_INCREASED #/minContains'],
    [contains({}), contains({ maxContains: 2 }), 'MAX_CONTAINS_ADDED #/maxContains'],
  ]);
});

test('the options of combined schemas are matched regardless of their order', () => {
  const atMost = (maximum: number): object => ({ maximum });
  check([
    [{ oneOf: [STRING, INTEGER] }, { oneOf: [{ type: 'null' }, NUMBER, STRING] }],
    [{ oneOf: [STRING, INTEGER] }, { anyOf: [STRING, INTEGER] }],
    [{ anyOf: [STRING, STRING] }, STRING],
    [{ allOf: [STRING, { maxLength: 1 }] }, { allOf: [STRING] }],
    // Pairing the first options with each other would leave the second without a partner.
    [{ anyOf: [atMost(1), atMost(5)] }, { anyOf: [atMost(9), atMost(2)] }],
    [
      { anyOf: [atMost(4), atMost(5)] },
      { anyOf: [atMost(9), atMost(2)] },
      'COMBINED_TYPE_SUBSCHEMAS_CHANGED #/',
    ],
    [{ anyOf: [STRING, INTEGER] }, { oneOf: [STRING, INTEGER] }, 'COMBINED_TYPE_CHANGED #/'],
    [{ oneOf: [STRING, INTEGER] }, { oneOf: [STRING] }, 'SUM_TYPE_NARROWED #/'],
    [{ allOf: [STRING] }, { allOf: [STRING, { maxLength: 1 }] }, 'PRODUCT_TYPE_EXTENDED #/'],
    [{ not: NUMBER }, { not: INTEGER }],
    [{ not: INTEGER }, { not: NUMBER }, 'NOT_TYPE_EXTENDED #/not'],
  ]);
});

test('every keyword that constrains a value has a rule', () => {
  const when = (condition: object, consequence: object): object => ({ if: condition, else: consequence });
  const names = (propertyNames: object): object => open({}, { propertyNames });
  const extending = (base: object): object => ({
    ...MODERN,
    allOf: [open(base)],
    unevaluatedProperties: false,
  });
  check([
    [{ ...STRING, format: 'date' }, STRING],
    [STRING, { ...STRING, format: 'date' }, 'FORMAT_ADDED #/format'],
    [
      { ...INTEGER, format: 'int32' },
      { ...INTEGER, format: 'int64' },
    ],
    [names({ maxLength: 2 }), names({ maxLength: 3 })],
    [open({}), names(STRING)],
    [open({}), names({ maxLength: 2 }), 'PROPERTY_NAMES_ADDED #/propertyNames'],
    [names({ enum: ['a', 'b'] }), names({ enum: ['a'] }), 'ENUM_ARRAY_NARROWED #/propertyNames/enum'],
    [open({}), open({}, { required: ['a'] }), 'REQUIRED_ATTRIBUTE_ADDED #/required/a'],
    [open({}), open({ a: {} }, { required: ['a'] }), 'REQUIRED_ATTRIBUTE_ADDED #/required/a'],
    [closed({}), closed({}, { patternProperties: { '^x': STRING } })],
    [
      { patternProperties: { '^x': NUMBER } },
      { patternProperties: { '^x': INTEGER } },
      'TYPE_NARROWED #/patternProperties/^x',
    ],
    [{ contains: NUMBER }, { contains: INTEGER }, 'TYPE_NARROWED #/contains'],
    [when(STRING, INTEGER), when(STRING, NUMBER)],
    [when(STRING, NUMBER), when(STRING, INTEGER), 'TYPE_NARROWED #/else'],
    [when(NUMBER, STRING), when(INTEGER, STRING), 'IF_CHANGED #/if'],
    [extending({ a: INTEGER }), extending({ a: NUMBER })],
    [extending({ a: INTEGER }), extending({}), 'COMBINED_TYPE_SUBSCHEMAS_CHANGED #/'],
  ]);
});

test('a schema without $schema may use the keywords of later drafts', () => {
  const bounded = (maximum: number): object => ({ $ref: '#/$defs/n', maximum, $defs: { n: NUMBER } });
  check([
    [array({ prefixItems: [INTEGER] }), array({ prefixItems: [STRING] }), 'TYPE_CHANGED #/items/0'],
    [bounded(2), bounded(1), 'COMBINED_TYPE_SUBSCHEMAS_CHANGED #/'],
  ]);
});

test('oneOf may only gain alternatives that can be told apart from the others', () => {
  const tagged = (kind: string): object => open({ kind: { const: kind } }, { required: ['kind'] });
  const event = (id: string): object => open({ [id]: STRING }, { required: [id] });
  check([
    [tagged('a'), { oneOf: [tagged('a'), tagged('b')] }],
    [{ oneOf: [event('a'), event('b')] }, { oneOf: [event('a'), event('b'), event('c')] }],
    [{ oneOf: [event('a')] }, { oneOf: [event('a'), open({ c: STRING })] }, 'SUM_TYPE_OVERLAPS #/'],
    [INTEGER, { oneOf: [INTEGER, NUMBER] }, 'TYPE_CHANGED #/'],
  ]);
});

test('a new alternative of oneOf may not require a property that the enclosing object declared', () => {
  const exactlyOne = (properties: object, names: string[]): object =>
    closed(properties, { oneOf: names.map((name) => ({ required: [name] })) });
  const [two, three] = [
    { a: STRING, b: STRING },
    { a: STRING, b: STRING, c: STRING },
  ];
  const after = exactlyOne(three, ['a', 'b', 'c']);
  check([
    [exactlyOne(two, ['a', 'b']), after],
    [exactlyOne(three, ['a', 'b']), after, 'COMBINED_TYPE_SUBSCHEMAS_CHANGED #/'],
  ]);
});

test('a property counts as declared in every subschema that may apply to the same value', () => {
  const union = (...names: string[]): object => ({
    oneOf: names.map((name) => open({}, { required: [name] })),
  });
  const declares = open({ c: STRING });
  const surroundings: ((union: object) => object)[] = [
    (inner) => ({ allOf: [declares, inner] }),
    (inner) => ({ allOf: [{ anyOf: [declares] }, ref('u')], definitions: { u: inner } }),
    (inner) => ({ allOf: [open({ x: declares }), open({ x: inner })] }),
    (inner) => ({ allOf: [{ items: declares }, { items: inner }] }),
    (inner) => ({ allOf: [{ patternProperties: { '^c': STRING } }, inner] }),
    (inner) => ({ allOf: [{ additionalProperties: STRING }, inner] }),
  ];
  for (const around of surroundings)
    check([[around(union('a', 'b')), around(union('a', 'b', 'c')), 'COMBINED_TYPE_SUBSCHEMAS_CHANGED #/']]);
  const event = (id: string, type: object): object => open({ [id]: type }, { required: [id] });
  check([
    [open({ x: declares, y: union('a', 'b') }), open({ x: declares, y: union('a', 'b', 'c') })],
    [
      { oneOf: [event('a', INTEGER), event('b', STRING)] },
      { oneOf: [event('a', NUMBER), event('b', STRING)] },
    ],
  ]);
});

test('an alternative without a type also matches values that are not objects', () => {
  const [a, b, c] = ['a', 'b', 'c'].map((name) => ({ required: [name] }));
  check([
    [{ oneOf: [a] }, { oneOf: [a, b] }, 'SUM_TYPE_OVERLAPS #/'],
    [a, { oneOf: [a, b] }, 'TYPE_CHANGED #/'],
    [{ oneOf: [a] }, { oneOf: [a, { ...b, type: 'object' }] }],
    // These values already matched both alternatives.
    [{ oneOf: [a, b] }, { oneOf: [a, b, c] }],
  ]);
});

test('the lenient rules do not apply to conditions', () => {
  const optional = open({ a: { default: 1 } });
  const required = { ...optional, required: ['a'] };
  const bytes = (type: object): object => ({ ...type, 'connect.type': 'bytes' });
  check([
    [{ not: required }, { not: optional }, 'NOT_TYPE_EXTENDED #/not'],
    [{ if: optional, else: false }, { if: required, else: false }, 'IF_CHANGED #/if'],
    [{ not: bytes(STRING) }, { not: bytes(NUMBER) }, 'NOT_TYPE_EXTENDED #/not'],
  ]);
});

test('a change of the draft, of a dynamic scope or of what is evaluated counts', () => {
  const date = { ...STRING, format: 'date' };
  const evaluating = (a: object): object => ({ ...MODERN, if: open({ a }), unevaluatedProperties: false });
  const item = (type: object): object => ({ item: { $dynamicAnchor: 'item', ...type } });
  const listOf = (id: string): object => ({
    ...MODERN,
    $ref: id,
    $defs: {
      list: { $id: 'list', items: { $dynamicRef: '#item' }, $defs: item({}) },
      strings: { $id: 'strings', $ref: 'list', $defs: item(STRING) },
      numbers: { $id: 'numbers', $ref: 'list', $defs: item(NUMBER) },
    },
  });
  const meta = { $ref: MODERN.$schema };
  const email = { ...STRING, format: 'email', pattern: '^[a-z]+@[a-z-]+[.]com$' };
  check([
    [date, { ...MODERN, ...date }],
    [{ ...MODERN, ...date }, date, 'FORMAT_CHANGED #/format'],
    // The pattern allows `a@b-.com`, as Zod's does, but the format does not.
    [{ ...MODERN, ...email }, email, 'FORMAT_CHANGED #/format'],
    [evaluating(INTEGER), evaluating(NUMBER)],
    [evaluating(NUMBER), evaluating(INTEGER), 'UNEVALUATED_PROPERTIES_NARROWED #/unevaluatedProperties'],
    [listOf('strings'), listOf('numbers'), 'DYNAMIC_REF_CHANGED #/dynamicRef'],
    [closed({ meta }), closed({ meta, a: STRING })],
    [STRING, { anyOf: [{ $ref: '#' }, STRING] }, 'REFERENCE_CYCLE #/'],
  ]);
});

test('a oneOf of closed event types with optional fields may gain types and fields', () => {
  const events = (...types: string[][]): object => ({
    oneOf: types.map((_, index) => ref(index)),
    definitions: Object.fromEntries(
      types.map((names, index) => [index, closed(Object.fromEntries(names.map((name) => [name, STRING])))]),
    ),
  });
  const before = events(['id', 'a'], ['id', 'b']);
  check([
    [before, events(['id', 'a'], ['id', 'b'], ['id', 'c'])],
    [before, events(['id', 'a', 'c'], ['id', 'b'])],
    [before, events(['id', 'a'], ['id', 'b'], ['b', 'c']), 'SUM_TYPE_OVERLAPS #/'],
    [before, events(['id', 'a', 'b'], ['id', 'b']), 'SUM_TYPE_OVERLAPS #/'],
  ]);
});

test('references are followed, also through cycles', () => {
  const tree = (value: object): object => open({ children: array({ items: { $ref: '#' } }), value });
  // `b` is first compared while `a` is assumed to be compatible, and the union hides that `a` is not.
  const mutual = (value: object, first: object): object => ({
    ...open({ first, second: ref('b') }),
    definitions: { a: open({ b: ref('b'), value }), b: open({ a: ref('a') }) },
  });
  check([
    [{ ...ref('a'), definitions: { a: ref('b'), b: INTEGER } }, NUMBER],
    [{ $ref: '#' }, { $ref: '#' }],
    [tree(INTEGER), tree(NUMBER)],
    [tree(NUMBER), tree(INTEGER), 'TYPE_NARROWED #/properties/value'],
    [
      mutual(NUMBER, ref('a')),
      mutual(INTEGER, { anyOf: [ref('a'), {}] }),
      'TYPE_NARROWED #/properties/second/properties/a/properties/value',
    ],
  ]);
});

test('a change in a referenced subject counts', () => {
  const [writer, reader] = [NUMBER, INTEGER].map((id) =>
    parseJsonSchema({ text: '{"items":{"$ref":"id"}}', dependencies: new Map([['id', JSON.stringify(id)]]) }),
  );
  assert.ok(writer && reader);
  assert.deepEqual(reader.incompatibilitiesWith(writer), [
    "{errorType:'TYPE_NARROWED', description:'The type changed from number to integer (path '#/items')'}",
  ]);
});

test('the work is bounded', () => {
  const chain = (length: number, leaf: object): object => {
    const links = Array.from({ length }, (_, i) => open({ a: ref(i + 1), b: ref(i + 1) }));
    return { ...ref(0), definitions: Object.fromEntries([...links, leaf].entries()) };
  };
  assert.deepEqual(differences(chain(60, INTEGER), chain(60, NUMBER)), []);
  assert.equal(differences(chain(60, NUMBER), chain(60, INTEGER)).length, 100);
  assert.throws(() => differences(chain(5_000, NUMBER), chain(5_000, NUMBER)), /too complex.*nesting/);
  const constants = (start: number): object => ({
    oneOf: Array.from({ length: 3_000 }, (_, i) => ({ const: start + i })),
  });
  assert.deepEqual(differences(constants(0), constants(0)), []);
  const enums = (last: number): object => ({
    anyOf: Array.from({ length: 100 }, (_, i) => ({ enum: [...Array(300).keys(), last - i] })),
  });
  assert.throws(() => differences(enums(-1), enums(-1_000)), /too complex.*steps/);
});
