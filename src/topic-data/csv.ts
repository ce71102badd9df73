/**
 * Reads and writes CSV (RFC 4180). Reading also accepts what spreadsheets save: semicolons, tabs or bars as
 * delimiters, a `sep=` line, empty rows, and LF or CR line endings. An empty cell is null, and `""` is an
 * empty string.
 */
import { CsvError, parse } from 'csv-parse/sync';
import { stringify } from 'csv-stringify/sync';

export type CsvCell = string | null;

export interface CsvRow<Cell = CsvCell> {
  /** The line on which the row starts, from 1. */
  readonly line: number;
  readonly cells: readonly Cell[];
}

/** The message omits its subject, as in `has a misplaced quotation mark`. */
export class CsvSyntaxError extends Error {
  override readonly name = 'CsvSyntaxError';
  readonly line: number;
  /** The number of the cell, from 1. */
  readonly column: number;

  constructor(message: string, line: number, column: number) {
    super(message);
    this.line = line;
    this.column = column;
  }
}

const DELIMITERS: readonly string[] = [',', ';', '\t', '|'];
const MAX_ROW_LENGTH = 64 * 1024 * 1024;

/**
 * Parses a file of names and numbers. Cells are trimmed, and a row's trailing empty cells are removed. Every
 * row with any content is returned, whatever its length.
 * @throws CsvSyntaxError
 */
export function parseCsv(text: string): CsvRow<string>[] {
  const reader = new CsvReader();
  return [...reader.push(text), ...reader.end()].flatMap(({ line, cells }) => {
    const trimmed = cells.map((cell) => cell?.trim() ?? '');
    const length = trimmed.findLastIndex((cell) => cell !== '') + 1;
    return length === 0 ? [] : { line, cells: trimmed.slice(0, length) };
  });
}

/** Also quotes whatever a reader could take for another delimiter or for padding. */
export function formatCsvRow(
  cells: readonly (string | number | bigint | boolean | null | undefined)[],
  lineEnding: '\r\n' | '\n' = '\r\n',
): string {
  return stringify([cells], {
    record_delimiter: lineEnding,
    quoted_match: /^$|[;|\s]/,
    cast: { boolean: String },
  });
}

/**
 * Parses a file in pieces of any size. It finds the end of each row itself, because the library counts a CRLF
 * in a cell as two lines. Methods throw `CsvSyntaxError`.
 */
export class CsvReader {
  #line = 1;
  #rowLine = 1;
  #row = '';
  #isInQuotes = false;
  #endsWithCarriageReturn = false;
  #delimiter: string | undefined;
  /** Whether the first row has a space after every delimiter, which then is not part of any row's cells. */
  #isPadded: boolean | undefined;

  /** The line on which the next piece starts. */
  get line(): number {
    return this.#line;
  }

  /** Yields the rows that `text` completes. The caller must exhaust the generator before the next call. */
  *push(text: string): Generator<CsvRow, void, void> {
    let start = 0;
    for (const { 0: mark, index } of text.matchAll(/["\r\n]/g)) {
      if (mark === '"') {
        this.#isInQuotes = !this.#isInQuotes;
        continue;
      }
      const followsCarriageReturn = index === 0 ? this.#endsWithCarriageReturn : text[index - 1] === '\r';
      if (mark === '\r' || !followsCarriageReturn) this.#line++;
      if (this.#isInQuotes) continue;
      this.#row += text.slice(start, index);
      start = index + 1;
      yield* this.end();
    }
    this.#row += text.slice(start);
    if (text !== '') this.#endsWithCarriageReturn = text.endsWith('\r');
    if (this.#row.length <= MAX_ROW_LENGTH) return;
    const message = `is longer than ${MAX_ROW_LENGTH} characters, or has a quotation mark that is never closed`;
    throw new CsvSyntaxError(message, this.#rowLine, 1);
  }

  /** Yields the last row, if it has no line ending. */
  *end(): Generator<CsvRow, void, void> {
    const [row, line] = [this.#row, this.#rowLine];
    this.#row = '';
    this.#rowLine = this.#line;
    if (row.trim() === '') return;
    if (this.#delimiter === undefined) {
      // Excel's declaration of the delimiter.
      this.#delimiter = /^"?sep=(.)"?[,;\t|]*$/i.exec(row)?.[1];
      if (this.#delimiter !== undefined) return;
    }
    const cells = this.#split(row, line);
    // Spreadsheets save empty rows, some with every cell quoted.
    if (cells.length === 1 || cells.some((cell) => cell)) yield { line, cells };
  }

  #split(row: string, line: number): CsvCell[] {
    const delimiter = (this.#delimiter ??= mostFrequentDelimiter(row));
    this.#isPadded ??= isPadded(row, delimiter);
    try {
      const [cells = []] = parse(row, {
        delimiter,
        ltrim: this.#isPadded,
        record_delimiter: '\n',
        cast: (text, { quoting }) => (text === '' && !quoting ? null : text),
      });
      return cells;
    } catch (error) {
      if (!(error instanceof CsvError)) throw error;
      const message =
        error.code === 'CSV_QUOTE_NOT_CLOSED'
          ? 'has a quotation mark that is never closed'
          : 'has a misplaced quotation mark; quote the entire cell and double the marks inside it';
      throw new CsvSyntaxError(message, line, Number(error['index']) + 1);
    }
  }
}

function mostFrequentDelimiter(row: string): string {
  const unquoted = row.replaceAll(/"[^"]*"/g, '');
  const count = (delimiter: string): number => unquoted.split(delimiter).length;
  return DELIMITERS.reduce((best, delimiter) => (count(delimiter) > count(best) ? delimiter : best));
}

function isPadded(row: string, delimiter: string): boolean {
  const [, ...laterCells] = row.split(delimiter);
  return delimiter !== '\t' && laterCells.length > 0 && laterCells.every((cell) => cell.startsWith(' '));
}
