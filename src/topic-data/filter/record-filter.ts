/**
 * Matches a pattern against keys, values and headers. A key or value in the schema registry's wire format is
 * matched on its decoded JSON, and anything else on its bytes.
 */
import type { RecordBlock } from '../../records/reader.ts';
import type { RecordCursor } from '../../records/record-cursor.ts';
import { headersOf } from '../scan/log-record.ts';
import type { Part, SchemaLookup } from '../codec/schema-lookup.ts';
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
export function filterOf(query: FilterQuery, schemas: SchemaLookup | null): RecordFilter | null {
  return query.q === undefined ? null : new RecordFilter(new Pattern(query.q, query.match), query, schemas);
}

export class RecordFilter {
  /** Records whose schema could not be applied. */
  undecodedRecords = 0;
  readonly #pattern: Pattern;
  readonly #schemas: SchemaLookup | null;
  readonly #searchesKey: boolean;
  readonly #searchesValue: boolean;
  readonly #searchesHeaders: boolean;
  readonly #decodesKey: boolean;
  readonly #decodesValue: boolean;

  constructor(pattern: Pattern, query: FilterQuery, schemas: SchemaLookup | null) {
    const searches = (field: 'key' | 'value' | 'headers'): boolean =>
      query.in === undefined || query.in.length === 0 || query.in.includes(field);
    const decodes = (format = 'auto'): boolean =>
      schemas !== null && (format === 'auto' || format === 'schema');
    this.#pattern = pattern;
    this.#schemas = schemas;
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
    const key = this.#load(this.#keySchemaId(record), 'key');
    const value = this.#load(this.#valueSchemaId(record), 'value');
    return key === null || value === null ? (key ?? value) : Promise.all([key, value]).then(() => undefined);
  }

  matches(record: RecordCursor): boolean {
    const undecodedBefore = this.undecodedRecords;
    const isMatch =
      (this.#searchesKey && this.#matchesField(record.key(), this.#keySchemaId(record))) ||
      (this.#searchesValue && this.#matchesField(record.value(), this.#valueSchemaId(record))) ||
      (this.#searchesHeaders && record.headerCount > 0 && this.#matchesHeaders(record));
    this.undecodedRecords = Math.min(this.undecodedRecords, undecodedBefore + 1);
    return isMatch;
  }

  #matchesField(bytes: Buffer | null, schemaId: number): boolean {
    if (bytes === null) return false;
    if (schemaId > 0 && this.#schemas !== null) {
      const decoded = this.#schemas.decode(schemaId, bytes);
      if ('json' in decoded) return this.#pattern.test(decoded.json);
      this.undecodedRecords++;
    }
    return this.#pattern.test(bytes);
  }

  #matchesHeaders(record: RecordCursor): boolean {
    for (const { key, value } of headersOf(record))
      if (this.#pattern.test(key) || (value !== null && this.#pattern.test(value))) return true;
    return false;
  }

  #load(schemaId: number, part: Part): Promise<void> | null {
    return schemaId > 0 ? (this.#schemas?.load(schemaId, part) ?? null) : null;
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
