/** Converts input bytes to records, tracking the line number of each. */
import { isUtf8 } from 'node:buffer';
import { CsvReader, type CsvRow, CsvSyntaxError } from '../../csv.ts';
import { CsvRecords } from './csv-records.ts';
import { parseJsonRecord } from './json-record.ts';
import { childrenOf } from './json-text.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import { CARRIAGE_RETURN, LineSplitter, splitAtCarriageReturns } from './line-splitter.ts';
import { type FileRecord, type RecordTemplate, parseTextRecord } from './record-template.ts';
import { decodeUtf8, NOT_UTF8, Utf8Converter } from './text-encoding.ts';

/** Maximum input size with `--whole`. */
const MAX_WHOLE_INPUT_BYTES = 1024 * 1024 * 1024;

const SPACE = 0x20;
const TAB = 0x09;

export interface InputFormat {
  /**
   * `json`: one JSON record per line. `lines`: one value, and optionally a key, per line. `whole`: the entire
   * input is one record. `json-or-csv`: whichever the first line looks like.
   */
  readonly kind: 'json' | 'json-or-csv' | 'lines' | 'whole';
  /** Whether to skip encoding conversion and keep carriage returns. */
  readonly raw: boolean;
  /** As for Kafka's console producer, a lone carriage return ends a line too, and any bytes are accepted. */
  readonly splitsAtCarriageReturns: boolean;
  /** Encoding to assume if there is no byte order mark. Null means UTF-8. */
  readonly encoding: string | null;
}

export interface InputRecord {
  readonly record: FileRecord;
  /** Starts at 1. Null if the entire input is one record. */
  readonly lineNumber: number | null;
}

/**
 * Incrementally parses one input. Methods throw `InvalidLineError`, whose message should be prefixed with
 * `location`.
 */
export class RecordReader {
  readonly #format: InputFormat;
  readonly #template: RecordTemplate;
  readonly #splitter: LineSplitter;
  readonly #converter: Utf8Converter | null;
  #chunks: Buffer[] = [];
  #bufferedBytes = 0;
  #lineNumber = 1;
  #jsonLine: Buffer | null = null;
  #csv: { readonly rows: CsvReader; readonly records: CsvRecords } | null = null;
  /** The number of lines that precede those that the CSV reader has seen. */
  #csvLineOffset = 0;

  constructor(format: InputFormat, template: RecordTemplate) {
    this.#format = format;
    this.#template = template;
    // A carriage return may be part of a quoted CSV cell.
    this.#splitter = new LineSplitter({ keepCarriageReturns: format.raw || format.kind === 'json-or-csv' });
    this.#converter = format.raw ? null : new Utf8Converter(format.encoding);
  }

  /** The reader's current position, for error messages. */
  get location(): string {
    return this.#format.kind === 'whole' ? 'the input' : `line ${this.#lineNumber} of the input`;
  }

  /** Locates an error in the current record. A column is a character in JSON and a cell in CSV. */
  positionOf({ at }: InvalidLineError): { readonly line: number; readonly column: number } {
    const line = this.#lineNumber;
    if (typeof at !== 'string') return { line, column: at ?? 1 };
    const index =
      this.#csv?.records.indexOf(at) ??
      childrenOf(this.#jsonLine?.toString() ?? '').find(({ key }) => key === at)?.keyIndex ??
      0;
    return { line, column: Math.max(index, 0) + 1 };
  }

  /**
   * Yields the records completed by this chunk. The caller must exhaust the generator before pushing the next
   * chunk.
   */
  *push(chunk: Buffer): Generator<InputRecord, void, void> {
    const bytes = this.#converter?.push(chunk) ?? chunk;
    if (this.#format.kind === 'whole') this.#buffer(bytes);
    else yield* this.#parseLines(this.#splitter.push(bytes));
  }

  /** Yields the remaining records at the end of the input. */
  *end(): Generator<InputRecord, void, void> {
    const bytes = this.#converter?.end() ?? Buffer.alloc(0);
    if (this.#format.kind === 'whole') {
      this.#buffer(bytes);
      const record = parseTextRecord(Buffer.concat(this.#chunks), { ...this.#template, keySeparator: null });
      yield { record, lineNumber: null };
      return;
    }
    yield* this.#parseLines(this.#splitter.push(bytes));
    const rest = this.#splitter.end();
    if (rest !== null) {
      this.#checkLineEndings(rest);
      yield* this.#parseLines([rest]);
    }
    if (this.#csv !== null) yield* this.#parseRows(this.#csv.rows.end(), this.#csv.records);
  }

  /** A carriage return may be data, so plain text that has no other line ending is ambiguous. */
  #checkLineEndings(lastLine: Buffer): void {
    const { kind, raw, splitsAtCarriageReturns } = this.#format;
    if (kind !== 'lines' || raw || splitsAtCarriageReturns) return;
    if (this.#lineNumber === 1 && lastLine.includes('\r') && this.#template.encodings?.value === undefined)
      throw new InvalidLineError(
        "uses carriage returns as line endings; convert it with tr '\\r' '\\n', or use --raw to send it unmodified",
      );
  }

  #parseLines(lines: Iterable<Buffer>): Iterable<InputRecord> {
    if (this.#format.kind !== 'lines') return this.#parseStructured(lines);
    return this.#parseText(this.#format.splitsAtCarriageReturns ? splitAtCarriageReturns(lines) : lines);
  }

  *#parseText(lines: Iterable<Buffer>): Generator<InputRecord, void, void> {
    const { encodings, emptyIsNull, keySeparator } = this.#template;
    const isChecked = !this.#format.raw && !this.#format.splitsAtCarriageReturns;
    // A blank line is neither a key with a value nor a JSON value, but it may stand for a tombstone.
    const skipsBlankLines =
      keySeparator === null ? encodings?.value !== undefined && !emptyIsNull : !this.#format.raw;
    for (const line of lines) {
      if (isChecked && !isUtf8(line))
        throw new InvalidLineError(`${NOT_UTF8}, or use --raw to send the bytes unmodified`);
      if (isChecked && this.#lineNumber === 1 && keySeparator?.includes(0) !== true)
        rejectNul(line, ', or use --raw to send the bytes unmodified');
      if (!skipsBlankLines || !isBlank(line) || (keySeparator !== null && line.includes(keySeparator)))
        yield { record: parseTextRecord(line, this.#template), lineNumber: this.#lineNumber };
      this.#lineNumber++;
    }
  }

  *#parseStructured(lines: Iterable<Buffer>): Generator<InputRecord, void, void> {
    for (const line of lines) {
      if (this.#csv === null && this.#jsonLine === null && !isBlank(line)) {
        rejectNul(line.subarray(0, 2), '');
        if (this.#format.kind === 'json-or-csv' && !/^\s*[[{]/.test(line.toString())) {
          this.#csv = { rows: new CsvReader(), records: new CsvRecords(this.#template) };
          this.#csvLineOffset = this.#lineNumber - 1;
        }
      }
      if (this.#csv === null) yield* this.#parseJson(line);
      else {
        this.#lineNumber = this.#csvLineOffset + this.#csv.rows.line;
        yield* this.#parseRows(this.#csv.rows.push(`${decodeUtf8(line)}\n`), this.#csv.records);
      }
    }
  }

  *#parseJson(text: Buffer): Generator<InputRecord, void, void> {
    const trimmed = text.at(-1) === CARRIAGE_RETURN ? text.subarray(0, -1) : text;
    for (const line of trimmed.includes(CARRIAGE_RETURN) ? splitAtCarriageReturns([trimmed]) : [trimmed]) {
      if (!isBlank(line)) {
        this.#jsonLine = line;
        yield { record: parseJsonRecord(line, this.#template), lineNumber: this.#lineNumber };
      }
      this.#lineNumber++;
    }
  }

  *#parseRows(rows: Iterable<CsvRow>, records: CsvRecords): Generator<InputRecord, void, void> {
    try {
      for (const { line, cells } of rows) {
        this.#lineNumber = this.#csvLineOffset + line;
        const record = records.read(cells);
        if (record !== null) yield { record, lineNumber: this.#lineNumber };
      }
    } catch (error) {
      if (!(error instanceof CsvSyntaxError)) throw error;
      this.#lineNumber = this.#csvLineOffset + error.line;
      throw new InvalidLineError(error.message, error.column);
    }
  }

  #buffer(bytes: Buffer): void {
    this.#chunks.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes > MAX_WHOLE_INPUT_BYTES)
      throw new InvalidLineError(`exceeds the maximum record size of ${MAX_WHOLE_INPUT_BYTES} bytes`);
  }
}

/** UTF-16 without a byte order mark would pass as UTF-8. */
function rejectNul(firstLine: Buffer, alternative: string): void {
  if (firstLine.includes(0))
    throw new InvalidLineError(
      `contains a NUL character; if it is UTF-16, specify --encoding utf-16le or utf-16be${alternative}`,
    );
}

function isBlank(line: Buffer): boolean {
  return line.every((byte) => byte === SPACE || byte === TAB || byte === CARRIAGE_RETURN);
}
