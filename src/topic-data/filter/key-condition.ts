/** Matches an entire key as it is displayed. JSON is compared by value, so schema versions do not matter. */
import type { RecordCursor } from '../../records/record-cursor.ts';
import type { Decoded } from '../codec/formats.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { type Condition, isPlain, type Verdict } from './condition.ts';
import { type DecodedParts, type FilterRecord, Undecided } from './expression.ts';
import { areEqual, isMap, looksLikeJson, parseValue, valueOf } from './values.ts';

export class KeyCondition implements Condition {
  readonly codec: TopicCodec;
  readonly parts = ['key'] as const;
  readonly #text: string;
  readonly #value: unknown;
  /** The plain keys that can match, or null if JSON can spell them in many ways. */
  readonly #encodings: readonly Buffer[] | null;

  constructor(text: string, codec: TopicCodec) {
    const format = codec.formatOf('key');
    this.codec = codec;
    this.#text = format === 'hex' || format === 'uuid' ? text.replaceAll(' ', '').toLowerCase() : text;
    this.#value = parseValue(text);
    const isContainer = isMap(this.#value) || Array.isArray(this.#value);
    this.#encodings = isContainer ? null : [Buffer.from(text), Buffer.from(text, 'base64')];
  }

  isCandidate(record: RecordCursor): boolean {
    if (this.#encodings === null || !isPlain(this.codec, record, 'key')) return true;
    const { buffer, keyStart, keyEnd } = record;
    return (
      keyStart >= 0 &&
      this.#encodings.some(
        (bytes) => bytes.length === keyEnd - keyStart && bytes.compare(buffer, keyStart, keyEnd) === 0,
      )
    );
  }

  test(_record: FilterRecord, { key }: DecodedParts): Verdict {
    if (key === null) return false;
    if (key.text === this.#text) return true;
    if (key.failure !== null) return new Undecided('undecodable', key.failure.message);
    if (this.#hasEqualValue(key)) return true;
    return key.warning === undefined ? false : new Undecided('undecodable', key.warning);
  }

  #hasEqualValue(key: Decoded): boolean {
    if (!looksLikeJson(key)) return false;
    const value = valueOf(key);
    // Two spellings of a time are different keys.
    if (typeof value !== 'string') return areEqual(value, this.#value, Object.is);
    // A string with a schema is displayed in quotes, which are optional here.
    return key.encoding !== 'text' && value === this.#text;
  }
}
