/** Decides whether two alternatives of a `oneOf` can be told apart. A value that matches both is invalid. */
import type { Budget } from '../budget.ts';
import { type Shape, shapeOf, valuesOf } from './shape.ts';
import { JSON_TYPES, type Subschema } from './subschema.ts';

/** Bounds the descent through references and properties, which may form cycles. */
const MAX_DEPTH = 12;

/**
 * Whether no data of `writer` matches `reader`. As an exception to the strict policy, data is assumed to lack
 * the properties that the writer does not declare, so that a union of event types can gain a member.
 */
export function areDistinct(writer: Shape, reader: Shape, budget: Budget, depth = 0): boolean {
  budget.spend();
  if (depth > MAX_DEPTH) return false;
  const distinct = (first: Shape, second: Shape): boolean => areDistinct(first, second, budget, depth + 1);
  if (writer.kind === 'false' || reader.kind === 'false') return true;
  if (writer.kind === 'ref') return distinct(shapeOf(writer.target), reader);
  if (reader.kind === 'ref') return distinct(writer, shapeOf(reader.target));
  if (writer.kind === 'combined')
    return writer.options[writer.combinator === 'allOf' ? 'some' : 'every']((each) => distinct(each, reader));
  if (reader.kind === 'combined')
    return reader.options[reader.combinator === 'allOf' ? 'some' : 'every']((each) => distinct(writer, each));
  if (writer.kind === 'enum' && reader.kind === 'enum') {
    budget.spend(valuesOf(writer.schema).size);
    return valuesOf(writer.schema).isDisjointFrom(valuesOf(reader.schema));
  }
  if (writer.kind === 'object' && reader.kind === 'object')
    return areObjectsDistinct(writer.schema, reader.schema, distinct, budget);
  const [first, second] = [typesOf(writer, budget), typesOf(reader, budget)];
  return first !== null && second !== null && first.isDisjointFrom(second);
}

function areObjectsDistinct(
  writer: Subschema,
  reader: Subschema,
  distinct: (writer: Shape, reader: Shape) => boolean,
  budget: Budget,
): boolean {
  const isClosed = reader.applicators.additionalProperties?.source === false && !reader.patternProperties;
  return [...(reader.required ?? []), ...(writer.required ?? [])].some((name) => {
    budget.spend();
    const [written, read] = [writer.properties?.get(name), reader.properties?.get(name)];
    if (written !== undefined && read !== undefined) return distinct(shapeOf(written), shapeOf(read));
    if (writer.required?.has(name)) return read === undefined && isClosed;
    return written === undefined;
  });
}

/** Returns null if the shape does not restrict the type. Integers count as numbers. */
function typesOf(shape: Shape, budget: Budget): Set<string> | null {
  if (shape.kind === 'enum') {
    budget.spend(valuesOf(shape.schema).size);
    return new Set(valuesOf(shape.schema).values().map(typeOfKey));
  }
  if (!JSON_TYPES.some((type) => type === shape.kind) || shape.schema.type === undefined) return null;
  return new Set([shape.kind === 'integer' ? 'number' : shape.kind]);
}

/** @param key an `equalityKey` */
function typeOfKey(key: string): string {
  const types: Readonly<Record<string, string>> = {
    '"': 'string',
    '[': 'array',
    '{': 'object',
    n: 'null',
    t: 'boolean',
    f: 'boolean',
  };
  return types[key.charAt(0)] ?? 'number';
}
