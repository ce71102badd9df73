/**
 * Builds the type graph of an Avro schema, accepting what Avro's Java library accepts. avsc differs: it
 * rejects forward references and most union defaults, and drops custom attributes.
 */
import { Budget } from '../budget.ts';
import { MAX_SCHEMA_DEPTH, SchemaError } from '../format.ts';
import { excerpt, type Json, JsonNumber, type JsonObject, parseJson } from '../json-tree.ts';
import { isValidDefault, parseQuotedNumber } from './defaults.ts';
import { definitionKey } from './printer.ts';
import {
  type ArrayType,
  type AvroType,
  childrenOf,
  type EnumType,
  type Field,
  type FixedType,
  isNamed,
  isPrimitiveName,
  type MapType,
  type Name,
  type Named,
  type NamedType,
  type RecordType,
  typeName,
  type UnionType,
} from './types.ts';

/** Maximum length of a name with its namespace. Canonical texts and messages repeat names many times. */
export const MAX_NAME_LENGTH = 1_000;
/** Maximum number of values that are checked in the defaults of a schema and its references. */
const MAX_DEFAULT_STEPS = 2_000_000;

const TYPE_ATTRIBUTES = new Set(
  'type name namespace doc aliases fields symbols items values size'.split(' '),
);
const ENUM_ATTRIBUTES = new Set([...TYPE_ATTRIBUTES, 'default']);
const FIELD_ATTRIBUTES = new Set(['name', 'type', 'doc', 'default', 'order', 'aliases']);
const ORDERS = new Set(['ascending', 'descending', 'ignore']);
const ASCII_NAME = /^[A-Za-z_]\w*$/;

export class AvroParser {
  readonly #isStored: boolean;
  readonly #types = new Map<string, NamedType>();
  /** Stand-ins for the types that are used before their definition is complete. */
  readonly #placeholders = new Set<AvroType>();
  /** Steps that replace placeholders once the current text has been read. */
  #links: (() => void)[] = [];
  #fields: Field[] = [];
  readonly #defaultBudget = new Budget(MAX_DEFAULT_STEPS, () =>
    invalid(`The field defaults expand to more than ${MAX_DEFAULT_STEPS} values`),
  );

  /** @param isStored skips the checks of defaults, names and namespaces */
  constructor(isStored: boolean) {
    this.#isStored = isStored;
  }

  /**
   * Parses a schema, which may use the named types of the schemas that were parsed before it.
   * @throws SchemaError `SCHEMA_INVALID`
   */
  parse(text: string): AvroType {
    const root = this.#type(parseJson(text, 'SCHEMA_INVALID', { comments: true }), null);
    for (const link of this.#links) link();
    for (const field of this.#fields) this.#checkDefault(field);
    this.#links = [];
    this.#fields = [];
    return isNamed(root) ? this.#definitionOf(root) : root;
  }

  #type(json: Json, namespace: string | null): AvroType {
    if (typeof json === 'string') return this.#lookUp(json, namespace);
    if (Array.isArray(json)) return this.#union(json, namespace);
    if (!(json instanceof Map)) throw invalid(`Expected a type, but found ${excerpt(json)}`);
    const kind = requiredString(json, 'type');
    if (isPrimitiveName(kind)) return { kind, properties: propertiesOf(json, TYPE_ATTRIBUTES) };
    switch (kind) {
      case 'record':
      case 'error':
        return this.#define(this.#record(json, namespace));
      case 'enum':
        return this.#define(this.#enum(json, namespace));
      case 'fixed':
        return this.#define(this.#fixed(json, namespace));
      case 'array':
        return this.#array(json, namespace);
      case 'map':
        return this.#map(json, namespace);
      default:
        return this.#lookUp(kind, namespace);
    }
  }

  #lookUp(name: string, namespace: string | null): AvroType {
    if (isPrimitiveName(name)) return { kind: name, properties: new Map() };
    const full = namespace === null || name.includes('.') ? name : `${namespace}.${name}`;
    const known = this.#types.get(full) ?? this.#types.get(name);
    if (known !== undefined) return known;
    const placeholder: RecordType = {
      kind: 'record',
      name: { simple: name, namespace: null, full },
      doc: null,
      aliases: [],
      properties: new Map(),
      isError: false,
      fields: new Map(),
    };
    this.#placeholders.add(placeholder);
    return placeholder;
  }

  #resolve(type: AvroType): AvroType {
    return this.#placeholders.has(type) ? this.#definitionOf(type) : type;
  }

  #definitionOf(type: AvroType): NamedType {
    const definition = this.#types.get(typeName(type));
    if (definition === undefined) throw invalid(`Undefined type ${excerpt(typeName(type))}`);
    return definition;
  }

  /** Repeating a definition is legal; two references often embed the same type. */
  #define(type: NamedType): NamedType {
    const existing = this.#types.get(type.name.full);
    if (existing === undefined) this.#types.set(type.name.full, type);
    else if (definitionKey(existing) !== definitionKey(type)) {
      throw invalid(`Type ${type.name.full} has two different definitions`);
    }
    return type;
  }

  #array(json: JsonObject, namespace: string | null): ArrayType {
    const items = this.#type(required(json, 'items'), namespace);
    const type: ArrayType = { kind: 'array', items, properties: propertiesOf(json, TYPE_ATTRIBUTES) };
    this.#links.push(() => (type.items = this.#resolve(items)));
    return type;
  }

  #map(json: JsonObject, namespace: string | null): MapType {
    const values = this.#type(required(json, 'values'), namespace);
    const type: MapType = { kind: 'map', values, properties: propertiesOf(json, TYPE_ATTRIBUTES) };
    this.#links.push(() => (type.values = this.#resolve(values)));
    return type;
  }

  #union(json: Json[], namespace: string | null): UnionType {
    const branches = json.map((branch) => this.#type(branch, namespace));
    const names = new Set<string>();
    for (const branch of branches) {
      if (branch.kind === 'union') throw invalid(`A union cannot contain a union: ${excerpt(json)}`);
      if (names.has(typeName(branch))) throw invalid(`Duplicate type ${typeName(branch)} in a union`);
      names.add(typeName(branch));
    }
    const type: UnionType = { kind: 'union', branches };
    this.#links.push(() => (type.branches = branches.map((branch) => this.#resolve(branch))));
    return type;
  }

  #record(json: JsonObject, namespace: string | null): RecordType {
    const named = this.#named(json, namespace, TYPE_ATTRIBUTES);
    const fields = new Map<string, Field>();
    for (const item of requiredArray(json, 'fields')) {
      if (!(item instanceof Map)) throw invalid(`Expected a field, but found ${excerpt(item)}`);
      const field = this.#field(item, named.name.namespace);
      if (fields.has(field.name)) throw invalid(`Duplicate field ${field.name} in record ${named.name.full}`);
      fields.set(field.name, field);
    }
    return { kind: 'record', ...named, isError: json.get('type') === 'error', fields };
  }

  #field(json: JsonObject, namespace: string | null): Field {
    const name = this.#checkName(requiredString(json, 'name'));
    const type = this.#type(required(json, 'type'), namespace);
    const order = json.has('order') ? requiredString(json, 'order').toLowerCase() : 'ascending';
    if (!ORDERS.has(order)) throw invalid(`Invalid order ${excerpt(order)} for field ${name}`);
    const value = json.get('default');
    const isQuotedNumber = typeof value === 'string' && (type.kind === 'float' || type.kind === 'double');
    const field: Field = {
      name,
      type,
      doc: optionalString(json, 'doc'),
      default: isQuotedNumber ? (parseQuotedNumber(value) ?? value) : value,
      order,
      aliases: [...new Set(aliasesOf(json))],
      properties: propertiesOf(json, FIELD_ATTRIBUTES),
    };
    // Java checks twice, first treating a type that is not defined yet as an empty record.
    this.#checkDefault(field);
    this.#fields.push(field);
    this.#links.push(() => (field.type = this.#resolve(type)));
    return field;
  }

  #checkDefault(field: Field): void {
    if (this.#isStored || field.default === undefined) return;
    if (isValidDefault(field.type, field.default, this.#defaultBudget)) return;
    const expected = field.type.kind === 'union' ? field.type.branches : [field.type];
    const names = expected.map(typeName).join(' or ');
    throw invalid(
      `Invalid default for field ${field.name}: ${excerpt(field.default)} is not a valid ${names}`,
    );
  }

  #enum(json: JsonObject, namespace: string | null): EnumType {
    const named = this.#named(json, namespace, ENUM_ATTRIBUTES);
    const ordinals = new Map<string, number>();
    for (const symbol of requiredArray(json, 'symbols')) {
      if (typeof symbol !== 'string') throw invalid(`Expected an enum symbol, but found ${excerpt(symbol)}`);
      if (ordinals.has(symbol)) throw invalid(`Duplicate symbol ${symbol} in enum ${named.name.full}`);
      ordinals.set(this.#checkName(symbol), ordinals.size);
    }
    const fallback = optionalString(json, 'default');
    if (fallback !== null && !ordinals.has(fallback)) {
      throw invalid(`The default ${excerpt(fallback)} is not a symbol of enum ${named.name.full}`);
    }
    return { kind: 'enum', ...named, symbols: [...ordinals.keys()], ordinals, default: fallback };
  }

  #fixed(json: JsonObject, namespace: string | null): FixedType {
    const named = this.#named(json, namespace, TYPE_ATTRIBUTES);
    const size = required(json, 'size');
    if (!(size instanceof JsonNumber) || !size.fitsInteger(32) || size.value < 0) {
      throw invalid(`Invalid size ${excerpt(size)} for fixed ${named.name.full}`);
    }
    return { kind: 'fixed', ...named, size: size.value };
  }

  #named(json: JsonObject, enclosing: string | null, reserved: ReadonlySet<string>): Named {
    const name = this.#name(requiredString(json, 'name'), optionalString(json, 'namespace') ?? enclosing);
    if (isPrimitiveName(name.full)) throw invalid(`A type cannot be named after the primitive ${name.full}`);
    if (!this.#isStored && name.namespace?.split('.').some((part) => !ASCII_NAME.test(part))) {
      throw invalid(`Invalid namespace ${excerpt(name.namespace)}`);
    }
    const aliases = aliasesOf(json).map((alias) => this.#name(alias, name.namespace));
    return {
      name,
      doc: optionalString(json, 'doc'),
      aliases: [...new Map(aliases.map((alias) => [alias.full, alias])).values()],
      properties: propertiesOf(json, reserved),
    };
  }

  #name(text: string, enclosing: string | null): Name {
    const dot = text.lastIndexOf('.');
    const simple = this.#checkName(text.slice(dot + 1));
    const namespace = (dot < 0 ? enclosing : text.slice(0, dot)) || null;
    const full = namespace === null ? simple : `${namespace}.${simple}`;
    checkNameLength(full);
    return { simple, namespace, full };
  }

  #checkName(name: string): string {
    checkNameLength(name);
    if (this.#isStored ? name !== '' : ASCII_NAME.test(name)) return name;
    throw invalid(`Invalid name ${excerpt(name)}: use letters, digits and _, and do not start with a digit`);
  }
}

/** Bounds the recursion of every traversal that expands each named type once. */
export function checkDepth(type: AvroType, visited = new Set<AvroType>(), depth = 0): void {
  if (visited.has(type)) return;
  if (depth > MAX_SCHEMA_DEPTH) throw invalid(`Types are nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
  visited.add(type);
  for (const child of childrenOf(type)) checkDepth(child, visited, depth + 1);
}

function checkNameLength(name: string): void {
  if (name.length <= MAX_NAME_LENGTH) return;
  throw invalid(`The name ${excerpt(name)} is longer than ${MAX_NAME_LENGTH} characters`);
}

function propertiesOf(json: JsonObject, reserved: ReadonlySet<string>): JsonObject {
  return new Map([...json].filter(([key]) => !reserved.has(key)));
}

function aliasesOf(json: JsonObject): string[] {
  const aliases = json.has('aliases') ? requiredArray(json, 'aliases') : [];
  if (aliases.every((alias) => typeof alias === 'string')) return aliases;
  throw invalid(`Aliases must be strings: ${excerpt(aliases)}`);
}

function required(json: JsonObject, key: string): Json {
  const value = json.get(key);
  if (value === undefined) throw invalid(`Missing "${key}" in ${excerpt(json)}`);
  return value;
}

function requiredString(json: JsonObject, key: string): string {
  const value = required(json, key);
  if (typeof value !== 'string') throw invalid(`"${key}" must be a string in ${excerpt(json)}`);
  return value;
}

function requiredArray(json: JsonObject, key: string): Json[] {
  const value = required(json, key);
  if (!Array.isArray(value)) throw invalid(`"${key}" must be an array in ${excerpt(json)}`);
  return value;
}

/** Java ignores these attributes if they are not strings. */
function optionalString(json: JsonObject, key: string): string | null {
  const value = json.get(key);
  return typeof value === 'string' ? value : null;
}

function invalid(message: string): SchemaError {
  return new SchemaError('SCHEMA_INVALID', message);
}
