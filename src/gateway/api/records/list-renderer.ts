/** Renders the records of a list, with the fields that the request has chosen as columns. */
import type { TopicCodec } from '../../../topic-data/codec/topic-codec.ts';
import { type Cell, Projection, unquoted } from '../../../topic-data/filter/projection.ts';
import { contentOf, type LogRecord } from '../../../topic-data/scan/log-record.ts';
import type { FieldValue, TopicRecord } from './model.ts';
import { LIST_LIMITS, RecordRenderer } from './render.ts';

export const MAX_FIELD_LENGTH = 1024;

const TYPE_BY_FIRST_CHARACTER: Readonly<Record<string, FieldValue['type']>> = {
  '"': 'string',
  '{': 'json',
  '[': 'json',
  t: 'boolean',
  f: 'boolean',
  n: 'null',
};

export class ListRenderer {
  readonly #renderer: RecordRenderer;
  readonly #projection: Projection | null;

  constructor(codec: TopicCodec, fields: readonly string[] = []) {
    this.#renderer = new RecordRenderer(codec, LIST_LIMITS);
    this.#projection = fields.length === 0 ? null : new Projection(fields, codec);
  }

  async render(record: LogRecord): Promise<TopicRecord> {
    const rendered = await this.#renderer.render(record);
    if (this.#projection === null) return rendered;
    const { cells } = await this.#projection.project({
      ...contentOf(record),
      timestampMs: Number(record.timestampMs),
    });
    return { ...rendered, fields: Array.from(cells, toFieldValue) };
  }
}

export function renderedBytes(record: TopicRecord): number {
  return Buffer.byteLength(JSON.stringify(record));
}

function toFieldValue(cell: Cell): FieldValue {
  if (typeof cell !== 'string')
    return {
      type: cell.reason === 'missing-field' ? 'missing' : 'error',
      text: cell.message,
      isTruncated: false,
    };
  const text = unquoted(cell);
  return {
    type: TYPE_BY_FIRST_CHARACTER[cell.charAt(0)] ?? 'number',
    // A slice would keep the entire record's text in memory.
    text: Buffer.from(text.slice(0, MAX_FIELD_LENGTH)).toString(),
    isTruncated: text.length > MAX_FIELD_LENGTH,
  };
}
