/**
 * Builds a message from the proto3 JSON mapping. Errors name the path of the offending field, as in `$.a[0]`.
 */
import { invalidValue, MAX_SCHEMA_DEPTH, type SchemaError, UNKNOWN_FIELDS } from '../../format.ts';
import { excerpt, type Json, JsonNumber, type JsonObject } from '../../json-tree.ts';
import type { Pool } from '../pool.ts';
import { resolveExtension } from '../scopes.ts';
import type { OneofNode } from '../syntax/ast.ts';
import {
  type EnumType,
  type Field,
  type FieldType,
  integerRange,
  type MessageType,
  mapFields,
} from '../types.ts';
import { fieldsWithKey, jsonKeyOf } from './json-keys.ts';
import { Message, type Value } from './message.ts';
import { parseDuration, parseTimestamp } from './time.ts';
import { jsonFormOf, typeNameInUrl } from './well-known.ts';
import { encodeMessage, MAX_MESSAGES, WireDecoder } from './wire.ts';

const DECIMAL = /^(-?)(\d{1,400})(?:\.(\d{1,400}))?(?:[eE]([+-]?\d{1,3}))?$/;
const BASE64 = /^[\w+/-]*={0,2}$/;
const NON_FINITE = ['NaN', 'Infinity', '-Infinity'];

export function messageFromJson(pool: Pool, type: MessageType, json: Json): Message {
  return new JsonReader(pool).message(type, json, '$');
}

class JsonReader {
  readonly #pool: Pool;
  #depth = 0;
  #messageCount = 0;

  constructor(pool: Pool) {
    this.#pool = pool;
  }

  message(type: MessageType, json: Json, path: string): Message {
    return this.#nested(
      () => this.#wellKnown(type, json, path) ?? this.#fields(type, object(json, path), path),
    );
  }

  /** Applies the limits of decoding, so that whatever is encoded can be decoded. */
  #nested(build: () => Message): Message {
    if (++this.#depth > MAX_SCHEMA_DEPTH) {
      throw invalidValue(`Messages are nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    if (++this.#messageCount > MAX_MESSAGES)
      throw invalidValue(`The value has more than ${MAX_MESSAGES} messages`);
    const message = build();
    this.#depth--;
    return message;
  }

  #fields(type: MessageType, members: JsonObject, path: string): Message {
    const message = new Message(type);
    const seen = new Map<Field | OneofNode, string>();
    for (const [key, json] of members) {
      const field = this.#field(type, key, path);
      if (field === null && key === UNKNOWN_FIELDS) {
        message.trailer = this.#unknownFields(type, json, `${path}.${key}`);
        continue;
      }
      if (field === null) throw invalidValue(`${path}: ${type.fullName} has no field ${excerpt(key)}`);
      const form = field.isRepeated ? undefined : jsonFormOf(field.type);
      if (json === null && form !== 'value' && form !== 'null') continue;
      const other = seen.get(field.oneof ?? field);
      if (other !== undefined) throw invalidValue(`${path}: only one of ${other} and ${key} can be set`);
      seen.set(field.oneof ?? field, key);
      this.#setField(message, field, json, `${path}.${key}`);
    }
    for (const field of type.fields.values()) {
      if (field.isRequired && !message.values.has(field)) {
        throw invalidValue(`${path}: the required field ${field.node.name} is missing`);
      }
    }
    return message;
  }

  /** A known field among them would override the one in the JSON. */
  #unknownFields(type: MessageType, json: Json, path: string): Buffer {
    const bytes = scalar('bytes', json);
    try {
      if (Buffer.isBuffer(bytes) && new WireDecoder(this.#pool).decode(type, bytes).values.size === 0)
        return bytes;
    } catch {
      // protobufjs reports malformed input with plain errors.
    }
    throw mismatch(path, `fields that ${type.fullName} does not define, in base64`, json);
  }

  #field(type: MessageType, key: string, path: string): Field | null {
    const fields = fieldsWithKey(type, key);
    if (fields.length <= 1) return fields[0] ?? this.#extension(type, key);
    const keys = fields.map((field) => excerpt(jsonKeyOf(type, field))).join(' or ');
    throw invalidValue(`${path}: ${excerpt(key)} is the JSON name of several fields; use ${keys}`);
  }

  #extension(type: MessageType, key: string): Field | null {
    const field = /^\[.+\]$/.test(key) ? resolveExtension(key.slice(1, -1), this.#pool.root) : null;
    return field?.extendee === type ? field : null;
  }

  #setField(message: Message, field: Field, json: Json, path: string): void {
    const { type } = field;
    const map = mapFields(field);
    if (map !== null && type.kind === 'message') {
      const keys = new Set<Value>();
      for (const [text, item] of object(json, path)) {
        const itemPath = `${path}[${excerpt(text)}]`;
        const isBoolean = map.key.type.kind === 'bool' && (text === 'true' || text === 'false');
        const key = this.#value(map.key.type, isBoolean ? text === 'true' : text, itemPath);
        // An integer has several spellings.
        if (keys.has(key)) throw invalidValue(`${itemPath}: the key is repeated`);
        keys.add(key);
        const build = (): Message =>
          Message.of(type, { key, value: this.#value(map.value.type, item, itemPath) });
        message.add(field, this.#nested(build));
      }
    } else if (field.isRepeated) {
      if (!Array.isArray(json)) throw mismatch(path, 'an array', json);
      for (const [index, item] of json.entries())
        message.add(field, this.#value(type, item, `${path}[${index}]`));
    } else message.add(field, this.#value(type, json, path));
  }

  #value(type: FieldType, json: Json, path: string): Value {
    if (type.kind === 'message') return this.message(type, json, path);
    const value = type.kind === 'enum' ? enumValue(type, json) : scalar(type.kind, json);
    if (value !== null) return value;
    if (type.kind === 'enum') throw mismatch(path, `a value of ${type.fullName}`, json);
    throw mismatch(path, type.kind === 'bytes' ? 'bytes in base64' : type.kind, json);
  }

  /** Returns null for an ordinary message. */
  #wellKnown(type: MessageType, json: Json, path: string): Message | null {
    const form = jsonFormOf(type);
    if (form === undefined) return null;
    if (form === 'any') return this.#any(type, object(json, path), path);
    if (form === 'fieldMask') {
      if (typeof json !== 'string' || json.includes('_'))
        throw mismatch(path, 'paths in lowerCamelCase', json);
      const paths = json.replace(/[A-Z]/g, (letter) => `_${letter.toLowerCase()}`);
      return Message.of(type, { paths: paths === '' ? [] : paths.split(',') });
    }
    if (form === 'timestamp' || form === 'duration') {
      const parse = form === 'timestamp' ? parseTimestamp : parseDuration;
      const time = typeof json === 'string' ? parse(json) : null;
      const expected = form === 'timestamp' ? 'an RFC 3339 timestamp' : 'a duration such as "1.5s"';
      if (time === null) throw mismatch(path, expected, json);
      return Message.of(type, { seconds: BigInt(time.seconds), nanos: time.nanos });
    }
    const message = new Message(type);
    const field = form === 'value' ? message.field(valueKind(json)) : type.fields.get(1);
    if (field !== undefined) this.#setField(message, field, json, path);
    return message;
  }

  #any(anyType: MessageType, json: JsonObject, path: string): Message {
    if (json.size === 0) return new Message(anyType);
    const members = new Map(json);
    const typeUrl = members.get('@type') ?? null;
    members.delete('@type');
    if (typeof typeUrl !== 'string') throw mismatch(`${path}.@type`, 'a type URL', typeUrl);
    const bytes = members.size === 1 ? members.get('@bytes') : undefined;
    if (bytes !== undefined) {
      return Message.of(anyType, {
        type_url: typeUrl,
        value: this.#value({ kind: 'bytes' }, bytes, `${path}.@bytes`),
      });
    }
    const type = this.#pool.message(typeNameInUrl(typeUrl));
    if (type === null) throw mismatch(`${path}.@type`, 'a message of this schema or its imports', typeUrl);
    const content = jsonFormOf(type) === undefined ? members : members.get('value');
    if (content === undefined || (content !== members && members.size > 1)) {
      throw mismatch(path, 'only the members "@type" and "value"', json);
    }
    return Message.of(anyType, {
      type_url: typeUrl,
      value: encodeMessage(this.message(type, content, path)),
    });
  }
}

/** Returns the field of `google.protobuf.Value` that holds this kind of JSON. */
function valueKind(json: Json): string {
  if (json === null) return 'null_value';
  if (json instanceof JsonNumber) return 'number_value';
  if (json instanceof Map) return 'struct_value';
  if (Array.isArray(json)) return 'list_value';
  return typeof json === 'string' ? 'string_value' : 'bool_value';
}

function enumValue(type: EnumType, json: Json): Value | null {
  if (json === null) return jsonFormOf(type) === 'null' ? 0 : null;
  if (typeof json === 'string') return type.numbers.get(json) ?? type.jsonNumbers.get(json) ?? null;
  const number = scalar('int32', json);
  return type.isClosed && !type.names.has(Number(number ?? Number.NaN)) ? null : number;
}

/** Returns null if the JSON is not a value of the type. */
function scalar(kind: FieldType['kind'], json: Json): Value | null {
  if (kind === 'bool') return typeof json === 'boolean' ? json : null;
  if (kind === 'string') return typeof json === 'string' && json.isWellFormed() ? json : null;
  if (kind === 'bytes') {
    const isBase64 = typeof json === 'string' && BASE64.test(json) && json.replace(/=/g, '').length % 4 !== 1;
    return isBase64 ? Buffer.from(json, 'base64') : null;
  }
  const text = json instanceof JsonNumber ? json.literal : json;
  if (typeof text !== 'string') return null;
  const range = integerRange(kind);
  if (range === null) {
    const number = kind === 'float' ? Math.fround(Number(text)) : Number(text);
    return NON_FINITE.includes(text) || (DECIMAL.test(text) && Number.isFinite(number)) ? number : null;
  }
  const integer = exactInteger(text);
  if (integer === null || integer < range[0] || integer > range[1]) return null;
  return kind.endsWith('64') ? integer : Number(integer);
}

/** Accepts a fraction and an exponent if the result is an integer, as in `1.5e3`. */
function exactInteger(text: string): bigint | null {
  const [, sign, whole, fraction = '', exponent = '0'] = DECIMAL.exec(text) ?? [];
  if (whole === undefined) return null;
  const digits = BigInt(`${sign}${whole}${fraction}`);
  const shift = BigInt(Number(exponent) - fraction.length);
  if (shift >= 0n) return digits * 10n ** shift;
  return digits % 10n ** -shift === 0n ? digits / 10n ** -shift : null;
}

function object(json: Json, path: string): JsonObject {
  if (json instanceof Map) return json;
  throw mismatch(path, 'an object', json);
}

function mismatch(path: string, expected: string, found: Json): SchemaError {
  return invalidValue(`${path}: expected ${expected} but found ${excerpt(found)}`);
}
