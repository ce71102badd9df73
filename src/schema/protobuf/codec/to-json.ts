/** Decodes a message into the proto3 JSON mapping. */
import { invalidValue, MAX_SCHEMA_DEPTH, UNKNOWN_FIELDS, type ValueOptions } from '../../format.ts';
import type { Pool } from '../pool.ts';
import { defaultJsonName } from '../syntax/ast.ts';
import { type Field, type FieldType, type MessageType, mapFields } from '../types.ts';
import { jsonKeyOf } from './json-keys.ts';
import { floatText, Message, type Value, zeroValue } from './message.ts';
import { formatDuration, formatTimestamp } from './time.ts';
import { type JsonForm, jsonFormOf, typeNameInUrl } from './well-known.ts';
import { WireDecoder } from './wire.ts';

/** Maximum length of a decoded record. Long field and enum names can make it much longer than its bytes. */
export const MAX_JSON_LENGTH = 128 * 1024 * 1024;

/** The FieldMask paths that the conversion to lowerCamelCase does not preserve. */
const IRREVERSIBLE_PATH = /^$|[A-Z,]|_(?![a-z])/;

export function decodeToJson(pool: Pool, type: MessageType, bytes: Buffer, options: ValueOptions): string {
  return new JsonPrinter(pool, options).print(type, bytes);
}

class JsonPrinter {
  readonly #pool: Pool;
  readonly #isLogical: boolean;
  readonly #onLoss: ValueOptions['onLoss'];
  readonly #decoder: WireDecoder;
  /** Counted again here, because the messages in an `Any` are decoded separately. */
  #depth = 0;

  constructor(pool: Pool, { logicalTypes = true, onLoss }: ValueOptions) {
    this.#isLogical = logicalTypes;
    this.#onLoss = onLoss;
    this.#pool = pool;
    this.#decoder = new WireDecoder(pool);
  }

  print(type: MessageType, bytes: Buffer): string {
    const json = this.#message(this.#decoder.decode(type, bytes));
    // Even the logical view has no place for those of a map entry or a well-known type.
    if (this.#decoder.unknownFields.size > 0)
      this.#onLoss?.('The JSON omits fields that the schema does not define');
    return json;
  }

  #message(message: Message, typeMember?: string): string {
    if (++this.#depth > MAX_SCHEMA_DEPTH) {
      throw invalidValue(`Messages are nested more than ${MAX_SCHEMA_DEPTH} levels deep`);
    }
    const special = this.#wellKnown(message);
    let json: string;
    if (special !== null) json = typeMember === undefined ? special : `{${typeMember},"value":${special}}`;
    else {
      const entries = this.#isLogical ? entriesWithDefaults(message) : message.entries();
      let members = join(
        entries,
        ([field, values]) =>
          `${JSON.stringify(jsonKeyOf(message.type, field))}:${this.#field(field, values)}`,
      );
      const unknown = this.#decoder.unknownFields.get(message);
      if (this.#isLogical && unknown !== undefined) {
        const base64 = unknown.buffer.toString('base64', 0, unknown.length);
        members += `${members && ','}"${UNKNOWN_FIELDS}":"${base64}"`;
        this.#decoder.unknownFields.delete(message);
      }
      json =
        typeMember === undefined ? `{${members}}` : `{${typeMember}${members === '' ? '' : ','}${members}}`;
    }
    this.#depth--;
    return json;
  }

  #field(field: Field, values: readonly Value[]): string {
    if (!field.isRepeated) return this.#value(field.type, values[0] ?? zeroValue(field.type));
    const map = mapFields(field);
    if (map === null) return `[${join(values, (value) => this.#value(field.type, value))}]`;
    // The last entry with a key wins.
    const entries = new Map<string, Value>();
    for (const entry of values.filter((value) => value instanceof Message)) {
      const key = this.#value(map.key.type, entry.get('key'));
      entries.set(key.startsWith('"') ? key : `"${key}"`, entry.get('value'));
    }
    return `{${join(entries, ([key, value]) => `${key}:${this.#value(map.value.type, value)}`)}}`;
  }

  #value(type: FieldType, value: Value): string {
    if (value instanceof Message) return this.#message(value);
    if (Buffer.isBuffer(value)) return `"${value.toString('base64')}"`;
    if (typeof value === 'bigint') return `"${value}"`;
    if (typeof value !== 'number') return JSON.stringify(value);
    if (type.kind === 'enum') {
      if (jsonFormOf(type) === 'null') return 'null';
      return JSON.stringify(type.jsonNames.get(value) ?? type.names.get(value) ?? value);
    }
    if (!Number.isFinite(value)) return `"${value}"`;
    return floatText(value, type.kind === 'float' ? 'float' : 'double');
  }

  /** Returns null for an ordinary message. */
  #wellKnown(message: Message): string | null {
    const form = jsonFormOf(message.type);
    if (form === undefined) return null;
    if (!isRepresentable(form, message))
      this.#onLoss?.(`The JSON cannot represent a ${message.type.fullName} exactly`);
    if (form === 'any') return this.#any(message);
    if (form === 'fieldMask') return JSON.stringify(message.strings('paths').map(defaultJsonName).join(','));
    if (form === 'timestamp' || form === 'duration') {
      const time = { seconds: message.number('seconds'), nanos: message.number('nanos') };
      const text = form === 'timestamp' ? formatTimestamp(time) : formatDuration(time);
      if (text === null) throw invalidValue(`A ${message.type.fullName} is out of range`);
      return `"${text}"`;
    }
    const field = form === 'value' ? message.entries()[0]?.[0] : message.type.fields.get(1);
    return field === undefined ? 'null' : this.#field(field, message.values.get(field) ?? []);
  }

  /**
   * The bytes of a type that the schema does not know are shown in base64, so that the record stays readable.
   */
  #any(any: Message): string {
    const typeUrl = any.string('type_url');
    const bytes = any.get('value');
    if (!Buffer.isBuffer(bytes)) throw invalidValue('The value of an Any must be bytes');
    if (typeUrl === '' && bytes.length === 0) return '{}';
    const typeMember = `"@type":${JSON.stringify(typeUrl)}`;
    const type = this.#pool.message(typeNameInUrl(typeUrl));
    if (type === null) return `{${typeMember},"@bytes":"${bytes.toString('base64')}"}`;
    return this.#message(this.#decoder.decode(type, bytes), typeMember);
  }
}

function isRepresentable(form: JsonForm, message: Message): boolean {
  if (form === 'fieldMask') return !message.strings('paths').some((path) => IRREVERSIBLE_PATH.test(path));
  if (form !== 'value') return true;
  const value = message.entries()[0]?.[1][0];
  return typeof value === 'number' ? Number.isFinite(value) : value !== undefined;
}

function entriesWithDefaults({ type, values }: Message): [Field, Value[]][] {
  const entries = [...values];
  for (const field of type.fields.values())
    if ((field.isRepeated || !field.hasPresence) && !values.has(field)) entries.push([field, []]);
  return entries.sort(([a], [b]) => a.number - b.number);
}

function join<T>(items: Iterable<T>, print: (item: T) => string): string {
  let text = '';
  for (const item of items) {
    text += text === '' ? print(item) : `,${print(item)}`;
    if (text.length > MAX_JSON_LENGTH)
      throw invalidValue(`The JSON is longer than ${MAX_JSON_LENGTH} characters`);
  }
  return text;
}
