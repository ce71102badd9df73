/** Finds the properties that a schema declares for a value, in any subschema that may apply to that value. */
import type { Budget } from '../budget.ts';
import { shapeOf } from './shape.ts';
import type { Subschema } from './subschema.ts';
import { inPlaceParts, itemParts, reachable, wildcardParts } from './traversal.ts';

/** The subschemas that may apply to one value. They are collected on first use, which is rare. */
export class Declarations {
  readonly #collect: () => Iterable<Subschema>;
  readonly #budget: Budget;
  #parts: readonly Subschema[] | undefined;

  constructor(collect: () => Iterable<Subschema>, budget: Budget) {
    this.#collect = collect;
    this.#budget = budget;
  }

  has(name: string): boolean {
    return this.#all().some((part) => declares(part, name, this.#budget));
  }

  ofProperty(name: string): Declarations {
    const entries = (): Subschema[] =>
      this.#all().flatMap((part) => wildcardParts(part).concat(part.properties?.get(name) ?? []));
    return new Declarations(() => reachable(entries(), inPlaceParts, this.#budget), this.#budget);
  }

  #all(): readonly Subschema[] {
    this.#parts ??= [...this.#collect()];
    this.#budget.spend(this.#parts.length);
    return this.#parts;
  }
}

/** The subschemas that a value's parent applies to it. */
type Location = readonly Subschema[];

export class DeclarationIndex {
  readonly #root: Subschema;
  readonly #budget: Budget;
  readonly #surroundings = new Map<Subschema, ReadonlySet<Subschema>>();
  #locations: ReadonlyMap<Subschema, Location[]> | undefined;

  constructor(root: Subschema, budget: Budget) {
    this.#root = root;
    this.#budget = budget;
  }

  /**
   * Returns what is declared for the values that `schema` applies to, wherever it is used.
   * @param chosen the alternatives of its `oneOf` that these values may match; by default all
   */
  at(schema: Subschema, chosen: readonly Subschema[] = schema.combinators.oneOf ?? []): Declarations {
    const collect = (): Set<Subschema> =>
      reachable(chosen, inPlaceParts, this.#budget).union(this.#surroundingsOf(schema));
    return new Declarations(collect, this.#budget);
  }

  /** Returns all that may apply together with a subschema, except through its `oneOf`. */
  #surroundingsOf(schema: Subschema): ReadonlySet<Subschema> {
    return this.#surroundings.getOrInsertComputed(schema, () => {
      this.#locations ??= locate(this.#root, this.#budget);
      const withoutOneOf = { ...schema, combinators: { ...schema.combinators, oneOf: [] } };
      const next = (part: Subschema): Subschema[] => inPlaceParts(part === schema ? withoutOneOf : part);
      return reachable(this.#locations.get(schema)?.flat() ?? [], next, this.#budget);
    });
  }
}

/** Maps each subschema to the locations at which it may apply. */
function locate(root: Subschema, budget: Budget): Map<Subschema, Location[]> {
  const ids = new Map<Subschema, number>();
  const locations = new Map<string, Location>();
  const add = (entries: readonly Subschema[]): void => {
    budget.spend(entries.length);
    const location = [...new Set(entries)];
    const key = location.map((entry) => ids.getOrInsert(entry, ids.size)).sort((a, b) => a - b);
    locations.getOrInsert(key.join(), location);
  };
  const result = new Map<Subschema, Location[]>();
  add([root]);
  // The map grows during the iteration.
  for (const location of locations.values()) {
    const parts = [...reachable(location, inPlaceParts, budget)];
    for (const part of parts) result.getOrInsert(part, []).push(location);
    const wildcards = parts.flatMap(wildcardParts);
    const properties = parts.flatMap((part) => [...(part.properties ?? [])]);
    for (const named of Map.groupBy(properties, ([name]) => name).values())
      add([...named.map(([, schema]) => schema), ...wildcards]);
    add(wildcards);
    add(parts.flatMap(itemParts));
  }
  return result;
}

/** A pattern declares the names that it matches, and a map's value schema declares all. */
function declares(schema: Subschema, name: string, budget: Budget): boolean {
  const { properties, required, dependentRequired, dependentSchemas, patternProperties } = schema;
  const { additionalProperties, unevaluatedProperties } = schema.applicators;
  const lists = [properties, required, dependentRequired, dependentSchemas];
  budget.spend(dependentRequired?.size ?? 0);
  return (
    [...lists, ...(dependentRequired?.values() ?? [])].some((names) => names?.has(name)) ||
    [additionalProperties, unevaluatedProperties].some(
      (rest) => rest !== undefined && rest.source !== false && shapeOf(rest).kind !== 'empty',
    ) ||
    patternProperties?.keys().some((pattern) => pattern.test(name, (n) => budget.spend(n), null)) === true
  );
}
