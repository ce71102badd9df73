/**
 * Converts the fields of a JSON line or a CSV row to a record. It is strict, so that no data is silently
 * dropped or misinterpreted.
 */
import { nearestName } from '../../../base/nearest-name.ts';
import { printable } from '../../../base/printable.ts';
import { SchemaError } from '../../../schema/format.ts';
import { mayResembleSchemaId, PLAIN_FORMATS } from '../../codec/format-names.ts';
import type { Part } from '../../codec/formats.ts';
import { encodePlain } from '../../codec/plain.ts';
import type { EncoderSpec } from '../../codec/schema-encoder.ts';
import { nameOption } from '../destination.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import { type FileRecord, PARTS, type RecordTemplate } from './record-template.ts';

export type Fields = Readonly<Record<string, unknown>>;

/** The fields of exports and `consume --json`. `offset` and `deliveryCount` are ignored. */
export const RECORD_FIELDS: readonly string[] = [
  'topic',
  'partition',
  'offset',
  'deliveryCount',
  'timestampMs',
  'key',
  'keyBase64',
  'value',
  'valueBase64',
  'headers',
  'logicalTypes',
  ...PARTS.flatMap((part) =>
    ['SchemaId', 'SchemaContext', 'MessageName', 'Format'].map((name) => part + name),
  ),
];
const FORMAT_FIELDS = PARTS.map((part) => [part, `${part}Format`] as const);
const HEADER_FIELDS = ['key', 'value', 'valueBase64'];

/** Field names used by other tools, mapped to ours for "did you mean" suggestions. */
const THIRD_PARTY_FIELD_NAMES: Readonly<Record<string, string>> = {
  payload: 'value',
  ts: 'timestampMs',
  timestamp: 'timestampMs',
};

const MAX_INT32 = 2_147_483_647;
const MAX_DISPLAY_LENGTH = 100;

/**
 * `template` supplies the key if the line's is absent or null, and headers that precede the line's own.
 * A key or value with a schema must be JSON text.
 * @throws InvalidLineError
 */
export function toRecord(fields: Fields, template: RecordTemplate): FileRecord {
  checkFieldNames(Object.keys(fields), RECORD_FIELDS, '');
  const value = readPart(fields, 'value');
  if (value === undefined)
    throw new InvalidLineError('has no value field; add "value":"text", or "value":null for a tombstone');
  const partition = readIntegerField(fields, 'partition', 0, MAX_INT32);
  const timestampMs = readTimestamp(template, () =>
    readIntegerField(fields, 'timestampMs', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER),
  );
  const encodings = {
    key: encodingOf(fields, 'key', template),
    value: encodingOf(fields, 'value', template),
  };
  const { topic: exportedFrom } = fields;
  const plainParts = FORMAT_FIELDS.filter(([, name]) => mayResembleSchemaId(fields[name]));
  return {
    topic: template.topic,
    key: readPart(fields, 'key') ?? template.key,
    value,
    headers: [...template.headers, ...inField('headers', () => parseHeaders(fields['headers']))],
    ...(partition === null ? {} : { partition }),
    ...(timestampMs === null ? {} : { timestampMs }),
    ...(encodings.key === undefined && encodings.value === undefined ? {} : { encodings }),
    ...(plainParts.length === 0
      ? {}
      : { schemas: Object.fromEntries(plainParts.map(([part]) => [part, null])) }),
    ...(typeof exportedFrom === 'string' ? { exportedFrom } : {}),
  };
}

/** Returns null without calling `read` if the timestamp would be replaced. Otherwise, errors suggest that. */
export function readTimestamp<T>({ policy }: RecordTemplate, read: () => T): T | null {
  if (policy?.timestamps === 'now') return null;
  try {
    return read();
  } catch (error) {
    if (!(error instanceof InvalidLineError) || policy === undefined) throw error;
    const option = nameOption(policy, 'timestamps', 'now');
    throw new InvalidLineError(`${error.message}, or use ${option} to write the current time`, error.at);
  }
}

function encodingOf(fields: Fields, part: Part, template: RecordTemplate): EncoderSpec | undefined {
  if (fields[`${part}Base64`] !== undefined) return undefined;
  const chosen = template.encodings?.[part];
  if (fields[`${part}SchemaId`] === undefined)
    return chosen && fields[`${part}Format`] === undefined ? chosen : undefined;
  checkType(fields, 'logicalTypes', 'boolean');
  checkType(fields, `${part}MessageName`, 'string');
  checkType(fields, `${part}SchemaContext`, 'string');
  const schema: EncoderSpec = chosen ?? {
    encoding: 'schema',
    schemaId: readIntegerField(fields, `${part}SchemaId`, 0, MAX_INT32) ?? undefined,
    schemaContext: (fields[`${part}SchemaContext`] as string | undefined) ?? '.',
  };
  return {
    ...schema,
    messageName: schema.messageName ?? (fields[`${part}MessageName`] as string | undefined),
    logicalTypes: (fields['logicalTypes'] as boolean | undefined) ?? schema.logicalTypes,
  };
}

/** Converts text in a format such as `hex` or `int64`, but leaves JSON for a schema as it is. */
function readPart(fields: Fields, part: Part): Buffer | null | undefined {
  const base64Name = part === 'key' ? 'keyBase64' : 'valueBase64';
  const formatName = part === 'key' ? 'keyFormat' : 'valueFormat';
  const bytes = inField(part in fields ? part : base64Name, () => readBytesField(fields, part, `a ${part}`));
  if (fields[formatName] === undefined || (fields[base64Name] ?? fields[`${part}SchemaId`]) !== undefined)
    return bytes;
  const format = PLAIN_FORMATS.find((name) => name === fields[formatName]);
  if (format === undefined)
    throw new InvalidLineError(
      `has an unknown ${formatName}; expected one of ${PLAIN_FORMATS.join(', ')}`,
      formatName,
    );
  try {
    return bytes && encodePlain(bytes.toString(), format);
  } catch (error) {
    if (!(error instanceof SchemaError)) throw error;
    throw new InvalidLineError(`has a ${part} that cannot be encoded: ${error.message}`, part);
  }
}

function checkType(fields: Fields, name: string, type: 'string' | 'number' | 'boolean'): void {
  if (fields[name] !== undefined && typeof fields[name] !== type)
    throw new InvalidLineError(
      `has ${describeJsonType(fields[name])} as its ${name}; expected a ${type}`,
      name,
    );
}

/** Attributes the errors of `read` to a field. */
function inField<T>(name: string, read: () => T): T {
  try {
    return read();
  } catch (error) {
    throw error instanceof InvalidLineError ? new InvalidLineError(error.message, name) : error;
  }
}

export function checkFieldNames(names: readonly string[], known: readonly string[], context: string): void {
  for (const name of names) {
    if (known.includes(name)) continue;
    const suggestion = Object.hasOwn(THIRD_PARTY_FIELD_NAMES, name)
      ? THIRD_PARTY_FIELD_NAMES[name]
      : nearestName(name.slice(0, MAX_DISPLAY_LENGTH), known);
    const hint = suggestion ? `did you mean "${suggestion}"?` : `valid fields are ${known.join(', ')}`;
    throw new InvalidLineError(`has an unknown field ${quote(name)}${context}; ${hint}`, name);
  }
}

/**
 * Reads the string field `name` or its base64 variant. Returns null for a JSON null, and undefined if both
 * fields are absent.
 */
function readBytesField(fields: Fields, name: string, description: string): Buffer | null | undefined {
  const text = fields[name];
  const base64 = fields[`${name}Base64`];
  if (base64 !== undefined) {
    if (text !== undefined)
      throw new InvalidLineError(`has both ${name} and ${name}Base64; specify only one`);
    return decodeBase64(base64, `${name}Base64`);
  }
  if (text === undefined || text === null) return text;
  if (typeof text !== 'string')
    throw new InvalidLineError(
      `has ${description} that is ${describeJsonType(text)}; expected a string or null, or use ${name}Base64`,
    );
  return encodeUtf8(text, description, `; use ${name}Base64 for binary data`);
}

function decodeBase64(text: unknown, name: string): Buffer {
  if (typeof text !== 'string')
    throw new InvalidLineError(`has a ${name} that is ${describeJsonType(text)}; expected a string`);
  const bytes = Buffer.from(text, 'base64');
  // The decoder silently skips invalid characters, so verify with a round trip.
  if (bytes.toString('base64').replace(/=+$/, '') !== text.replace(/={1,2}$/, ''))
    throw new InvalidLineError(`has a ${name} that is not valid base64`);
  return bytes;
}

/** JSON escapes can express unpaired surrogates, which UTF-8 cannot encode. */
function encodeUtf8(text: string, description: string, hint: string): Buffer {
  if (!text.isWellFormed())
    throw new InvalidLineError(
      `has ${description} with an unpaired surrogate, which cannot be encoded as UTF-8${hint}`,
    );
  return Buffer.from(text);
}

/** Reads an integer field in the inclusive range `[min, max]`. Returns null if it is absent or null. */
function readIntegerField(fields: Fields, name: string, min: number, max: number): number | null {
  const value = fields[name];
  if (value === undefined || value === null) return null;
  if (typeof value !== 'number')
    throw new InvalidLineError(`has a ${name} that is ${describeJsonType(value)}; expected an integer`, name);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new InvalidLineError(`has a ${name} that is not an integer from ${min} to ${max}`, name);
}

function parseHeaders(headers: unknown): { key: string; value: Buffer | null }[] {
  if (headers === undefined) return [];
  const expected = 'expected an array such as [{"key":"h","value":"x"}]';
  if (!Array.isArray(headers))
    throw new InvalidLineError(`has a headers field that is ${describeJsonType(headers)}; ${expected}`);
  return headers.map((header: unknown) => {
    if (!isObject(header))
      throw new InvalidLineError(`has a header that is ${describeJsonType(header)}; ${expected}`);
    if ('keyBase64' in header)
      throw new InvalidLineError('has a header name that is not UTF-8, which Kafka clients cannot write');
    checkFieldNames(Object.keys(header), HEADER_FIELDS, ' in a header');
    const { key } = header;
    if (typeof key !== 'string') throw new InvalidLineError(`has a header without a string key; ${expected}`);
    // Called only to validate the key, which stays a string.
    encodeUtf8(key, 'a header key', '');
    return { key, value: readBytesField(header, 'value', 'a header value') ?? null };
  });
}

export function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

export function describeJsonType(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  if (typeof value === 'boolean') return String(value);
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

export function quote(name: string): string {
  return `"${printable(name, MAX_DISPLAY_LENGTH)}"`;
}
