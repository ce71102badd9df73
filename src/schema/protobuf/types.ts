/** The types of a schema and its imports, with every name resolved. */
import type { EnumNode, FieldNode, FileNode, MessageNode, OneofNode } from './syntax/ast.ts';

/** The values of `FieldDescriptorProto.Type`. */
export const TYPE_NUMBERS = {
  double: 1,
  float: 2,
  int64: 3,
  uint64: 4,
  int32: 5,
  fixed64: 6,
  fixed32: 7,
  bool: 8,
  string: 9,
  group: 10,
  message: 11,
  bytes: 12,
  uint32: 13,
  enum: 14,
  sfixed32: 15,
  sfixed64: 16,
  sint32: 17,
  sint64: 18,
} as const;

export type ScalarName = Exclude<keyof typeof TYPE_NUMBERS, 'group' | 'message' | 'enum'>;
export type FieldType = { readonly kind: ScalarName } | MessageType | EnumType;

/** A named element. The children of the root are the outermost packages and the types without a package. */
export interface Scope {
  readonly fullName: string;
  readonly parent: Scope | null;
  /** Null until the first child is declared, because most scopes have none and an empty map is large. */
  children: Map<string, Scope> | null;
  /** Null for a package, which files share. */
  readonly file: LinkedFile | null;
  /** Null for elements that cannot be referenced, such as ordinary fields. */
  definition: MessageType | EnumType | Field | null;
}

/** The types and extensions that are declared directly in a file or message. */
export interface Container {
  readonly scope: Scope;
  /** The declared messages, followed by those that maps and groups imply. */
  readonly messages: MessageType[];
  readonly enums: EnumType[];
  readonly extensions: Field[];
}

export interface LinkedFile extends Container {
  readonly path: string;
  readonly node: FileNode;
  /** This file and the files that it imports publicly, directly or not. */
  readonly exported: Set<LinkedFile>;
  /** The files whose types this file can use. */
  readonly visible: Set<LinkedFile>;
}

export interface MessageType extends Container {
  readonly kind: 'message';
  readonly fullName: string;
  readonly file: LinkedFile;
  readonly node: MessageNode;
  readonly isMapEntry: boolean;
  /** By number, in the order of the canonical text. */
  readonly fields: Map<number, Field>;
  readonly fieldsByName: Map<string, Field>;
  /** proto2 lets fields share a JSON name. */
  readonly fieldsByJsonName: Map<string, Field[]>;
}

export interface EnumType {
  readonly kind: 'enum';
  readonly fullName: string;
  readonly node: EnumNode;
  /** Whether only the declared numbers are valid, as in proto2. */
  readonly isClosed: boolean;
  readonly numbers: ReadonlyMap<string, number>;
  /** The first name of each number. */
  readonly names: ReadonlyMap<number, string>;
  /** The numbers that have a custom string in JSON, and the inverse. */
  readonly jsonNames: ReadonlyMap<number, string>;
  readonly jsonNumbers: ReadonlyMap<string, number>;
}

export interface Field {
  readonly kind: 'field';
  readonly fullName: string;
  readonly node: FieldNode;
  readonly number: number;
  /** For an extension, its full name in brackets. */
  readonly jsonName: string;
  /** For a map, the entry message. */
  readonly type: FieldType;
  readonly oneof: OneofNode | null;
  readonly extendee: MessageType | null;
  readonly isRepeated: boolean;
  readonly isRequired: boolean;
  readonly isPacked: boolean;
  /** Whether the message is encoded as a group instead of with a length prefix. */
  readonly isDelimited: boolean;
  /** Whether a field that is set to its default value differs from one that is not set. */
  readonly hasPresence: boolean;
}

export function isScalarName(name: string): name is ScalarName {
  return Object.hasOwn(TYPE_NUMBERS, name) && name !== 'group' && name !== 'message' && name !== 'enum';
}

/** Returns the inclusive range of an integer type, or null for other types. */
export function integerRange(kind: FieldType['kind']): readonly [bigint, bigint] | null {
  if (!/(?:32|64)$/.test(kind)) return null;
  const size = kind.endsWith('32') ? 1n << 32n : 1n << 64n;
  return /^(?:uint|fixed)/.test(kind) ? [0n, size - 1n] : [-size / 2n, size / 2n - 1n];
}

export function isPackable({ kind }: FieldType): boolean {
  return kind !== 'string' && kind !== 'bytes' && kind !== 'message';
}

/** Returns the key and value fields if `field` is a map. */
export function mapFields({
  type,
  isRepeated,
}: Field): { readonly key: Field; readonly value: Field } | null {
  if (type.kind !== 'message' || !type.isMapEntry || !isRepeated) return null;
  const key = type.fields.get(1);
  const value = type.fields.get(2);
  return key === undefined || value === undefined ? null : { key, value };
}

export function typeName(type: FieldType): string {
  return type.kind === 'message' || type.kind === 'enum' ? `.${type.fullName}` : type.kind;
}

/** Lists a container and the messages in it, at any depth. */
export function withNested<T extends Container>(container: T): (T | MessageType)[] {
  const all: (T | MessageType)[] = [container];
  for (const { messages } of all) for (const message of messages) all.push(message);
  return all;
}
