/** Which members of a value are exempt from `unevaluatedProperties` or `unevaluatedItems`. */
import type { Budget } from '../budget.ts';
import type { Subschema } from './subschema.ts';

export type UnevaluatedKeyword = 'unevaluatedProperties' | 'unevaluatedItems';

/** A property name or tuple index, or else the keyword or pattern that selects members. */
export interface Selector {
  readonly member: string | null;
  /** Equal for two selectors that evaluate the same members under the same conditions. */
  readonly key: string;
}

/** Lists what a schema evaluates other than through its own properties, patterns and tuple. */
export function indirectSelectors(root: Subschema, keyword: UnevaluatedKeyword, budget: Budget): Selector[] {
  const selectors: Selector[] = [];
  // Each subschema maps to the branches that lead to it. The map grows during the iteration.
  const conditions = new Map([[root, '']]);
  for (const [schema, condition] of conditions) {
    const add = (member: string | null, name: string): void => {
      budget.spend();
      selectors.push({ member, key: `${condition}/${name}` });
    };
    const { additionalProperties, additionalItems, items, contains } = schema.applicators;
    const rest = keyword === 'unevaluatedItems' ? (items ?? additionalItems) : additionalProperties;
    const all = rest ?? (schema === root ? undefined : schema.applicators[keyword]);
    if (all !== undefined && all.source !== false) add(null, 'all');
    if (keyword === 'unevaluatedItems' && contains !== undefined && schema.scope.draft >= 2020)
      add(null, 'contains');
    if (schema !== root) for (const [member, name] of directSelectors(schema, keyword)) add(member, name);
    for (const [part, branch] of inPlaceParts(schema)) {
      budget.spend();
      conditions.getOrInsert(part, condition + branch);
    }
  }
  return selectors;
}

function* directSelectors(
  schema: Subschema,
  keyword: UnevaluatedKeyword,
): Generator<[string | null, string]> {
  const members = keyword === 'unevaluatedItems' ? schema.tuple : schema.properties;
  for (const member of members?.keys() ?? []) yield [String(member), `member:${member}`];
  if (keyword === 'unevaluatedItems') return;
  for (const { source } of schema.patternProperties?.keys() ?? []) yield [null, `pattern:${source}`];
}

/** Yields the subschemas that apply to the value itself, each with its branch if it applies conditionally. */
function* inPlaceParts(schema: Subschema): Generator<[Subschema, string]> {
  const { refs, dynamicRef, combinators, applicators, dependentSchemas = [] } = schema;
  for (const part of [...refs, ...(combinators.allOf ?? [])]) yield [part, ''];
  for (const [uri, part] of dynamicRef?.candidates ?? []) yield [part, `/${uri}`];
  for (const keyword of ['anyOf', 'oneOf'] as const)
    for (const [index, part] of combinators[keyword]?.entries() ?? []) yield [part, `/${keyword}/${index}`];
  for (const keyword of ['if', 'then', 'else'] as const) {
    const part = applicators[keyword];
    if (part !== undefined && applicators.if !== undefined) yield [part, `/${keyword}`];
  }
  for (const [name, part] of dependentSchemas) yield [part, `/dependentSchemas/${name}`];
}
