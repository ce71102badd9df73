/**
 * The view of a subschema that Confluent's compatibility rules are defined on: each shape constrains one
 * thing, and a subschema that constrains several is an implicit `allOf`.
 */
import { printJson } from '../json-tree.ts';
import { COMBINATORS, type Combinator, type JsonType, NUMBER_LIMITS, type Subschema } from './subschema.ts';

export type Shape = SimpleShape | CombinedShape | RefShape;

export interface SimpleShape {
  /** `enum` includes `const`. Unless the subschema has a `type`, a JSON type admits all others too. */
  readonly kind: JsonType | 'empty' | 'false' | 'enum' | 'not' | 'conditional' | 'dynamic';
  readonly schema: Subschema;
}

export interface CombinedShape {
  readonly kind: 'combined';
  readonly schema: Subschema;
  readonly combinator: Combinator;
  readonly options: readonly Shape[];
}

/** Stays unresolved until it is compared, because references may form cycles. */
export interface RefShape {
  readonly kind: 'ref';
  readonly schema: Subschema;
  readonly target: Subschema;
}

const shapes = new WeakMap<Subschema, Shape>();

/** Returns the same object for the same subschema. */
export function shapeOf(schema: Subschema): Shape {
  const shape = shapes.get(schema) ?? createShape(schema);
  shapes.set(schema, shape);
  return shape;
}

/** Returns the `equalityKey` of each value that `enum` and `const` admit. */
export function valuesOf(schema: Subschema): ReadonlySet<string> {
  if (schema.const === undefined) return schema.enum ?? new Set();
  return new Set(schema.enum?.has(schema.const) === false ? [] : [schema.const]);
}

function createShape(schema: Subschema): Shape {
  if (schema.source === false) return { kind: 'false', schema };
  const parts: Shape[] = schema.refs.map((target) => ({ kind: 'ref', schema, target }));
  const simple = (kind: SimpleShape['kind']): Shape => ({ kind, schema });
  if (schema.dynamicRef !== undefined) parts.push(simple('dynamic'));
  if ((schema.enum ?? schema.const) !== undefined) parts.push(simple('enum'));
  for (const combinator of COMBINATORS) {
    const options = schema.combinators[combinator];
    if (options === undefined) continue;
    // Repeating an option of `oneOf` forbids it.
    const relevant = combinator === 'oneOf' ? options : distinct(options);
    parts.push({ kind: 'combined', schema, combinator, options: relevant.map(shapeOf) });
  }
  if (schema.applicators.not !== undefined) parts.push(simple('not'));
  if (typeof schema.type === 'string') parts.push(simple(schema.type));
  else if (schema.type !== undefined) {
    parts.push({ kind: 'combined', schema, combinator: 'anyOf', options: schema.type.map(simple) });
  } else parts.push(...constrainedTypes(schema).map(simple));
  const { if: condition, then, else: otherwise } = schema.applicators;
  if (condition !== undefined && (then ?? otherwise) !== undefined) parts.push(simple('conditional'));
  if (parts.length > 1) return { kind: 'combined', schema, combinator: 'allOf', options: parts };
  return parts[0] ?? simple('empty');
}

function distinct(options: readonly Subschema[]): Subschema[] {
  return [...new Map(options.map((option) => [printJson(option.source), option])).values()];
}

/** The types that the subschema has keywords for. */
function constrainedTypes(schema: Subschema): JsonType[] {
  const { applicators, limits } = schema;
  const keywords: [JsonType, unknown[]][] = [
    [
      'array',
      [
        schema.tuple,
        schema.uniqueItems,
        applicators.items,
        applicators.additionalItems,
        applicators.unevaluatedItems,
        applicators.contains,
        limits.minItems,
        limits.maxItems,
      ],
    ],
    [
      'object',
      [
        schema.properties,
        schema.patternProperties,
        schema.required,
        schema.dependentRequired,
        applicators.additionalProperties,
        applicators.unevaluatedProperties,
        applicators.propertyNames,
        limits.minProperties,
        limits.maxProperties,
      ],
    ],
    ['number', NUMBER_LIMITS.map((keyword) => limits[keyword])],
    [
      'string',
      [
        schema.pattern,
        schema.scope.assertsFormats ? schema.format : undefined,
        limits.minLength,
        limits.maxLength,
      ],
    ],
  ];
  return keywords.filter(([, values]) => values.some((value) => value !== undefined)).map(([type]) => type);
}
