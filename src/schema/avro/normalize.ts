/**
 * Confluent's normalization of Avro schemas: attributes and aliases are sorted, and floating-point defaults
 * get one spelling. Unlike Avro's Parsing Canonical Form, it keeps docs, defaults and custom attributes.
 *
 * Confluent also drops a union default that does not match the first branch, and moves a type without a
 * namespace into the enclosing one. Both change the schema's meaning, so they are not reproduced.
 */
import { type Json, JsonNumber, type JsonObject, sortKeys } from '../json-tree.ts';
import { doubleLiteral } from './defaults.ts';
import { type AvroType, type Field, isNamed, type Name, shortestFloat, type UnionType } from './types.ts';

type AnnotatedType = Exclude<AvroType, UnionType>;

const LONG_LOGICAL_TYPE = /^(?:time-micros|(?:local-)?timestamp-(?:millis|micros|nanos))$/;
/** Java ignores the logical type of a schema that has one of these. */
const JAVA_CLASS_ATTRIBUTES = ['avro.java.string', 'java-class', 'java-key-class', 'java-element-class'];

/** Normalizes the type's own attributes, not those of its children. */
export function normalizeType(type: AnnotatedType): AnnotatedType {
  const properties = sortProperties(type.properties, logicalTypeAttributes(type));
  if (!isNamed(type)) return { ...type, properties };
  const sortKey = (alias: Name): string =>
    alias.namespace === null && type.name.namespace !== null ? `.${alias.full}` : alias.full;
  const aliases = type.aliases.toSorted((a, b) => (sortKey(a) < sortKey(b) ? -1 : 1));
  return {
    ...type,
    properties,
    aliases,
    doc: type.doc || null,
    ...(type.kind === 'record' && { isError: false }),
  };
}

export function normalizeField(field: Field): Field {
  return {
    ...field,
    default: field.default === undefined ? undefined : sortKeys(normalizeDefault(field.type, field.default)),
    aliases: field.aliases.toSorted(),
    properties: sortProperties(field.properties, []),
  };
}

function normalizeDefault(type: AvroType | undefined, json: Json): Json {
  if (type?.kind === 'union') return normalizeDefault(type.branches[0], json);
  if (json instanceof JsonNumber) {
    if (type?.kind === 'float') return doubleLiteral(shortestFloat(json.value));
    return type?.kind === 'double' ? doubleLiteral(json.value) : json;
  }
  if (Array.isArray(json) && type?.kind === 'array')
    return json.map((item) => normalizeDefault(type.items, item));
  if (!(json instanceof Map) || (type?.kind !== 'map' && type?.kind !== 'record')) return json;
  const typeOf = (key: string): AvroType | undefined =>
    type.kind === 'map' ? type.values : type.fields.get(key)?.type;
  return new Map([...json].map(([key, value]) => [key, normalizeDefault(typeOf(key), value)]));
}

function sortProperties(properties: JsonObject, leading: readonly string[]): JsonObject {
  const keys = [...leading, ...[...properties.keys()].sort()];
  return new Map(keys.map((key) => [key, sortKeys(properties.get(key) ?? null)]));
}

/** The attributes of a valid logical type, which precede all others. */
function logicalTypeAttributes(type: AnnotatedType): string[] {
  const name = type.properties.get('logicalType');
  if (typeof name !== 'string') return [];
  if (JAVA_CLASS_ATTRIBUTES.some((key) => typeof type.properties.get(key) === 'string')) return [];
  if (name === 'decimal') return decimalAttributes(type);
  return supportsLogicalType(type, name) ? ['logicalType'] : [];
}

export function supportsLogicalType(type: AnnotatedType, name: string): boolean {
  switch (type.kind) {
    case 'int':
      return name === 'date' || name === 'time-millis';
    case 'long':
      return LONG_LOGICAL_TYPE.test(name);
    case 'bytes':
      return name === 'big-decimal';
    case 'string':
      return name === 'uuid';
    case 'fixed':
      return (name === 'uuid' && type.size === 16) || (name === 'duration' && type.size === 12);
    default:
      return false;
  }
}

/** Returns nothing if the precision or scale is invalid. */
export function decimalAttributes(type: AnnotatedType): string[] {
  if (type.kind !== 'bytes' && type.kind !== 'fixed') return [];
  const integer = (key: string): number => {
    const value = type.properties.get(key);
    if (value === undefined) return 0;
    return value instanceof JsonNumber && value.fitsInteger(32) ? value.value : Number.NaN;
  };
  const [precision, scale] = [integer('precision'), integer('scale')];
  const maxPrecision = type.kind === 'fixed' ? Math.floor(Math.log10(2) * (8 * type.size - 1)) : Infinity;
  if (!(precision > 0 && precision <= maxPrecision && scale >= 0 && scale <= precision)) return [];
  return scale === 0 ? ['logicalType', 'precision'] : ['logicalType', 'precision', 'scale'];
}
