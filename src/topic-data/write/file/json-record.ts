/** Parses the JSON Lines format of exports and `odradek consume --json`. */
import { SchemaError } from '../../../schema/format.ts';
import { type JsonObject, parseJson, printJson } from '../../../schema/json-tree.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import { findDuplicateKey } from './json-keys.ts';
import { describeJsonType, type Fields, isObject, quote, toRecord } from './record-fields.ts';
import { type FileRecord, PARTS, type RecordTemplate } from './record-template.ts';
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
  const duplicate = findDuplicateKey(text);
  if (duplicate !== null) throw new InvalidLineError(`has a duplicate field ${quote(duplicate)}`, duplicate);
  if (isObject(parsed['error']) && Object.keys(parsed).length === 1)
    throw new InvalidLineError('is the error with which an export ended, so the file is incomplete');
  return parsed;
}

/** Replaces a nested key or value with its text from the line, because `JSON.parse` rounds numbers. */
function flattenPayloads(fields: Fields, line: string, template: RecordTemplate): Fields {
  const nested = PARTS.filter((part) => {
    const payload = fields[part];
    // With a schema ID, null is an encoded null instead of a tombstone.
    if (fields[`${part}SchemaId`] !== undefined) return payload !== undefined;
    if (payload === undefined || payload === null) return false;
    const encoding = fields[`${part}Format`] ?? template.encodings?.[part]?.encoding;
    if (typeof payload === 'string') return encoding === 'schema';
    return typeof payload === 'object' || encoding !== undefined;
  });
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
