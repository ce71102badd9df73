/** Prints an Avro schema exactly as the Java library's `Schema.toString` does. */
import { printDouble, printLikeJackson } from '../jackson.ts';
import { type Json, JsonNumber, type JsonObject, sortKeys } from '../json-tree.ts';
import { normalizeField, normalizeType } from './normalize.ts';
import {
  type AvroType,
  type Field,
  isNamed,
  isPrimitiveName,
  type Name,
  type NamedType,
  typeName,
} from './types.ts';

export interface PrintOptions {
  /** The full names of the types that references define. They are printed by name. */
  readonly referenced: readonly string[];
  readonly normalize: boolean;
}

const COMPLEX_KINDS = new Set(['record', 'enum', 'array', 'map', 'union', 'fixed']);

export function schemaToJson(root: AvroType, options: PrintOptions): Json {
  return new Printer(options).type(root, null);
}

export function printSchema(json: Json): string {
  return printLikeJackson(json, (number) => printDouble(number.value));
}

const definitionKeys = new WeakMap<NamedType, string>();

/** Two definitions of a name are equal if their keys are. Docs, aliases and enum defaults do not count. */
export function definitionKey(type: NamedType): string {
  const outline = (child: AvroType): Json => {
    if (isNamed(child)) return typeName(child);
    if (child.kind === 'union') return child.branches.map(outline);
    if (child.kind === 'array') return [child.kind, child.properties, outline(child.items)];
    return [child.kind, child.properties, child.kind === 'map' ? outline(child.values) : null];
  };
  const content = (): Json => {
    if (type.kind !== 'record') return type.kind === 'enum' ? [...type.symbols] : String(type.size);
    return [...type.fields.values()].map((field) => [
      field.name,
      outline(field.type),
      field.order,
      field.properties,
      field.default === undefined ? [] : [field.default],
    ]);
  };
  const key = definitionKeys.get(type) ?? printSchema(sortKeys([type.kind, type.properties, content()]));
  definitionKeys.set(type, key);
  return key;
}

class Printer {
  readonly #printed: Set<string>;
  readonly #normalize: boolean;

  constructor(options: PrintOptions) {
    this.#printed = new Set(options.referenced);
    this.#normalize = options.normalize;
  }

  type(source: AvroType, namespace: string | null): Json {
    if (source.kind === 'union') return source.branches.map((branch) => this.type(branch, namespace));
    if (isNamed(source) && this.#printed.has(source.name.full)) return relativeName(source.name, namespace);
    const type = this.#normalize ? normalizeType(source) : source;
    if (isNamed(type)) return this.#definition(type, namespace);
    const json: JsonObject = new Map([['type', type.kind]]);
    if (type.kind === 'array') json.set('items', this.type(type.items, namespace));
    else if (type.kind === 'map') json.set('values', this.type(type.values, namespace));
    else if (type.properties.size === 0) return type.kind;
    return new Map([...json, ...type.properties]);
  }

  #definition(type: NamedType, enclosing: string | null): JsonObject {
    const { simple, namespace, full } = type.name;
    this.#printed.add(full);
    const json: JsonObject = new Map();
    json.set('type', type.kind === 'record' && type.isError ? 'error' : type.kind).set('name', simple);
    if (namespace !== enclosing) json.set('namespace', namespace ?? '');
    if (type.doc !== null) json.set('doc', type.doc);
    if (type.kind === 'record') {
      const fields = [...type.fields.values()].map((field) => this.#field(field, namespace));
      json.set('fields', fields);
    } else if (type.kind === 'enum') {
      json.set('symbols', [...type.symbols]);
      if (type.default !== null) json.set('default', type.default);
    } else {
      json.set('size', new JsonNumber(String(type.size)));
    }
    for (const [key, value] of type.properties) json.set(key, value);
    const aliases = type.aliases.map((alias) => relativeName(alias, namespace));
    return aliases.length > 0 ? json.set('aliases', aliases) : json;
  }

  #field(source: Field, namespace: string | null): JsonObject {
    const field = this.#normalize ? normalizeField(source) : source;
    const json: JsonObject = new Map();
    json.set('name', field.name).set('type', this.type(field.type, namespace));
    if (field.doc !== null) json.set('doc', field.doc);
    if (field.default !== undefined) json.set('default', field.default);
    if (field.order !== 'ascending') json.set('order', field.order);
    if (field.aliases.length > 0) json.set('aliases', [...field.aliases]);
    return new Map([...json, ...field.properties]);
  }
}

function relativeName(name: Name, namespace: string | null): string {
  const isKeyword = isPrimitiveName(name.simple) || COMPLEX_KINDS.has(name.simple);
  return name.namespace === namespace && !isKeyword ? name.simple : name.full;
}
