/** Decides whether two alternatives of a `oneOf` can be told apart. A value that matches both is invalid. */
import type { Budget } from '../budget.ts';
import { type CombinedShape, type Shape, shapeOf, valuesOf } from './shape.ts';
import { JSON_TYPES, type Subschema } from './subschema.ts';

/** Bounds the descent through references and properties, which may form cycles. */
const MAX_DEPTH = 12;

/**
 * Whether no data of `writer` matches `reader`. As an exception to the strict policy, data is assumed to lack
 * the properties that the writer does not declare, so that a union of event types can gain a member.
 * @param enclosing the subschema that has `writer` as an alternative; its properties count as declared
 */
export function areDistinct(writer: Shape, reader: Shape, enclosing: Subschema, budget: Budget): boolean {
  return new Distinction([enclosing], budget).holds(writer, reader, 0);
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
  /** The subschemas that apply to the writer's value. */
  readonly #writers: readonly Subschema[];
  readonly #budget: Budget;

  constructor(writers: readonly Subschema[], budget: Budget) {
    this.#writers = writers;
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
    if (writer.kind === 'combined')
      return writer.options[quantifierOf(writer)]((each) =>
        new Distinction([...this.#writers, writer.schema], budget).holds(each, reader, depth + 1),
      );
    if (reader.kind === 'combined')
      return reader.options[quantifierOf(reader)]((each) => distinct(writer, each));
    if (writer.kind === 'enum' && reader.kind === 'enum') {
      budget.spend(valuesOf(writer.schema).size);
      return valuesOf(writer.schema).isDisjointFrom(valuesOf(reader.schema));
    }
    if (writer.kind === 'object' && reader.kind === 'object')
      return this.#objects(writer.schema, reader.schema, depth);
    const [first, second] = [typesOf(writer, budget), typesOf(reader, budget)];
    return first !== null && second !== null && first.isDisjointFrom(second);
  }

  #objects(writer: Subschema, reader: Subschema, depth: number): boolean {
    return [...(reader.required ?? []), ...(writer.required ?? [])].some((name) => {
      this.#budget.spend();
      const [written, read] = [writer.properties?.get(name), reader.properties?.get(name)];
      if (written !== undefined && read !== undefined)
        return new Distinction([], this.#budget).holds(shapeOf(written), shapeOf(read), depth + 1);
      if (writer.required?.has(name)) return read === undefined && isClosed(reader);
      return written === undefined && (isClosed(writer) || !this.#isDeclared(name));
    });
  }

  #isDeclared(name: string): boolean {
    // The set grows during the iteration.
    const parts = new Set(this.#writers);
    for (const { properties, refs, combinators } of parts) {
      if (properties?.has(name)) return true;
      const included = [...refs, ...(combinators.allOf ?? [])];
      this.#budget.spend(included.length);
      for (const part of included) parts.add(part);
    }
    return false;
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
