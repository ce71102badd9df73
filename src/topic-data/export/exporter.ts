/** Formats a topic's records, or chosen fields of them, as the lines of a file. */
import { isJson } from '../codec/plain.ts';
import { losslessForm } from '../codec/round-trip.ts';
import type { TopicCodec } from '../codec/topic-codec.ts';
import { decodeParts, throwIfRegistryFailed } from '../filter/condition.ts';
import { Projection, unquoted } from '../filter/projection.ts';
import type { Omissions } from '../scan/omissions.ts';
import { TopicDataError } from '../topic-data-error.ts';
import { CSV_COLUMNS, formatCsvRecord, formatCsvRow } from './csv.ts';
import { type ExportRecord, formatJsonLine } from './json-lines.ts';

export type ExportFormat = 'raw' | 'jsonl' | 'csv';

export class Exporter {
  readonly header: string;
  readonly #format: ExportFormat;
  readonly #fields: readonly string[];
  readonly #codec: TopicCodec;
  readonly #projection: Projection;

  /** @param fields CEL expressions, or none for entire records */
  constructor(format: ExportFormat, fields: readonly string[], codec: TopicCodec) {
    if (format === 'raw' && fields.length > 0)
      throw new TopicDataError('invalid', 'INVALID_REQUEST', 'Fields require the jsonl or csv format');
    this.header = format === 'csv' ? formatCsvRow(fields.length === 0 ? CSV_COLUMNS : fields) : '';
    this.#format = format;
    this.#fields = fields;
    this.#codec = codec;
    this.#projection = new Projection(fields, codec);
  }

  /**
   * A key or value that cannot be decoded without loss keeps its bytes. A field without a value is empty.
   * @param omissions receives the record if a field fails for any reason other than being missing
   * @throws RegistryError
   */
  async line(exported: ExportRecord, omissions: Omissions): Promise<string> {
    if (this.#format === 'raw') return formatJsonLine(exported);
    if (this.#fields.length > 0) return await this.#fieldsLine(exported, omissions);
    const decoded = await decodeParts(this.#codec, exported.record, ['key', 'value']);
    throwIfRegistryFailed(decoded);
    const value = await losslessForm(this.#codec, exported.record, 'value', decoded.value);
    const line = {
      ...exported,
      decodedKey: await losslessForm(this.#codec, exported.record, 'key', decoded.key),
      decodedValue: value,
      logicalTypes: this.#codec.logicalTypes,
      forcesBase64: Boolean(decoded.key?.schema ?? decoded.value?.schema),
    };
    if (this.#format === 'csv') return formatCsvRecord(line);
    const nestsValue =
      value?.encoding === 'text' && this.#codec.formatOf('value') === 'auto' && isJson(value);
    return formatJsonLine(nestsValue ? { ...line, decodedValue: { ...value, encoding: 'json' } } : line);
  }

  async #fieldsLine({ partition, record }: ExportRecord, omissions: Omissions): Promise<string> {
    const { offset } = record;
    const { cells, decoded } = await this.#projection.project({
      ...record,
      partition,
      timestampMs: Number(record.timestampMs),
    });
    throwIfRegistryFailed(decoded);
    const all = [...cells];
    const failure = all.find((cell) => typeof cell !== 'string' && cell.reason !== 'missing-field');
    if (typeof failure === 'object') omissions.addRecord(partition, offset, failure);
    if (this.#format === 'csv')
      return formatCsvRow(
        all.map((cell) => (typeof cell === 'string' && cell !== 'null' ? unquoted(cell) : null)),
      );
    const members = all.flatMap((cell, i) =>
      typeof cell === 'string' ? `${JSON.stringify(this.#fields[i])}:${cell}` : [],
    );
    return `{${members.join(',')}}\n`;
  }
}
