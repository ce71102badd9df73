/** Which members of a value are exempt from `unevaluatedProperties` or `unevaluatedItems`. */
import type { Budget } from '../budget.ts';
import { checkComparisonDepth } from '../comparison.ts';
import type { Subschema } from './subschema.ts';

export type UnevaluatedKeyword = 'unevaluatedProperties' | 'unevaluatedItems';

/** A condition on the value, or for `contains` on the item. */
export interface Guard {
  readonly schema: Subschema;
  readonly mustMatch: boolean;
}

/** A property name or tuple index, or else the keyword or pattern that selects members. */
export interface Selector {
  readonly member: string | null;
  /** Equal for two selectors that evaluate the same members under corresponding guards. */
  readonly key: string;
  readonly guards: readonly Guard[];
}

/** A subschema that applies to the value itself, and the way to it. */
interface Route {
  readonly schema: Subschema;
  readonly key: string;
  readonly guards: readonly Guard[];
  readonly ancestors: readonly Subschema[];
}

/** Lists what a schema evaluates other than through its own properties, patterns and tuple. */
export function indirectSelectors(root: Subschema, keyword: UnevaluatedKeyword, budget: Budget): Selector[] {
  const selectors: Selector[] = [];
  // The list grows during the iteration.
  const routes: Route[] = [{ schema: root, key: '', guards: [], ancestors: [] }];
  for (const { schema, key, guards, ancestors } of routes) {
    const add = (member: string | null, name: string, all = guards): void => {
      budget.spend();
      selectors.push({ member, key: `${key}/${name}`, guards: all });
    };
    const { additionalProperties, additionalItems, items, contains } = schema.applicators;
    const rest = keyword === 'unevaluatedItems' ? (items ?? additionalItems) : additionalProperties;
    const all = rest ?? (schema === root ? undefined : schema.applicators[keyword]);
    if (all !== undefined && all.source !== false) add(null, 'all');
    if (keyword === 'unevaluatedItems' && contains !== undefined && schema.scope.draft >= 2020)
      add(null, 'contains', [...guards, { schema: contains, mustMatch: true }]);
    if (schema !== root) for (const [member, name] of directSelectors(schema, keyword)) add(member, name);
    const path = [...ancestors, schema];
    checkComparisonDepth(path.length);
    for (const [part, branch, ...guard] of branchesOf(schema)) {
      budget.spend(path.length);
      if (!path.includes(part))
        routes.push({ schema: part, key: key + branch, guards: [...guards, ...guard], ancestors: path });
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

/** Yields the subschemas whose evaluated members count, each with its branch if it applies conditionally. */
function* branchesOf(schema: Subschema): Generator<[Subschema, string, ...Guard[]]> {
  const { refs, dynamicRef, combinators, applicators, dependentSchemas = [] } = schema;
  for (const part of [...refs, ...(combinators.allOf ?? [])]) yield [part, ''];
  for (const [uri, part] of dynamicRef?.candidates ?? []) yield [part, `/${JSON.stringify(uri)}`];
  for (const keyword of ['anyOf', 'oneOf'] as const)
    for (const part of combinators[keyword] ?? []) yield [part, '/option', { schema: part, mustMatch: true }];
  for (const keyword of ['if', 'then', 'else'] as const) {
    const part = applicators[keyword];
    if (part !== undefined && applicators.if !== undefined)
      yield [part, `/${keyword}`, { schema: applicators.if, mustMatch: keyword !== 'else' }];
  }
  for (const [name, part] of dependentSchemas) yield [part, `/dependentSchemas/${JSON.stringify(name)}`];
}
