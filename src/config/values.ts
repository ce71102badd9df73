/** Parses and formats config values, following Kafka's rules for each type. */

/** Kafka's config type names. */
export type ConfigType =
  'BOOLEAN' | 'STRING' | 'INT' | 'SHORT' | 'LONG' | 'DOUBLE' | 'LIST' | 'CLASS' | 'PASSWORD';

/** A secret that must not appear in messages, logs or responses. */
export class Password {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  /** Returns the plaintext. Call this only where the secret is actually used. */
  reveal(): string {
    return this.#text;
  }

  toString(): string {
    return HIDDEN;
  }

  toJSON(): string {
    return HIDDEN;
  }
}

const HIDDEN = '[hidden]';

/**
 * A parsed value. A LONG above 2^53 is rounded to the nearest number; `TypedValue.text` keeps the exact
 * digits.
 */
export type ConfigValue = boolean | number | string | readonly string[] | Password;

/**
 * A parsed value and its canonical string form as in Kafka (`007` becomes `7`, a password `[hidden]`). Both
 * are null if there is no value.
 */
export type TypedValue =
  { readonly value: ConfigValue; readonly text: string } | { readonly value: null; readonly text: null };

export const NO_VALUE: TypedValue = { value: null, text: null };

const INTEGER_BITS = { SHORT: 16, INT: 32, LONG: 64 } as const;

/** Parses a string as the given type, ignoring surrounding whitespace. Returns null if it is malformed. */
export function parseValue(type: ConfigType, text: string): TypedValue | null {
  const trimmed = text.trim();
  switch (type) {
    case 'BOOLEAN':
      return parseBoolean(trimmed);
    case 'SHORT':
    case 'INT':
    case 'LONG':
      return parseInteger(trimmed, INTEGER_BITS[type]);
    case 'DOUBLE':
      return parseDouble(trimmed);
    case 'LIST':
      return parseList(trimmed);
    case 'PASSWORD':
      return { value: new Password(trimmed), text: HIDDEN };
    case 'STRING':
    case 'CLASS':
      return { value: trimmed, text: trimmed };
  }
}

/** Describes the values of a type, phrased to follow "allowed: ". */
export function describeType(type: ConfigType): string {
  switch (type) {
    case 'BOOLEAN':
      return 'true or false';
    case 'SHORT':
    case 'INT':
      return `an integer from ${-(2 ** (INTEGER_BITS[type] - 1))} to ${2 ** (INTEGER_BITS[type] - 1) - 1}`;
    case 'LONG':
      return 'a 64-bit integer';
    case 'DOUBLE':
      return 'a number';
    case 'LIST':
      return 'a comma-separated list without empty or duplicate elements';
    case 'STRING':
    case 'CLASS':
    case 'PASSWORD':
      return 'any string';
  }
}

function parseBoolean(text: string): TypedValue | null {
  const lower = text.toLowerCase();
  if (lower !== 'true' && lower !== 'false') return null;
  return { value: lower === 'true', text: lower };
}

/** Parses an integer of up to 64 bits. This is not a hot path, so BigInt is fine for the range check. */
function parseInteger(text: string, bits: number): TypedValue | null {
  if (!/^[+-]?\d{1,40}$/.test(text)) return null;
  const exact = BigInt(text.startsWith('+') ? text.slice(1) : text);
  if (BigInt.asIntN(bits, exact) !== exact) return null;
  return { value: Number(exact), text: exact.toString() };
}

function parseDouble(text: string): TypedValue | null {
  if (!/^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(text)) return null;
  const value = Number(text);
  return Number.isFinite(value) ? { value, text: formatDouble(value) } : null;
}

/** Parses a comma-separated list, rejecting empty and duplicate elements. */
function parseList(text: string): TypedValue | null {
  if (text === '') return { value: [], text: '' };
  const items = text.split(',').map((item) => item.trim());
  return items.includes('') || new Set(items).size < items.length
    ? null
    : { value: items, text: items.join(',') };
}

/**
 * Formats a double as Java does: always with a fractional part, and in scientific notation outside [10^-3,
 * 10^7).
 */
export function formatDouble(value: number): string {
  const magnitude = Math.abs(value);
  if (magnitude === 0) return Object.is(value, -0) ? '-0.0' : '0.0';
  if (magnitude >= 1e-3 && magnitude < 1e7) {
    const text = String(value);
    return text.includes('.') ? text : `${text}.0`;
  }
  const [digits = '', exponent = ''] = value.toExponential().split('e');
  return `${digits.includes('.') ? digits : `${digits}.0`}E${Number(exponent)}`;
}

/**
 * Removes duplicate elements from a comma-separated list, which `parseValue` would reject. Existing Kafka
 * configuration files may contain duplicates.
 */
export function withoutDuplicates(list: string): string {
  return [...new Set(list.split(',').map((item) => item.trim()))].join(',');
}
