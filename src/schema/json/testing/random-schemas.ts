/** Generates small JSON Schemas, edits of them, and values. Few names and numbers make them interact. */
import type { Random } from '../../../base/random.ts';
import { APPLICATORS, COUNT_LIMITS, JSON_TYPES } from '../subschema.ts';

export type Keywords = Record<string, unknown>;
export type Schema = boolean | Keywords;

const NAMES = ['a', 'b', 'c'];
const SCALARS = [null, true, 0, 1, 1.5, 2, '', 'a', 'ab', '2025-01-31', 'xn--a'];
const DRAFTS = [
  undefined,
  undefined,
  'http://json-schema.org/draft-06/schema#',
  'https://json-schema.org/draft/2019-09/schema',
  'https://json-schema.org/draft/2020-12/schema',
  'https://json-schema.org/draft/2020-12/schema',
];
const LISTS = ['allOf', 'anyOf', 'oneOf', 'prefixItems'];
const MAPS = ['properties', 'patternProperties', 'dependentSchemas', '$defs'];

/** Every object with the names `a` to `c` and the values 1 and "a". */
const OBJECTS = Array.from({ length: 27 }, (_, n) =>
  Object.fromEntries(
    NAMES.flatMap((name, i) => [[], [[name, 1]], [[name, 'a']]][Math.floor(n / 3 ** i) % 3] ?? []),
  ),
);
const SMALL_OBJECTS = OBJECTS.filter((object) => Object.values(object).every((value) => value === 1));

export const VALUES: readonly unknown[] = [
  ...SCALARS,
  ...OBJECTS,
  [],
  ...[1, 'a', 1.5, [], {}].flatMap((x) => [[x], [x, x], [1, x], [x, 'a', 2]]),
  ...[null, 1.5, [], ...SMALL_OBJECTS].flatMap((x) => [[x], { a: x }, { a: x, b: 1 }, { b: x }]),
];

/** Returns the direct subschemas, each with its keyword. */
export function subschemasOf(schema: Schema): [keyword: string, subschema: Schema][] {
  return Object.entries(schema).flatMap(([keyword, value]): [string, Schema][] => {
    if (APPLICATORS.some((each) => each === keyword)) return [[keyword, value as Schema]];
    if (!LISTS.includes(keyword) && !MAPS.includes(keyword)) return [];
    return Object.values(value as Record<string, Schema>).map((child) => [keyword, child]);
  });
}

export function objectsIn(schema: Schema): Keywords[] {
  if (typeof schema === 'boolean') return [];
  return [schema, ...subschemasOf(schema).flatMap(([, child]) => objectsIn(child))];
}

export class SchemaGenerator {
  readonly #random: Random;

  constructor(random: Random) {
    this.#random = random;
  }

  document(): Keywords {
    const random = this.#random;
    const body = random.chance(0.5) ? this.#schema(2) : this.#composition(2);
    const shared = random.chance(0.5) ? this.#schema(1) : this.#object(0);
    const root = typeof body === 'boolean' ? { allOf: [body] } : body;
    const uses = JSON.stringify(root).includes('$defs') || random.chance(0.3);
    return { $schema: random.pick(DRAFTS), ...root, $defs: { d: uses ? shared : true } };
  }

  /** Returns a copy with one or two changes. */
  edit(document: Keywords): Keywords {
    const random = this.#random;
    const copy = structuredClone(document);
    for (let edits = random.chance(0.7) ? 1 : 2; edits > 0; edits--) {
      if (random.chance(0.05)) copy['$schema'] = random.pick(DRAFTS);
      else this.#change(random.pick(objectsIn(copy)));
    }
    return copy;
  }

  #change(schema: Keywords): void {
    const random = this.#random;
    const keywords = Object.keys(schema).filter((keyword) => keyword !== '$schema' && keyword !== '$defs');
    const keyword = random.pick(keywords.length > 0 ? keywords : ['type']);
    const value = schema[keyword];
    const child = (): Schema => (random.chance(0.6) ? this.#object(0) : this.#schema(1));
    if (Array.isArray(value) && random.chance(0.7)) {
      const item = keyword === 'required' ? this.#name() : LISTS.includes(keyword) ? child() : value[0];
      const index = random.below(value.length + 1);
      if (random.chance(0.15)) value.reverse();
      else if (item !== undefined && random.chance(0.7))
        value.splice(index, random.chance(0.7) ? 0 : 1, item);
      else value.splice(index, 1);
    } else if (MAPS.includes(keyword) && random.chance(0.7)) {
      if (random.chance(0.5)) (value as Keywords)[this.#name()] = this.#member();
      else delete (value as Keywords)[this.#name()];
    } else if (random.chance(0.1) && !('$defs' in schema)) {
      const options = [{ ...schema }, child()];
      for (const each of keywords) delete schema[each];
      schema[random.pick(['allOf', 'anyOf', 'oneOf', 'oneOf'])] = options;
    } else if (random.chance(0.5)) delete schema[keyword];
    else Object.assign(schema, this.#keyword(1));
  }

  /** Any mix of keywords. */
  #schema(depth: number): Schema {
    const random = this.#random;
    if (random.chance(0.15)) return random.chance(0.4);
    return Object.assign(
      {},
      ...Array.from({ length: random.between(1, depth + 1) }, () => this.#keyword(depth)),
    );
  }

  #keyword(depth: number): Keywords {
    const random = this.#random;
    const child = (): Schema => this.#schema(depth - 1);
    const leaves: (() => Keywords)[] = [
      () => ({ type: random.pick(JSON_TYPES) }),
      () => ({ type: this.#several(() => random.pick(JSON_TYPES)) }),
      () => ({ const: random.pick(SCALARS) }),
      () => ({ enum: this.#several(() => random.pick(SCALARS)) }),
      () => ({
        [random.pick([...COUNT_LIMITS, 'minimum', 'exclusiveMaximum', 'multipleOf'])]: random.between(1, 2),
      }),
      () =>
        random.pick([
          { pattern: this.#name() },
          { format: random.pick(['date', 'hostname']) },
          { uniqueItems: true },
        ]),
      () => ({ required: this.#several(() => this.#name()) }),
      () => random.pick([{ dependentRequired: { [this.#name()]: [this.#name()] } }, { default: 1 }]),
      () => ({ $ref: random.chance(0.75) ? '#/$defs/d' : '#' }),
    ];
    const branches: (() => Keywords)[] = [
      () => ({ [random.pick(APPLICATORS)]: child() }),
      () => ({ [random.pick(APPLICATORS)]: child() }),
      () => ({ if: child(), [random.pick(['then', 'else'])]: child() }),
      () => ({ [random.pick(MAPS.slice(0, 3))]: { [random.pick([...NAMES, 'a|b'])]: child() } }),
      () => ({ [random.pick(LISTS)]: this.#several(child) }),
      () => ({ [random.pick(LISTS)]: this.#several(child) }),
    ];
    return random.pick(depth > 0 && random.chance(0.7) ? branches : leaves)();
  }

  /** Object types in unions and conditions, which a free mix of keywords rarely produces. */
  #composition(depth: number): Schema {
    const random = this.#random;
    if (depth === 0) return random.chance(0.1) ? { $ref: '#/$defs/d' } : this.#object(0);
    const child = (): Schema => this.#composition(random.below(depth));
    const union = (): Keywords => ({ oneOf: this.#several(child) });
    const list = (): Keywords => ({ [random.pick(['contains', 'items'])]: this.#member(), minContains: 0 });
    const forms: (() => Keywords)[] = [
      union,
      () => ({ ...this.#object(depth - 1), ...union() }),
      () => ({ allOf: [child(), union()] }),
      () => ({ allOf: [{ properties: { a: child() } }, { properties: { a: union() } }] }),
      () => ({
        oneOf: this.#several(() => ({ ...this.#object(0), properties: { a: child() }, required: ['a'] })),
      }),
      () => ({ [random.pick(['not', 'items', 'additionalProperties'])]: child() }),
      () => ({ contains: child(), maxContains: 1 }),
      () => ({ if: child(), [random.pick(['then', 'else'])]: child() }),
      () => ({ [random.pick(LISTS.slice(0, 3))]: this.#several(child), unevaluatedProperties: false }),
      () => ({ if: child(), [random.pick(['then', 'else', 'not'])]: child(), unevaluatedProperties: false }),
      () => ({ anyOf: [list(), { prefixItems: [this.#member()] }], unevaluatedItems: false }),
    ];
    return random.pick(forms)();
  }

  #object(depth: number): Keywords {
    const random = this.#random;
    const some = (chance: number): string[] => NAMES.filter(() => random.chance(chance));
    const member = (): Schema =>
      depth > 0 && random.chance(0.3) ? this.#composition(depth) : this.#member();
    return {
      ...(random.chance(0.6) && { type: 'object' }),
      ...(random.chance(0.8) && {
        properties: Object.fromEntries(some(0.4).map((name) => [name, member()])),
      }),
      ...(random.chance(0.8) && { required: some(0.35) }),
      ...(random.chance(0.35) && { additionalProperties: random.chance(0.8) ? false : this.#member() }),
      ...(random.chance(0.1) && { patternProperties: { [random.pick(['a|b', 'c'])]: this.#member() } }),
    };
  }

  #member(): Keywords {
    const kinds = [
      {},
      { type: 'string' },
      { type: 'integer' },
      { type: 'number' },
      { const: 1 },
      { const: 'a' },
    ];
    return { ...this.#random.pick(kinds), ...(this.#random.chance(0.25) && { default: 1 }) };
  }

  #name(): string {
    return this.#random.pick(NAMES);
  }

  #several<T>(create: () => T): T[] {
    return Array.from({ length: this.#random.between(1, 2) }, create);
  }
}
