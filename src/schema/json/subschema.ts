/** A parsed JSON Schema in a form that is the same for every draft. References may form cycles. */
import type { Json, JsonNumber } from '../json-tree.ts';
import type { Pattern } from './pattern.ts';

export type Draft = 4 | 6 | 7 | 2019 | 2020;

/** The rules by which a document's keywords are read. */
export interface Dialect {
  readonly draft: Draft;
  readonly assertsFormats: boolean;
  /** False if a custom meta-schema omits the vocabulary of `type`, `minimum` and the like. */
  readonly hasValidation: boolean;
}

export interface Scope extends Dialect {
  /** An absolute URI without a fragment. */
  readonly baseUri: string;
}

export const JSON_TYPES = ['null', 'boolean', 'integer', 'number', 'string', 'array', 'object'] as const;
export type JsonType = (typeof JSON_TYPES)[number];

export const NUMBER_LIMITS = [
  'minimum',
  'maximum',
  'exclusiveMinimum',
  'exclusiveMaximum',
  'multipleOf',
] as const;
export const COUNT_LIMITS = [
  'minLength',
  'maxLength',
  'minItems',
  'maxItems',
  'minContains',
  'maxContains',
  'minProperties',
  'maxProperties',
] as const;
export type Limit = (typeof NUMBER_LIMITS)[number] | (typeof COUNT_LIMITS)[number];

export const COMBINATORS = ['allOf', 'anyOf', 'oneOf'] as const;
export type Combinator = (typeof COMBINATORS)[number];

/** Keywords that hold one subschema. `items` applies to all items, `additionalItems` to a tuple's rest. */
export const APPLICATORS = [
  'not',
  'if',
  'then',
  'else',
  'items',
  'additionalItems',
  'unevaluatedItems',
  'contains',
  'additionalProperties',
  'unevaluatedProperties',
  'propertyNames',
] as const;
export type Applicator = (typeof APPLICATORS)[number];

export interface Subschema {
  /** `true`, `false` or the object that the keywords were read from. */
  readonly source: Json;
  /** Meaningless for `true` and `false`, which are shared. */
  readonly scope: Scope;
  /** The targets of `$ref`, and of a dynamic reference that always has the same one. */
  readonly refs: Subschema[];
  readonly limits: Partial<Record<Limit, JsonNumber>>;
  readonly applicators: Partial<Record<Applicator, Subschema>>;
  readonly combinators: Partial<Record<Combinator, readonly Subschema[]>>;
  /** The outermost resource in progress that has a candidate selects it, by its base URI. */
  dynamicRef?: { readonly initial: Subschema; readonly candidates: ReadonlyMap<string, Subschema> };
  type?: JsonType | readonly JsonType[];
  /** The `equalityKey` of each value. */
  enum?: ReadonlySet<string>;
  /** The `equalityKey` of the value. */
  const?: string;
  pattern?: Pattern;
  format?: string;
  uniqueItems?: boolean;
  tuple?: readonly Subschema[];
  required?: ReadonlySet<string>;
  properties?: ReadonlyMap<string, Subschema>;
  patternProperties?: ReadonlyMap<Pattern, Subschema>;
  dependentRequired?: ReadonlyMap<string, ReadonlySet<string>>;
  dependentSchemas?: ReadonlyMap<string, Subschema>;
}

/** Reads a keyword that does not affect validation. */
export function annotation(schema: Subschema, keyword: string): Json | undefined {
  return schema.source instanceof Map ? schema.source.get(keyword) : undefined;
}
