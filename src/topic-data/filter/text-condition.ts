/** Finds a pattern in keys, values and headers, both as they are stored and as they are displayed. */
import type { RecordCursor } from '../../records/record-cursor.ts';
import type { Decoded, Part } from '../codec/formats.ts';
import { decodePlain } from '../codec/plain.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { someHeader } from '../scan/log-record.ts';
import { type Condition, isPlain, type Verdict } from './condition.ts';
import { type DecodedParts, type FilterRecord, Undecided } from './expression.ts';
import type { Pattern } from './pattern.ts';
import { looksLikeJson } from './values.ts';

export type Scope = Part | 'headers';

/** The escapes that some JSON encoders write and others do not. */
const OPTIONAL_ESCAPE = /\\[u/]/;
const BACKSLASH = 0x5c;
const LETTER_U = 0x75;
const SLASH = 0x2f;
const JSON_TOKEN = /\\[^]|"|[{}[\]:,]|[ \t\r\n]+/g;
const PUNCTUATION = /[{}[\]:,]/;

export class TextCondition implements Condition {
  readonly codec: TopicCodec;
  readonly parts: readonly Part[];
  readonly #pattern: Pattern;
  readonly #searchesHeaders: boolean;
  /** The next optional escape in a buffer, so that each byte is examined once. */
  #escape: { readonly buffer: Buffer; readonly position: number } | null = null;

  /** @param scopes empty for all */
  constructor(pattern: Pattern, scopes: readonly Scope[], codec: TopicCodec) {
    const searches = (scope: Scope): boolean => scopes.length === 0 || scopes.includes(scope);
    this.codec = codec;
    this.parts = (['key', 'value'] as const).filter(searches);
    this.#pattern = pattern;
    this.#searchesHeaders = searches('headers');
  }

  isCandidate(record: RecordCursor): boolean {
    const { buffer, recordStart, recordEnd } = record;
    for (const part of this.parts) if (!isPlain(this.codec, record, part)) return true;
    return (
      this.#pattern.mayOccurIn(buffer, recordStart, recordEnd) ||
      this.#nextEscape(buffer, recordStart) < recordEnd ||
      (this.#pattern.mayMatchBase64 && mayBeBinary(record))
    );
  }

  test(record: FilterRecord, decoded: DecodedParts): Verdict {
    for (const part of this.parts) if (this.#matches(record[part], decoded[part])) return true;
    for (const { key, value } of this.#searchesHeaders ? record.headers : [])
      if (this.#pattern.test(key) || this.#matches(value, value && decodePlain(value))) return true;
    // Without a schema, the fallback is all there is to search.
    const failure =
      (decoded.key?.schema && decoded.key.failure) ?? (decoded.value?.schema && decoded.value.failure);
    return failure ? new Undecided('undecodable', failure.message) : false;
  }

  #nextEscape(buffer: Buffer, start: number): number {
    if (this.#escape?.buffer !== buffer || this.#escape.position < start) {
      let position = buffer.indexOf(BACKSLASH, start);
      while (position >= 0 && buffer[position + 1] !== LETTER_U && buffer[position + 1] !== SLASH)
        position = buffer.indexOf(BACKSLASH, position + 1);
      this.#escape = { buffer, position: position < 0 ? buffer.length : position };
    }
    return this.#escape.position;
  }

  #matches(bytes: Buffer | null, decoded: Decoded | null): boolean {
    if (bytes === null || decoded === null) return false;
    const { text, encoding } = decoded;
    if (looksLikeJson(decoded))
      return this.#matchesJson(text) || (OPTIONAL_ESCAPE.test(text) && this.#matchesJson(unescaped(text)));
    return (
      (this.#pattern.mayOccurInText(text) && this.#pattern.test(text)) ||
      (encoding !== 'text' && this.#pattern.test(bytes))
    );
  }

  #matchesJson(text: string): boolean {
    const pattern = this.#pattern;
    return (
      pattern.mayOccurInText(text) &&
      (pattern.test(text) || pattern.test(respaced(text, ' ')) || pattern.test(respaced(text, '')))
    );
  }
}

/** Replaces the whitespace around JSON's punctuation with `space` after each colon and comma. */
function respaced(json: string, space: string): string {
  let isInString = false;
  return json.replace(JSON_TOKEN, (token, position: number) => {
    if (token === '"') isInString = !isInString;
    if (isInString) return token;
    if (token === ':' || token === ',') return token + space;
    const isRemovable =
      token.trim() === '' &&
      PUNCTUATION.test(json.charAt(position - 1) + json.charAt(position + token.length));
    return isRemovable ? '' : token;
  });
}

function unescaped(json: string): string {
  return json.replace(/\\(?:u[\da-fA-F]{4}|[\\/])/g, (escape) => {
    const character = JSON.parse(`"${escape}"`) as string;
    return character === '"' || character === '\\' ? `\\${character}` : character;
  });
}

function mayBeBinary(record: RecordCursor): boolean {
  const { buffer, keyStart, keyEnd, valueStart, valueEnd, headerCount } = record;
  if (!isPrintableAscii(buffer, keyStart, keyEnd) || !isPrintableAscii(buffer, valueStart, valueEnd))
    return true;
  return (
    headerCount > 0 &&
    someHeader(record, ({ value }) => value !== null && !isPrintableAscii(value, 0, value.length))
  );
}

/** A byte is in 0x20..0x7f if its high bit is clear both before and after subtracting 0x20. */
function isPrintableAscii(buffer: Buffer, start: number, end: number): boolean {
  if (start === end) return true;
  const view = new DataView(buffer.buffer, buffer.byteOffset);
  let bits = 0;
  let position = start;
  for (; position + 4 <= end; position += 4) {
    const word = view.getInt32(position, true);
    bits |= word | (word - 0x20202020);
  }
  for (; position < end; position++) bits |= view.getUint8(position) | (view.getUint8(position) - 0x20);
  return (bits & 0x80808080) === 0;
}
