/**
 * Reads the keywords of drafts 4, 6, 7, 2019-09 and 2020-12. Like Confluent, it checks the type of each
 * keyword in use. Applying the meta-schema would reject schemas that existing registries hold.
 */
import { SchemaError } from '../format.ts';
import { excerpt, type Json, JsonNumber, type JsonObject } from '../json-tree.ts';
import { type Documents, INTRODUCED, type Located } from './documents.ts';
import { equalityKey, isInteger } from './numbers.ts';
import { type Pattern, PatternSet } from './pattern.ts';
import {
  APPLICATORS,
  COMBINATORS,
  COUNT_LIMITS,
  JSON_TYPES,
  type JsonType,
  NUMBER_LIMITS,
  type Scope,
  type Subschema,
} from './subschema.ts';

/** Maximum number of subschemas in a schema and the parts of its references that it uses. */
export const MAX_SUBSCHEMAS = 100_000;

/** The keywords of the validation vocabulary. */
const ASSERTIONS: ReadonlySet<string> = new Set([
  ...NUMBER_LIMITS,
  ...COUNT_LIMITS,
  'type',
  'enum',
  'const',
  'pattern',
  'uniqueItems',
  'required',
  'dependentRequired',
]);

/**
 * @param isStored accepts patterns in any syntax; Java's allows more than ECMAScript's
 * @throws SchemaError `SCHEMA_INVALID`
 */
export function loadSchema(documents: Documents, isStored: boolean): Subschema {
  return new Loader(documents, isStored).load();
}

/** The keywords of one schema object, with accessors that check their types. */
class Keywords {
  readonly scope: Scope;
  readonly #json: JsonObject;

  constructor(json: JsonObject, scope: Scope) {
    this.#json = json;
    this.scope = scope;
  }

  get(keyword: string): Json | undefined {
    const { draft, hasValidation } = this.scope;
    const applies = draft >= (INTRODUCED.get(keyword) ?? 4) && (hasValidation || !ASSERTIONS.has(keyword));
    return applies ? this.#json.get(keyword) : undefined;
  }

  string(keyword: string): string | undefined {
    return this.#typed(keyword, 'a string', (value) => typeof value === 'string');
  }

  boolean(keyword: string): boolean | undefined {
    return this.#typed(keyword, 'a boolean', (value) => typeof value === 'boolean');
  }

  number(keyword: string): JsonNumber | undefined {
    return this.#typed(keyword, 'a number', (value) => value instanceof JsonNumber);
  }

  array(keyword: string): Json[] | undefined {
    return this.#typed(keyword, 'an array', (value) => Array.isArray(value));
  }

  object(keyword: string): JsonObject | undefined {
    return this.#typed(keyword, 'an object', (value) => value instanceof Map);
  }

  invalid(keyword: string, expected: string): SchemaError {
    const found = excerpt(this.#json.get(keyword) ?? null);
    const message = `"${keyword}" must be ${expected}, but is ${found} in ${excerpt(this.#json)}`;
    return new SchemaError('SCHEMA_INVALID', message);
  }

  #typed<T extends Json>(keyword: string, expected: string, is: (value: Json) => value is T): T | undefined {
    const value = this.get(keyword);
    if (value === undefined || is(value)) return value;
    throw this.invalid(keyword, expected);
  }
}

class Loader {
  readonly #documents: Documents;
  readonly #isStored: boolean;
  readonly #loaded = new Map<Json, Subschema>();
  readonly #patterns = new PatternSet();
  /** All dynamic references to an anchor share its candidates. */
  readonly #candidates = new Map<object, Map<string, Subschema>>();
  /** A work list instead of recursion, because chains of references can be arbitrarily long. */
  readonly #pending: [Subschema, Keywords][] = [];

  constructor(documents: Documents, isStored: boolean) {
    this.#documents = documents;
    this.#isStored = isStored;
  }

  load(): Subschema {
    const root = this.#schedule(this.#documents.root);
    for (const [schema, keywords] of this.#pending) this.#read(schema, keywords);
    return root;
  }

  #schedule({ json, scope }: Located): Subschema {
    const known = this.#loaded.get(json);
    if (known !== undefined) return known;
    if (typeof json !== 'boolean' && !(json instanceof Map)) {
      throw new SchemaError(
        'SCHEMA_INVALID',
        `A schema must be an object or a boolean, not ${excerpt(json)}`,
      );
    }
    if (this.#loaded.size >= MAX_SUBSCHEMAS) {
      throw new SchemaError('SCHEMA_INVALID', `The schema has more than ${MAX_SUBSCHEMAS} subschemas`);
    }
    const schema: Subschema = { source: json, scope, refs: [], limits: {}, applicators: {}, combinators: {} };
    this.#loaded.set(json, schema);
    if (json instanceof Map) this.#pending.push([schema, new Keywords(json, scope)]);
    return schema;
  }

  #child(json: Json, keywords: Keywords): Subschema {
    return this.#schedule(this.#documents.locate(json, keywords.scope));
  }

  #read(schema: Subschema, keywords: Keywords): void {
    const { scope } = keywords;
    for (const keyword of ['title', 'description', scope.draft === 4 ? 'id' : '$id'])
      keywords.string(keyword);
    const ref = keywords.string('$ref');
    if (ref !== undefined) schema.refs.push(this.#schedule(this.#documents.resolve(ref, scope)));
    // Before 2019-09, `$ref` overrides its siblings.
    if (ref !== undefined && scope.draft < 2019) return;
    const dynamicRef = keywords.string('$dynamicRef') ?? keywords.string('$recursiveRef');
    if (dynamicRef !== undefined) this.#readDynamicRef(schema, dynamicRef);
    readType(schema, keywords);
    readLimits(schema, keywords);
    this.#readAssertions(schema, keywords);
    this.#readApplicators(schema, keywords);
    this.#readProperties(schema, keywords);
    this.#readDependencies(schema, keywords);
  }

  #readDynamicRef(schema: Subschema, ref: string): void {
    const { target, candidates } = this.#documents.resolveDynamic(ref, schema.scope);
    const initial = this.#schedule(target);
    if (candidates === undefined) schema.refs.push(initial);
    else {
      const load = (): Map<string, Subschema> =>
        new Map(candidates.entries().map(([uri, located]) => [uri, this.#schedule(located)]));
      schema.dynamicRef = { initial, candidates: this.#candidates.getOrInsertComputed(candidates, load) };
    }
  }

  #readAssertions(schema: Subschema, keywords: Keywords): void {
    const values = keywords.array('enum');
    if (values !== undefined) schema.enum = new Set(values.map(equalityKey));
    const constant = keywords.get('const');
    if (constant !== undefined) schema.const = equalityKey(constant);
    const pattern = keywords.string('pattern');
    if (pattern !== undefined) schema.pattern = this.#pattern(pattern);
    const format = keywords.string('format');
    if (format !== undefined) schema.format = format;
    const uniqueItems = keywords.boolean('uniqueItems');
    if (uniqueItems !== undefined) schema.uniqueItems = uniqueItems;
  }

  #readApplicators(schema: Subschema, keywords: Keywords): void {
    const children = (list: Json[]): Subschema[] => list.map((json) => this.#child(json, keywords));
    for (const keyword of COMBINATORS) {
      const list = keywords.array(keyword);
      if (list !== undefined) schema.combinators[keyword] = children(list);
    }
    const items = keywords.get('items');
    const prefixItems = keywords.array('prefixItems');
    const tuple = Array.isArray(items) && keywords.scope.draft < 2020 ? items : prefixItems;
    if (tuple !== undefined) schema.tuple = children(tuple);
    for (const keyword of APPLICATORS) {
      const json = keywords.get(keyword);
      if (json === undefined || json === tuple) continue;
      if (keyword === 'additionalItems' && (keywords.scope.draft === 2020 || tuple === undefined)) continue;
      const isRest = keyword === 'items' && prefixItems !== undefined;
      schema.applicators[isRest ? 'additionalItems' : keyword] = this.#child(json, keywords);
    }
  }

  #readProperties(schema: Subschema, keywords: Keywords): void {
    const required = keywords.array('required');
    if (required !== undefined) schema.required = stringSet(required, keywords, 'required');
    const properties = keywords.object('properties');
    if (properties !== undefined) {
      schema.properties = new Map([...properties].map(([name, json]) => [name, this.#child(json, keywords)]));
    }
    const patterns = keywords.object('patternProperties');
    if (patterns !== undefined) {
      schema.patternProperties = new Map(
        [...patterns].map(([source, json]) => [this.#pattern(source), this.#child(json, keywords)]),
      );
    }
  }

  #readDependencies(schema: Subschema, keywords: Keywords): void {
    // Later drafts have split `dependencies`, but recommend supporting it.
    const names = ['dependentRequired', 'dependentSchemas'];
    if (keywords.scope.draft < 2019 || !this.#documents.isLax) names.unshift('dependencies');
    if (names.every((keyword) => keywords.get(keyword) === undefined)) return;
    const required = new Map<string, ReadonlySet<string>>();
    const schemas = new Map<string, Subschema>();
    for (const keyword of names) {
      for (const [name, json] of keywords.object(keyword) ?? []) {
        if (!Array.isArray(json)) schemas.set(name, this.#child(json, keywords));
        else if (json.length > 0) required.set(name, stringSet(json, keywords, keyword));
      }
    }
    schema.dependentRequired = required;
    schema.dependentSchemas = schemas;
  }

  #pattern(source: string): Pattern {
    const pattern = this.#patterns.get(source);
    if (!this.#isStored && !pattern.isValid()) {
      throw new SchemaError('SCHEMA_INVALID', `${excerpt(source)} is not a valid regular expression`);
    }
    return pattern;
  }
}

function readType(schema: Subschema, keywords: Keywords): void {
  const check = (json: Json): JsonType => {
    const type = JSON_TYPES.find((candidate) => candidate === json);
    if (type === undefined) throw keywords.invalid('type', `one or more of ${JSON_TYPES.join(', ')}`);
    return type;
  };
  const type = keywords.get('type');
  if (type !== undefined) schema.type = Array.isArray(type) ? [...new Set(type.map(check))] : check(type);
}

function readLimits(schema: Subschema, keywords: Keywords): void {
  for (const keyword of COUNT_LIMITS) {
    const count = keywords.number(keyword);
    if (count === undefined) continue;
    if (!isInteger(count)) throw keywords.invalid(keyword, 'an integer');
    schema.limits[keyword] = count;
  }
  for (const keyword of NUMBER_LIMITS) {
    let limit: JsonNumber | undefined;
    if (keywords.scope.draft > 4 || !keyword.startsWith('exclusive')) limit = keywords.number(keyword);
    else if (keywords.boolean(keyword))
      limit = schema.limits[keyword === 'exclusiveMinimum' ? 'minimum' : 'maximum'];
    if (limit !== undefined) schema.limits[keyword] = limit;
  }
  if (schema.limits.multipleOf?.decimal().digits === '0') throw keywords.invalid('multipleOf', 'nonzero');
}

function stringSet(values: Json[], keywords: Keywords, keyword: string): ReadonlySet<string> {
  if (values.every((value) => typeof value === 'string')) return new Set(values);
  throw keywords.invalid(keyword, 'a list of property names');
}
