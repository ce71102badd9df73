/**
 * Parses only those members of a JSON object that an expression selects. The others are still validated, in
 * one pass over the bytes that allocates nothing.
 *
 * Each `skip` function returns the position after its token, or `INVALID`.
 */
import { isUtf8 } from 'node:buffer';
import { parseValue } from './values.ts';

const MAX_DEPTH = 100;
/** A double preserves this many digits. */
const MAX_EXACT_LENGTH = 15;
const INVALID = -1;

const SPACE = 0x20;
const QUOTE = 0x22;
const PLUS = 0x2b;
const COMMA = 0x2c;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const NINE = 0x39;
const COLON = 0x3a;
const UPPER_E = 0x45;
const OPEN_BRACKET = 0x5b;
const BACKSLASH = 0x5c;
const CLOSE_BRACKET = 0x5d;
const LOWER_E = 0x65;
const LOWER_U = 0x75;
const OPEN_BRACE = 0x7b;
const CLOSE_BRACE = 0x7d;

const IS_SPACE = tableOf(/[ \t\r\n]/);
const IS_UNESCAPED = tableOf(/(?!["\\])[ -\xff]/);
const IS_ESCAPE = tableOf(/["\\/bfnrt]/);
const IS_HEX_DIGIT = tableOf(/[\da-f]/i);
const KEYWORDS = ['null', 'true', 'false'].map((keyword) => Buffer.from(keyword));

export interface MemberName {
  readonly name: string;
  /** As a JSON string. */
  readonly quoted: Buffer;
}

export function memberName(name: string): MemberName {
  return { name, quoted: Buffer.from(JSON.stringify(name)) };
}

/** Returns null unless the bytes are a valid object within the depth limit whose names have no escapes. */
export function pickMembers(bytes: Buffer, names: readonly MemberName[]): Map<string, unknown> | null {
  let position = skipSpace(bytes, 0);
  if (bytes[position] !== OPEN_BRACE) return null;
  const picked = new Map<string, unknown>();
  do {
    const start = skipSpace(bytes, position + 1);
    if (bytes[skipUnescaped(bytes, start + 1)] !== QUOTE) return null;
    const end = skipMember(bytes, start, MAX_DEPTH);
    if (end === INVALID) return null;
    for (const { name, quoted } of names) {
      if (!startsWith(bytes, start, quoted)) continue;
      const colon = skipSpace(bytes, start + quoted.length);
      picked.set(name, valueAt(bytes, skipSpace(bytes, colon + 1), end));
    }
    position = skipSpace(bytes, end);
  } while (bytes[position] === COMMA);
  const isClosed = bytes[position] === CLOSE_BRACE && skipSpaceRun(bytes, position + 1) === bytes.length;
  return isClosed && isUtf8(bytes) ? picked : null;
}

/** Common scalars bypass the parser, whose fixed cost exceeds that of evaluating a filter. */
function valueAt(bytes: Buffer, start: number, end: number): unknown {
  const first = bytes[start] as number;
  if (first === QUOTE && skipUnescaped(bytes, start + 1) === end - 1)
    return bytes.toString(undefined, start + 1, end - 1);
  const text = bytes.toString(undefined, start, end);
  const isShortNumber = first >= MINUS && first <= NINE && text.length <= MAX_EXACT_LENGTH;
  return isShortNumber && !/e/i.test(text) ? Number(text) : parseValue(text);
}

function skipMember(bytes: Buffer, start: number, depth: number): number {
  const nameEnd = bytes[start] === QUOTE ? skipString(bytes, start) : INVALID;
  if (nameEnd === INVALID) return INVALID;
  const colon = skipSpace(bytes, nameEnd);
  return bytes[colon] === COLON ? skipValue(bytes, skipSpace(bytes, colon + 1), depth) : INVALID;
}

function skipValue(bytes: Buffer, start: number, depth: number): number {
  const first = bytes[start] as number;
  if (first === QUOTE) return skipString(bytes, start);
  if (first <= NINE) return skipNumber(bytes, start);
  if (first === OPEN_BRACE) return skipContainer(bytes, start, CLOSE_BRACE, depth - 1);
  if (first === OPEN_BRACKET) return skipContainer(bytes, start, CLOSE_BRACKET, depth - 1);
  return skipKeyword(bytes, start);
}

function skipContainer(bytes: Buffer, start: number, close: number, depth: number): number {
  if (depth < 0) return INVALID;
  let position = skipSpace(bytes, start + 1);
  if (bytes[position] === close) return position + 1;
  for (;;) {
    position = close === CLOSE_BRACE ? skipMember(bytes, position, depth) : skipValue(bytes, position, depth);
    if (position === INVALID) return INVALID;
    position = skipSpace(bytes, position);
    if (bytes[position] !== COMMA) return bytes[position] === close ? position + 1 : INVALID;
    position = skipSpace(bytes, position + 1);
  }
}

function skipString(bytes: Buffer, start: number): number {
  let position = start + 1;
  do {
    position = skipUnescaped(bytes, position);
    if (bytes[position] === QUOTE) return position + 1;
    position = skipEscape(bytes, position);
  } while (position !== INVALID);
  return INVALID;
}

function skipUnescaped(bytes: Buffer, start: number): number {
  const { length } = bytes;
  const table = IS_UNESCAPED;
  let position = start;
  while (position < length && table[bytes[position] as number] === 1) position++;
  return position;
}

function skipEscape(bytes: Buffer, start: number): number {
  if (bytes[start] !== BACKSLASH) return INVALID;
  if (bytes[start + 1] !== LOWER_U) return IS_ESCAPE[bytes[start + 1] ?? 0] === 1 ? start + 2 : INVALID;
  for (let i = 2; i < 6; i++) if (IS_HEX_DIGIT[bytes[start + i] ?? 0] === 0) return INVALID;
  return start + 6;
}

function skipNumber(bytes: Buffer, start: number): number {
  let position = bytes[start] === MINUS ? start + 1 : start;
  position = bytes[position] === ZERO ? position + 1 : skipDigits(bytes, position);
  if (position !== INVALID && bytes[position] === DOT) position = skipDigits(bytes, position + 1);
  if (position === INVALID || (bytes[position] !== LOWER_E && bytes[position] !== UPPER_E)) return position;
  const sign = bytes[++position];
  return skipDigits(bytes, sign === PLUS || sign === MINUS ? position + 1 : position);
}

function skipDigits(bytes: Buffer, start: number): number {
  let position = start;
  while ((bytes[position] as number) >= ZERO && (bytes[position] as number) <= NINE) position++;
  return position === start ? INVALID : position;
}

function skipKeyword(bytes: Buffer, start: number): number {
  for (const keyword of KEYWORDS) if (startsWith(bytes, start, keyword)) return start + keyword.length;
  return INVALID;
}

/** Small enough to be inlined, since most JSON has no whitespace. */
function skipSpace(bytes: Buffer, start: number): number {
  return (bytes[start] as number) > SPACE ? start : skipSpaceRun(bytes, start);
}

function skipSpaceRun(bytes: Buffer, start: number): number {
  let position = start;
  while (position < bytes.length && IS_SPACE[bytes[position] as number] === 1) position++;
  return position;
}

function startsWith(bytes: Buffer, start: number, prefix: Buffer): boolean {
  for (let i = 0; i < prefix.length; i++) if (bytes[start + i] !== prefix[i]) return false;
  return true;
}

function tableOf(characters: RegExp): Uint8Array {
  return Uint8Array.from({ length: 256 }, (_, byte) => Number(characters.test(String.fromCharCode(byte))));
}
