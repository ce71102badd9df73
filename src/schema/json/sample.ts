/** A sample with the structure of a JSON Schema. It may violate constraints such as `pattern`. */
import { type Json, printJson } from '../json-tree.ts';
import { SampleWalk } from '../sample.ts';
import { annotation, type Subschema } from './subschema.ts';

const MAX_MERGED_SUBSCHEMAS = 100;
const FORMAT_SAMPLES = new Map<Json | undefined, string>([
  ['date', '2025-01-31'],
  ['date-time', '2025-01-31T12:00:00Z'],
  ['time', '12:00:00Z'],
  ['email', 'user@example.com'],
  ['uri', 'https://example.com/'],
  ['uuid', '00000000-0000-0000-0000-000000000000'],
]);

export function sampleOf(schema: Subschema, walk = new SampleWalk<Subschema>()): string {
  const parts = applicableParts(schema);
  const first = <T>(read: (part: Subschema) => T | undefined): T | undefined =>
    parts.map(read).find((value) => value !== undefined);
  return walk.visit(schema, () => {
    const stated = first(statedValue);
    if (stated !== undefined) return printJson(stated);
    const types = [first(({ type }) => type) ?? 'object'].flat();
    switch (types.find((type) => type !== 'null') ?? 'null') {
      case 'null':
        return 'null';
      case 'boolean':
        return 'false';
      case 'integer':
      case 'number':
        return first(({ limits }) => limits.minimum?.literal) ?? '0';
      case 'string':
        return JSON.stringify(first((part) => FORMAT_SAMPLES.get(annotation(part, 'format'))) ?? '');
      case 'array': {
        const items = first(({ tuple, applicators }) => tuple ?? applicators.items) ?? [];
        return `[${[items]
          .flat()
          .flatMap((item) => (walk.wants(item) ? sampleOf(item, walk) : []))
          .join(',')}]`;
      }
      default:
        return objectSample(parts, walk);
    }
  });
}

/** Returns the schema, what it references or includes, and the first alternative that is not null. */
function applicableParts(schema: Subschema): Subschema[] {
  const parts = new Set([schema]);
  for (const { refs, dynamicRef, combinators } of parts) {
    const { allOf = [], anyOf = [], oneOf = [] } = combinators;
    const alternative = [...oneOf, ...anyOf].filter(({ type }) => type !== 'null').slice(0, 1);
    for (const part of [...refs, ...(dynamicRef ? [dynamicRef.initial] : []), ...allOf, ...alternative])
      if (parts.size < MAX_MERGED_SUBSCHEMAS) parts.add(part);
  }
  return [...parts];
}

function statedValue(schema: Subschema): Json | undefined {
  const list = annotation(schema, 'examples') ?? annotation(schema, 'enum');
  return (
    annotation(schema, 'const') ??
    annotation(schema, 'default') ??
    (Array.isArray(list) ? list[0] : undefined)
  );
}

function objectSample(parts: readonly Subschema[], walk: SampleWalk<Subschema>): string {
  const members: string[] = [];
  for (const [name, property] of new Map(parts.flatMap(({ properties = [] }) => [...properties]))) {
    const isRequired = parts.some(({ required }) => required?.has(name));
    if (isRequired || (property.source !== false && walk.wants(property)))
      members.push(`${JSON.stringify(name)}:${sampleOf(property, walk)}`);
  }
  return `{${members.join(',')}}`;
}
