/**
 * Converts a serialized `FileDescriptorProto` to a syntax tree. As in Confluent Schema Registry, map entries
 * stay nested messages, so that they keep their positions in the client's message indexes.
 */
import { MAX_SCHEMA_DEPTH } from '../../format.ts';
import type { Message } from '../codec/message.ts';
import { WireDecoder } from '../codec/wire.ts';
import { descriptorType, type Pool } from '../pool.ts';
import {
  type EnumNode,
  type ExtendNode,
  emptyFile,
  type FieldNode,
  type FileNode,
  type ImportNode,
  invalidSchema,
  type Label,
  LENIENT_IDENTIFIER,
  LENIENT_TYPE_NAME,
  type MessageNode,
  type OneofNode,
  type OptionNode,
  type OptionValue,
  plainField,
  type Reserved,
  type ServiceNode,
  type Visibility,
} from '../syntax/ast.ts';
import { Tokens } from '../syntax/tokens.ts';
import { isScalarName, TYPE_NUMBERS } from '../types.ts';
import { optionNodes } from './options.ts';
import { EDITION_NUMBERS, LABEL_NUMBERS, VISIBILITY_NUMBERS } from './to-descriptor.ts';

/** Room for the deepest message to have a field with the deepest option. */
const MAX_DESCRIPTOR_DEPTH = 2 * MAX_SCHEMA_DEPTH + 3;

const SCALAR_NAMES = new Map<number, string>(
  Object.entries(TYPE_NUMBERS).flatMap(([name, number]) => (isScalarName(name) ? [[number, name]] : [])),
);

/** Every `.proto` statement contains a character that base64 lacks. */
export function isDescriptor(text: string): boolean {
  return /^[A-Za-z\d+/]+={0,2}$/.test(text.trim());
}

/** @param pool defines the custom options; others are dropped */
export function decodeDescriptor(base64: string, pool: Pool): Message {
  const decoder = new WireDecoder(pool, MAX_DESCRIPTOR_DEPTH);
  return decoder.decode(descriptorType('FileDescriptorProto'), Buffer.from(base64, 'base64'));
}

/** Every name is checked, so that the printed tree cannot contain statements that the descriptor does not. */
export function fromDescriptor(file: Message): FileNode {
  const known = ['name', 'package', 'message_type', 'enum_type', 'dependency', 'syntax'];
  if (!known.some((name) => file.has(name))) throw invalidSchema('it is empty');
  const syntax = syntaxOf(file);
  const members = new Members(file.messages('message_type'), syntax);
  return {
    ...emptyFile(),
    syntax,
    packageName: file.string('package') === '' ? '' : checked(file.string('package'), LENIENT_TYPE_NAME),
    imports: importsOf(file),
    options: optionsOf(file),
    extendBlocks: members.extendBlocks(file),
    messages: members.remainingMessages(),
    enums: file.messages('enum_type').map((node) => toEnum(node, syntax)),
    services: file.messages('service').map(toService),
  };
}

/** Converts the members of a file or message. A group takes its message out of the list of nested types. */
class Members {
  readonly #messages = new Map<string, Message>();
  readonly #syntax: string | null;

  constructor(messages: readonly Message[], syntax: string | null) {
    for (const message of messages) {
      if (this.#messages.has(nameOf(message))) throw invalidSchema(`${nameOf(message)} is defined twice`);
      this.#messages.set(nameOf(message), message);
    }
    this.#syntax = syntax;
  }

  remainingMessages(): MessageNode[] {
    return [...this.#messages.values()].map((message) => toMessage(message, this.#syntax));
  }

  extendBlocks(parent: Message): ExtendNode[] {
    const groups = Map.groupBy(parent.messages('extension'), (field) => field.string('extendee'));
    return [...groups].map(([extendee, fields]) => ({
      extendee: checked(extendee, LENIENT_TYPE_NAME),
      fields: fields.map((field) => this.field(field, false)),
    }));
  }

  field(field: Message, isInOneof: boolean): FieldNode {
    const type = SCALAR_NAMES.get(field.has('type') ? field.number('type') : 0) ?? field.string('type_name');
    const label = isInOneof ? null : this.#label(field);
    return {
      ...plainField(label, checked(type, LENIENT_TYPE_NAME), nameOf(field), field.number('number')),
      options: optionsOf(field),
      defaultValue: field.has('default_value') && this.#syntax !== 'proto3' ? defaultOf(field, type) : null,
      jsonName: field.string('json_name') === '' ? null : field.string('json_name'),
      group:
        field.number('type') === TYPE_NUMBERS.group && isProto2(this.#syntax)
          ? this.#takeGroup(type, nameOf(field))
          : null,
    };
  }

  #label(field: Message): Label | null {
    const label = field.number('label');
    if (label === LABEL_NUMBERS.repeated) return 'repeated';
    if (label === LABEL_NUMBERS.required) return 'required';
    return isProto2(this.#syntax) || field.get('proto3_optional') === true ? 'optional' : null;
  }

  #takeGroup(type: string, fieldName: string): MessageNode {
    const name = type.slice(type.lastIndexOf('.') + 1);
    const message = this.#messages.get(name);
    if (message === undefined) throw invalidSchema(`the message of group ${type} is missing`);
    if (fieldName !== name.toLowerCase())
      throw invalidSchema(`field ${fieldName} is not named after its group`);
    this.#messages.delete(name);
    return toMessage(message, this.#syntax);
  }
}

function toMessage(message: Message, syntax: string | null): MessageNode {
  const members = new Members(message.messages('nested_type'), syntax);
  const fields: FieldNode[] = [];
  const oneofs = message
    .messages('oneof_decl')
    .map((oneof): OneofNode => ({ name: nameOf(oneof), fields: [], options: optionsOf(oneof) }));
  for (const field of message.messages('field')) {
    const isInOneof = field.has('oneof_index') && field.get('proto3_optional') !== true;
    const target = isInOneof ? oneofs[field.number('oneof_index')]?.fields : fields;
    if (target === undefined) throw invalidSchema(`the oneof of field ${nameOf(field)} is missing`);
    target.push(members.field(field, isInOneof));
  }
  return {
    name: nameOf(message),
    visibility: visibilityOf(message),
    options: optionsOf(message),
    fields,
    oneofs: oneofs.filter((oneof) => oneof.fields.length > 0),
    reserved: reservedOf(message, 1, syntax),
    extensionRanges: message.messages('extension_range').map((range) => ({
      ranges: [{ first: range.number('start'), last: range.number('end') - 1 }],
      options: optionsOf(range),
    })),
    extendBlocks: members.extendBlocks(message),
    messages: members.remainingMessages(),
    enums: message.messages('enum_type').map((node) => toEnum(node, syntax)),
  };
}

function toEnum(node: Message, syntax: string | null): EnumNode {
  return {
    name: nameOf(node),
    visibility: visibilityOf(node),
    values: node
      .messages('value')
      .map((value) => ({ name: nameOf(value), number: value.number('number'), options: optionsOf(value) })),
    reserved: reservedOf(node, 0, syntax),
    options: optionsOf(node),
  };
}

function toService(service: Message): ServiceNode {
  const methods = service.messages('method').map((method) => ({
    name: nameOf(method),
    request: {
      type: checked(method.string('input_type'), LENIENT_TYPE_NAME),
      isStream: method.get('client_streaming') === true,
    },
    response: {
      type: checked(method.string('output_type'), LENIENT_TYPE_NAME),
      isStream: method.get('server_streaming') === true,
    },
    options: optionsOf(method),
  }));
  return { name: nameOf(service), methods, options: optionsOf(service) };
}

function syntaxOf(file: Message): string | null {
  const syntax = file.string('syntax');
  if (syntax === '') return null;
  if (syntax === 'proto2' || syntax === 'proto3') return syntax;
  const edition = [...EDITION_NUMBERS].find(([, number]) => number === file.number('edition'));
  if (syntax !== 'editions' || edition === undefined)
    throw invalidSchema('its syntax or edition is unsupported');
  return edition[0];
}

function isProto2(syntax: string | null): boolean {
  return syntax === null || syntax === 'proto2';
}

function importsOf(file: Message): ImportNode[] {
  const kinds = new Map<unknown, ImportNode['kind']>();
  for (const index of file.all('weak_dependency')) kinds.set(index, 'weak');
  for (const index of file.all('public_dependency')) kinds.set(index, 'public');
  return [
    ...file.strings('dependency').map((path, index) => ({ kind: kinds.get(index) ?? 'plain', path })),
    ...file.strings('option_dependency').map((path): ImportNode => ({ kind: 'option', path })),
  ];
}

/** @param endOffset 1 for messages, whose range ends are exclusive, and 0 for enums */
function reservedOf(node: Message, endOffset: number, syntax: string | null): Reserved[] {
  const isQuoted = isProto2(syntax) || syntax === 'proto3';
  return [
    ...node
      .messages('reserved_range')
      .map((range) => [{ first: range.number('start'), last: range.number('end') - endOffset }]),
    ...node.strings('reserved_name').map((name) => [isQuoted ? name : checked(name, LENIENT_IDENTIFIER)]),
  ];
}

function defaultOf(field: Message, type: string): OptionValue {
  const text = field.string('default_value');
  if (type === 'string') return { kind: 'string', bytes: Buffer.from(text) };
  if (type === 'bytes') return { kind: 'string', bytes: new Tokens(`"${text}"`).string() };
  return { kind: 'literal', text: checked(text, /^[\w.+-]+$/) };
}

function visibilityOf(node: Message): Visibility {
  const number = node.number('visibility');
  if (number === VISIBILITY_NUMBERS.local) return 'local';
  return number === VISIBILITY_NUMBERS.export ? 'export' : null;
}

function optionsOf(node: Message): OptionNode[] {
  return optionNodes(node.messages('options')[0]);
}

function nameOf(node: Message): string {
  return checked(node.string('name'), LENIENT_IDENTIFIER);
}

function checked(name: string, pattern: RegExp): string {
  if (!pattern.test(name)) throw invalidSchema(`${JSON.stringify(name.slice(0, 80))} is not a valid name`);
  return name;
}
