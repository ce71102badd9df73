/**
 * Parses JSON input lines into records. Parsing is strict so that no data is silently dropped or
 * misinterpreted.
 */
import { isUtf8 } from 'node:buffer';
import type { ProducerRecord } from '../../../client/producer/producer.ts';
import { nearestName } from '../../../base/nearest-name.ts';
import { printable } from '../../../base/printable.ts';
import { SchemaError } from '../../../schema/format.ts';
import { type JsonObject, parseJson, printJson } from '../../../schema/json-tree.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import type { RecordTemplate } from './record-template.ts';
import { findDuplicateKey } from './duplicate-key.ts';

type Fields = Readonly<Record<string, unknown>>;

/** The fields that `consume --json` prints. `topic`, `offset` and `deliveryCount` are ignored. */
const RECORD_FIELDS = [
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
];
const HEADER_FIELDS = ['key', 'value', 'valueBase64'];

/** Field names used by other tools, mapped to ours for "did you mean" suggestions. */
const THIRD_PARTY_FIELD_NAMES: Readonly<Record<string, string>> = {
  payload: 'value',
  ts: 'timestampMs',
  timestamp: 'timestampMs',
};

const MAX_PARTITION = 2_147_483_647;
const MAX_DISPLAY_LENGTH = 100;
const FORMAT_HINT = 'expected one object per line, such as {"key":"k","value":"v"}';

/**
 * Parses one JSON line. `template` supplies the key and partition if the line's are absent or null, and
 * headers that precede the line's own.
 * @throws InvalidLineError
 */
export function parseJsonRecord(line: Buffer, template: RecordTemplate): ProducerRecord {
  const fields = parseObject(line);
  checkFieldNames(fields, RECORD_FIELDS, '');
  for (const [name, type] of [['topic', 'string'] as const, ['offset', 'number'] as const])
    if (fields[name] !== undefined && typeof fields[name] !== type)
      throw new InvalidLineError(`has ${describeJsonType(fields[name])} as its ${name}; expected a ${type}`);
  const value = readBytesField(fields, 'value', 'a value');
  if (value === undefined)
    throw new InvalidLineError('has no value field; add "value":"text", or "value":null for a tombstone');
  const linePartition = template.repartition ? null : readIntegerField(fields, 'partition', 0, MAX_PARTITION);
  const partition = linePartition ?? template.partition;
  const timestampMs = readIntegerField(
    fields,
    'timestampMs',
    Number.MIN_SAFE_INTEGER,
    Number.MAX_SAFE_INTEGER,
  );
  return {
    topic: template.topic,
    key: readBytesField(fields, 'key', 'a key') ?? template.key,
    value,
    headers: [...template.headers, ...parseHeaders(fields['headers'])],
    ...(partition === null ? {} : { partition }),
    ...(timestampMs === null ? {} : { timestampMs }),
  };
}

function parseObject(line: Buffer): Fields {
  if (!isUtf8(line))
    throw new InvalidLineError(
      'is not valid UTF-8; specify its encoding, for example --encoding windows-1252',
    );
  const text = line.toString('utf8');
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw new InvalidLineError(`${describeSyntaxError(String(error))}; ${FORMAT_HINT}`);
  }
  if (!isObject(parsed))
    throw new InvalidLineError(`is ${describeJsonType(parsed)}, not a JSON object; ${FORMAT_HINT}`);
  const duplicate = findDuplicateKey(text);
  if (duplicate !== null) throw new InvalidLineError(`has a duplicate field ${quote(duplicate)}`);
  return flattenPayloads(parsed, text);
}

/** Replaces a nested key or value with its text from the line, because `JSON.parse` rounds numbers. */
function flattenPayloads(fields: Fields, line: string): Fields {
  const nested = ['key', 'value'].filter((name) => typeof fields[name] === 'object' && fields[name] !== null);
  if (nested.length === 0) return fields;
  try {
    const exact = parseJson(line, 'VALUE_INVALID') as JsonObject;
    return {
      ...fields,
      ...Object.fromEntries(nested.map((name) => [name, printJson(exact.get(name) ?? null)])),
    };
  } catch (error) {
    throw error instanceof SchemaError
      ? new InvalidLineError(`is not a JSON record: ${error.message}`)
      : error;
  }
}

/** Converts a `JSON.parse` error message into a short description with the position in the line. */
function describeSyntaxError(message: string): string {
  const position = /at position (\d+)/.exec(message)?.[1];
  const location = position === undefined ? '' : ` at character ${Number(position) + 1}`;
  return message.includes('after JSON')
    ? `has trailing text after the JSON object${location}`
    : `is not valid JSON${location}`;
}

function checkFieldNames(fields: Fields, known: readonly string[], context: string): void {
  for (const name of Object.keys(fields)) {
    if (known.includes(name)) continue;
    const suggestion = Object.hasOwn(THIRD_PARTY_FIELD_NAMES, name)
      ? THIRD_PARTY_FIELD_NAMES[name]
      : nearestName(name.slice(0, MAX_DISPLAY_LENGTH), known);
    const hint = suggestion ? `did you mean "${suggestion}"?` : `valid fields are ${known.join(', ')}`;
    throw new InvalidLineError(`has an unknown field ${quote(name)}${context}; ${hint}`);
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
    throw new InvalidLineError(`has a ${name} that is ${describeJsonType(value)}; expected an integer`);
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  throw new InvalidLineError(`has a ${name} that is not an integer from ${min} to ${max}`);
}

function parseHeaders(headers: unknown): { key: string; value: Buffer | null }[] {
  if (headers === undefined) return [];
  const expected = 'expected an array such as [{"key":"h","value":"x"}]';
  if (!Array.isArray(headers))
    throw new InvalidLineError(`has a headers field that is ${describeJsonType(headers)}; ${expected}`);
  return headers.map((header: unknown) => {
    if (!isObject(header))
      throw new InvalidLineError(`has a header that is ${describeJsonType(header)}; ${expected}`);
    checkFieldNames(header, HEADER_FIELDS, ' in a header');
    const { key } = header;
    if (typeof key !== 'string') throw new InvalidLineError(`has a header without a string key; ${expected}`);
    // Called only to validate the key, which stays a string.
    encodeUtf8(key, 'a header key', '');
    return { key, value: readBytesField(header, 'value', 'a header value') ?? null };
  });
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function describeJsonType(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  if (typeof value === 'boolean') return String(value);
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

function quote(name: string): string {
  return `"${printable(name, MAX_DISPLAY_LENGTH)}"`;
}
