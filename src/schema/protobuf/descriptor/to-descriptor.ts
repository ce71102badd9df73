/** Builds the `FileDescriptorProto` of a linked file, as protoc would. */
import { attempt, orThrow, SchemaError } from '../../format.ts';
import { Message, type Value } from '../codec/message.ts';
import { descriptorType, type Pool } from '../pool.ts';
import { resolveMessage } from '../scopes.ts';
import {
  defaultJsonName,
  extensionNumbers,
  IMPORT_KINDS,
  type ImportNode,
  invalidSchema,
  isEdition,
  type OneofNode,
  type OptionNode,
  type Reserved,
  type ServiceNode,
  type Visibility,
} from '../syntax/ast.ts';
import { escapeBytes } from '../syntax/printer.ts';
import {
  type Container,
  type EnumType,
  type Field,
  type LinkedFile,
  type MessageType,
  type Scope,
  TYPE_NUMBERS,
  typeName,
} from '../types.ts';
import { interpretOptions, type OptionsKind, optionValue, scalarValue } from './options.ts';

/** A schema has no file name. This is the one that Confluent uses; clients replace it. */
const FILE_NAME = 'default';

export const LABEL_NUMBERS = { optional: 1, required: 2, repeated: 3 } as const;
export const VISIBILITY_NUMBERS = { local: 1, export: 2 } as const;
export const EDITION_NUMBERS: ReadonlyMap<string, number> = new Map([
  ['2023', 1000],
  ['2024', 1001],
  ['2026', 1002],
]);

type Members = Parameters<typeof Message.of>[1];

/** @throws SchemaError if an option or default has a value of the wrong type, unless the file is lenient */
export function toDescriptor(pool: Pool, file: LinkedFile): Message {
  return new DescriptorBuilder(pool, file).build();
}

class DescriptorBuilder {
  readonly #pool: Pool;
  readonly #file: LinkedFile;

  constructor(pool: Pool, file: LinkedFile) {
    this.#pool = pool;
    this.#file = file;
  }

  build(): Message {
    const file = this.#file;
    const { node } = file;
    // Clients cannot build a descriptor that has a missing dependency.
    const imports = node.imports.filter(({ path }) => this.#pool.load(path) !== null);
    const paths = (kind: ImportNode['kind']): Set<string> =>
      new Set(imports.filter((entry) => entry.kind === kind).map(({ path }) => path));
    const linkedKinds = IMPORT_KINDS.filter((kind) => kind !== 'option');
    const dependencies = [...new Set(linkedKinds.flatMap((kind) => [...paths(kind)]))];
    const indexes = (subset: Set<string>): number[] =>
      dependencies.flatMap((path, index) => (subset.has(path) ? [index] : []));
    return create('FileDescriptorProto', {
      name: FILE_NAME,
      package: node.packageName === '' ? null : node.packageName,
      dependency: dependencies,
      public_dependency: indexes(paths('public')),
      weak_dependency: indexes(paths('weak')),
      option_dependency: [...paths('option')],
      message_type: file.messages.map((type) => this.#message(type)),
      ...this.#enumsAndExtensions(file),
      service: node.services.map((service) => this.#service(service)),
      options: this.#options('File', node.options, file.scope),
      syntax: isEdition(node) ? 'editions' : node.syntax,
      edition: EDITION_NUMBERS.get(node.syntax ?? '') ?? null,
    });
  }

  #enumsAndExtensions({ enums, extensions, scope }: Container): Members {
    return {
      enum_type: enums.map((type) => this.#enum(type, scope)),
      extension: extensions.map((field) => this.#field(field, scope, null)),
    };
  }

  #message(type: MessageType): Message {
    const { node, scope } = type;
    const oneofs = this.#oneofs(type);
    const indexes = new Map([...oneofs.keys()].map((key, index) => [key, index]));
    return create('DescriptorProto', {
      name: node.name,
      field: [...type.fields.values()].map((field) => {
        return this.#field(field, scope, indexes.get(field.oneof ?? field) ?? null);
      }),
      nested_type: type.messages.map((nested) => this.#message(nested)),
      ...this.#enumsAndExtensions(type),
      extension_range: node.extensionRanges.flatMap((statement) => {
        const options = this.#options('ExtensionRange', statement.options, scope);
        return statement.ranges.map((range) => {
          const { first, last } = extensionNumbers(node, range);
          return create('DescriptorProto.ExtensionRange', { start: first, end: last + 1, options });
        });
      }),
      oneof_decl: [...oneofs.values()],
      options: this.#options('Message', node.options, scope),
      ...reservedMembers(node.reserved, 'DescriptorProto.ReservedRange', 1),
      visibility: visibilityNumber(node.visibility),
    });
  }

  /** Lists the declared oneofs, followed by a synthetic oneof for each proto3 `optional` field. */
  #oneofs({ node, scope, fields }: MessageType): Map<OneofNode | Field, Message> {
    const oneofs = new Map<OneofNode | Field, Message>();
    for (const oneof of node.oneofs) {
      if (oneof.fields.length === 0) continue;
      const options = this.#options('Oneof', oneof.options, scope);
      oneofs.set(oneof, create('OneofDescriptorProto', { name: oneof.name, options }));
    }
    const synthetic = new Set<string>();
    for (const field of fields.values()) {
      if (!this.#isProto3Optional(field)) continue;
      let name = field.node.name.replace(/^_?/, '_');
      while (scope.children?.has(name) === true || synthetic.has(name)) name = `X${name}`;
      synthetic.add(name);
      oneofs.set(field, create('OneofDescriptorProto', { name }));
    }
    return oneofs;
  }

  #field(field: Field, scope: Scope, oneofIndex: number | null): Message {
    const { node, type } = field;
    return create('FieldDescriptorProto', {
      name: node.name,
      extendee: field.extendee === null ? null : typeName(field.extendee),
      number: field.number,
      label: LABEL_NUMBERS[field.isRepeated ? 'repeated' : (node.label ?? 'optional')],
      type: TYPE_NUMBERS[node.group === null ? type.kind : 'group'],
      type_name: type.kind === 'message' || type.kind === 'enum' ? typeName(type) : null,
      default_value: this.#default(field),
      options: this.#options('Field', node.options, scope),
      oneof_index: oneofIndex,
      json_name: node.jsonName ?? defaultJsonName(node.name),
      proto3_optional: this.#isProto3Optional(field) ? true : null,
    });
  }

  #default(field: Field): Value | null {
    const { syntax, isLenient } = this.#file.node;
    if (syntax === 'proto3') return null;
    const text = attempt(() => defaultText(field));
    return isLenient && text instanceof SchemaError ? null : orThrow(text);
  }

  #isProto3Optional(field: Field): boolean {
    return this.#file.node.syntax === 'proto3' && field.node.label === 'optional';
  }

  #enum({ node }: EnumType, scope: Scope): Message {
    return create('EnumDescriptorProto', {
      name: node.name,
      value: node.values.map(({ name, number, options }) => {
        return create('EnumValueDescriptorProto', {
          name,
          number,
          options: this.#options('EnumValue', options, scope),
        });
      }),
      options: this.#options('Enum', node.options, scope),
      ...reservedMembers(node.reserved, 'EnumDescriptorProto.EnumReservedRange', 0),
      visibility: visibilityNumber(node.visibility),
    });
  }

  #service(service: ServiceNode): Message {
    const file = this.#file;
    return create('ServiceDescriptorProto', {
      name: service.name,
      method: service.methods.map(({ name, request, response, options }) =>
        create('MethodDescriptorProto', {
          name,
          input_type: typeName(resolveMessage(request.type, file.scope, file)),
          output_type: typeName(resolveMessage(response.type, file.scope, file)),
          options: this.#options('Method', options, file.scope),
          client_streaming: request.isStream ? true : null,
          server_streaming: response.isStream ? true : null,
        }),
      ),
      options: this.#options('Service', service.options, file.scope),
    });
  }

  #options(kind: OptionsKind, options: readonly OptionNode[], scope: Scope): Message | null {
    if (options.length === 0) return null;
    const { message, error } = interpretOptions(this.#pool, kind, options, scope);
    if (error !== null && !this.#file.node.isLenient) throw error;
    return message.values.size === 0 ? null : message;
  }
}

function create(type: string, members: Members): Message {
  return Message.of(descriptorType(type), members);
}

/** @param endOffset 1 for messages, whose range ends are exclusive, and 0 for enums */
function reservedMembers(reserved: readonly Reserved[], rangeType: string, endOffset: number): Members {
  const items = reserved.flat();
  const ranges = items.filter((item) => typeof item !== 'string');
  return {
    reserved_range: ranges.map(({ first, last }) =>
      create(rangeType, { start: first, end: last + endOffset }),
    ),
    reserved_name: [...new Set(items.filter((item) => typeof item === 'string'))],
  };
}

function visibilityNumber(visibility: Visibility): number | null {
  return visibility === null ? null : VISIBILITY_NUMBERS[visibility];
}

function defaultText(field: Field): Value | null {
  const { type, node } = field;
  if (node.defaultValue === null) return null;
  if (type.kind === 'enum') {
    if (node.defaultValue.kind === 'literal' && type.numbers.has(node.defaultValue.text))
      return node.defaultValue.text;
    throw invalidSchema(`The default of ${field.fullName} is not a value of ${type.fullName}`);
  }
  const value = scalarValue(field, node.defaultValue);
  if (Buffer.isBuffer(value)) return escapeBytes(value);
  const constant = optionValue(type, value);
  return constant.kind === 'literal' ? constant.text : value;
}
