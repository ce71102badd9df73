/** Prints JSON Schemas in a compact, TypeScript-like notation. */
import type { z } from 'zod';

export type Schema = z.core.JSONSchema.JSONSchema;

/** An object without comments is printed on one line if it fits. */
const MAX_INLINE_LENGTH = 80;

export class SchemaNotation {
  /** The shared types printed so far, by name. */
  readonly definitions = new Map<string, string>();
  readonly #isShared: (title: string) => boolean;

  /** @param isShared whether a schema with this title is printed as a name and defined separately */
  constructor(isShared: (title: string) => boolean) {
    this.#isShared = isShared;
  }

  /** Returns `label: type`, with the description, bounds and default in a comment. */
  field(label: string, schema: Schema): string {
    const comment = notesOf(schema).join('; ');
    const text = `${label}: ${this.#type(schema)}`;
    return comment === '' ? text : text.replace(/$/m, () => ` // ${comment}`);
  }

  #type(schema: Schema): string {
    const { title } = schema;
    const text = this.#expand(schema);
    if (title === undefined || !this.#isShared(title)) return text;
    // A type with defaults has different required fields in requests and responses.
    if ((this.definitions.get(title) ?? text) !== text) return text;
    this.definitions.set(title, text);
    return title;
  }

  #expand(schema: Schema): string {
    if (schema.$ref !== undefined || schema.allOf !== undefined)
      throw new Error(`Unsupported JSON Schema: ${JSON.stringify(schema)}`);
    if (schema.not !== undefined) return 'never';
    const alternatives = schema.anyOf ?? schema.oneOf;
    if (alternatives !== undefined) return alternatives.map((each) => this.#alternative(each)).join(' | ');
    const values = schema.const === undefined ? schema.enum : [schema.const];
    if (values !== undefined) return values.map((value) => JSON.stringify(value)).join(' | ');
    if (schema.type === 'object') return this.#object(schema);
    if (schema.type !== 'array') return [schema.type ?? 'unknown'].flat().join(' | ');
    const item = this.#type((schema.items ?? {}) as Schema);
    return /^\w+$/.test(item) ? `${item}[]` : `Array<${item}>`;
  }

  #alternative(schema: Schema): string {
    const isDescribedObject = schema.type === 'object' && schema.description !== undefined;
    return isDescribedObject && schema.title === undefined
      ? this.#object(schema, [`// ${schema.description}`])
      : this.#type(schema);
  }

  #object(schema: Schema, comments: readonly string[] = []): string {
    const {
      properties = {},
      required = [],
      additionalProperties,
      propertyNames = { type: 'string' },
    } = schema;
    const lines = [...comments];
    for (const [name, property] of Object.entries(properties))
      lines.push(this.field(required.includes(name) ? name : `${name}?`, property as Schema));
    if (typeof additionalProperties === 'object')
      lines.push(this.field(`[key: ${this.#type(propertyNames as Schema)}]`, additionalProperties));
    if (lines.length === 0) return '{}';
    const inline = `{ ${lines.join(', ')} }`;
    if (inline.length <= MAX_INLINE_LENGTH && !/\n|\/\//.test(inline)) return inline;
    return `{\n${lines.join('\n').replaceAll(/^/gm, '  ')}\n}`;
  }
}

function notesOf(schema: Schema): string[] {
  const [first, second] = schema.anyOf ?? [];
  const merged = second?.type === 'null' ? { ...first, ...schema } : schema;
  // The bounds of int32 and of safe integers say nothing about the field.
  const bound = (words: string, value: unknown, unit = ''): string =>
    typeof value === 'number' && Math.abs(value) < 2 ** 31 - 1 ? `${words} ${value}${unit}` : '';
  return [
    merged.description?.replace(/\.$/, '') ?? '',
    bound('≥', merged.minimum),
    bound('>', merged.exclusiveMinimum),
    bound('≤', merged.maximum),
    bound('≤', merged.maxLength, ' characters'),
    bound('≤', merged.maxItems, ' items'),
    merged.default === undefined ? '' : `default ${JSON.stringify(merged.default)}`,
  ].filter((note) => note !== '');
}
