/**
 * Confluent's normalization: names are fully qualified, map entries become maps, and imports, options, fields
 * and enum values are sorted. Messages keep their order, because message indexes depend on it.
 */
import { attempt, SchemaError } from '../format.ts';
import {
  interpretOptions,
  type OptionsKind,
  optionNodes,
  optionValue,
  scalarValue,
} from './descriptor/options.ts';
import type { Pool } from './pool.ts';
import { resolveMessage } from './scopes.ts';
import type {
  Declarations,
  EnumNode,
  FieldNode,
  FileNode,
  MessageNode,
  MethodMessage,
  OptionNode,
  OptionValue,
  Reserved,
  ServiceNode,
} from './syntax/ast.ts';
import {
  type Container,
  type EnumType,
  type Field,
  type LinkedFile,
  type MessageType,
  mapFields,
  type Scope,
  typeName,
} from './types.ts';

export function normalize(pool: Pool, file: LinkedFile, keepJsonNames = false): FileNode {
  return new Normalizer(pool, file, keepJsonNames).normalize();
}

class Normalizer {
  readonly #pool: Pool;
  readonly #file: LinkedFile;
  readonly #keepJsonNames: boolean;

  constructor(pool: Pool, file: LinkedFile, keepJsonNames: boolean) {
    this.#pool = pool;
    this.#file = file;
    this.#keepJsonNames = keepJsonNames;
  }

  normalize(): FileNode {
    const file = this.#file;
    const { node } = file;
    const imports = new Map(node.imports.map((entry) => [`${entry.kind} ${entry.path}`, entry]));
    return {
      ...this.#declarations(file, node, 'File'),
      syntax: node.syntax === 'proto2' ? null : node.syntax,
      isLenient: node.isLenient,
      packageName: node.packageName,
      imports: [...imports.values()].sort((a, b) => compareText(a.path, b.path)),
      services: node.services.map((service) => this.#service(service)),
    };
  }

  #declarations(container: Container, node: Declarations, kind: OptionsKind): Declarations {
    const { scope } = container;
    const declared = container.messages.slice(0, node.messages.length);
    const extensions = Map.groupBy(container.extensions, (field) => `.${field.extendee?.fullName}`);
    return {
      options: this.#options(kind, node.options, scope),
      messages: declared.filter((type) => !type.isMapEntry).map((type) => this.#message(type)),
      enums: container.enums.map((type) => this.#enum(type, scope)),
      extendBlocks: [...extensions].map(([extendee, fields]) => ({
        extendee,
        fields: this.#fields(fields, scope),
      })),
    };
  }

  #message(type: MessageType): MessageNode {
    const { node, scope } = type;
    const byOneof = Map.groupBy(type.fields.values(), (field) => field.oneof);
    const oneofs = node.oneofs.map((oneof) => ({
      name: oneof.name,
      fields: this.#fields(byOneof.get(oneof) ?? [], scope),
      options: this.#options('Oneof', oneof.options, scope),
    }));
    const extensionRanges = node.extensionRanges.flatMap(({ ranges, options }) => {
      const normalized = this.#options('ExtensionRange', options, scope);
      return ranges.map((range) => ({ ranges: [range], options: normalized }));
    });
    return {
      ...node,
      ...this.#declarations(type, node, 'Message'),
      fields: this.#fields(byOneof.get(null) ?? [], scope),
      oneofs: oneofs.sort((a, b) => (a.fields[0]?.number ?? 0) - (b.fields[0]?.number ?? 0)),
      reserved: normalizeReserved(node.reserved),
      extensionRanges: extensionRanges.sort((a, b) => (a.ranges[0]?.first ?? 0) - (b.ranges[0]?.first ?? 0)),
    };
  }

  #fields(fields: readonly Field[], scope: Scope): FieldNode[] {
    return fields.toSorted((a, b) => a.number - b.number).map((field) => this.#field(field, scope));
  }

  #field(field: Field, scope: Scope): FieldNode {
    const { node, type } = field;
    const map = mapFields(field);
    // As options, the default and the JSON name are sorted together with the others.
    const special: OptionNode[] = [];
    const { defaultValue } = node;
    if (defaultValue !== null) {
      const value = attempt(() => optionValue(type, scalarValue(field, defaultValue)));
      const isVerbatim = type.kind === 'enum' || value instanceof SchemaError;
      special.push({ path: ['default'], value: isVerbatim ? defaultValue : value });
    }
    const jsonName = this.#keepJsonNames ? node.declaredJsonName : node.jsonName;
    if (jsonName !== null) {
      special.push({ path: ['json_name'], value: { kind: 'string', bytes: Buffer.from(jsonName) } });
    }
    return {
      ...node,
      label: map === null ? node.label : null,
      type: typeName(map?.value.type ?? type),
      mapKeyType: map?.key.type.kind ?? null,
      options: sortOptions([...this.#options('Field', node.options, scope), ...special]),
      defaultValue: null,
      jsonName: null,
      group: node.group !== null && type.kind === 'message' ? this.#message(type) : null,
    };
  }

  #enum({ node, isClosed }: EnumType, scope: Scope): EnumNode {
    // An open enum must start with zero, even if it has negative values.
    const rank = (number: number): number => (number === 0 && !isClosed ? Number.MIN_SAFE_INTEGER : number);
    const values = node.values
      .map((value) => ({ ...value, options: this.#options('EnumValue', value.options, scope) }))
      .sort((a, b) => rank(a.number) - rank(b.number) || compareText(a.name, b.name));
    const options = this.#options('Enum', node.options, scope);
    return { ...node, values, options, reserved: normalizeReserved(node.reserved) };
  }

  #service(service: ServiceNode): ServiceNode {
    const file = this.#file;
    const qualify = ({ type, isStream }: MethodMessage): MethodMessage => ({
      type: typeName(resolveMessage(type, file.scope, file)),
      isStream,
    });
    const methods = service.methods.map(({ name, request, response, options }) => ({
      name,
      request: qualify(request),
      response: qualify(response),
      options: this.#options('Method', options, file.scope),
    }));
    return { name: service.name, methods, options: this.#options('Service', service.options, file.scope) };
  }

  /** Interpreting the options qualifies their names, merges their parts and gives numbers one spelling. */
  #options(kind: OptionsKind, options: readonly OptionNode[], scope: Scope): OptionNode[] {
    if (options.length === 0) return [];
    const { message, unknown } = interpretOptions(this.#pool, kind, options, scope);
    const all = [...optionNodes(message), ...unknown];
    return sortOptions(all.map(({ path, value }) => ({ path, value: normalizeValue(value) })));
  }
}

function sortOptions(options: readonly OptionNode[]): OptionNode[] {
  const name = ({ path }: OptionNode): string => path[0].replace(/[()]/g, '');
  return options.toSorted((a, b) => compareText(name(a), name(b)));
}

/** Sorts keys, drops empty lists and unwraps lists of one item. */
function normalizeValue(value: OptionValue): OptionValue {
  if (value.kind === 'list') {
    const items = value.items.map(normalizeValue);
    return items.length === 1 && items[0] !== undefined ? items[0] : { kind: 'list', items };
  }
  if (value.kind !== 'message') return value;
  const entries = [...value.entries]
    .filter(([, item]) => item.kind !== 'list' || item.items.length > 0)
    .sort(([a], [b]) => compareText(a, b));
  return { kind: 'message', entries: new Map(entries.map(([key, item]) => [key, normalizeValue(item)])) };
}

/** One statement per item: the ranges in order, and then the names. */
function normalizeReserved(reserved: readonly Reserved[]): Reserved[] {
  const items = reserved.flat();
  const ranges = items.filter((item) => typeof item !== 'string').sort((a, b) => a.first - b.first);
  const names = [...new Set(items.filter((item) => typeof item === 'string'))].sort(compareText);
  return [...ranges, ...names].map((item) => [item]);
}

function compareText(a: string, b: string): number {
  return Number(a > b) - Number(a < b);
}
