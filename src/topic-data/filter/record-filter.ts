/**
 * Matches a pattern against keys, values and headers. A key or value in the schema registry's wire format is
 * matched on its decoded JSON, and anything else on its bytes.
 */
import type { RecordBlock } from '../../records/reader.ts';
import type { RecordCursor } from '../../records/record-cursor.ts';
import { headersOf } from '../scan/log-record.ts';
import type { Decoded, Part } from '../codec/formats.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { type MatchMode, Pattern } from './pattern.ts';

export interface FilterQuery {
  readonly q?: string | undefined;
  readonly match: MatchMode;
  readonly in?: readonly ('key' | 'value' | 'headers')[] | undefined;
  readonly keyFormat?: string;
  readonly valueFormat?: string;
}

/** The magic byte and the schema ID. */
const WIRE_HEADER_BYTES = 5;

/** Returns null if the query has no pattern. */
export function filterOf(query: FilterQuery, codec: TopicCodec): RecordFilter | null {
  return query.q === undefined ? null : new RecordFilter(new Pattern(query.q, query.match), query, codec);
}

export class RecordFilter {
  /** Records whose schema could not be applied. */
  undecodedRecords = 0;
  readonly #pattern: Pattern;
  readonly #codec: TopicCodec;
  readonly #decoded: Record<Part, Decoded | null> = { key: null, value: null };
  readonly #searchesKey: boolean;
  readonly #searchesValue: boolean;
  readonly #searchesHeaders: boolean;
  readonly #decodesKey: boolean;
  readonly #decodesValue: boolean;

  constructor(pattern: Pattern, query: FilterQuery, codec: TopicCodec) {
    const searches = (field: 'key' | 'value' | 'headers'): boolean =>
      query.in === undefined || query.in.length === 0 || query.in.includes(field);
    const decodes = (format = 'auto'): boolean =>
      codec.hasRegistry && (format === 'auto' || format === 'schema');
    this.#pattern = pattern;
    this.#codec = codec;
    this.#searchesKey = searches('key');
    this.#searchesValue = searches('value');
    this.#searchesHeaders = searches('headers');
    this.#decodesKey = this.#searchesKey && decodes(query.keyFormat);
    this.#decodesValue = this.#searchesValue && decodes(query.valueFormat);
  }

  /** Must be called before each chunk. Within one, blocks and records must be passed in order. */
  reset(): void {
    this.#pattern.reset();
  }

  /** Whether no record of the block can match. If records may need decoding, their bytes prove nothing. */
  excludesBlock({ buffer, start, end }: RecordBlock): boolean {
    return !this.#decodesKey && !this.#decodesValue && !this.#pattern.mayOccurIn(buffer, start, end);
  }

  /** A fast test that returns false only if the record cannot match. */
  isCandidate(record: RecordCursor): boolean {
    if (this.#keySchemaId(record) > 0 || this.#valueSchemaId(record) > 0) return true;
    return this.#pattern.mayOccurIn(record.buffer, record.recordStart, record.recordEnd);
  }

  /** Must precede `matches`. Returns null if there is nothing to wait for. */
  loadSchemas(record: RecordCursor): Promise<void> | null {
    const key = this.#load(record, this.#keySchemaId(record), 'key');
    const value = this.#load(record, this.#valueSchemaId(record), 'value');
    return key === null || value === null ? (key ?? value) : Promise.all([key, value]).then(() => undefined);
  }

  matches(record: RecordCursor): boolean {
    const undecodedBefore = this.undecodedRecords;
    const isMatch =
      (this.#searchesKey && this.#matchesField(record.key(), this.#decoded.key)) ||
      (this.#searchesValue && this.#matchesField(record.value(), this.#decoded.value)) ||
      (this.#searchesHeaders && record.headerCount > 0 && this.#matchesHeaders(record));
    this.undecodedRecords = Math.min(this.undecodedRecords, undecodedBefore + 1);
    return isMatch;
  }

  #matchesField(bytes: Buffer | null, decoded: Decoded | null): boolean {
    if (bytes === null) return false;
    if (decoded?.failure) this.undecodedRecords++;
    else if (decoded?.schema) return this.#pattern.test(decoded.text);
    return this.#pattern.test(bytes);
  }

  #matchesHeaders(record: RecordCursor): boolean {
    for (const { key, value } of headersOf(record))
      if (this.#pattern.test(key) || (value !== null && this.#pattern.test(value))) return true;
    return false;
  }

  #load(record: RecordCursor, schemaId: number, part: Part): Promise<void> | null {
    const store = (result: Decoded | null): void => {
      this.#decoded[part] = result;
    };
    const decoded =
      schemaId > 0
        ? this.#codec.decode({ key: record.key(), value: record.value(), headers: [] }, part)
        : null;
    if (decoded instanceof Promise) return decoded.then(store);
    store(decoded);
    return null;
  }

  #keySchemaId({ buffer, keyStart, keyEnd }: RecordCursor): number {
    return this.#decodesKey ? schemaIdAt(buffer, keyStart, keyEnd) : 0;
  }

  #valueSchemaId({ buffer, valueStart, valueEnd }: RecordCursor): number {
    return this.#decodesValue ? schemaIdAt(buffer, valueStart, valueEnd) : 0;
  }
}

/** `schemaIdOf` without a view for each record. The result is positive only for the wire format. */
function schemaIdAt(buffer: Buffer, start: number, end: number): number {
  return end - start >= WIRE_HEADER_BYTES && buffer[start] === 0 ? buffer.readInt32BE(start + 1) : 0;
}
