/** Converts input bytes to records, tracking the line number of each. */
import { isUtf8 } from 'node:buffer';
import { CsvRecords } from './csv-records.ts';
import { indexOfKey } from './json-keys.ts';
import { parseJsonRecord } from './json-record.ts';
import { InvalidLineError } from './invalid-line-error.ts';
import { LineSplitter, splitAtCarriageReturns } from './line-splitter.ts';
import { type FileRecord, type RecordTemplate, parseTextRecord } from './record-template.ts';
import { Utf8Converter } from './text-encoding.ts';

/** Maximum input size with `--whole`. */
const MAX_WHOLE_INPUT_BYTES = 1024 * 1024 * 1024;

export interface InputFormat {
  /**
   * `json`: one JSON record per line. `lines`: one value, and optionally a key, per line. `whole`: the entire
   * input is one record. `json-or-csv`: whichever the first line looks like.
   */
  readonly kind: 'json' | 'json-or-csv' | 'lines' | 'whole';
  /** Whether to skip encoding conversion and keep carriage returns. */
  readonly raw: boolean;
  /** Whether a lone carriage return ends a line too, as it does for Kafka's console producer. */
  readonly splitsAtCarriageReturns: boolean;
  /** Encoding to assume if there is no byte order mark. Null means UTF-8. */
  readonly encoding: string | null;
}

export interface InputRecord {
  readonly record: FileRecord;
  /** Starts at 1. Null if the entire input is one record. */
  readonly lineNumber: number | null;
  /** False if a text line is not valid UTF-8, except with `--raw`. An invalid JSON line throws instead. */
  readonly hasValidEncoding: boolean;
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
  #csv: CsvRecords | null = null;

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
    const line = this.#csv?.rowLine ?? this.#lineNumber;
    if (typeof at !== 'string') return { line, column: at ?? 1 };
    const index = this.#csv?.indexOf(at) ?? indexOfKey(this.#jsonLine?.toString() ?? '', at);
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
      yield { record, lineNumber: null, hasValidEncoding: true };
      return;
    }
    yield* this.#parseLines(this.#splitter.push(bytes));
    const rest = this.#splitter.end();
    if (rest !== null) yield* this.#parseLines([rest]);
    this.#csv?.end();
  }

  *#parseLines(lines: Iterable<Buffer>): Generator<InputRecord, void, void> {
    const { encodings, emptyIsNull } = this.#template;
    // A blank line is not a JSON value, but it may stand for a tombstone.
    const skipsBlankLines = encodings?.value !== undefined && !emptyIsNull;
    for (const line of this.#format.splitsAtCarriageReturns ? splitAtCarriageReturns(lines) : lines) {
      const lineNumber = this.#lineNumber;
      if (this.#format.kind === 'lines') {
        const hasValidEncoding = this.#format.raw || isUtf8(line);
        if (!skipsBlankLines || !isBlank(line))
          yield { record: parseTextRecord(line, this.#template), lineNumber, hasValidEncoding };
      } else {
        const record = this.#parseStructured(line);
        if (record !== null)
          yield { record, lineNumber: this.#csv?.rowLine ?? lineNumber, hasValidEncoding: true };
      }
      this.#lineNumber++;
    }
  }

  #parseStructured(line: Buffer): FileRecord | null {
    if (this.#csv === null) {
      if (isBlank(line)) return null;
      if (this.#format.kind === 'json' || this.#jsonLine !== null || /^\s*[[{]/.test(line.toString())) {
        this.#jsonLine = line;
        return parseJsonRecord(line, this.#template);
      }
      this.#csv = new CsvRecords(this.#template);
    }
    return this.#csv.push(line, this.#lineNumber);
  }

  #buffer(bytes: Buffer): void {
    this.#chunks.push(bytes);
    this.#bufferedBytes += bytes.length;
    if (this.#bufferedBytes > MAX_WHOLE_INPUT_BYTES)
      throw new InvalidLineError(`exceeds the maximum record size of ${MAX_WHOLE_INPUT_BYTES} bytes`);
  }
}

function isBlank(line: Buffer): boolean {
  // The length check avoids converting every large record to a string. A longer blank line is rejected as
  // invalid JSON.
  return line.length < 100 && line.toString('latin1').trim() === '';
}
