/** Decides whether two alternatives of a `oneOf` can be told apart. A value that matches both is invalid. */
import type { Budget } from '../budget.ts';
import type { Declarations } from './declarations.ts';
import { type CombinedShape, type Shape, shapeOf, valuesOf } from './shape.ts';
import { JSON_TYPES, type Subschema } from './subschema.ts';

/** Bounds the descent through references and properties, which may form cycles. */
const MAX_DEPTH = 12;

/** What is known about the writer's value apart from its shape. */
export interface Context {
  /** If set, the value is assumed to lack all other properties, which tells open event types apart. */
  readonly declared: Declarations | null;
  readonly isObject: boolean;
}

/** Whether no data of `writer` matches `reader`. */
export function areDistinct(writer: Shape, reader: Shape, context: Context, budget: Budget): boolean {
  return new Distinction(context, budget).holds(writer, reader, 0);
}

/** Whether the shape has keywords for objects only and no `type`, so that all other values match it. */
export function admitsNonObjects(shape: Shape): boolean {
  const { kind, schema } = resolve(shape);
  return kind === 'object' && schema.type === undefined;
}

/** For two closed objects, returns a shape that admits all the data that matches both. Otherwise null. */
export function commonShape(first: Shape, second: Shape, budget: Budget): Shape | null {
  const [a, b] = [resolve(first), resolve(second)];
  if (![a, b].every(({ kind, schema }) => kind === 'object' && isClosed(schema))) return null;
  const { properties = [], required = [] } = a.schema;
  const common = {
    properties: new Map([...properties].filter(([name]) => b.schema.properties?.has(name))),
    required: new Set([...required, ...(b.schema.required ?? [])]),
  };
  budget.spend(1 + (a.schema.properties?.size ?? 0) + common.required.size);
  return shapeOf({ ...a.schema, ...common });
}

/** Compares two shapes that describe the same value. */
class Distinction {
  readonly #context: Context;
  readonly #budget: Budget;

  constructor(context: Context, budget: Budget) {
    this.#context = context;
    this.#budget = budget;
  }

  holds(writer: Shape, reader: Shape, depth: number): boolean {
    const budget = this.#budget;
    budget.spend();
    if (depth > MAX_DEPTH) return false;
    const distinct = (first: Shape, second: Shape): boolean => this.holds(first, second, depth + 1);
    if (writer.kind === 'false' || reader.kind === 'false') return true;
    if (writer.kind === 'ref') return distinct(shapeOf(writer.target), reader);
    if (reader.kind === 'ref') return distinct(writer, shapeOf(reader.target));
    if (writer.kind === 'combined') {
      const inner = this.#within(writer);
      return writer.options[quantifierOf(writer)]((each) => inner.holds(each, reader, depth + 1));
    }
    if (reader.kind === 'combined') {
      const inner = this.#within(reader);
      return reader.options[quantifierOf(reader)]((each) => inner.holds(writer, each, depth + 1));
    }
    if (writer.kind === 'enum' && reader.kind === 'enum') {
      budget.spend(valuesOf(writer.schema).size);
      return valuesOf(writer.schema).isDisjointFrom(valuesOf(reader.schema));
    }
    if (writer.kind === 'object' && reader.kind === 'object') {
      const isObject = this.#context.isObject || !(admitsNonObjects(writer) && admitsNonObjects(reader));
      return isObject && this.#objects(writer.schema, reader.schema, depth);
    }
    const [first, second] = [typesOf(writer, budget), typesOf(reader, budget)];
    return first !== null && second !== null && first.isDisjointFrom(second);
  }

  /** A value that matches both shapes is an object if either says so. */
  #within({ combinator, options }: CombinedShape): Distinction {
    if (this.#context.isObject || combinator !== 'allOf') return this;
    this.#budget.spend(options.length);
    const isObject = options.some((option) => resolve(option).schema.type === 'object');
    return new Distinction({ ...this.#context, isObject }, this.#budget);
  }

  #objects(writer: Subschema, reader: Subschema, depth: number): boolean {
    const { declared } = this.#context;
    const names = [...(reader.required ?? []), ...(writer.required ?? [])];
    return names.some((name) => {
      this.#budget.spend();
      const [written, read] = [writer.properties?.get(name), reader.properties?.get(name)];
      if (written !== undefined && read !== undefined) {
        const context = { declared: declared?.ofProperty(name) ?? null, isObject: false };
        return new Distinction(context, this.#budget).holds(shapeOf(written), shapeOf(read), depth + 1);
      }
      if (writer.required?.has(name)) return read === undefined && isClosed(reader);
      return written === undefined && (isClosed(writer) || declared?.has(name) === false);
    });
  }
}

function quantifierOf({ combinator }: CombinedShape): 'some' | 'every' {
  return combinator === 'allOf' ? 'some' : 'every';
}

function isClosed({ applicators, patternProperties }: Subschema): boolean {
  return applicators.additionalProperties?.source === false && patternProperties === undefined;
}

function resolve(shape: Shape, depth = 0): Shape {
  return shape.kind === 'ref' && depth < MAX_DEPTH ? resolve(shapeOf(shape.target), depth + 1) : shape;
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
