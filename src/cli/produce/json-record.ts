/**
 * Parses JSON input lines into records. Parsing is strict so that no data is silently dropped or
 * misinterpreted.
 */
import { isUtf8 } from 'node:buffer';
import type { ProducerRecord } from '../../client/producer.ts';
import { nearestName } from '../../config/nearest.ts';
import { printable } from '../../base/printable.ts';
import { LineProblem } from './line-problem.ts';
import type { LineShape } from './record-source.ts';
import { repeatedField } from './repeated-field.ts';

type Fields = Readonly<Record<string, unknown>>;

/** The fields that `consume --json` prints. `topic` and `offset` are accepted but ignored. */
const RECORD_FIELDS = [
  'topic',
  'partition',
  'offset',
  'timestampMs',
  'key',
  'keyBase64',
  'value',
  'valueBase64',
  'headers',
];
const HEADER_FIELDS = ['key', 'value', 'valueBase64'];

/** Field names used by other tools, mapped to ours for "did you mean" suggestions. */
const FOREIGN_NAMES: Readonly<Record<string, string>> = {
  payload: 'value',
  ts: 'timestampMs',
  timestamp: 'timestampMs',
};

const MAX_PARTITION = 2_147_483_647;
const MAX_SHOWN_LENGTH = 100;
const EXAMPLE = 'expected one object per line, such as {"key":"k","value":"v"}';

/**
 * Parses one JSON line. `template` supplies the default key and partition, and headers that precede the
 * line's own.
 * @throws InvalidLineError
 */
export function recordOfJson(line: Buffer, shape: LineShape): ProducerRecord {
  const fields = fieldsOf(line);
  checkNames(fields, RECORD_FIELDS, '');
  for (const [name, type] of [['topic', 'string'] as const, ['offset', 'number'] as const])
    if (fields[name] !== undefined && typeof fields[name] !== type)
      throw new LineProblem(`has ${kindOf(fields[name])} as its ${name}; expected a ${type}`);
  const value = bytesOf(fields, 'value', 'a value');
  if (value === undefined)
    throw new LineProblem('has no value field; add "value":"text", or "value":null for a tombstone');
  const linePartition = shape.repartition ? null : wholeNumber(fields, 'partition', 0, MAX_PARTITION);
  const partition = linePartition ?? shape.partition;
  const timestampMs = wholeNumber(fields, 'timestampMs', Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
  return {
    topic: shape.topic,
    key: bytesOf(fields, 'key', 'a key') ?? shape.key,
    value,
    headers: [...shape.headers, ...headersOf(fields['headers'])],
    ...(partition === null ? {} : { partition }),
    ...(timestampMs === null ? {} : { timestampMs }),
  };
}

function fieldsOf(line: Buffer): Fields {
  if (!isUtf8(line))
    throw new LineProblem('is not valid UTF-8; specify its encoding, for example --encoding windows-1252');
  const text = line.toString('utf8');
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw new LineProblem(`${syntaxProblem(String(error))}; ${EXAMPLE}`);
  }
  if (!isObject(parsed)) throw new LineProblem(`is ${kindOf(parsed)}, not a JSON object; ${EXAMPLE}`);
  const repeated = repeatedField(text);
  if (repeated !== null) throw new LineProblem(`has a duplicate field ${shown(repeated)}`);
  return parsed;
}

/** Converts a `JSON.parse` error message into a short description with the position in the line. */
function syntaxProblem(message: string): string {
  const position = /at position (\d+)/.exec(message)?.[1];
  const place = position === undefined ? '' : ` at character ${Number(position) + 1}`;
  return message.includes('after JSON')
    ? `has trailing text after the JSON object${place}`
    : `is not valid JSON${place}`;
}

function checkNames(fields: Fields, known: readonly string[], where: string): void {
  for (const name of Object.keys(fields)) {
    if (known.includes(name)) continue;
    const meant = Object.hasOwn(FOREIGN_NAMES, name)
      ? FOREIGN_NAMES[name]
      : nearestName(name.slice(0, MAX_SHOWN_LENGTH), known);
    const hint = meant ? `did you mean "${meant}"?` : `valid fields are ${known.join(', ')}`;
    throw new LineProblem(`has an unknown field ${shown(name)}${where}; ${hint}`);
  }
}

/** Reads the string field `name` or its base64 variant. Returns undefined if both are absent. */
function bytesOf(fields: Fields, name: string, what: string): Buffer | null | undefined {
  const text = fields[name];
  const base64 = fields[`${name}Base64`];
  if (base64 !== undefined) {
    if (text !== undefined) throw new LineProblem(`has both ${name} and ${name}Base64; specify only one`);
    return base64Bytes(base64, `${name}Base64`);
  }
  if (text === undefined || text === null) return text;
  if (typeof text !== 'string')
    throw new LineProblem(
      `has ${what} that is ${kindOf(text)}; expected a string or null, or use ${name}Base64`,
    );
  return utf8Bytes(text, what, `; use ${name}Base64 for binary data`);
}

function base64Bytes(text: unknown, name: string): Buffer {
  if (typeof text !== 'string')
    throw new LineProblem(`has a ${name} that is ${kindOf(text)}; expected a string`);
  const bytes = Buffer.from(text, 'base64');
  // The decoder silently skips invalid characters, so verify with a round trip.
  if (bytes.toString('base64').replace(/=+$/, '') !== text.replace(/={1,2}$/, ''))
    throw new LineProblem(`has a ${name} that is not valid base64`);
  return bytes;
}

/** JSON escapes can express unpaired surrogates, which UTF-8 cannot encode. */
function utf8Bytes(text: string, what: string, hint: string): Buffer {
  if (!text.isWellFormed())
    throw new LineProblem(`has ${what} with an unpaired surrogate, which cannot be encoded as UTF-8${hint}`);
  return Buffer.from(text);
}

/** Reads an integer field in the inclusive range `[min, max]`. Returns null if it is absent or null. */
function wholeNumber(fields: Fields, name: string, least: number, most: number): number | null {
  const value = fields[name];
  if (value === undefined || value === null) return null;
  if (typeof value !== 'number')
    throw new LineProblem(`has a ${name} that is ${kindOf(value)}; expected an integer`);
  if (Number.isInteger(value) && value >= least && value <= most) return value;
  throw new LineProblem(`has a ${name} that is not an integer from ${least} to ${most}`);
}

function headersOf(headers: unknown): { key: string; value: Buffer | null }[] {
  if (headers === undefined) return [];
  const expected = 'expected an array such as [{"key":"h","value":"x"}]';
  if (!Array.isArray(headers))
    throw new LineProblem(`has a headers field that is ${kindOf(headers)}; ${expected}`);
  return headers.map((header: unknown) => {
    if (!isObject(header)) throw new LineProblem(`has a header that is ${kindOf(header)}; ${expected}`);
    checkNames(header, HEADER_FIELDS, ' in a header');
    const { key } = header;
    if (typeof key !== 'string') throw new LineProblem(`has a header without a key; ${expected}`);
    utf8Bytes(key, 'a header key', '');
    return { key, value: bytesOf(header, 'value', 'a header value') ?? null };
  });
}

function isObject(value: unknown): value is Fields {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function kindOf(value: unknown): string {
  if (value === null) return 'null';
  if (Array.isArray(value)) return 'an array';
  if (typeof value === 'boolean') return String(value);
  return typeof value === 'object' ? 'an object' : `a ${typeof value}`;
}

function shown(name: string): string {
  return `"${printable(name, MAX_SHOWN_LENGTH)}"`;
}
