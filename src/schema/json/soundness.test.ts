// Checks the compatibility rules against the validator, with random schemas and random edits of them.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { IS_FULL, SEED } from '../../../test/harness/rounds.ts';
import { Random } from '../../base/random.ts';
import { attempt, type ParsedSchema, SchemaError } from '../format.ts';
import { parseJsonSchema } from './json-schema.ts';
import {
  type Keywords,
  objectsIn,
  type Schema,
  SchemaGenerator,
  subschemasOf,
  VALUES,
} from './testing/random-schemas.ts';

const SCHEMAS = IS_FULL ? 10_000 : 200;
const EDITS_PER_SCHEMA = 8;
const IN_PLACE = ['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else', 'dependentSchemas'];
const ITEMS = ['prefixItems', 'items', 'unevaluatedItems', 'contains'];
const AFTER_DRAFT_6 = ['if', 'then', 'else', 'dependentSchemas', 'prefixItems', 'unevaluatedItems'];

function parse(schema: Keywords): ParsedSchema {
  return parseJsonSchema({ text: JSON.stringify(schema), dependencies: new Map() });
}

function accepts(schema: ParsedSchema, value: unknown): boolean {
  return !(attempt(() => schema.encode(JSON.stringify(value))) instanceof SchemaError);
}

/** A schema with the verdicts of the validator, each computed once. */
function subject(json: Keywords): { json: Keywords; schema: ParsedSchema; accepts(value: unknown): boolean } {
  const schema = parse(json);
  const verdicts = new Map<unknown, boolean>();
  return {
    json,
    schema,
    accepts: (value) => verdicts.getOrInsertComputed(value, () => accepts(schema, value)),
  };
}

/** Removes the keywords that validation ignores, which declare nothing. */
function effective(root: Keywords, schema: Keywords): Keywords {
  const isDraft6 = String(root['$schema']).includes('draft-06');
  if (isDraft6 && '$ref' in schema) return { $ref: schema['$ref'] };
  const ignored = isDraft6 ? AFTER_DRAFT_6 : 'if' in schema ? [] : ['then', 'else'];
  return Object.fromEntries(Object.entries(schema).filter(([keyword]) => !ignored.includes(keyword)));
}

function matches(root: Keywords, part: Schema, value: unknown): boolean {
  const document = {
    $schema: root['$schema'],
    $defs: { ...(root['$defs'] as Keywords), root },
    allOf: [part],
  };
  return accepts(parse(JSON.parse(JSON.stringify(document).replaceAll('"#"', '"#/$defs/root"'))), value);
}

/** Returns the subschemas that may apply to the value itself. Of a `oneOf`, only the matching ones count. */
function partsFor(root: Keywords, entries: readonly Schema[], value: unknown): Keywords[] {
  const visited = new Set(entries);
  const parts: Keywords[] = [];
  for (const schema of visited) {
    if (typeof schema === 'boolean') continue;
    const part = effective(root, schema);
    parts.push(part);
    if ('$ref' in part)
      visited.add(part['$ref'] === '#' ? root : ((root['$defs'] as Keywords)['d'] as Schema));
    for (const [keyword, child] of subschemasOf(part))
      if (IN_PLACE.includes(keyword) && (keyword !== 'oneOf' || matches(root, child, value)))
        visited.add(child);
  }
  return parts;
}

/** Whether an object in the value has a property that no subschema for that object mentions. */
function hasUndeclaredProperty(root: Keywords, entries: readonly Schema[], value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const objects = partsFor(root, entries, value);
  if (Array.isArray(value)) {
    const children = objects
      .flatMap(subschemasOf)
      .flatMap(([key, child]) => (ITEMS.includes(key) ? [child] : []));
    return value.some((item) => hasUndeclaredProperty(root, children, item));
  }
  return Object.entries(value).some(([name, member]) => {
    const children = objects.flatMap((part) => {
      const patterns = Object.entries((part['patternProperties'] ?? {}) as Record<string, Schema>);
      const matching = patterns
        .filter(([pattern]) => new RegExp(pattern).test(name))
        .map(([, child]) => child);
      const rest = [part['additionalProperties']].filter(
        (child) => child instanceof Object && ('type' in child || 'const' in child),
      );
      return [(part['properties'] as Keywords | undefined)?.[name] ?? [], matching, rest].flat() as Schema[];
    });
    const isRequired = objects.some((part) => (part['required'] as string[] | undefined)?.includes(name));
    return (children.length === 0 && !isRequired) || hasUndeclaredProperty(root, children, member);
  });
}

/**
 * Whether the reader accepts the value under the lenient rules: a property with a default need not be
 * present, and a value with an undeclared property may match several alternatives of `oneOf`. Neither applies
 * inside a condition. The third rule needs `connect.type`, which is never generated.
 */
function isExcused(writer: Keywords, reader: Keywords, value: unknown): boolean {
  const mayOverlap = hasUndeclaredProperty(writer, [writer], value);
  const relaxationsOf = (root: Keywords): (() => void)[] => {
    const conditions = objectsIn(root).flatMap((part) => [part['not'], part['if']]);
    const excluded = new Set(conditions.flatMap((part) => objectsIn((part ?? true) as Schema)));
    return objectsIn(root).flatMap((part) => {
      if (excluded.has(part)) return [];
      const { properties = {}, required = [], oneOf, allOf = [] } = part as Record<string, never>;
      const hasDefault = (name: string): boolean =>
        (properties as Record<string, Keywords>)[name]?.['default'] === 1;
      const changes = [
        ...(required.some(hasDefault) ? [{ required: required.filter((name) => !hasDefault(name)) }] : []),
        ...(mayOverlap && oneOf ? [{ oneOf: undefined, allOf: [...allOf, { anyOf: oneOf }] }] : []),
      ];
      return changes.map((change) => (): void => void Object.assign(part, change));
    });
  };
  return Array.from({ length: 2 ** relaxationsOf(reader).length }).some((_, subset) => {
    const relaxed = structuredClone(reader);
    for (const [index, relax] of relaxationsOf(relaxed).entries()) if (subset & (1 << index)) relax();
    return accepts(parse(relaxed), value);
  });
}

test('a compatible schema accepts every value that its predecessor accepts', () => {
  const generator = new SchemaGenerator(new Random(SEED));
  const counterexamples: string[] = [];
  let compatible = 0;
  for (let i = 0; i < SCHEMAS; i++) {
    const original = subject(generator.document());
    assert.deepEqual(
      original.schema.incompatibilitiesWith(parse(original.json)),
      [],
      original.schema.canonicalText,
    );
    const edits = Array.from({ length: EDITS_PER_SCHEMA }, () => generator.edit(original.json));
    for (const other of [generator.document(), ...edits].map(subject)) {
      if (other.schema.canonicalText === original.schema.canonicalText) continue;
      for (const [writer, reader] of [
        [original, other],
        [other, original],
      ] as const) {
        if (reader.schema.incompatibilitiesWith(writer.schema).length > 0) continue;
        compatible++;
        // The original's verdicts are already known, so they come first.
        const isLost = (value: unknown): boolean =>
          original.accepts(value) === (original === writer) && other.accepts(value) === (other === writer);
        const lost = VALUES.findIndex(
          (value) => isLost(value) && !isExcused(writer.json, reader.json, value),
        );
        if (lost >= 0)
          counterexamples.push(
            `${JSON.stringify(VALUES[lost])} from ${writer.schema.canonicalText} to ${reader.schema.canonicalText}`,
          );
      }
    }
  }
  assert.deepEqual(counterexamples.sort((a, b) => a.length - b.length).slice(0, 10), []);
  assert.ok(compatible > 2 * SCHEMAS, `only ${compatible} pairs are compatible`);
});
