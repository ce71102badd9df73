/** Converts input bytes to records, tracking the line number of each. */
import { isUtf8 } from 'node:buffer';
import type { ProducerRecord } from '../../client/producer.ts';
import { recordOfJson } from './json-record.ts';
import { LineProblem } from './line-problem.ts';
import { LineCutter } from './lines.ts';
import { type LineShape, recordOfLine } from './record-source.ts';
import { Utf8Converter } from './text-encoding.ts';

/** Maximum input size with `--whole`. */
const MAX_WHOLE_BYTES = 1024 * 1024 * 1024;

export interface InputFormat {
  /**
   * `json`: one JSON record per line. `lines`: one value, and optionally a key, per line. `whole`: the entire
   * input is one record.
   */
  readonly kind: 'json' | 'lines' | 'whole';
  /** Whether to skip encoding conversion and keep carriage returns. */
  readonly raw: boolean;
  /** Encoding to assume if there is no byte order mark. Null means UTF-8. */
  readonly encoding: string | null;
}

export interface InputRecord {
  readonly record: ProducerRecord;
  /** Starts at 1. Null if the entire input is one record. */
  readonly lineNumber: number | null;
  /** False if the line was expected to be UTF-8 but is not. */
  readonly isText: boolean;
}

/**
 * Incrementally parses one input. Methods throw `InvalidLineError`, whose message should be prefixed with
 * `location`.
 */
export class RecordReader {
  readonly #format: InputFormat;
  readonly #shape: LineShape;
  readonly #cutter: LineCutter;
  readonly #converter: Utf8Converter | null;
  #pieces: Buffer[] = [];
  #wholeBytes = 0;
  #lineNumber = 1;

  constructor(format: InputFormat, shape: LineShape) {
    this.#format = format;
    this.#shape = shape;
    this.#cutter = new LineCutter({ keepsReturns: format.raw });
    this.#converter = format.raw ? null : new Utf8Converter(format.encoding);
  }

  /** The reader's current position, for error messages. */
  get place(): string {
    return this.#format.kind === 'whole' ? 'the input' : `line ${this.#lineNumber} of the input`;
  }

  /**
   * Yields the records completed by this chunk. The caller must exhaust the generator before pushing the next
   * chunk.
   */
  *push(piece: Buffer): Generator<InputRecord, void, void> {
    const bytes = this.#converter?.push(piece) ?? piece;
    if (this.#format.kind === 'whole') this.#keep(bytes);
    else yield* this.#recordsIn(this.#cutter.push(bytes));
  }

  /** Yields the remaining records at the end of the input. */
  *end(): Generator<InputRecord, void, void> {
    const bytes = this.#converter?.end() ?? Buffer.alloc(0);
    if (this.#format.kind === 'whole') {
      this.#keep(bytes);
      const record = recordOfLine(Buffer.concat(this.#pieces), { ...this.#shape, keySeparator: null });
      yield { record, lineNumber: null, isText: true };
      return;
    }
    yield* this.#recordsIn(this.#cutter.push(bytes));
    const rest = this.#cutter.end();
    if (rest !== null) yield* this.#recordsIn([rest]);
  }

  *#recordsIn(lines: Iterable<Buffer>): Generator<InputRecord, void, void> {
    for (const line of lines) {
      const lineNumber = this.#lineNumber;
      if (this.#format.kind === 'lines') {
        const isText = this.#format.raw || isUtf8(line);
        yield { record: recordOfLine(line, this.#shape), lineNumber, isText };
      } else if (!isBlank(line)) {
        yield { record: recordOfJson(line, this.#shape), lineNumber, isText: true };
      }
      this.#lineNumber++;
    }
  }

  #keep(bytes: Buffer): void {
    this.#pieces.push(bytes);
    this.#wholeBytes += bytes.length;
    if (this.#wholeBytes > MAX_WHOLE_BYTES)
      throw new LineProblem(`exceeds the maximum record size of ${MAX_WHOLE_BYTES} bytes`);
  }
}

function isBlank(line: Buffer): boolean {
  return line.length < 100 && line.toString('latin1').trim() === '';
}
