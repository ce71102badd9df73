/** Converts decoded keys and values to the values of expressions, compares those, and prints them. */
import { Duration } from '@marcbachmann/cel-js/evaluator';
import { SchemaError } from '../../schema/format.ts';
import { JsonNumber, parseJson } from '../../schema/json-tree.ts';
import type { Decoded } from '../codec/formats.ts';
import { isJson } from '../codec/plain.ts';
import { compareNumbers, isNumber } from './numbers.ts';
import { durationMsOf, printTimestamp, timeMsOf } from './times.ts';

const MAX_JSON_DEPTH = 500;
const CONTAINER_START = /^\s*[[{]/;
/** A double preserves 15 digits. */
const LONG_NUMBER = /[:,[]\s*-?\d(?:[\d.]{15}|[\d.]{0,14}[eE])/;
const HOUR_END = 'YYYY-MM-DDThh'.length;

/** Unlike `isJson`, does not validate plain text. */
export function looksLikeJson(decoded: Decoded): boolean {
  return decoded.encoding === 'text' ? CONTAINER_START.test(decoded.text) : isJson(decoded);
}

/**
 * JSON becomes a tree without rounding any number, and anything else a string.
 * @param isForDisplay also preserves the order of keys and the spelling of numbers, which is slower
 */
export function valueOf(decoded: Decoded, isForDisplay = false): unknown {
  return looksLikeJson(decoded) ? parseValue(decoded.text, isForDisplay) : decoded.text;
}

/** Returns the text itself if it is not JSON. */
export function parseValue(text: string, isForDisplay = false): unknown {
  // The CEL library identifies the type of a plain object by its `constructor` property.
  const needsTree =
    isForDisplay || !CONTAINER_START.test(text) || LONG_NUMBER.test(text) || text.includes('constructor"');
  try {
    return needsTree ? parseJson(text, 'VALUE_INVALID', { maxDepth: MAX_JSON_DEPTH }) : JSON.parse(text);
  } catch (error) {
    if (error instanceof SyntaxError || error instanceof SchemaError) return text;
    throw error;
  }
}

/** A number equals a string that spells it. Two strings that differ are compared by `isSameText`. */
export function areEqual(a: unknown, b: unknown, isSameText = isSameInstant): boolean {
  if (a === b) return true;
  if (typeof a === 'string' && typeof b === 'string') return isSameText(a, b);
  if (Array.isArray(a))
    return (
      Array.isArray(b) && a.length === b.length && a.every((item, i) => areEqual(item, b[i], isSameText))
    );
  if (!isMap(a) || !isMap(b)) return compare(a, b) === 0;
  const entries = entriesOf(a);
  return (
    entries.length === entriesOf(b).length &&
    entries.every(([key, item]) => areEqual(item, memberOf(b, key), isSameText))
  );
}

/** One side must have a time of day, because "2026" and "2026-01" may be identifiers. */
function isSameInstant(a: string, b: string): boolean {
  return (a[HOUR_END] === ':' || b[HOUR_END] === ':') && compare(a, b) === 0;
}

/** Returns a negative number, zero or a positive number, or null if the values have no order. */
export function compare(a: unknown, b: unknown): number | null {
  const numeric = compareNumbers(a, b);
  if (numeric !== null) return numeric;
  if (typeof a === 'string' && typeof b === 'string')
    return compareNumbers(timeMsOf(a), timeMsOf(b)) ?? (a < b ? -1 : Number(a > b));
  if (a instanceof Date || b instanceof Date) return compareNumbers(timeMsOf(a), timeMsOf(b));
  if (typeof a === 'boolean' && typeof b === 'boolean') return Number(a) - Number(b);
  if (a instanceof Duration && b instanceof Duration) return durationMsOf(a).cmp(durationMsOf(b));
  return a instanceof Uint8Array && b instanceof Uint8Array ? Buffer.compare(a, b) : null;
}

type MapValue = Map<string, unknown> | Record<string, unknown>;

export function isMap(value: unknown): value is MapValue {
  return (
    value instanceof Map || (value instanceof Object && Object.getPrototypeOf(value) === Object.prototype)
  );
}

export function entriesOf(map: MapValue): [string, unknown][] {
  return map instanceof Map ? [...map] : Object.entries(map);
}

/** Returns undefined if there is no such member. JSON has only string keys, even for a map of integers. */
export function memberOf(container: unknown, key: unknown): unknown {
  const name = typeof key === 'string' ? key : printValue(key);
  if (Array.isArray(container)) return isNumber(key) ? container[Number(name)] : undefined;
  if (container instanceof Map) return container.get(name);
  return isMap(container) && Object.hasOwn(container, name) ? Reflect.get(container, name) : undefined;
}

export function typeNameOf(value: unknown): string {
  if (value === null) return 'null';
  if (isNumber(value)) return 'number';
  if (Array.isArray(value)) return 'list';
  if (value instanceof Date) return 'timestamp';
  return isMap(value) ? 'map' : typeof value;
}

/** Returns compact JSON. Timestamps, durations and bytes become strings. */
export function printValue(value: unknown): string {
  if (value instanceof JsonNumber) return value.literal;
  if (typeof value === 'number' && !Number.isFinite(value)) return `"${value}"`;
  if (isNumber(value)) return (value as number).toString();
  if (Array.isArray(value)) return `[${value.map(printValue).join(',')}]`;
  if (value instanceof Uint8Array) return `"${Buffer.from(value).toString('base64')}"`;
  if (value instanceof Duration) return `"${durationMsOf(value).div(1000).toFixed()}s"`;
  if (value instanceof Date) return printTimestamp(value);
  if (!isMap(value)) return JSON.stringify(value);
  return `{${entriesOf(value)
    .map(([key, item]) => `${JSON.stringify(key)}:${printValue(item)}`)
    .join(',')}}`;
}
