/**
 * The syntax tree of a `.proto` file. It keeps everything that the canonical text and the descriptor contain.
 * protobufjs's reflection objects do not: they lose public imports, round 64-bit defaults, and do not
 * distinguish string options from enum options.
 */
import { SchemaError } from '../../format.ts';

export const MAX_FIELD_NUMBER = 2 ** 29 - 1;
export const MAX_MESSAGE_SET_NUMBER = 2 ** 31 - 2;
export const MAX_ENUM_NUMBER = 2 ** 31 - 1;

export const IDENTIFIER = /^[A-Za-z_]\w*$/;
/** A dotted name. A leading dot makes it fully qualified. */
export const TYPE_NAME = /^\.?[A-Za-z_]\w*(?:\.[A-Za-z_]\w*)*$/;
/** Confluent's parser also allows hyphens and leading digits. */
export const LENIENT_IDENTIFIER = /^\w[\w-]*$/;
export const LENIENT_TYPE_NAME = /^\.?\w[\w-]*(?:\.\w[\w-]*)*$/;

export const IMPORT_KINDS = ['plain', 'public', 'weak', 'option'] as const;
export const EDITIONS: readonly string[] = ['2023', '2024', '2026'];

export interface FileNode extends Declarations {
  /** `proto2`, `proto3` or one of `EDITIONS`; null if the file does not say, which means `proto2`. */
  syntax: string | null;
  /** Empty if there is none. */
  packageName: string;
  readonly imports: ImportNode[];
  readonly services: ServiceNode[];
  /** Set for a stored schema, whose mistakes are tolerated unless they make its encoding ambiguous. */
  readonly isLenient: boolean;
}

export interface ImportNode {
  readonly kind: (typeof IMPORT_KINDS)[number];
  readonly path: string;
}

/** What both files and messages can contain. */
export interface Declarations {
  readonly options: OptionNode[];
  readonly messages: MessageNode[];
  readonly enums: EnumNode[];
  readonly extendBlocks: ExtendNode[];
}

export type Visibility = 'export' | 'local' | null;

export interface MessageNode extends Declarations {
  readonly name: string;
  readonly visibility: Visibility;
  /** The fields that are not in a oneof. */
  readonly fields: FieldNode[];
  readonly oneofs: OneofNode[];
  readonly reserved: Reserved[];
  readonly extensionRanges: ExtensionsNode[];
}

export type Label = 'optional' | 'required' | 'repeated';

export interface FieldNode {
  readonly label: Label | null;
  /** The type as it was written. For a map, the type of the values. */
  readonly type: string;
  readonly mapKeyType: string | null;
  readonly name: string;
  readonly number: number;
  readonly options: OptionNode[];
  readonly defaultValue: OptionValue | null;
  /** Null unless it differs from the default JSON name. */
  readonly jsonName: string | null;
  /** The JSON name in the source, even if it is the default one. */
  readonly declaredJsonName: string | null;
  /** The body of a proto2 group. */
  readonly group: MessageNode | null;
}

export interface OneofNode {
  readonly name: string;
  readonly fields: FieldNode[];
  readonly options: OptionNode[];
}

export interface ExtendNode {
  readonly extendee: string;
  readonly fields: FieldNode[];
}

export interface NumberRange {
  readonly first: number;
  readonly last: number;
}

/** The numbers or names of one `reserved` statement. */
export type Reserved = (NumberRange | string)[];

export interface ExtensionsNode {
  readonly ranges: NumberRange[];
  readonly options: OptionNode[];
}

export interface EnumNode {
  readonly name: string;
  readonly visibility: Visibility;
  readonly values: EnumValueNode[];
  readonly reserved: Reserved[];
  readonly options: OptionNode[];
}

export interface EnumValueNode {
  readonly name: string;
  readonly number: number;
  readonly options: OptionNode[];
}

export interface ServiceNode {
  readonly name: string;
  readonly methods: MethodNode[];
  readonly options: OptionNode[];
}

export interface MethodNode {
  readonly name: string;
  readonly request: MethodMessage;
  readonly response: MethodMessage;
  readonly options: OptionNode[];
}

export interface MethodMessage {
  readonly type: string;
  readonly isStream: boolean;
}

export interface OptionNode {
  /** The parts of the name. Extensions keep their parentheses: `['(confluent.field_meta)', 'doc']`. */
  readonly path: readonly [string, ...string[]];
  readonly value: OptionValue;
}

export type OptionValue =
  | { readonly kind: 'string'; readonly bytes: Buffer }
  /** A number or an identifier, as it was written. */
  | { readonly kind: 'literal'; readonly text: string }
  | { readonly kind: 'list'; readonly items: OptionValue[] }
  /** The keys of extensions keep their brackets. */
  | { readonly kind: 'message'; readonly entries: Map<string, OptionValue> };

export function emptyFile(isLenient = false): FileNode {
  return { syntax: null, packageName: '', imports: [], services: [], isLenient, ...emptyDeclarations() };
}

export function emptyMessage(name: string, visibility: Visibility = null): MessageNode {
  return {
    name,
    visibility,
    fields: [],
    oneofs: [],
    reserved: [],
    extensionRanges: [],
    ...emptyDeclarations(),
  };
}

export function plainField(label: Label | null, type: string, name: string, number: number): FieldNode {
  const unset = { mapKeyType: null, defaultValue: null, jsonName: null, declaredJsonName: null, group: null };
  return { label, type, name, number, options: [], ...unset };
}

export function isEdition(file: FileNode): boolean {
  return file.syntax !== null && EDITIONS.includes(file.syntax);
}

export function isMessageSet(message: MessageNode): boolean {
  return literalOption(message.options, 'message_set_wire_format') === 'true';
}

/** Returns the numbers that an extension range covers. In a MessageSet, `max` is higher. */
export function extensionNumbers(message: MessageNode, range: NumberRange): NumberRange {
  const isExtended = range.last === MAX_FIELD_NUMBER && isMessageSet(message);
  return isExtended ? { first: range.first, last: MAX_MESSAGE_SET_NUMBER } : range;
}

/** Returns the number or identifier that a standard option such as `features.enum_type` is set to. */
export function literalOption(options: readonly OptionNode[], name: string, member?: string): string | null {
  for (const { path, value } of options) {
    if (path[0] !== name) continue;
    let found = path[1] === member ? value : undefined;
    if (member !== undefined && path.length === 1 && value.kind === 'message')
      found = value.entries.get(member);
    if (found?.kind === 'literal') return found.text;
  }
  return null;
}

/** Returns the string that `(pb.enumvalue.json)` gives an enum value in JSON, since edition 2026. */
export function customJsonName({ options }: EnumValueNode): string | null {
  for (const { path, value } of options) {
    if (!/^\(\.?pb\.enumvalue\.json\)$/.test(path[0])) continue;
    const member = value.kind === 'message' ? value.entries.get('string') : value;
    if (member?.kind === 'string') return member.bytes.toString();
  }
  return null;
}

export function defaultJsonName(fieldName: string): string {
  return fieldName.replace(/_+(.?)/g, (_, next: string) => next.toUpperCase());
}

export function invalidSchema(message: string): SchemaError {
  return new SchemaError('SCHEMA_INVALID', message);
}

function emptyDeclarations(): Declarations {
  return { options: [], messages: [], enums: [], extendBlocks: [] };
}
