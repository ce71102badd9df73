/** Parses the JSON Lines format of exports and `odradek consume --json`. */
import { parseJson } from '../../../schema/json-tree.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import { childrenOf, findDuplicateKey } from './json-text.ts';
import { describeJsonType, type Fields, isObject, quote, toRecord } from './record-fields.ts';
import type { Part } from '../../codec/formats.ts';
import { type FileRecord, type RecordTemplate } from './record-template.ts';
import { decodeUtf8 } from './text-encoding.ts';

const FORMAT_HINT = 'expected one object per line, such as {"key":"k","value":"v"}';
const POSITION = /at position (\d+)/;

/** @throws InvalidLineError */
export function parseJsonRecord(line: Buffer, template: RecordTemplate): FileRecord {
  const text = decodeUtf8(line);
  return toRecord(flattenPayloads(parseObject(text), text, template), template);
}

function parseObject(text: string): Fields {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch (error) {
    throw syntaxError(text, String(error));
  }
  if (!isObject(parsed))
    throw new InvalidLineError(`is ${describeJsonType(parsed)}, not a JSON object; ${FORMAT_HINT}`);
  if (isObject(parsed['error']) && Object.keys(parsed).length === 1)
    throw new InvalidLineError('is the error with which an export ended, so the file is incomplete');
  return parsed;
}

/** Replaces a nested key or value with its text from the line, and rejects duplicate fields. */
function flattenPayloads(fields: Fields, line: string, template: RecordTemplate): Fields {
  let flat = fields;
  const seen = new Set<string | null>();
  for (const { key: name, text } of childrenOf(line)) {
    const isPayload = name === 'key' || name === 'value';
    // A plain payload keeps its repeated keys, but a schema would drop all but the last.
    const isOpaque = isPayload && template.encodings?.[name]?.encoding !== 'schema';
    const duplicate = seen.has(name) ? name : isOpaque ? null : findDuplicateKey(text);
    if (duplicate !== null)
      throw new InvalidLineError(`has a duplicate field ${quote(duplicate)}`, duplicate);
    seen.add(name);
    if (isPayload && isNested(fields, name, template)) flat = { ...flat, [name]: text };
  }
  return flat;
}

function isNested(fields: Fields, part: Part, template: RecordTemplate): boolean {
  // With a schema ID, null is an encoded null instead of a tombstone.
  if (fields[`${part}SchemaId`] !== undefined) return true;
  const payload = fields[part];
  if (payload === null) return false;
  const encoding = fields[`${part}Format`] ?? template.encodings?.[part]?.encoding;
  if (typeof payload === 'string') return encoding === 'schema';
  return typeof payload === 'object' || encoding !== undefined;
}

/** @param message the error of `JSON.parse` */
function syntaxError(text: string, message: string): InvalidLineError {
  const position = POSITION.exec(message)?.[1] ?? findSyntaxError(text);
  const column = position === undefined ? null : Number(position) + 1;
  const location = column === null ? '' : ` at character ${column}`;
  const problem = message.includes('after JSON')
    ? 'has trailing text after the JSON object'
    : 'is not valid JSON';
  return new InvalidLineError(`${problem}${location}; ${FORMAT_HINT}`, column);
}

/** `JSON.parse` does not report the position of an unexpected token. */
function findSyntaxError(text: string): string | undefined {
  try {
    parseJson(text, 'VALUE_INVALID');
    return undefined;
  } catch (error) {
    return POSITION.exec(String(error))?.[1];
  }
}
