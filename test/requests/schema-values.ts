/** Builds and inspects messages by walking their schemas, so that no test has to know an API's versions. */
import { errorName } from '../../src/base/errors.ts';
import { ZERO_UUID } from '../../src/base/uuid.ts';
import type { FieldSpec, PrimitiveName, UntypedMessage } from '../../src/protocol/schema.ts';
import { hasVersion } from '../../src/protocol/versions.ts';

export type Fields = Readonly<Record<string, FieldSpec>>;

/**
 * Field values, keyed by field name (at any depth) or by `#` followed by an entity type, such as
 * `#topicName`. A field name takes precedence. For an array field, a single value means an array with that
 * one element.
 */
export type Values = Readonly<Record<string, unknown>>;

const ZERO_VALUES: Readonly<Partial<Record<PrimitiveName, unknown>>> = {
  bool: false,
  string: '',
  uuid: ZERO_UUID,
  bytes: Buffer.alloc(0),
  records: null,
};

/** Returns the fields that exist in the given version. */
export function fieldsIn(fields: Fields, version: number): [string, FieldSpec][] {
  return Object.entries(fields).filter(([, { versions }]) => hasVersion(versions, version));
}

/** Returns the fields of a struct or of an array's elements, or null for primitives. */
export function nestedFields({ element }: FieldSpec): Fields | null {
  return element === null || typeof element === 'string' ? null : element.fields;
}

/** Returns the type of a primitive field, or the element type of a primitive array. */
export function primitiveOf({ type, element }: FieldSpec): PrimitiveName {
  return (element ?? type) as PrimitiveName;
}

export function isNullable({ options }: FieldSpec, version: number): boolean {
  return options.nullable !== undefined && hasVersion(options.nullable, version);
}

/** Builds a message from `values`, with one entry in each array of structs and defaults elsewhere. */
export function fill(fields: Fields, version: number, values: Values): UntypedMessage {
  const entries = fieldsIn(fields, version).map(([name, field]) => {
    const value = name in values ? values[name] : values[`#${field.options.entityType}`];
    const isArray = field.type === 'array';
    if (value !== undefined) return [name, isArray && value !== null ? [value].flat() : value];
    const nested = nestedFields(field);
    if (nested !== null)
      return [name, isArray ? [fill(nested, version, values)] : fill(nested, version, values)];
    if (field.options.default !== undefined) return [name, field.options.default];
    if (isArray) return [name, []];
    const type = primitiveOf(field);
    return [name, type in ZERO_VALUES ? ZERO_VALUES[type] : 0];
  });
  return Object.fromEntries(entries);
}

/** Returns the values of all fields, at any depth, whose name matches `name`. */
export function valuesIn(message: unknown, name: RegExp): unknown[] {
  if (typeof message !== 'object' || message === null || Buffer.isBuffer(message)) return [];
  return Object.entries(message).flatMap(([key, value]) =>
    name.test(key) ? [value] : valuesIn(value, name),
  );
}

/** Returns the distinct error names in a response, at any depth. */
export function errorsIn(response: UntypedMessage): string[] {
  const codes = valuesIn(response, /errorCode$/i) as number[];
  return [...new Set(codes.filter((code) => code !== 0).map(errorName))];
}

/** Like `JSON.stringify`, but supports `bigint` values. */
export function toJson(value: unknown): string {
  return JSON.stringify(value, (_key, part) => (typeof part === 'bigint' ? String(part) : part));
}
