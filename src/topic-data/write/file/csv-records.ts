/** Converts the rows of a CSV file whose columns are named like the fields of a JSON record. */
import { InvalidTimeError, parseTimeMs } from '../../../base/time.ts';
import type { CsvCell } from '../../csv.ts';
import { isExportHeader, unguardCell } from '../../export/csv.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import {
  checkFieldNames,
  type Fields,
  quote,
  readTimestamp,
  RECORD_FIELDS,
  toRecord,
} from './record-fields.ts';
import { type FileRecord, PARTS, type RecordTemplate } from './record-template.ts';

const COLUMNS: readonly string[] = [...RECORD_FIELDS, 'timestamp'];
const IGNORED_COLUMNS: readonly string[] = ['topic', 'offset', 'deliveryCount'];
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
  /** In any other file, an apostrophe before a formula is data. */
  #isExport = false;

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
    this.#isExport = isExportHeader(names);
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
      const cell = this.#isExport && written !== null ? unguardCell(written) : written;
      const name = columns[i] ?? '';
      const text = cell?.trim() ?? '';
      if (name === 'key' || name === 'value') fields[name] = cell;
      else if (text === '' || IGNORED_COLUMNS.includes(name)) continue;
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
