/** Rewrites inline JSON Schemas into named components, in the form that client generators handle. */
import type { z } from 'zod';
import { assert } from '../../base/assert.ts';

export type JsonSchema = z.core.JSONSchema.JSONSchema;

export class SchemaComponents {
  readonly schemas: Record<string, JsonSchema> = {};

  /** Returns the schema with a reference in place of each titled object, union and enum. */
  extract(schema: JsonSchema): JsonSchema {
    const { title, description, default: defaultValue, ...rest } = schema;
    const body = this.#extractChildren(rest, title);
    const isNamed = title !== undefined && (body.properties ?? body.oneOf ?? body.enum) !== undefined;
    return {
      ...(isNamed ? this.#define(title, body) : body),
      ...(description !== undefined && { description }),
      ...(defaultValue !== undefined && { default: defaultValue }),
    };
  }

  #extractChildren(schema: JsonSchema, title: string | undefined): JsonSchema {
    const { properties, items, additionalProperties, anyOf, oneOf } = schema;
    if (anyOf !== undefined) return this.#untaggedUnion(alternativesOf(schema));
    if (oneOf !== undefined) return this.#taggedUnion(oneOf, title);
    const extract = (child: unknown): JsonSchema => this.extract(child as JsonSchema);
    const result = { ...schema };
    if (properties !== undefined)
      result.properties = Object.fromEntries(
        Object.entries(properties).map(([name, property]) => [name, extract(property)]),
      );
    if (items !== undefined) result.items = extract(items);
    if (typeof additionalProperties === 'object') result.additionalProperties = extract(additionalProperties);
    return result;
  }

  /** Generators serialize a union of strings and objects as an object, so such a union is left untyped. */
  #untaggedUnion(alternatives: readonly JsonSchema[]): JsonSchema {
    const anyOf = alternatives.map((alternative) => this.extract(alternative));
    const types = new Set(alternatives.map(({ type }) => type));
    return types.has('string') && types.has('object') ? { 'x-any-of': anyOf } : { anyOf };
  }

  #taggedUnion(variants: readonly JsonSchema[], title: string | undefined): JsonSchema {
    const tagOf = (variant: JsonSchema, name: string): unknown =>
      (variant.properties?.[name] as JsonSchema | undefined)?.const;
    const propertyName = Object.keys(variants[0]?.properties ?? {}).find((name) =>
      variants.every((variant) => typeof tagOf(variant, name) === 'string'),
    );
    if (title === undefined || propertyName === undefined)
      return { oneOf: variants.map((variant) => this.extract(variant)) };
    const mapping: Record<string, string | undefined> = {};
    const oneOf = variants.map((variant) => {
      const tag = String(tagOf(variant, propertyName));
      const suffix = tag.replaceAll(/(?:^|-)(.)/g, (_, letter: string) => letter.toUpperCase());
      const reference = this.extract({ title: title + suffix, ...variant });
      mapping[tag] = reference.$ref;
      return reference;
    });
    return { oneOf, discriminator: { propertyName, mapping } };
  }

  /** A type with defaults differs between responses and requests. The form that comes second is `…Input`. */
  #define(title: string, body: JsonSchema): JsonSchema {
    const name = [title, `${title}Input`].find(
      (candidate) => JSON.stringify((this.schemas[candidate] ??= body)) === JSON.stringify(body),
    );
    assert(name !== undefined, `several types are named ${title}`);
    return { $ref: `#/components/schemas/${name}` };
  }
}

function alternativesOf(schema: JsonSchema): JsonSchema[] {
  return schema.anyOf?.flatMap(alternativesOf) ?? [schema];
}
