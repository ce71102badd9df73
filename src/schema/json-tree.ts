/**
 * JSON as a tree that loses nothing. `JSON.parse` rounds numbers, moves keys such as "1" to the front and
 * yields objects with inherited properties, all of which would change schemas and records.
 */
import { MAX_SCHEMA_DEPTH, SchemaError } from './format.ts';

export type Json = null | boolean | string | JsonNumber | Json[] | JsonObject;
export type JsonObject = Map<string, Json>;

export class JsonNumber {
  readonly literal: string;

  constructor(literal: string) {
    this.literal = literal;
  }

  /** The nearest double. */
  get value(): number {
    return Number(this.literal);
  }

  /** Whether the literal has neither a fraction nor an exponent. */
  get isIntegerLiteral(): boolean {
    return /^-?\d+$/.test(this.literal);
  }

  /** Whether this is an integer literal in the range of a signed integer with the given width. */
  fitsInteger(bits: 32 | 64): boolean {
    if (!this.isIntegerLiteral) return false;
    const value = BigInt(this.literal);
    return BigInt.asIntN(bits, value) === value;
  }

  /** The exact value, `digits × 10^exponent`. The digits have no leading zeros. */
  decimal(): { isNegative: boolean; digits: string; exponent: number } {
    const [mantissa = '', exponent = '0'] = this.literal.split(/[eE]/);
    const [integer = '', fraction = ''] = mantissa.split('.');
    const digits = (integer + fraction).replace(/^-?0*/, '') || '0';
    return { isNegative: integer.startsWith('-'), digits, exponent: Number(exponent) - fraction.length };
  }
}

export interface JsonSyntax {
  /** Accept line and block comments. */
  readonly comments?: boolean;
  /** Reject an object that repeats a key. */
  readonly uniqueKeys?: boolean;
  /** Maximum nesting of arrays and objects. Defaults to `MAX_SCHEMA_DEPTH`. */
  readonly maxDepth?: number;
}

/** Maximum length of a number literal. Jackson has the same limit, and it bounds BigInt arithmetic. */
const MAX_NUMBER_LENGTH = 1_000;
/** Maximum length of a value that is quoted in a message. */
const MAX_EXCERPT_LENGTH = 80;

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d{1,9})?/y;
const KEYWORDS = [
  ['null', null],
  ['true', true],
  ['false', false],
] as const;

/**
 * Of duplicate keys, the first determines the position and the last the value.
 * @throws SchemaError with the given code
 */
export function parseJson(text: string, code: SchemaError['code'], syntax: JsonSyntax = {}): Json {
  return new JsonParser(text, code, syntax).parse();
}

/** Prints without whitespace. */
export function printJson(json: Json, printNumber: (number: JsonNumber) => string = literalOf): string {
  if (json instanceof JsonNumber) return printNumber(json);
  if (Array.isArray(json)) return `[${json.map((item) => printJson(item, printNumber)).join(',')}]`;
  if (!(json instanceof Map)) return JSON.stringify(json);
  const members = [...json].map(([key, value]) => `${JSON.stringify(key)}:${printJson(value, printNumber)}`);
  return `{${members.join(',')}}`;
}

/** Prints a value for a message, truncating it if it is long. */
export function excerpt(json: Json): string {
  const text = printJson(json);
  return text.length > MAX_EXCERPT_LENGTH ? `${text.slice(0, MAX_EXCERPT_LENGTH)}...` : text;
}

/** Returns a copy in which the keys of every object are sorted by UTF-16 code unit, as Java sorts strings. */
export function sortKeys(json: Json): Json {
  if (Array.isArray(json)) return json.map(sortKeys);
  if (!(json instanceof Map)) return json;
  return new Map([...json.keys()].sort().map((key) => [key, sortKeys(json.get(key) ?? null)]));
}

/** The number of nested arrays and objects. */
export function depthOf(json: Json): number {
  if (!Array.isArray(json) && !(json instanceof Map)) return 0;
  let depth = 0;
  for (const child of json.values()) depth = Math.max(depth, depthOf(child));
  return depth + 1;
}

function literalOf(number: JsonNumber): string {
  return number.literal;
}

class JsonParser {
  readonly #text: string;
  readonly #code: SchemaError['code'];
  readonly #comments: boolean;
  readonly #uniqueKeys: boolean;
  readonly #maxDepth: number;
  #position = 0;

  constructor(text: string, code: SchemaError['code'], syntax: JsonSyntax) {
    this.#text = text;
    this.#code = code;
    this.#comments = syntax.comments ?? false;
    this.#uniqueKeys = syntax.uniqueKeys ?? false;
    this.#maxDepth = syntax.maxDepth ?? MAX_SCHEMA_DEPTH;
  }

  parse(): Json {
    const json = this.#value(0);
    if (this.#peek() !== undefined) throw this.#error('unexpected text after the value');
    return json;
  }

  #value(depth: number): Json {
    const next = this.#peek();
    if (next === '"') return this.#string();
    if (next !== '{' && next !== '[') return this.#scalar();
    if (depth >= this.#maxDepth) {
      throw new SchemaError(this.#code, `JSON is nested more than ${this.#maxDepth} levels deep`);
    }
    this.#position++;
    return next === '{' ? this.#object(depth + 1) : this.#array(depth + 1);
  }

  #object(depth: number): JsonObject {
    const object: JsonObject = new Map();
    if (this.#accept('}')) return object;
    do {
      if (this.#peek() !== '"') throw this.#error('expected a quoted key');
      const key = this.#string();
      if (this.#uniqueKeys && object.has(key)) throw this.#error(`the key ${excerpt(key)} is repeated`);
      if (!this.#accept(':')) throw this.#error("expected ':'");
      object.set(key, this.#value(depth));
    } while (this.#accept(','));
    if (!this.#accept('}')) throw this.#error("expected ',' or '}'");
    return object;
  }

  #array(depth: number): Json[] {
    const array: Json[] = [];
    if (this.#accept(']')) return array;
    do array.push(this.#value(depth));
    while (this.#accept(','));
    if (!this.#accept(']')) throw this.#error("expected ',' or ']'");
    return array;
  }

  #string(): string {
    const text = this.#text;
    const start = this.#position;
    let isPlain = true;
    for (let end = start + 1; end < text.length; end++) {
      const unit = text.charCodeAt(end);
      if (unit === 0x22) {
        const value = isPlain ? text.slice(start + 1, end) : this.#unescape(text.slice(start, end + 1));
        this.#position = end + 1;
        return value;
      }
      if (unit === 0x5c || unit < 0x20) isPlain = false;
      if (unit === 0x5c) end++;
    }
    throw this.#error('unterminated string');
  }

  #unescape(literal: string): string {
    try {
      return JSON.parse(literal) as string;
    } catch {
      throw this.#error('invalid escape sequence or control character in a string');
    }
  }

  #scalar(): Json {
    NUMBER.lastIndex = this.#position;
    const literal = NUMBER.exec(this.#text)?.[0];
    if (literal !== undefined) {
      if (literal.length > MAX_NUMBER_LENGTH) {
        throw this.#error(`number is longer than ${MAX_NUMBER_LENGTH} characters`);
      }
      this.#position += literal.length;
      return new JsonNumber(literal);
    }
    for (const [keyword, value] of KEYWORDS) {
      if (!this.#text.startsWith(keyword, this.#position)) continue;
      this.#position += keyword.length;
      return value;
    }
    throw this.#error('expected a value');
  }

  #accept(token: string): boolean {
    if (this.#peek() !== token) return false;
    this.#position++;
    return true;
  }

  /** Skips whitespace and comments, and returns the next character. */
  #peek(): string | undefined {
    for (;;) {
      const next = this.#text[this.#position];
      if (next === ' ' || next === '\n' || next === '\r' || next === '\t') this.#position++;
      else if (next === '/' && this.#comments) this.#skipComment();
      else return next;
    }
  }

  #skipComment(): void {
    const kind = this.#text[this.#position + 1];
    if (kind !== '/' && kind !== '*') throw this.#error('expected a comment');
    const terminator = kind === '/' ? '\n' : '*/';
    const end = this.#text.indexOf(terminator, this.#position + 2);
    if (end < 0 && kind === '*') throw this.#error('unterminated comment');
    this.#position = end < 0 ? this.#text.length : end + terminator.length;
  }

  #error(problem: string): SchemaError {
    return new SchemaError(this.#code, `Invalid JSON at position ${this.#position}: ${problem}`);
  }
}
