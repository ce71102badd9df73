/** Turns a syntax tree into types: first it declares every name, then it resolves the types of the fields. */
import { declare, declareType, resolveMessage, resolveType } from './scopes.ts';
import {
  customJsonName,
  type Declarations,
  defaultJsonName,
  type EnumNode,
  emptyMessage,
  type FieldNode,
  type FileNode,
  invalidSchema,
  isEdition,
  literalOption,
  type MessageNode,
  type OneofNode,
  type OptionNode,
  plainField,
} from './syntax/ast.ts';
import {
  type Container,
  type EnumType,
  type Field,
  type FieldType,
  isPackable,
  isScalarName,
  type LinkedFile,
  type MessageType,
  type Scope,
} from './types.ts';

/** The features that affect encoding. proto2 and proto3 are fixed combinations of them. */
const FEATURE_NAMES = ['field_presence', 'enum_type', 'repeated_field_encoding', 'message_encoding'] as const;
type Features = Readonly<Record<(typeof FEATURE_NAMES)[number], string>>;

const EDITION_FEATURES: Features = {
  field_presence: 'EXPLICIT',
  enum_type: 'OPEN',
  repeated_field_encoding: 'PACKED',
  message_encoding: 'LENGTH_PREFIXED',
};
const PROTO2_FEATURES = { ...EDITION_FEATURES, enum_type: 'CLOSED', repeated_field_encoding: 'EXPANDED' };
const PROTO3_FEATURES = { ...EDITION_FEATURES, field_presence: 'IMPLICIT' };

/** A field whose name is declared and whose type is not yet resolved. */
interface PendingField {
  readonly node: FieldNode;
  readonly scope: Scope;
  readonly parent: Container | MessageType;
  readonly oneof: OneofNode | null;
  readonly extendee: string | null;
  /** The message that a map or group implies. */
  readonly implied: MessageType | null;
  readonly features: Features;
}

/** @param imports the linked files of `node.imports`, in the same order, with null for a missing one */
export function link(
  path: string,
  node: FileNode,
  imports: readonly (LinkedFile | null)[],
  root: Scope,
): LinkedFile {
  const packageParts = node.packageName === '' ? [] : node.packageName.split('.');
  const scope = packageParts.reduce((parent, name) => declare(parent, name, null), root);
  const file: LinkedFile = { ...emptyContainer(scope), path, node, exported: new Set(), visible: new Set() };
  file.exported.add(file);
  file.visible.add(file);
  for (const [index, imported] of imports.entries()) {
    const kind = node.imports[index]?.kind;
    for (const exported of kind === 'option' || imported === null ? [] : imported.exported) {
      file.visible.add(exported);
      if (kind === 'public') file.exported.add(exported);
    }
  }
  new Linker(file).link();
  return file;
}

class Linker {
  readonly #file: LinkedFile;
  readonly #pending: PendingField[] = [];

  constructor(file: LinkedFile) {
    this.#file = file;
  }

  link(): void {
    const file = this.#file;
    const { node } = file;
    const legacy = node.syntax === 'proto3' ? PROTO3_FEATURES : PROTO2_FEATURES;
    const features = this.#inherit(isEdition(node) ? EDITION_FEATURES : legacy, node.options);
    this.#declareTypes(file, node, features);
    this.#declareExtensions(file, node, features);
    for (const service of node.services) {
      const scope = declare(file.scope, service.name, file);
      for (const method of service.methods) {
        declare(scope, method.name, file);
        for (const { type } of [method.request, method.response]) resolveMessage(type, scope, file);
      }
    }
    for (const pending of this.#pending) this.#addField(pending);
  }

  #declareTypes(parent: Container, node: Declarations, features: Features): void {
    for (const message of node.messages) this.#declareMessage(parent, message, features);
    for (const enumNode of node.enums) this.#declareEnum(parent, enumNode, features);
  }

  #declareExtensions(parent: Container, node: Declarations, features: Features): void {
    for (const { extendee, fields } of node.extendBlocks) {
      for (const field of fields)
        this.#declareField({ node: field, parent, oneof: null, extendee, features });
    }
  }

  #declareMessage(parent: Container, node: MessageNode, inherited: Features): MessageType {
    const file = this.#file;
    const scope = declareType(parent.scope, node.name, file);
    const type: MessageType = {
      ...emptyContainer(scope),
      kind: 'message',
      fullName: scope.fullName,
      file,
      node,
      isMapEntry: literalOption(node.options, 'map_entry') === 'true',
      fields: new Map(),
      fieldsByName: new Map(),
      fieldsByJsonName: new Map(),
    };
    scope.definition = type;
    parent.messages.push(type);
    const features = this.#inherit(inherited, node.options);
    this.#declareTypes(type, node, features);
    const common = { parent: type, oneof: null, extendee: null, features };
    for (const field of node.fields) if (field.group === null) this.#declareField({ ...common, node: field });
    for (const oneof of node.oneofs) {
      declare(scope, oneof.name, file);
      const member = { ...common, oneof, features: this.#inherit(features, oneof.options) };
      for (const field of oneof.fields) this.#declareField({ ...member, node: field });
    }
    for (const field of node.fields) if (field.group !== null) this.#declareField({ ...common, node: field });
    this.#declareExtensions(type, node, features);
    return type;
  }

  #declareEnum(parent: Container, node: EnumNode, features: Features): void {
    const scope = declareType(parent.scope, node.name, this.#file);
    // As in C++, the values are siblings of their enum.
    for (const value of node.values) declare(parent.scope, value.name, this.#file);
    const custom = node.values.flatMap((value) => {
      const name = customJsonName(value);
      return name === null ? [] : [{ name, number: value.number }];
    });
    const type: EnumType = {
      kind: 'enum',
      fullName: scope.fullName,
      node,
      isClosed: this.#inherit(features, node.options).enum_type === 'CLOSED',
      numbers: new Map(node.values.map(({ name, number }) => [name, number])),
      names: new Map(node.values.toReversed().map(({ name, number }) => [number, name])),
      jsonNames: new Map(custom.toReversed().map(({ name, number }) => [number, name])),
      jsonNumbers: new Map(custom.map(({ name, number }) => [name, number])),
    };
    scope.definition = type;
    parent.enums.push(type);
  }

  #declareField(field: Omit<PendingField, 'scope' | 'implied'>): void {
    const { node, parent, features } = field;
    const scope = declare(parent.scope, node.name, this.#file);
    const body = node.mapKeyType === null ? node.group : this.#mapEntry(node, node.mapKeyType);
    const implied = body === null ? null : this.#declareMessage(parent, body, features);
    this.#pending.push({ ...field, scope, implied, features: this.#inherit(features, node.options) });
  }

  #mapEntry(field: FieldNode, keyType: string): MessageNode {
    const entry = emptyMessage(`${defaultJsonName(`_${field.name}`)}Entry`);
    const label = (this.#file.node.syntax ?? 'proto2') === 'proto2' ? 'optional' : null;
    entry.options.push({ path: ['map_entry'], value: { kind: 'literal', text: 'true' } });
    entry.fields.push(plainField(label, keyType, 'key', 1), plainField(label, field.type, 'value', 2));
    // protoc copies the features of a map to its key and value.
    const features = field.options.filter(({ path }) => path[0] === 'features');
    for (const member of entry.fields) for (const option of features) member.options.push(option);
    return entry;
  }

  #addField(pending: PendingField): void {
    const { parent, scope, node } = pending;
    const field = this.#resolveField(pending);
    if (field.extendee !== null) {
      scope.definition = field;
      parent.extensions.push(field);
    } else if ('fields' in parent) {
      const other = parent.fields.get(field.number);
      if (other !== undefined) {
        throw invalidSchema(`${field.fullName} reuses the number ${field.number} of ${other.fullName}`);
      }
      if (parent.fieldsByName.has(node.name)) throw invalidSchema(`${field.fullName} is already defined`);
      parent.fields.set(field.number, field);
      parent.fieldsByName.set(node.name, field);
      parent.fieldsByJsonName.getOrInsert(field.jsonName, []).push(field);
    }
  }

  #resolveField({ node, scope, parent, oneof, extendee, implied, features }: PendingField): Field {
    const named = (name: string): FieldType =>
      isScalarName(name) ? { kind: name } : resolveType(name, parent.scope, this.#file);
    const type = implied ?? named(node.type);
    const isRepeated = node.label === 'repeated' || node.mapKeyType !== null;
    const packed = literalOption(node.options, 'packed');
    const wantsPacking = packed === null ? features.repeated_field_encoding === 'PACKED' : packed === 'true';
    const isInMap = 'isMapEntry' in parent && parent.isMapEntry;
    const canBeDelimited = type.kind === 'message' && !type.isMapEntry && !isInMap;
    const isImplicit = features.field_presence === 'IMPLICIT' && node.label === null && oneof === null;
    return {
      kind: 'field',
      fullName: scope.fullName,
      node,
      number: node.number,
      jsonName: extendee === null ? (node.jsonName ?? defaultJsonName(node.name)) : `[${scope.fullName}]`,
      type,
      oneof,
      extendee: extendee === null ? null : resolveMessage(extendee, parent.scope, this.#file),
      isRepeated,
      isRequired: node.label === 'required' || features.field_presence === 'LEGACY_REQUIRED',
      isPacked: isRepeated && isPackable(type) && wantsPacking,
      isDelimited: node.group !== null || (canBeDelimited && features.message_encoding === 'DELIMITED'),
      hasPresence: !isRepeated && (!isImplicit || isInMap || extendee !== null || type.kind === 'message'),
    };
  }

  #inherit(features: Features, options: readonly OptionNode[]): Features {
    if (options.length === 0 || !isEdition(this.#file.node)) return features;
    const result = { ...features };
    for (const name of FEATURE_NAMES)
      result[name] = literalOption(options, 'features', name) ?? features[name];
    return result;
  }
}

function emptyContainer(scope: Scope): Container {
  return { scope, messages: [], enums: [], extensions: [] };
}
