/** Converts between options in a syntax tree and the `*Options` messages of a descriptor. */
import { isUtf8 } from 'node:buffer';
import { attempt, SchemaError } from '../../format.ts';
import { floatText, Message, type Value } from '../codec/message.ts';
import { encodeMessage } from '../codec/wire.ts';
import { basePool, descriptorType, type Pool } from '../pool.ts';
import { resolveExtension } from '../scopes.ts';
import { invalidSchema, type OptionNode, type OptionValue } from '../syntax/ast.ts';
import { itemsOf } from '../syntax/parse-options.ts';
import { parseInteger } from '../syntax/tokens.ts';
import {
  type Field,
  type FieldType,
  integerRange,
  type MessageType,
  type Scope,
  typeName,
} from '../types.ts';

export type OptionsKind =
  'File' | 'Message' | 'Field' | 'Oneof' | 'ExtensionRange' | 'Enum' | 'EnumValue' | 'Service' | 'Method';

export interface InterpretedOptions {
  readonly message: Message;
  /**
   * Options that no imported file defines. Like Confluent, we keep them in the text but not the descriptor.
   */
  readonly unknown: OptionNode[];
  /** Why a known option's value is invalid, if one is. That option counts as unknown. */
  readonly error: SchemaError | null;
}

const BOOLEANS = new Map([
  ...['true', 'True', 't'].map((text) => [text, true] as const),
  ...['false', 'False', 'f'].map((text) => [text, false] as const),
]);
const UNINTERPRETED_OPTION = 'uninterpreted_option';

export function interpretOptions(
  pool: Pool,
  kind: OptionsKind,
  options: readonly OptionNode[],
  scope: Scope,
): InterpretedOptions {
  const message = new Message(descriptorType(`${kind}Options`));
  const unknown: OptionNode[] = [];
  let error: SchemaError | null = null;
  for (const option of options) {
    const fields = resolvePath(message.type, option.path, scope);
    const last = fields?.pop();
    if (fields === null || last === undefined) {
      unknown.push(option);
      continue;
    }
    const result = attempt(() => {
      // The first pass keeps a partly valid value out of the message.
      for (const target of [new Message(message.type), message])
        assign(pool, fields.reduce(childOf, target), last, { value: option.value, scope });
    });
    if (!(result instanceof SchemaError)) continue;
    unknown.push(option);
    error ??= result;
  }
  return { message, unknown, error };
}

/** Lists the standard options in the order of descriptor.proto, and then the custom options by number. */
export function optionNodes(options: Message | undefined): OptionNode[] {
  if (options === undefined || options.values.size === 0) return [];
  const standard = [...options.type.fields.values()].filter(({ node }) => node.name !== UNINTERPRETED_OPTION);
  const custom = options.entries().flatMap(([field]) => (field.extendee === null ? [] : [field]));
  return [...standard, ...custom].flatMap((field) => {
    const name = field.extendee === null ? field.node.name : `(${field.fullName})`;
    const values = options.values.get(field) ?? [];
    return values.map((value): OptionNode => ({ path: [name], value: optionValue(field.type, value) }));
  });
}

/** Converts a constant to a value of a field that is not a message. */
export function scalarValue(field: Field, constant: OptionValue): Value {
  const { type } = field;
  let value: Value | null = null;
  if (constant.kind === 'literal') value = literalValue(type, constant.text);
  else if (constant.kind === 'string' && type.kind === 'bytes') value = constant.bytes;
  else if (constant.kind === 'string' && type.kind === 'string' && isUtf8(constant.bytes)) {
    value = constant.bytes.toString();
  }
  if (value === null) throw invalidSchema(`The value for ${field.fullName} is not a valid ${typeName(type)}`);
  return value;
}

export function optionValue(type: FieldType, value: Value): OptionValue {
  if (value instanceof Message) return messageValue(value);
  if (typeof value === 'string' || Buffer.isBuffer(value))
    return { kind: 'string', bytes: Buffer.from(value) };
  let text = String(value);
  if (type.kind === 'enum') text = type.names.get(Number(value)) ?? text;
  else if (type.kind === 'float' || type.kind === 'double') {
    text = floatText(Number(value), type.kind).replace('Infinity', 'inf').replace('NaN', 'nan');
  }
  return { kind: 'literal', text };
}

function messageValue(message: Message): OptionValue {
  const fields = message.entries();
  // Confluent prints the value of these two parameters before their key.
  const isParameter = message.type.fullName === 'confluent.Meta.ParamsEntry';
  if (isParameter && ['precision', 'scale'].includes(message.string('key'))) fields.reverse();
  const entries = fields.map(([field, values]): [string, OptionValue] => {
    const items = values.map((value) => optionValue(field.type, value));
    const name = field.extendee === null ? (field.node.group?.name ?? field.node.name) : field.jsonName;
    return [name, field.isRepeated || items[0] === undefined ? { kind: 'list', items } : items[0]];
  });
  return { kind: 'message', entries: new Map(entries) };
}

/** Returns null if a part of the name is unknown. */
function resolvePath(type: MessageType, path: readonly string[], scope: Scope): Field[] | null {
  const fields: Field[] = [];
  let current: FieldType = type;
  for (const part of path) {
    const field: Field | null = current.kind === 'message' ? findField(current, part, scope) : null;
    if (field === null) return null;
    fields.push(field);
    current = field.type;
  }
  return fields;
}

/** @param name a field name, or an extension name in parentheses or brackets */
function findField(type: MessageType, name: string, scope: Scope): Field | null {
  if (!/^[([]/.test(name)) {
    const group = type.fieldsByName.get(name.toLowerCase());
    return type.fieldsByName.get(name) ?? (group?.isDelimited === true ? group : null);
  }
  const extensionName = name.slice(1, -1);
  const field = resolveExtension(extensionName, scope) ?? resolveExtension(extensionName, basePool().root);
  return field?.extendee?.fullName === type.fullName ? field : null;
}

/** Returns the message in a singular field, creating it if necessary, or appends one to a repeated field. */
function childOf(parent: Message, field: Field): Message {
  if (field.type.kind !== 'message') throw invalidSchema(`${field.fullName} is not a message`);
  const existing = field.isRepeated ? undefined : parent.values.get(field)?.[0];
  if (existing instanceof Message) return existing;
  const child = new Message(field.type);
  parent.add(field, child);
  return child;
}

/** A constant and the scope in which its extension names are resolved. */
interface Constant {
  readonly value: OptionValue;
  readonly scope: Scope;
}

function assign(pool: Pool, message: Message, field: Field, { value, scope }: Constant): void {
  for (const item of itemsOf(value)) {
    if (isFutureEdition(field.type, item)) continue;
    if (field.type.kind === 'message') fill(pool, childOf(message, field), { value: item, scope });
    else if (!field.isRepeated && message.values.has(field)) {
      throw invalidSchema(`Option ${field.fullName} is set twice`);
    } else message.add(field, scalarValue(field, item));
  }
}

/** Files that define features name editions that are newer than the built-in descriptor.proto. */
function isFutureEdition(type: FieldType, value: OptionValue): boolean {
  if (type.kind !== 'enum' || type.fullName !== 'google.protobuf.Edition') return false;
  return value.kind === 'literal' && value.text.startsWith('EDITION_') && !type.numbers.has(value.text);
}

/** Members that the type lacks are skipped: the schema may come from a newer version of the option. */
function fill(pool: Pool, message: Message, { value, scope }: Constant): void {
  const { type } = message;
  if (value.kind !== 'message')
    throw invalidSchema(`An option of type ${type.fullName} needs a value in braces`);
  for (const [key, item] of value.entries) {
    const field = findField(type, key, scope);
    if (field !== null) assign(pool, message, field, { value: item, scope });
    const isTypeUrl = type.fullName === 'google.protobuf.Any' && key.includes('/');
    const contentType = isTypeUrl ? pool.message(key.slice(key.lastIndexOf('/') + 1, -1)) : null;
    if (contentType === null) continue;
    const content = new Message(contentType);
    fill(pool, content, { value: item, scope });
    message.add(message.field('type_url'), key.slice(1, -1));
    message.add(message.field('value'), encodeMessage(content));
  }
}

function literalValue(type: FieldType, text: string): Value | null {
  if (type.kind === 'bool') return BOOLEANS.get(text) ?? null;
  const integer = parseInteger(text);
  if (type.kind === 'float' || type.kind === 'double') {
    if (/^-?nan$/i.test(text)) return Number.NaN;
    if (integer !== null && integer !== 0n) return Number(integer);
    const number = Number(text.replace(/inf(?:inity)?$/i, 'Infinity').replace(/(?<=[\d.])f$/i, ''));
    return Number.isNaN(number) ? null : number;
  }
  if (type.kind === 'enum' && integer === null) return type.numbers.get(text) ?? null;
  const range = integerRange(type.kind === 'enum' ? 'int32' : type.kind);
  if (range === null || integer === null || integer < range[0] || integer > range[1]) return null;
  return type.kind.endsWith('64') ? integer : Number(integer);
}
