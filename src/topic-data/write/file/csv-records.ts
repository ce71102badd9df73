/** Converts the rows of a CSV file whose columns are named like the fields of a JSON record. */
import { InvalidTimeError, parseTimeMs } from '../../../base/time.ts';
import type { CsvCell } from '../../csv.ts';
import { isExportHeader, unguardCell } from '../../export/csv.ts';
import { nameOption } from '../destination.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import {
  checkFieldNames,
  type Fields,
  quote,
  readTimestamp,
  RECORD_FIELDS,
  toRecord,
} from './record-fields.ts';
import { type ApostropheMode, type FileRecord, PARTS, type RecordTemplate } from './record-template.ts';

const COLUMNS: readonly string[] = [...RECORD_FIELDS, 'timestamp'];
const IGNORED_COLUMNS: readonly string[] = ['offset', 'deliveryCount'];
const INTEGER_COLUMNS: readonly string[] = ['partition', 'timestampMs', 'keySchemaId', 'valueSchemaId'];
/** pandas writes an integer column that has empty cells as `1.0`. */
const INTEGER = /^-?\d+(\.0+)?$/;
/** How an export writes a timestamp before 1970 or after 9999. */
const EXTREME_TIMESTAMP = /^(-\d+|\d{15,})$/;

/** Methods throw `InvalidLineError`. */
export class CsvRecords {
  readonly #template: RecordTemplate;
  /** Empty until the header row has been read. A column without a name has an empty one. */
  #columns: readonly string[] = [];
  #apostrophes: ApostropheMode | undefined;

  constructor(template: RecordTemplate) {
    this.#template = template;
  }

  indexOf(field: string): number {
    return this.#columns.indexOf(field);
  }

  /** Returns null for the header row. */
  read(cells: readonly CsvCell[]): FileRecord | null {
    if (this.#columns.length > 0) return toRecord(this.#toFields(cells), this.#template);
    this.#readHeader(cells);
    return null;
  }

  #readHeader(cells: readonly CsvCell[]): void {
    const normalize = (name: string): string => name.toLowerCase().replace(/[\s_-]/g, '');
    const columns = cells.map(
      (cell) => COLUMNS.find((name) => normalize(name) === normalize(cell ?? '')) ?? cell?.trim() ?? '',
    );
    const names = columns.filter((name) => name !== '');
    if (names.length === 0) return;
    this.#columns = columns;
    this.#apostrophes = this.#template.apostrophes ?? (isExportHeader(names) ? 'remove' : undefined);
    if (!names.includes('value') && !names.includes('valueBase64'))
      throw new InvalidLineError(
        'is neither a JSON record nor a CSV header with a value column, such as key,value; remove any title above it',
      );
    checkFieldNames(names, COLUMNS, '');
    const duplicate = names.find((name, i) => names.indexOf(name) < i);
    if (duplicate !== undefined) throw new InvalidLineError(`has two ${duplicate} columns`, duplicate);
  }

  #toFields(cells: readonly CsvCell[]): Fields {
    const columns = this.#columns;
    // A truncated row must not become a tombstone.
    const missing = columns.slice(cells.length).find((name) => name !== '');
    if (missing !== undefined) throw new InvalidLineError(`ends before the ${missing} column`, missing);
    const fields: Record<string, unknown> = {};
    for (const [i, written] of cells.entries()) {
      const name = columns[i] ?? '';
      if (name === 'topic') fields[name] = written;
      if (name === 'topic' || IGNORED_COLUMNS.includes(name)) continue;
      const cell = written === null ? null : this.#unguard(written, i + 1);
      const text = cell?.trim() ?? '';
      if (name === 'key' || name === 'value') fields[name] = cell;
      else if (text === '') continue;
      else if (name === '') throw new InvalidLineError('has a cell in a column without a name', i + 1);
      else if (name === 'timestamp')
        fields['timestampMs'] ??= readTimestamp(this.#template, () => parseTimestamp(text));
      else if (name === 'timestampMs')
        fields[name] = readTimestamp(this.#template, () => parseCell(name, text));
      else fields[name] = parseCell(name, text);
    }
    for (const part of PARTS) {
      if (fields[`${part}Base64`] === undefined) fields[part] ??= null;
      else if (!fields[part]) fields[part] = undefined;
    }
    return fields;
  }

  /** An export that has lost columns looks like a file in which the apostrophe is data. */
  #unguard(cell: string, column: number): string {
    const unguarded = this.#apostrophes === 'keep' ? cell : unguardCell(cell);
    if (unguarded === cell || this.#apostrophes === 'remove') return unguarded;
    const option = (mode: ApostropheMode): string =>
      nameOption(this.#template.policy ?? {}, 'apostrophes', mode);
    throw new InvalidLineError(
      `has the cell ${quote(cell)}, whose apostrophe an export may have added; use ${option('remove')}, or ${option('keep')} if it is data`,
      column,
    );
  }
}

function parseCell(name: string, text: string): unknown {
  if (INTEGER_COLUMNS.includes(name)) {
    if (INTEGER.test(text)) return Number(text);
    throw new InvalidLineError(
      `has ${quote(text)} as its ${name}; expected an integer in plain digits`,
      name,
    );
  }
  if (name !== 'headers' && name !== 'logicalTypes') return text;
  try {
    return JSON.parse(name === 'headers' ? text : text.toLowerCase());
  } catch {
    const expected = name === 'headers' ? 'JSON such as [{"key":"h","value":"x"}]' : 'true or false';
    throw new InvalidLineError(`has ${quote(text)} as its ${name}; expected ${expected}`, name);
  }
}

/** Spreadsheets rewrite times without their zone, so such a time is ambiguous. */
function parseTimestamp(text: string): number {
  if (EXTREME_TIMESTAMP.test(text)) return Number(text);
  try {
    return parseTimeMs('timestamp', text.replace(/^(\d+)\.0+$/, '$1'), { requireZone: true });
  } catch (error) {
    if (!(error instanceof InvalidTimeError)) throw error;
    throw new InvalidLineError(`has ${quote(text)} as its timestamp; ${error.expected}`, 'timestamp');
  }
}
