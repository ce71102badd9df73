/**
 * Parses CSV whose columns are named like the fields of a JSON record. An empty cell is null, and `""` is an
 * empty string.
 */
import { CsvError, parse } from 'csv-parse/sync';
import { isCalendarDate } from '../../calendar-date.ts';
import { unguardCell } from '../../export/csv.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import { MAX_LINE_BYTES } from './line-splitter.ts';
import { checkFieldNames, type Fields, quote, RECORD_FIELDS, toRecord } from './record-fields.ts';
import { type FileRecord, PARTS, type RecordTemplate } from './record-template.ts';
import { decodeUtf8 } from './text-encoding.ts';

type Cell = string | null;

const COLUMNS: readonly string[] = [...RECORD_FIELDS, 'timestamp'];
const IGNORED_COLUMNS: readonly string[] = ['topic', 'offset', 'deliveryCount'];
const INTEGER_COLUMNS: readonly string[] = ['partition', 'timestampMs', 'keySchemaId', 'valueSchemaId'];
/** pandas writes an integer column that has empty cells as `1.0`. */
const INTEGER = /^-?\d+(\.0+)?$/;
const ISO_TIME = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)[T ]\d\d:\d\d(:\d\d(\.\d+)?)?(Z|[+-]\d\d:?\d\d)$/;
const UNCLOSED_QUOTE = 'has a quotation mark that is never closed';

/** Methods throw `InvalidLineError`. */
export class CsvRecords {
  /** The line on which the current row starts. */
  rowLine = 1;
  readonly #template: RecordTemplate;
  #delimiter: string | undefined;
  /** Empty until the header row has been read. A column without a name has an empty one. */
  #columns: readonly string[] = [];
  /** Whether the header has a space after every delimiter, which then is not part of any row's cells. */
  #isPadded = false;
  #row = '';
  #isInQuotes = false;

  constructor(template: RecordTemplate) {
    this.#template = template;
  }

  indexOf(field: string): number {
    return this.#columns.indexOf(field);
  }

  /** Returns the record that a line completes, if any. The line keeps its carriage return. */
  push(line: Buffer, lineNumber: number): FileRecord | null {
    if (!this.#isInQuotes) this.rowLine = lineNumber;
    const text = decodeUtf8(line);
    this.#row = this.#isInQuotes ? `${this.#row}\n${text}` : text;
    for (let i = text.indexOf('"'); i >= 0; i = text.indexOf('"', i + 1))
      this.#isInQuotes = !this.#isInQuotes;
    if (this.#row.length > MAX_LINE_BYTES) throw new InvalidLineError(UNCLOSED_QUOTE);
    if (this.#isInQuotes || this.#row.trim() === '') return null;
    const row = this.#row.replace(/\r{1,2}$/, '');
    if (this.#columns.length === 0) {
      this.#readHeader(row);
      return null;
    }
    const cells = this.#split(row);
    // Spreadsheets save empty rows, some with every cell quoted.
    const isEmpty = cells.length > 1 && cells.every((cell) => !cell);
    return isEmpty ? null : toRecord(this.#toFields(cells), this.#template);
  }

  end(): void {
    // Splitting the incomplete row fails with the column of the quotation mark.
    if (this.#isInQuotes) this.#split(this.#row);
  }

  #readHeader(row: string): void {
    if (row.includes('\r'))
      throw new InvalidLineError(
        'ends with a carriage return alone; save the file with LF or CRLF line endings',
      );
    this.#delimiter ??= /[,;\t|]/.exec(row)?.[0];
    // Excel's declaration of the delimiter.
    if (/^"?sep=.?"?$/i.test(row)) return;
    const [, ...laterCells] = row.split(this.#delimiter ?? ',');
    this.#isPadded =
      this.#delimiter !== '\t' && laterCells.length > 0 && laterCells.every((cell) => cell.startsWith(' '));
    const normalize = (name: string): string => name.toLowerCase().replace(/[\s_-]/g, '');
    const columns = this.#split(row).map(
      (cell) => COLUMNS.find((name) => normalize(name) === normalize(cell ?? '')) ?? cell?.trim() ?? '',
    );
    const names = columns.filter((name) => name !== '');
    if (names.length === 0) return;
    this.#columns = columns;
    if (!names.includes('value') && !names.includes('valueBase64'))
      throw new InvalidLineError(
        'is neither a JSON record nor a CSV header with a value column, such as key,value',
      );
    checkFieldNames(names, COLUMNS, '');
    const duplicate = names.find((name, i) => names.indexOf(name) < i);
    if (duplicate !== undefined) throw new InvalidLineError(`has two ${duplicate} columns`, duplicate);
  }

  #split(row: string): Cell[] {
    try {
      const [cells = []] = parse(row, {
        delimiter: this.#delimiter ?? ',',
        ltrim: this.#isPadded,
        record_delimiter: '\n',
        cast: (text, { quoting }) => (text === '' && !quoting ? null : unguardCell(text)),
      });
      return cells;
    } catch (error) {
      if (!(error instanceof CsvError)) throw error;
      const message =
        error.code === 'CSV_QUOTE_NOT_CLOSED'
          ? UNCLOSED_QUOTE
          : 'has a misplaced quotation mark; quote the entire cell and double the marks inside it';
      throw new InvalidLineError(message, Number(error['index']) + 1);
    }
  }

  #toFields(cells: readonly Cell[]): Fields {
    const columns = this.#columns;
    // A truncated row must not become a tombstone.
    const missing = columns.slice(cells.length).find((name) => name !== '');
    if (missing !== undefined) throw new InvalidLineError(`ends before the ${missing} column`, missing);
    const fields: Record<string, unknown> = {};
    for (const [i, cell] of cells.entries()) {
      const name = columns[i] ?? '';
      const text = cell?.trim() ?? '';
      if (name === 'key' || name === 'value') fields[name] = cell;
      else if (text === '' || IGNORED_COLUMNS.includes(name)) continue;
      else if (name === '') throw new InvalidLineError('has a cell in a column without a name', i + 1);
      else if (name === 'timestamp') fields['timestampMs'] ??= parseTimestamp(text);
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

/** Local times and regional formats are ambiguous, so they are rejected. */
function parseTimestamp(text: string): number {
  if (INTEGER.test(text)) return Number(text);
  const day = ISO_TIME.exec(text)?.[1];
  const timestampMs = Date.parse(text.replace(' ', 'T'));
  if (day !== undefined && !Number.isNaN(timestampMs) && isCalendarDate(day)) return timestampMs;
  throw new InvalidLineError(
    `has ${quote(text)} as its timestamp; expected milliseconds since the epoch, or a time with a zone ` +
      'such as 2026-01-31T12:00:00Z',
    'timestamp',
  );
}
