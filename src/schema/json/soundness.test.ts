// Checks the compatibility rules against the validator, with random schemas and random edits of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { rounds, SEED } from '../../../test/harness/rounds.ts';
import { Random } from '../../base/random.ts';
import { attempt, type ParsedSchema, SchemaError } from '../format.ts';
import { parseJsonSchema } from './json-schema.ts';
import { APPLICATORS, COUNT_LIMITS, JSON_TYPES } from './subschema.ts';

type Schema = boolean | Record<string, unknown>;

const SCALARS = [null, true, 0, 1, 1.5, 2, '', 'a', 'ab', '2025-01-31'];
const VALUES = [
  ...SCALARS,
  [],
  {},
  ...[1, 'a', 1.5, [], {}].flatMap((x) => [
    [x],
    [x, x],
    [1, x],
    [x, 'a', 2],
    { a: x },
    { b: x },
    { a: 1, b: x },
  ]),
].map((value) => JSON.stringify(value));

/** Omits `default` and a `required` within `oneOf`, for which the rules trust the schema's author. */
function randomKeyword(random: Random, depth: number, mayRequire: boolean): [string, unknown] {
  const child = (): Schema => randomSchema(random, depth - 1, mayRequire);
  const name = (): string => random.pick(['a', 'b']);
  const several = <T>(create: () => T): T[] => Array.from({ length: random.between(1, 2) }, create);
  const leaves: (() => [string, unknown])[] = [
    () => ['type', random.pick(JSON_TYPES)],
    () => ['type', several(() => random.pick(JSON_TYPES))],
    () => ['const', random.pick(SCALARS)],
    () => ['enum', several(() => random.pick(SCALARS))],
    () => [random.pick([...COUNT_LIMITS, 'minimum', 'exclusiveMaximum', 'multipleOf']), random.between(1, 2)],
    () =>
      random.pick<[string, unknown]>([
        ['pattern', name()],
        ['format', 'date'],
        ['uniqueItems', true],
      ]),
    () => (mayRequire ? ['required', several(name)] : ['dependentRequired', { a: ['b'] }]),
  ];
  const branches: (() => [string, unknown])[] = [
    () => [random.pick(APPLICATORS), child()],
    () => [random.pick(APPLICATORS), child()],
    () => [random.pick(['properties', 'patternProperties', 'dependentSchemas']), { [name()]: child() }],
    () => [random.pick(['allOf', 'anyOf', 'prefixItems']), several(child)],
    () => ['oneOf', several(() => randomSchema(random, depth - 1, false))],
  ];
  return random.pick(depth > 0 && random.chance(0.7) ? branches : leaves)();
}

function randomSchema(random: Random, depth: number, mayRequire: boolean): Schema {
  if (random.chance(0.2)) return random.chance(0.3);
  const length = random.between(1, depth + 1);
  return Object.fromEntries(Array.from({ length }, () => randomKeyword(random, depth, mayRequire)));
}

/** Adds, replaces or removes a keyword of the schema or of one of its subschemas. */
function edit(random: Random, schema: unknown, mayRequire = true): unknown {
  if (typeof schema !== 'object' || schema === null) return randomSchema(random, 1, mayRequire);
  const entries = Object.entries<unknown>(schema as Record<string, unknown>);
  const [keyword, value] = entries.length === 0 ? ['', null] : random.pick(entries);
  const nested = (part: unknown): unknown => edit(random, part, mayRequire && keyword !== 'oneOf');
  if (random.chance(0.6)) {
    if (APPLICATORS.some((each) => each === keyword)) return { ...schema, [keyword]: nested(value) };
    if (Array.isArray(value) && /Of$|^prefix/.test(keyword)) {
      const index = random.below(value.length + 1);
      return { ...schema, [keyword]: value.toSpliced(index, 1, nested(value[index])) };
    }
    if (/^(?:p\w*roperties|dependentSchemas)$/.test(keyword)) {
      const members = Object.entries<unknown>(value as Record<string, unknown>);
      return { ...schema, [keyword]: Object.fromEntries(members.map(([key, part]) => [key, nested(part)])) };
    }
  }
  const change = random.chance(0.4) ? [keyword, undefined] : randomKeyword(random, 1, mayRequire);
  return { ...schema, ...Object.fromEntries([change]) };
}

function parse(schema: unknown, draft: object): ParsedSchema {
  return parseJsonSchema({ text: JSON.stringify({ ...draft, allOf: [schema] }), dependencies: new Map() });
}

test('a compatible schema accepts every value that its predecessor accepts', () => {
  const random = new Random(SEED);
  const accepts = (schema: ParsedSchema, value: string): boolean =>
    !(attempt(() => schema.encode(value)) instanceof SchemaError);
  const pairs = rounds(2_400);
  let compatible = 0;
  for (let i = 0; i < pairs; i++) {
    const draft = random.pick([{}, { $schema: 'https://json-schema.org/draft/2020-12/schema' }]);
    const original = randomSchema(random, 2, true);
    const schemas = [parse(original, draft), parse(edit(random, original), draft)];
    const [writer, reader] = (random.chance(0.5) ? schemas : schemas.toReversed()) as [
      ParsedSchema,
      ParsedSchema,
    ];
    assert.deepEqual(
      reader.incompatibilitiesWith(parse(JSON.parse(reader.canonicalText).allOf[0], draft)),
      [],
      reader.canonicalText,
    );
    if (reader.incompatibilitiesWith(writer).length > 0) continue;
    compatible++;
    const lost = VALUES.find((value) => accepts(writer, value) && !accepts(reader, value));
    assert.equal(lost, undefined, `${lost} from ${writer.canonicalText} to ${reader.canonicalText}`);
  }
  assert.ok(compatible > pairs / 4, `only ${compatible} pairs are compatible`);
});
