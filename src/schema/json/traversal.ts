/** Walks over loaded subschemas. None recurses, because chains of references can be arbitrarily long. */
import type { Budget } from '../budget.ts';
import { COMBINATORS, type Subschema } from './subschema.ts';

/** Returns the direct subschemas that may be applied to the value itself, as opposed to its members. */
export function inPlaceParts(schema: Subschema): Subschema[] {
  const { refs, dynamicRef, combinators, applicators, dependentSchemas } = schema;
  const conditional = applicators.if && [applicators.if, applicators.then, applicators.else];
  return [
    ...refs,
    ...(dynamicRef?.candidates.values() ?? []),
    ...COMBINATORS.flatMap((keyword) => combinators[keyword] ?? []),
    ...(conditional ?? []),
    applicators.not,
    ...(dependentSchemas?.values() ?? []),
  ].filter((part) => part !== undefined);
}

/** Returns the direct subschemas that may be applied to a property, whatever its name. */
export function wildcardParts({ patternProperties, applicators }: Subschema): Subschema[] {
  const { additionalProperties, unevaluatedProperties } = applicators;
  return [...(patternProperties?.values() ?? []), additionalProperties, unevaluatedProperties].filter(
    (part) => part !== undefined,
  );
}

/** Returns the direct subschemas that may be applied to an item. */
export function itemParts({ tuple = [], applicators }: Subschema): Subschema[] {
  const { items, additionalItems, unevaluatedItems, contains } = applicators;
  return [...tuple, items, additionalItems, unevaluatedItems, contains].filter((part) => part !== undefined);
}

/** Returns `roots` and all that `next` leads to from them. */
export function reachable(
  roots: Iterable<Subschema>,
  next: (schema: Subschema) => readonly Subschema[],
  budget: Budget,
): Set<Subschema> {
  // The set grows during the iteration.
  const found = new Set(roots);
  for (const schema of found) {
    const parts = next(schema);
    budget.spend(1 + parts.length);
    for (const part of parts) found.add(part);
  }
  return found;
}

export function allSubschemas(root: Subschema, budget: Budget): Set<Subschema> {
  const next = (schema: Subschema): Subschema[] => [
    ...inPlaceParts(schema),
    ...(schema.properties?.values() ?? []),
    ...wildcardParts(schema),
    ...itemParts(schema),
    ...(schema.applicators.propertyNames === undefined ? [] : [schema.applicators.propertyNames]),
  ];
  return reachable([root], next, budget);
}

/** Whether references form a cycle that never descends into the value. Validation fails on reaching it. */
export function hasEndlessCycle(schemas: ReadonlySet<Subschema>): boolean {
  const uses = new Map<Subschema, number>();
  for (const part of schemas.values().flatMap(inPlaceParts)) uses.set(part, (uses.get(part) ?? 0) + 1);
  // A topological sort, which leaves out the members of cycles.
  const sorted = [...schemas].filter((schema) => !uses.has(schema));
  for (const schema of sorted)
    for (const part of inPlaceParts(schema)) {
      const remaining = (uses.get(part) ?? 0) - 1;
      uses.set(part, remaining);
      if (remaining === 0) sorted.push(part);
    }
  return sorted.length < schemas.size;
}
