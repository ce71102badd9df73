/** A parsed Avro schema: a graph of types, which has a cycle for every recursive record. */
import type { Json, JsonObject } from '../json-tree.ts';

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'] as const;

export type AvroType = PrimitiveType | ArrayType | MapType | UnionType | NamedType;
export type NamedType = RecordType | EnumType | FixedType;

export interface Name {
  readonly simple: string;
  readonly namespace: string | null;
  readonly full: string;
}

interface Annotated {
  /** The attributes that Avro does not reserve, including those of logical types, in source order. */
  readonly properties: JsonObject;
}

export interface Named extends Annotated {
  readonly name: Name;
  readonly doc: string | null;
  readonly aliases: readonly Name[];
}

export interface PrimitiveType extends Annotated {
  readonly kind: (typeof PRIMITIVES)[number];
}

export interface ArrayType extends Annotated {
  readonly kind: 'array';
  items: AvroType;
}

export interface MapType extends Annotated {
  readonly kind: 'map';
  values: AvroType;
}

export interface UnionType {
  readonly kind: 'union';
  branches: readonly AvroType[];
}

export interface RecordType extends Named {
  readonly kind: 'record';
  readonly isError: boolean;
  /** By name, in declaration order. */
  readonly fields: ReadonlyMap<string, Field>;
}

export interface Field extends Annotated {
  readonly name: string;
  type: AvroType;
  readonly doc: string | null;
  readonly default: Json | undefined;
  readonly order: string;
  readonly aliases: readonly string[];
}

export interface EnumType extends Named {
  readonly kind: 'enum';
  readonly symbols: readonly string[];
  readonly ordinals: ReadonlyMap<string, number>;
  readonly default: string | null;
}

export interface FixedType extends Named {
  readonly kind: 'fixed';
  readonly size: number;
}

export function isPrimitiveName(name: string): name is PrimitiveType['kind'] {
  return PRIMITIVES.some((primitive) => primitive === name);
}

export function isNamed(type: AvroType): type is NamedType {
  return 'name' in type;
}

/** The name that identifies a type within a union, and tags its values in the JSON encoding. */
export function typeName(type: AvroType): string {
  return isNamed(type) ? type.name.full : type.kind;
}

export function childrenOf(type: AvroType): readonly AvroType[] {
  if (type.kind === 'record') return [...type.fields.values()].map((field) => field.type);
  if (type.kind === 'union') return type.branches;
  if (type.kind === 'array') return [type.items];
  return type.kind === 'map' ? [type.values] : [];
}

/** The shortest decimal that rounds to the same 32-bit float: 0.1 instead of 0.10000000149011612. */
export function shortestFloat(value: number): number {
  const float = Math.fround(value);
  if (float === 0 || !Number.isFinite(float)) return float;
  for (let digits = 1; digits < 9; digits++) {
    const candidate = Number(float.toPrecision(digits));
    if (Math.fround(candidate) === float) return candidate;
  }
  return Number(float.toPrecision(9));
}
